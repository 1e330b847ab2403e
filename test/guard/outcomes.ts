/** Turns a call of `fenced` into an outcome, where the package's own `outcomeOf` is not enough. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { NotAppliedError, outcomeOf } from '../../src/guard/core/fenced.js';
import type { GuardEvent, ObserverOptions } from '../../src/guard/core/observer.js';
import { FenceError } from '../../src/guard/core/sql-errors.js';
import type { Applied, Outcome } from '../../src/guard/core/types.js';

const reports = new AsyncLocalStorage<{ earlierIncarnation?: string | undefined }>();

/** `fenced` reports a new incarnation only to its observer. A guard with these options reports it to {@link observed}. */
export const OBSERVED = {
  observer({ outcome }: GuardEvent): void {
    const report = reports.getStore();
    if (report !== undefined && outcome.status === 'applied') report.earlierIncarnation = outcome.earlierIncarnation;
  },
} satisfies ObserverOptions;

/** Returns the outcome of `call`, with the earlier incarnation if its guard has the options {@link OBSERVED}. */
export async function observed<T>(call: () => Promise<T>): Promise<Outcome<T>> {
  const report = {};
  const outcome = await outcomeOf(reports.run(report, call));
  return outcome.status === 'applied' ? { ...outcome, ...report } : outcome;
}

/** Like `outcomeOf`, for a row guard, which resolves to an outcome only if it is `applied`. */
export async function rowOutcome<T>(call: Promise<Applied<T>>): Promise<Outcome<T>> {
  return outcomeOf(call.then(({ value }) => value));
}

/** Like `outcomeOf`, for the synchronous guard of SQLite. */
export function outcomeOfSync<T>(call: () => T): Outcome<T> {
  try {
    return { status: 'applied', value: call(), earlierIncarnation: undefined };
  } catch (error) {
    if (error instanceof FenceError || error instanceof NotAppliedError) return error.outcome;
    throw error;
  }
}
