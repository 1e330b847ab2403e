/** Builds the calls of `fencing.enter`, which begin the guarded part of a transaction, and reads their results. */
import { serializable } from '../../base/json.js';
import { issuerOf } from '../core/fence.js';
import type { FencedLease, Rejected, Stale } from '../core/types.js';
import { literal } from './transaction.js';

/** The lowest valid `limitMs`. */
export const MIN_LIMIT_MS = 100;
/** The SQLSTATE `lock_not_available`, raised when `lock_timeout` expires. */
export const LOCK_TIMEOUT = '55P03';

/** The JSON that `fencing.enter` returns. */
export interface EnterResult {
  readonly status: 'applied' | 'stale' | Rejected['reason'];
  readonly fence: string;
  readonly earlier: string | null;
  readonly message: string;
}

/** Returns a lease as the SQL arguments domain, token, issuer and incarnation. */
export function leaseArguments(lease: FencedLease): string {
  return [literal(lease.domain), lease.token, literal(issuerOf(lease)), literal(lease.incarnation)].join(', ');
}

/**
 * Returns the expression that locks a fence and sets the time limits. One statement does both, so a client that pauses
 * cannot hold a fence without a limit. It waits for the fence up to `limitMs`, the time that an earlier holder may need.
 */
export function enterCall(lease: FencedLease, limitMs: number): string {
  return `fencing.enter(${limitMs}, ${leaseArguments(lease)})`;
}

/** Returns the outcome for the first lease that the server did not accept, or undefined if it accepted all. */
export function rejectionOf(results: readonly EnterResult[]): Stale | Rejected | undefined {
  for (const { status, fence, message } of results) {
    if (status === 'stale') return serializable({ status, fence: BigInt(fence) });
    if (status !== 'applied') return { status: 'rejected', reason: status, message };
  }
  return undefined;
}

/** Returns the previous incarnation of the first fence whose incarnation changed. */
export function earlierIncarnationOf(results: readonly EnterResult[]): string | undefined {
  return results.find(({ earlier }) => earlier !== null)?.earlier ?? undefined;
}
