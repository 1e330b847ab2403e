/** The arguments and the result of the procedures that lock the fences: `fencing_enter` and `fencing_join`. */
import { admit, issuerOf } from '../core/fence.js';
import type { FencedLease, Rejected, Stale } from '../core/types.js';
import { decodeHex, literal } from './transaction.js';

/** The lowest `limitMs`. The server counts idle time in whole seconds, and the work needs some time as well. */
export const MIN_LIMIT_MS = 2_000;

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
  if (lease === undefined) throw new Error(`fencing_enter rejected lease ${at}, but was given only ${leases.length}`);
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
  throw new Error(`fencing_enter rejected the lease of ${lease.domain} (${status}), although its fence allows it`);
}
