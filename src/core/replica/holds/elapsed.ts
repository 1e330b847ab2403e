/**
 * Measures how long each hold has lasted. A hold is a live lease's minimum hold or a cool-down, and a domain has at most
 * one. Every member counts from the moment at which it applied the hold's first entry, which is never before the commit,
 * so a leader change neither shortens nor restarts it. A restart would lose that moment. The leader therefore logs the
 * elapsed time on the schedule of a lease's checkpoints, and members count on from there.
 */
import { assert } from '../../../base/assert.js';
import type { Domain } from '../../../base/ids.js';
import type { Command, HeldFor } from '../../lease/commands.js';
import type { HoldCheckpoint } from '../../../base/generated/internal.js';
import { holdOf } from '../../lease/lookup.js';
import type { Applied, Lease } from '../../lease/types.js';
import { batches, itemBytes } from '../batches.js';
import { checkpointIntervalMs } from '../expiry/clock.js';
import { proposeInternal } from '../leader/propose.js';
import type { Context, Leadership } from '../state.js';

/** Less time than this is not worth an entry. It is also the least pause between two scans. */
export const MIN_CHECKPOINT_MS = 1_000;

/** Updates the starts of the holds after an entry was applied. */
export function trackHolds(context: Context, command: Command | undefined, applied: Applied): void {
  const { holds, time } = context;
  const { starts } = holds;
  holds.originMs ??= time.nowMs;
  const now = time.nowMs - holds.originMs;
  for (const { lease } of applied.ended) if (lease.minHoldMs !== undefined) starts.delete(lease.domain);
  for (const { domain } of applied.opened) starts.delete(domain);
  for (const { domain } of applied.closed) starts.set(domain, now);
  for (const lease of applied.granted) if (lease.minHoldMs !== undefined) starts.set(lease.domain, now);
  if (command?.type !== 'checkpointHolds') return;
  for (const { domain } of command.holds) {
    const hold = holdOf(context.lease, domain);
    if (hold !== undefined)
      starts.set(domain, Math.min(holdStart(context, domain) - holds.originMs, now - hold.heldMs));
  }
}

/** Returns a live iterator over the domains that have a hold. */
export function domainsWithHolds({ holds }: Context): Iterator<Domain> {
  return holds.starts.keys();
}

/** Returns the time from which the hold of `domain` counts. */
export function holdStart({ holds: { starts, originMs } }: Context, domain: Domain): number {
  const start = starts.get(domain);
  assert(start !== undefined && originMs !== undefined, () => `the hold of ${domain} has no start`);
  return originMs + start;
}

/**
 * Returns the field for a command that ends `lease`, or undefined if the lease has no minimum hold. The state machine
 * closes the domain for the remainder.
 */
export function heldFor(context: Context, lease: Lease | undefined): HeldFor | undefined {
  if (lease?.minHoldMs === undefined) return undefined;
  return { heldMs: Math.min(lease.minHoldMs, elapsedMs(context, lease.domain)) };
}

/**
 * Visits the next `domains`, and returns true after the last one. Before a transfer, every hold is due, and load limits
 * do not apply. A checkpoint that is rejected is due again at the next scan.
 */
export function checkpointHolds(
  context: Context,
  leadership: Leadership,
  domains: Iterator<Domain>,
  beforeTransfer: boolean,
): boolean {
  const due: HoldCheckpoint[] = [];
  let done = false;
  for (let visits = 0; !done && visits <= context.options.timersPerTick; visits++) {
    const next = domains.next();
    done = next.done === true;
    const hold = next.done === true ? undefined : holdOf(context.lease, next.value);
    if (hold === undefined || hold.ms - hold.heldMs < MIN_CHECKPOINT_MS) continue;
    const { domain, since, ms } = hold;
    const heldMs = elapsedMs(context, domain);
    // A cool-down is about to end anyway, but a lease may outlive its hold.
    if (ms - heldMs < MIN_CHECKPOINT_MS && context.lease.coolDowns.has(domain)) continue;
    const intervalMs = Math.max(MIN_CHECKPOINT_MS, beforeTransfer ? 0 : checkpointIntervalMs(ms));
    if (heldMs - hold.heldMs >= intervalMs) due.push({ domain, since, heldMs: Math.min(ms, heldMs) });
  }
  for (const holds of batches(due, itemBytes))
    proposeInternal(context, leadership, { type: 'checkpointHolds', holds }, { exempt: beforeTransfer });
  return done;
}

function elapsedMs(context: Context, domain: Domain): number {
  return Math.floor(context.time.nowMs - holdStart(context, domain));
}
