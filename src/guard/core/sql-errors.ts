/** The errors of the SQL guards. */
import { brandError } from '../../base/error-brand.js';
import { codesOf } from '../../base/error-codes.js';
import { serializable } from '../../base/json.js';
import { GuardError } from './guard-error.js';
import type { Rejected, Stale } from './types.js';

const STATES = { stale: 'FT001', issuer: 'FT003', incarnation: 'FT004', jump: 'FT005' } as const;

/** The fence did not accept a lease. Nothing was changed. */
export class FenceError extends GuardError {
  static {
    brandError(this, 'FenceError');
  }

  /** The SQLSTATE: `FT001` for a stale token, and `FT003`, `FT004` or `FT005` for a rejected lease. */
  declare readonly code: 'FT001' | 'FT003' | 'FT004' | 'FT005';
  /** The reason: the higher token that the fence has accepted, or the cause of the rejection. */
  readonly outcome: Stale | Rejected;

  /** Creates the error for `outcome`. */
  constructor(outcome: Stale | Rejected) {
    super(
      STATES[outcome.status === 'stale' ? 'stale' : outcome.reason],
      outcome.status === 'stale'
        ? `the lease is stale: token ${outcome.fence} has already been accepted. Stop the work of this lease`
        : outcome.message,
    );
    this.name = 'FenceError';
    this.outcome = serializable(outcome);
  }
}

/** The database is not set up for the guard. Nothing was changed. The message names the command that sets it up. */
export class SetupError extends GuardError {
  static {
    brandError(this, 'SetupError');
  }

  /** `NOT_MIGRATED`: the fencing schema is missing or incomplete. `NOT_GRANTED`: the role may not use it. */
  declare readonly code: 'NOT_MIGRATED' | 'NOT_GRANTED';

  /** Creates the error. `cause` is the database's error. */
  constructor(code: 'NOT_MIGRATED' | 'NOT_GRANTED', message: string, cause: unknown) {
    super(code, message, { cause });
    this.name = 'SetupError';
  }
}

/**
 * Whether `error` reports a stale token (SQLSTATE `FT001`). It looks through the wrappers that ORMs put around a
 * driver's error, and through `cause`. Any other value gives false.
 */
export function isStale(error: unknown): boolean {
  return codesOf(error).has(STATES.stale);
}
