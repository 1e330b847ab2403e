/** Proposes the Expire and Checkpoint entries for the leases whose timers are due. */
import { assert } from '../../../base/assert.js';
import { leaseOf } from '../../lease/lookup.js';
import { batches, itemBytes } from '../batches.js';
import { heldFor } from '../holds/elapsed.js';
import { proposeInternal } from '../leader/propose.js';
import { holdersWaitingSince } from '../leader/state.js';
import type { Context, Leadership } from '../state.js';
import { MAX_DUE_PER_TICK } from '../timer-wheel.js';
import { freeingBatches } from '../waiters/skip.js';
import { checkpointIntervalMs, enqueue, expireIgnored, type LeaseTimer, takeDue } from './clock.js';
import { isCheckpointed } from './renewal.js';

/** The delay before retrying a proposal that a leadership transfer or overload blocked, in milliseconds. */
const RETRY_MS = 50;
/**
 * The leases that one tick may put into Expire and Checkpoint entries: half of the {@link MAX_DUE_PER_TICK} that may be
 * in flight. One half is then replicated while the other is applied, so the leader and followers work in parallel.
 */
const LEASES_PER_TICK = MAX_DUE_PER_TICK / 2;

/** Returns how many more leases may go into entries now, so that client calls do not queue behind a mass expiry. */
export function leaseBudget({ expiry }: Leadership): number {
  return Math.min(LEASES_PER_TICK, Math.max(0, MAX_DUE_PER_TICK - expiry.leasesInFlight));
}

/** Proposes the entries that are due. It must follow the step's other events, so that pending renewals come first. */
export function proposeDue(context: Context, leadership: Leadership): void {
  // A renewal that arrived in time may still wait for its step, and its lease must not expire meanwhile.
  const { nowMs } = context.time;
  const dueAt = Math.min(nowMs, holdersWaitingSince(leadership));
  const due = takeDue(leadership.expiry.clock, dueAt, leaseBudget(leadership), (timer) =>
    isCheckpointed(context, timer),
  );
  proposeExpire(context, leadership, due.expire);
  proposeCheckpoints(context, leadership, due.checkpoint, false);
}

/**
 * Proposes the end of leases whose crash grace has passed. Their deadlines stay, so a rejected proposal leaves nothing
 * that a checkpoint could pass to the next leader.
 */
export function proposeCrashed(context: Context, leadership: Leadership, due: readonly LeaseTimer[]): void {
  for (const timer of due) leadership.expiry.clock.queue.remove(timer);
  proposeExpire(context, leadership, due, { crashed: true });
}

function proposeExpire(
  context: Context,
  leadership: Leadership,
  due: readonly LeaseTimer[],
  cause?: { crashed: true },
): void {
  const { clock } = leadership.expiry;
  const parts = freeingBatches(context, leadership, due, ({ domain }) => domain, itemBytes);
  for (const part of parts) {
    const batch = part.map(({ item }) => item);
    const leases = part.map(({ item: { domain, token }, skippedWaiters }) => {
      const lease = leaseOf(context.lease, domain);
      assert(lease?.token === token, () => `the timer of ${domain} does not belong to its live lease`);
      return { domain, token, version: lease.version, skippedWaiters, ...heldFor(context, lease) };
    });
    const atUnixMs = context.time.unixMs;
    const command = { type: 'expire', term: leadership.term, leases, atUnixMs, ...cause } as const;
    const resume = (): void => {
      // Applying the entry removed the timers of the expired leases. For the others, the Expire had no effect.
      for (const timer of batch) {
        if (timer.live && timer.expiring !== undefined) {
          for (const each of expireIgnored(clock, timer, context.time.nowMs)) each();
        }
      }
    };
    const frees = part.map(({ name }) => name);
    const index = proposeInternal(context, leadership, command, { resume, frees });
    if (index !== undefined) leadership.expiry.leasesInFlight += batch.length;
    for (const timer of batch) {
      if (index === undefined) enqueue(clock, timer, context.time.nowMs + RETRY_MS);
      else timer.expiring = [];
    }
  }
}

/** Proposes a Checkpoint for each timer, and schedules its next check. Load limits apply unless `exempt` is true. */
export function proposeCheckpoints(
  context: Context,
  leadership: Leadership,
  due: readonly LeaseTimer[],
  exempt: boolean,
): void {
  const { nowMs } = context.time;
  for (const batch of batches(due, itemBytes)) {
    const leases = batch.map(({ domain, token, deadline }) => ({
      domain,
      token,
      leftMs: Math.max(0, Math.ceil(deadline - nowMs)),
    }));
    const index = proposeInternal(context, leadership, { type: 'checkpoint', leases }, { exempt });
    if (index !== undefined) leadership.expiry.leasesInFlight += batch.length;
    for (const timer of batch) {
      if (index !== undefined) timer.checkpointIndex = index;
      const nextAt = Math.min(timer.deadline, nowMs + checkpointIntervalMs(timer.ttlMs));
      enqueue(leadership.expiry.clock, timer, index === undefined ? nowMs + RETRY_MS : nextAt);
    }
  }
}
