/** Code shared by the PostgreSQL and MySQL guards. */
import { serializable } from '../../base/json.js';
import type { Fence } from './fence.js';
import { withTimeout } from './timeout.js';

/** The default of the option `limitMs`: the minimum lease TTL. */
export const DEFAULT_LIMIT_MS = 3_000;
const MAX_LIMIT_MS = 3_600_000;
/** The server's timer starts before the work does, by the time that its response takes to arrive. */
const TIMER_SKEW_MS = 50;
const ISOLATIONS = ['read committed', 'repeatable read', 'serializable'];

/** Throws a TypeError that lists every problem if an option is invalid. `minLimitMs` depends on the database. */
export function checkOptions(limitMs: number, isolation: string, minLimitMs: number): void {
  const problems: string[] = [];
  if (!Number.isInteger(limitMs) || limitMs < minLimitMs || limitMs > MAX_LIMIT_MS) {
    problems.push(`limitMs must be an integer from ${minLimitMs} to ${MAX_LIMIT_MS}, not ${limitMs}`);
  }
  if (!ISOLATIONS.includes(isolation))
    problems.push(`isolation must be one of ${ISOLATIONS.join(', ')}, not ${isolation}`);
  if (problems.length > 0) throw new TypeError(problems.join('; '));
}

/** Builds a fence from its columns. SQL clients may have left issuer and incarnation null. */
export function storedFence(token: string, issuer: string | null, incarnation: string | null): Partial<Fence> {
  return serializable({
    token: BigInt(token),
    ...(issuer === null ? {} : { issuer }),
    ...(incarnation === null ? {} : { incarnation }),
  });
}

/** Thrown by a transaction's `change` to abort the work when a statement matches no row. */
export class NoRowMatchedError extends Error {}

/** The work exceeded its time limit. One of its statements may still be running. */
export class WorkTimeoutError extends Error {
  readonly code = 'WORK_TIMEOUT';
}

/**
 * Runs the work of a transaction. Rejects with a {@link WorkTimeoutError} after `workMs`, its share of `limitMs`. The
 * server has the same limit and may report it first. `isServerTimeout` identifies that report, so that the caller gets
 * one kind of error.
 */
export function runWork<T>(
  work: () => Promise<T> | T,
  workMs: number,
  limitMs: number,
  isServerTimeout: (error: unknown) => boolean = () => false,
): Promise<T> {
  const timedOut = (options?: ErrorOptions): WorkTimeoutError => {
    const share = workMs <= limitMs / 2 ? ', of which the work gets only a share on this server' : '';
    const message = `the guarded work did not finish within ${workMs} ms (limitMs is ${limitMs}${share}): nothing was written`;
    return new WorkTimeoutError(message, options);
  };
  const call = async (): Promise<T> => {
    const startedAt = performance.now();
    try {
      return await work();
    } catch (cause) {
      // An earlier timeout comes from a lower limit of the session, and keeps its own error.
      const late = performance.now() - startedAt >= workMs - TIMER_SKEW_MS;
      throw late && isServerTimeout(cause) ? timedOut({ cause }) : cause;
    }
  };
  return withTimeout(call(), workMs, timedOut);
}
