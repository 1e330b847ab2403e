/** Runs command lines and collects the facts that a script can rely on: flags, exit codes and JSON fields. */
import { jsonFacts } from '../facts.js';
import { type Ended, ended, type Run, type RunOptions, type Workspace } from './workspace.js';

const USAGE_ERROR = 2;
/** Fields whose values a script branches on, or that show the effect of an operand or flag. */
const FIXED_VALUES = new RegExp(
  String.raw`^\$(\.outcome|\.error\.code|\.leader|\.cluster)$|` +
    String.raw`\.(reason|type|role|weight|released|renewed|live|reset|voter|domain|ttlMs|queueLength|note|team)$|` +
    String.raw`^\$\.lease\.holder$|^\$\.after\.(\w+Principal|queueLimit|prefixQuotas.*)$`,
);

export class Transcript {
  readonly facts: string[] = [];
  readonly #workspace: Workspace;

  constructor(workspace: Workspace) {
    this.#workspace = workspace;
  }

  /** Runs a command line to its end and records it under `name`. Resolves to its first JSON document. */
  async step<T = unknown>(name: string, words: readonly string[], options?: RunOptions): Promise<T> {
    const [first] = this.record(name, await this.#workspace.call(words, options));
    return first as T;
  }

  /** Waits for a started command to end, records it, and resolves to its JSON documents. */
  async finish(name: string, run: Run): Promise<unknown[]> {
    return this.record(name, await ended(run));
  }

  /** Records a command that has ended, and returns its JSON documents. */
  record(name: string, run: Ended): unknown[] {
    const exit = run.code;
    // Later steps depend on earlier ones, so a rejected command line is reported where it happens.
    if (exit === USAGE_ERROR && !name.includes('usage error'))
      throw new Error(`${name}: fencepost ${run.words.join(' ')} was rejected\n${run.stdout}${run.stderr}`);
    this.facts.push(`${name}: exits with ${exit}`);
    if (exit !== USAGE_ERROR) this.accepted(run);
    const lines = run.words.includes('--json') ? run.stdout.split('\n').filter((line) => line !== '') : [];
    const documents = lines.map((line): unknown => JSON.parse(line));
    this.documents(name, documents);
    return documents;
  }

  documents(name: string, documents: readonly unknown[]): void {
    this.facts.push(...jsonFacts(documents, FIXED_VALUES).map((fact) => `${name}: ${fact}`));
  }

  /** Records the flags of a command line that has worked. The recorder compares them with `--help`. */
  accepted({ words }: Run | Ended): void {
    const [command = '', ...rest] = words.includes('--') ? words.slice(0, words.indexOf('--')) : words;
    for (const word of rest) if (word.startsWith('--')) this.facts.push(`${command} accepts ${word}`);
  }

  /** Records `fact` if it holds. */
  note(fact: string, holds: boolean): void {
    if (holds) this.facts.push(fact);
  }
}

/** Splits a command line at spaces and appends `more`, whose words may contain spaces. */
export function words(line: string, ...more: readonly string[]): string[] {
  return [...line.split(' '), ...more];
}
