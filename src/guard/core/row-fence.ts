/** Code shared by the guards that store the fence in the guarded row. */
import { admit, type Admitted, issuerOf } from './fence.js';
import type { ObserverOptions } from './observer.js';
import type { FencedLease, Rejected, Stale } from './types.js';

/** The options of a row guard, which name the table that it protects. */
export interface RowTable extends ObserverOptions {
  /** The table's name, unquoted. It may be qualified with a schema or database, as in `shop.account`. */
  readonly table: string;
  /** The name of the primary key column, unquoted. */
  readonly key: string;
}

/** The fence columns of a row. */
export interface RowFence {
  /** `fence_token` as a string. It is `0` until the first guarded write. */
  readonly token: string | null;
  /** `fence_issuer`. */
  readonly issuer: string | null;
}

/**
 * Decides whether a lease may change a row. Works like `admit`, except that rows store no incarnation, so incarnations
 * are not compared. Throws an Error if the stored token is null or negative. `row` names the row in messages.
 */
export function admitToRow(row: string, { token, issuer }: RowFence, lease: FencedLease): Admitted | Stale | Rejected {
  if (token === null || token.startsWith('-')) {
    throw new Error(
      `fence_token of ${row} is ${String(token)}, which is not a valid fence. Nothing was changed. Find out what wrote this value, ` +
        'then set it manually to the token of the most recently granted lease',
    );
  }
  if (token === '0') return admit(undefined, lease);
  const { incarnation } = lease;
  const verdict = admit({ token: BigInt(token), issuer: issuer ?? issuerOf(lease), incarnation }, lease);
  if (verdict.status !== 'rejected') return verdict;
  // The message recommends `reset` or `allowIssuer`, which row guards do not have.
  return {
    ...verdict,
    message: `${verdict.message} This fence is stored in ${row}: set its fence_token and fence_issuer manually instead.`,
  };
}
