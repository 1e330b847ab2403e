/**
 * Parses and rewrites scenario files. A file has a header of `#` lines, then unindented commands and `expect` lines.
 * The indented lines below a command are its recorded trace. Rewriting replaces only the traces.
 */

/** One unindented line and the trace below it. */
export interface Step {
  /** The 1-based line number, for messages. */
  readonly line: number;
  readonly source: string;
  /** Empty for comments and blank lines. */
  readonly words: readonly string[];
  readonly trace: readonly string[];
}

const INDENT = '    ';

export function parseScript(text: string): Step[] {
  const steps: { line: number; source: string; words: string[]; trace: string[] }[] = [];
  for (const [at, source] of text.split('\n').entries()) {
    if (source.startsWith(INDENT)) steps.at(-1)?.trace.push(source.slice(INDENT.length));
    else {
      const words = source
        .replace(/(^|\s)#.*$/, '')
        .split(/\s+/)
        .filter((word) => word !== '');
      steps.push({ line: at + 1, source, words, trace: [] });
    }
  }
  return steps;
}

/** Returns the text of the file with its traces replaced by `traces`, which are keyed by line number. */
export function formatScript(steps: readonly Step[], traces: ReadonlyMap<number, readonly string[]>): string {
  return steps
    .flatMap((step) => [step.source, ...(traces.get(step.line) ?? []).map((line) => INDENT + line)])
    .join('\n');
}

/** Checks that the header names the bug's source, the broken property and the code change that the file detects. */
export function headerProblems(text: string): string[] {
  const header = text
    .split('\n')
    .filter((line) => line.startsWith('#'))
    .join('\n');
  const wanted = {
    Source: 'a public bug report or a page of docs/internals',
    Breaks: 'the property code',
    'Fails when': 'the code change that the scenario detects',
  };
  return Object.entries(wanted)
    .filter(([label]) => !new RegExp(`${label}: \\S`).test(header))
    .map(([label, what]) => `the header lacks "${label}:" (${what})`);
}
