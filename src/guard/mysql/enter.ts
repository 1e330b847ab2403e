/** The arguments, results and errors of the procedures that begin and end a guarded transaction. */
import { codesOf } from '../../base/error-codes.js';
import { RECIPES, REPORT_PREFIX, reportIn, type TransactionAdapter } from '../core/adapter.js';
import { admit, issuerOf } from '../core/fence.js';
import type { FencedLease, Rejected, Stale } from '../core/types.js';
import { CONTENTION, decodeHex, DOES_NOT_EXIST, literal, withSetupAdvice } from './transaction.js';

/** The lowest `limitMs`. The server counts idle time in whole seconds, and the work needs some time as well. */
export const MIN_LIMIT_MS = 2_000;

/** The error numbers of contention, and the code by which Prisma's models report a deadlock. */
export const RETRYABLE = [...CONTENTION, 'P2034'];
/** The SQLSTATE of a call outside a transaction. */
const NO_TRANSACTION = 'FT006';

const ENDED_EARLY =
  'the transaction ended during the guarded work. Either the server rolled it back and nothing was written, or a ' +
  'statement such as DDL committed some of the writes. Check the data before you retry';

/** The result of locking the fences. Issuer and incarnations are hex-encoded. */
export interface EnterResult {
  readonly status: 'applied' | 'stale' | Rejected['reason'];
  /** The index of the rejected lease. */
  readonly at: number | string;
  readonly fence: string;
  readonly issuer: string | null;
  readonly incarnation: string | null;
  readonly earlier: string | null;
}

/** Returns the leases as an SQL literal that holds JSON. */
export function leasesLiteral(leases: readonly FencedLease[]): string {
  const list = leases.map((lease) => ({
    domain: lease.domain,
    token: lease.token.toString(),
    issuer: issuerOf(lease),
    incarnation: lease.incarnation,
  }));
  return literal(JSON.stringify(list));
}

/** Builds the outcome for a lease that the server rejected. It repeats the comparison to get the standard messages. */
export function rejectionOutcome(
  { status, at, fence, issuer, incarnation }: EnterResult,
  leases: readonly FencedLease[],
): Stale | Rejected {
  const lease = leases[Number(at)];
  if (lease === undefined) throw new Error(`fencing_join rejected lease ${at}, but was given only ${leases.length}`);
  const stored = {
    token: BigInt(fence),
    issuer: decodeHex(issuer) ?? issuerOf(lease),
    incarnation: decodeHex(incarnation) ?? lease.incarnation,
  };
  const verdict = admit(stored, lease);
  if (verdict.status !== 'admitted') return verdict;
  if (status === 'jump') {
    const message =
      `token ${lease.token} of ${lease.domain} is further above its fence, ${fence}, than max_jump in fencing_settings allows. ` +
      'If this really is the most recently granted lease, call reset with it.';
    return { status: 'rejected', reason: 'jump', message };
  }
  if (status === 'issuer') {
    const message =
      `the fence of ${lease.domain} belongs to ${stored.issuer}, which version 1 of the fencing procedures does not ` +
      `recognise as ${issuerOf(lease)}. Run fencepost fence migrate.`;
    return { status: 'rejected', reason: 'issuer', message };
  }
  throw new Error(`fencing_join rejected the lease of ${lease.domain} (${status}), although its fence allows it`);
}

/** Calls a procedure in a library's transaction, and returns the result that it has stored in `@fencing_report`. */
export async function joinThrough<Tx>(adapter: TransactionAdapter<Tx>, tx: Tx, call: string): Promise<unknown> {
  try {
    await withSetupAdvice(adapter.execute(tx, call));
  } catch (cause) {
    if (!hasCode(cause, [NO_TRANSACTION])) throw cause;
    const message = `the adapter's execute must run on the handle of an open transaction, not on the pool: see ${RECIPES}`;
    throw new TypeError(message, { cause });
  }
  // Without the cast, the binary collation of JSON makes some drivers return bytes.
  return reportIn(
    await adapter.execute(tx, `select cast(concat('${REPORT_PREFIX}', @fencing_report) as char) as report`),
  );
}

/** Throws the error of `fencing_leave(true)`, and explains a missing savepoint. */
export function commitError(cause: unknown): never {
  throw hasCode(cause, [DOES_NOT_EXIST]) ? new Error(ENDED_EARLY, { cause }) : cause;
}

export function hasCode(error: unknown, wanted: readonly (number | string)[]): boolean {
  const codes = codesOf(error);
  return wanted.some((code) => codes.has(String(code)));
}
