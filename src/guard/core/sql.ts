/** Code shared by the PostgreSQL and MySQL guards. */
import { serializable } from '../../base/json.js';
import type { Fence } from './fence.js';
import { finished } from './finished.js';
import { withTimeout, WorkTimeoutError } from './timeout.js';

/** The default of the option `limitMs`: the minimum lease TTL. */
export const DEFAULT_LIMIT_MS = 3_000;
const MAX_LIMIT_MS = 3_600_000;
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

/** Returns the error for work that exceeded `workMs`, its share of `limitMs`. */
export function workTimeout(workMs: number, limitMs: number, options?: ErrorOptions): WorkTimeoutError {
  const share = workMs <= limitMs / 2 ? ', of which the work gets only a share on this server' : '';
  const message = `the guarded work did not finish within ${workMs} ms (limitMs is ${limitMs}${share}): nothing was written`;
  return new WorkTimeoutError(message, options);
}

/** The server's own timer for a transaction. */
export interface ServerTimer {
  /** A `performance.now()` from before the statement that started the timer. */
  readonly notBefore: number;
  /** Whether the timer may have caused `error`. */
  explains(error: unknown): boolean;
  /** Runs an empty statement in the transaction. */
  ping(): Promise<unknown>;
}

/**
 * Runs the work of a transaction. Rejects with a {@link WorkTimeoutError} after `workMs`, its share of `limitMs`. The
 * server has the same limit and enforces it first if the event loop is blocked. The caller then gets the same error.
 */
export function runWork<Tx, T>(
  work: (tx: Tx) => PromiseLike<T> | T,
  tx: Tx,
  workMs: number,
  limitMs: number,
  server: ServerTimer,
): Promise<T> {
  // An earlier timeout comes from a lower limit of the session, and keeps its own error.
  const late = (): boolean => performance.now() - server.notBefore >= workMs;
  const throwIfTimeout = (cause: unknown): void => {
    if (late() && server.explains(cause)) throw workTimeout(workMs, limitMs, { cause });
  };
  const call = async (): Promise<T> => {
    let value: T;
    try {
      value = finished(work, await work(tx));
    } catch (error) {
      throwIfTimeout(error);
      throw error;
    }
    // A failed commit would leave the result unknown. A failed ping shows that nothing was written.
    if (late()) await server.ping().catch(throwIfTimeout);
    return value;
  };
  return withTimeout(call(), workMs, () => workTimeout(workMs, limitMs));
}
