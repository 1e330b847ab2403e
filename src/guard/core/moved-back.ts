/** Notices that a store has lost a raise, as after a failover or a restore. */
import { brandError } from '../../base/error-brand.js';
import { GuardError } from './guard-error.js';
import type { FencedLease } from './types.js';

/** Returns the token that the fence of a lease is known to have reached, or 0. */
export type Reached = (lease: FencedLease) => bigint;

/** The {@link Reached} of a call that knows nothing of earlier ones. */
export const UNKNOWN: Reached = () => 0n;

/** The store has lost commits, so a stale holder may have written since this lease read. Nothing was changed. */
export class FenceMovedBackError extends GuardError {
  static {
    brandError(this, 'FenceMovedBackError');
  }

  /** Creates the error for a domain whose fence had `reached` one token, and was then `found` at a lower one or 0. */
  constructor(domain: string, reached: bigint, found: bigint) {
    super(
      'MOVED_BACK',
      `the fence of ${domain} has moved back from token ${reached} to ${found === 0n ? 'none' : found}, as after a ` +
        'crash, a failover or a restore. Check the data, and acquire a new lease. After a reset by an operator, restart this process',
    );
    this.name = 'FenceMovedBackError';
  }
}

/** Throws a {@link FenceMovedBackError} if `found`, the token of the lease's fence, is too low. */
export function checkReached(lease: FencedLease, found: bigint | undefined, reached: Reached): void {
  const token = reached(lease);
  if ((found ?? 0n) < token) throw new FenceMovedBackError(lease.domain, token, found ?? 0n);
}
