/**
 * Measures how long the leases with a minimum hold have been held. The leader writes that time into the entry that ends
 * such a lease, and the state machine closes the domain for the remainder. Every member counts from the moment at which
 * it applied the grant, which is never before the commit, so a leader change cannot shorten the hold.
 */
import type { HeldFor } from '../../lease/commands.js';
import type { Applied, Lease } from '../../lease/types.js';
import type { Context } from '../state.js';

/** Notes the grants and ends of an applied entry. */
export function trackMinHolds({ minHolds, time }: Context, applied: Applied): void {
  minHolds.loadedAt ??= time.nowMs;
  for (const { lease } of applied.ended) if (lease.minHoldMs !== undefined) minHolds.grantedAt.delete(lease.domain);
  for (const lease of applied.granted)
    if (lease.minHoldMs !== undefined) minHolds.grantedAt.set(lease.domain, time.nowMs);
}

/** Returns the field for a command that ends `lease`, or undefined if the lease has no minimum hold. */
export function heldFor({ minHolds, time }: Context, lease: Lease | undefined): HeldFor | undefined {
  if (lease?.minHoldMs === undefined) return undefined;
  const since = minHolds.grantedAt.get(lease.domain) ?? minHolds.loadedAt ?? time.nowMs;
  return { heldMs: Math.min(lease.minHoldMs, Math.floor(time.nowMs - since)) };
}
