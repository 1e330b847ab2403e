/** Compares committed files with what the code makes of them today, and rewrites them on request. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';

/** A file as it would be recorded now. */
export interface Draft {
  readonly file: string;
  readonly text: string;
  /** The reasons why `text` must not be written, such as a changed trace. */
  readonly objections?: readonly string[];
}

/** This machine cannot make a draft. */
export interface Missing {
  /** What to install. */
  readonly missing: string;
}

/** Only a person can bring this file and its record into agreement. */
export interface Mismatch {
  readonly file: string;
  readonly problems: readonly string[];
}

export type Finding = Draft | Mismatch | Missing;

export interface Policy {
  readonly write: boolean;
  readonly forbidSkips: boolean;
}

/** Reports a finding, or writes it if the policy and the draft allow that. Returns whether the record is in order. */
export function settle(finding: Finding, { write, forbidSkips }: Policy, say: (line: string) => void): boolean {
  if ('missing' in finding) {
    say(`not checked: ${finding.missing}`);
    if (forbidSkips) say('Nothing may be skipped here (FENCEPOST_FORBID_SKIPS=1).');
    return !forbidSkips;
  }
  const { file } = finding;
  const report = (verdict: string, details: readonly string[]): boolean => {
    say([`${file} ${verdict}`, ...details].join('\n  '));
    return false;
  };
  if ('problems' in finding) return report('needs your attention:', finding.problems);
  const { text, objections = [] } = finding;
  if (objections.length > 0) return report('cannot be updated:', objections);
  const recorded = existsSync(file) ? readFileSync(file, 'utf8') : '';
  if (text === recorded) return true;
  if (write) {
    writeFileSync(file, text);
    say(`wrote ${file}`);
    return true;
  }
  return report('is outdated. If the change is intended, run npm run fix.', firstDifference(recorded, text));
}

/** Describes the first line in which two different texts differ. */
export function firstDifference(recorded: string, current: string): string[] {
  const [before, after] = [recorded.split('\n'), current.split('\n')];
  const index = after.findIndex((line, at) => line !== before[at]);
  const at = index === -1 ? after.length : index;
  return [`line ${at + 1} is:  ${before[at] ?? '(missing)'}`, `and becomes: ${after[at] ?? '(missing)'}`];
}
