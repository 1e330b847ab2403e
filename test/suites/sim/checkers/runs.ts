/** Checks the runs of one schedule as its jobs saw them. It knows nothing of the cluster's records. */
import { FIRST_RETRY_MS } from '../../../../src/base/schedules.js';

/** One call of a job. Times are true milliseconds of the simulation. */
export interface JobCall {
  readonly token: number;
  readonly dueAtUnixMs: number;
  readonly attempt: number;
  readonly startedAt: number;
  /** Undefined if its process has died, or still runs it. */
  end?: { readonly at: number; readonly hasSucceeded: boolean };
}

/** Whether the second due time is the one that follows the first. */
export type NextRuns = (dueAtUnixMs: number, laterUnixMs: number) => boolean;

/** Returns what is wrong with the calls. */
export function runProblems(calls: readonly JobCall[], mayFollow: NextRuns, isLatestOnly: boolean): string[] {
  const problems: string[] = [];
  const succeeded = new Set<number>();
  let before: JobCall | undefined;
  for (const call of calls.toSorted((left, right) => left.token - right.token)) {
    const problem = before && problemBetween(before, call, succeeded.has(before.dueAtUnixMs), mayFollow, isLatestOnly);
    if (problem !== undefined) problems.push(problem);
    if (call.end?.hasSucceeded === true) succeeded.add(call.dueAtUnixMs);
    before = call;
  }
  return problems;
}

function problemBetween(
  before: JobCall,
  call: JobCall,
  hasSucceeded: boolean,
  mayFollow: NextRuns,
  isLatestOnly: boolean,
): string | undefined {
  const [earlier, due] = [before.dueAtUnixMs, call.dueAtUnixMs];
  if (due < earlier) return `run ${due} follows the later run ${earlier}`;
  if (due > earlier && !isLatestOnly) {
    if (!hasSucceeded) return `run ${due} began, but no attempt at run ${earlier} had succeeded`;
    return mayFollow(earlier, due)
      ? undefined
      : `the runs between ${earlier} and ${due} are lost, or one was never due`;
  }
  if (before.end?.hasSucceeded !== false) return undefined;
  if (call.attempt <= before.attempt)
    return `attempt ${call.attempt} at run ${due} follows the failed attempt ${before.attempt}`;
  // A paused job may fail long after its lease has expired.
  const delayMs = call.startedAt - before.startedAt;
  const leastMs = 0.95 * FIRST_RETRY_MS * 2 ** (before.attempt - 1);
  return delayMs >= leastMs || call.startedAt < before.end.at
    ? undefined
    : `attempt ${call.attempt} at run ${due} began after only ${delayMs.toFixed(0)} ms`;
}
