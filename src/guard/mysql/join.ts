/** Fences a transaction that another library has begun. */
import type { TransactionAdapter } from '../core/adapter.js';
import type { Applied, FencedLease, Rejected, Stale } from '../core/types.js';
import { type EnterResult, joinThrough, leasesLiteral, rejectionOutcome } from './enter.js';
import { decodeHex } from './transaction.js';

/** Checks, raises and locks the fences in the transaction of `tx`. */
export async function join<Tx>(
  adapter: TransactionAdapter<Tx>,
  tx: Tx,
  leases: readonly FencedLease[],
): Promise<Applied<undefined> | Stale | Rejected> {
  // Without a limit, the procedure leaves the session's settings and the end of the transaction to the library.
  const call = `call fencing_join(null, false, ${leasesLiteral(leases)})`;
  const result = (await joinThrough(adapter, tx, call)) as EnterResult;
  if (result.status !== 'applied') return rejectionOutcome(result, leases);
  return { status: 'applied', value: undefined, earlierIncarnation: decodeHex(result.earlier) ?? undefined };
}
