/** Fences a transaction that another library has begun. */
import type { TransactionAdapter } from '../core/adapter.js';
import type { Applied, FencedLease, Rejected, Stale } from '../core/types.js';
import { checkFound, type EnterResult, joinThrough, leasesLiteral, rejectionOutcome } from './enter.js';
import { decodeHex } from './transaction.js';

/** The arguments of `fencing_join`. */
export interface Request {
  readonly leases: readonly FencedLease[];
  /** Null leaves the session's settings and the end of the transaction to the library. */
  readonly limitMs: number | null;
  /** Whether `open` has raised the fence. A shared lock then suffices, so transactions run concurrently. */
  readonly raised: boolean;
}

/** Checks, raises and locks the fences in the transaction of `tx`. */
export async function join<Tx>(
  adapter: TransactionAdapter<Tx>,
  tx: Tx,
  { leases, limitMs, raised }: Request,
): Promise<Applied<undefined> | Stale | Rejected> {
  const call = `call fencing_join(${limitMs}, ${raised}, ${leasesLiteral(leases)})`;
  const result = (await joinThrough(adapter, tx, call)) as EnterResult;
  if (result.status !== 'applied') return rejectionOutcome(result, leases);
  if (raised) checkFound(result, leases, ({ token }) => token);
  return { status: 'applied', value: undefined, earlierIncarnation: decodeHex(result.earlier) ?? undefined };
}
