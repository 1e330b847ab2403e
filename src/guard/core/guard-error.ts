/** The base class of the guards' own errors. */
import { brandError } from '../../base/error-brand.js';

/**
 * The reason for a {@link GuardError}.
 *
 * - `FT001`: the token is stale.
 * - `FT003`, `FT004`, `FT005`: the token has another issuer or incarnation, or is implausibly high.
 * - `MOVED_BACK`: the store has lost commits.
 * - `WORK_TIMEOUT`: the work exceeded its time limit.
 * - `CONTENTION`: other transactions blocked every attempt.
 * - `NO_MATCH`: a condition of the work matched no row.
 * - `NOT_MIGRATED`, `NOT_GRANTED`: the database needs `fencepost fence migrate`.
 * - `SHARED_LEASE`: the work tried to write under a shared lease.
 * - `LEFT_TRANSACTION`: the work ended its transaction itself, so some of its writes may be committed.
 * - `REDIS_COMMAND`: a Redis command failed, and the earlier ones stay applied.
 * - `UNSAFE_USE`: this call cannot be made safe, as inside another transaction.
 * - `UNSAFE_SETUP`: this pool, library or server cannot be made safe, as with a query cache.
 */
export type GuardErrorCode =
  | 'FT001'
  | 'FT003'
  | 'FT004'
  | 'FT005'
  | 'MOVED_BACK'
  | 'WORK_TIMEOUT'
  | 'CONTENTION'
  | 'NO_MATCH'
  | 'NOT_MIGRATED'
  | 'NOT_GRANTED'
  | 'SHARED_LEASE'
  | 'LEFT_TRANSACTION'
  | 'REDIS_COMMAND'
  | 'UNSAFE_USE'
  | 'UNSAFE_SETUP';

/** A guard has rejected a call. An invalid argument is a TypeError instead, and a driver's error keeps its own class. */
export class GuardError extends Error {
  static {
    brandError(this, 'GuardError');
  }

  /** The reason, for programs. The message names the remedy. */
  readonly code: GuardErrorCode;

  /** Creates the error. */
  constructor(code: GuardErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = 'GuardError';
    this.code = code;
  }
}

/** Returns the error for a statement that arrives after its work has ended. */
export function endedError(): GuardError {
  return new GuardError('UNSAFE_USE', 'this guarded transaction has ended. Await every statement inside the work');
}
