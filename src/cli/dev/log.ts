/** Shows the logs of a local cluster's nodes. */
import { printable } from '../output/printable.js';
import { type Tone, toned } from '../output/table.js';

const TONES: Readonly<Record<string, Tone>> = {
  debug: 'dim',
  info: 'dim',
  warn: 'strong',
  error: 'bad',
  audit: 'strong',
};
/** Fields that are printed separately or would only add noise. */
const LEFT_OUT = new Set(['level', 'time', 'message', 'node', 'cluster']);

/** The maximum length of the printed fields, in characters. `fencepost start` prints them in full. */
const MAX_FIELDS = 120;

/** Whether a line of a node's output is a log record that reports no problem. */
export function isRoutine(line: string): boolean {
  const level = fieldsOf(line).get('level');
  return level === 'debug' || level === 'info' || level === 'audit';
}

/** Formats a JSON log record of a node for humans. Returns any other line unchanged. */
export function readableLine(line: string, colour: boolean): string {
  const fields = fieldsOf(line);
  const level = fields.get('level');
  const message = fields.get('message');
  if (typeof level !== 'string' || typeof message !== 'string') return line;
  const more = [...fields].filter(([name]) => !LEFT_OUT.has(name)).map(([name, value]) => `${name}=${String(value)}`);
  const text = more.join(' ');
  const shown = text.length > MAX_FIELDS ? `${text.slice(0, MAX_FIELDS - 1)}…` : text;
  return [toned(level.padEnd(5), TONES[level] ?? 'plain', colour), printable(message), toned(shown, 'dim', colour)]
    .join(' ')
    .trimEnd();
}

/** The fields of a JSON log record; empty for any other line. */
function fieldsOf(line: string): Map<string, unknown> {
  try {
    const parsed: unknown = JSON.parse(line);
    return new Map(typeof parsed === 'object' && parsed !== null ? Object.entries(parsed) : []);
  } catch {
    return new Map();
  }
}

/**
 * Prints the log lines of a local cluster, but holds routine lines back while the cluster starts or stops. The nodes
 * then fail to reach each other, which is expected but looks like trouble. After a problem, the held lines are printed
 * as its context.
 */
export class ClusterLog {
  readonly #print: (line: string) => void;
  /** Undefined once lines are printed as they arrive. */
  #held: string[] | undefined = [];

  constructor(print: (line: string) => void) {
    this.#print = print;
  }

  /** Takes a line that reports no problem. */
  routine(line: string): void {
    if (this.#held === undefined) this.#print(line);
    else this.#held.push(line);
  }

  /** Prints a line at once, after the held lines. */
  important(line: string): void {
    this.flush();
    this.#print(line);
  }

  /** Starts to hold routine lines back again. */
  holdBack(): void {
    this.#held ??= [];
  }

  /** Prints the held lines and stops holding. */
  flush(): void {
    for (const line of this.#held ?? []) this.#print(line);
    this.#held = undefined;
  }

  /** Drops the held lines and stops holding. */
  discard(): void {
    this.#held = undefined;
  }
}
