/**
 * Renewals. Every response that tells a client that it holds a lease counts as a renewal. The leader sends it only when
 * all of these conditions are met:
 *  - A majority has confirmed the leader after the call arrived, by a ReadIndex round or by committing an entry. A
 *    deposed leader could otherwise renew a lease that its successor expires.
 *  - If the lease is checkpointed, a ClearCheckpoint that was appended after the call arrived has been applied in this
 *    term. The next leader would otherwise resume from the checkpoint and expire the lease early.
 *  - No Expire of the lease is in flight. It could otherwise end the lease right after the response.
 *
 * See docs/internals/expiry.md.
 */
import type { LeaseRef } from '../../../base/api.js';
import { leaseOf, liveLease } from '../../lease/lookup.js';
import type { Lease } from '../../lease/types.js';
import { batches } from '../batches.js';
import { afterRound, proposeInternal } from '../leader/propose.js';
import type { Context, Leadership } from '../state.js';
import { type LeaseTimer, renewTimer, timerOf } from './clock.js';

/**
 * Whether the lease has an applied checkpoint from any leader, or a Checkpoint in flight from this one. A lease counts
 * as checkpointed as soon as the Checkpoint is proposed. If a renewal were acknowledged between proposal and apply, the
 * next leader would resume from the shorter checkpointed TTL and expire the lease early. See
 * `test/suites/scenario/lease/F5-A-checkpoint-in-flight.txt`.
 */
export function isCheckpointed(context: Context, timer: LeaseTimer): boolean {
  if (timer.checkpointIndex > context.applied) return true;
  const lease = leaseOf(context.lease, timer.domain);
  return lease?.token === timer.token && lease.checkpointLeftMs !== undefined;
}

/**
 * Renews the live leases among `refs` as of `arrivedAt`, and runs `resume` once the response may be sent. A lease may
 * end in the meantime, so `resume` must read the state again.
 */
export function renewNow(
  context: Context,
  leadership: Leadership,
  refs: readonly LeaseRef[],
  arrivedAt: number,
  resume: () => void,
): void {
  let open = 1;
  const settled = (): void => {
    open--;
    if (open === 0) unlessExpiring(leadership, refs, resume);
  };
  for (const ref of refs) {
    const lease = liveLease(context.lease, ref);
    if (lease === undefined) continue;
    open++;
    renewOne(context, leadership, timerOf(leadership.expiry.clock, lease), arrivedAt, settled);
  }
  afterRound(context, leadership, settled);
}

/** If an Expire of the live lease is in flight, runs `resume` after its outcome and returns true. */
export function afterExpire({ expiry }: Leadership, lease: Lease, resume: () => void): boolean {
  const { expiring } = timerOf(expiry.clock, lease);
  expiring?.push(resume);
  return expiring !== undefined;
}

/** Runs `resume` once none of the leases has an Expire in flight. One may have been proposed while the call waited. */
function unlessExpiring(leadership: Leadership, refs: readonly LeaseRef[], resume: () => void): void {
  for (const { domain, token } of refs) {
    const timer = leadership.expiry.clock.timers.get(domain);
    if (timer?.token !== token || timer.expiring === undefined) continue;
    timer.expiring.push(() => {
      unlessExpiring(leadership, refs, resume);
    });
    return;
  }
  resume();
}

/**
 * Like {@link renewNow} for one granted lease, but without a round: the caller has already confirmed the leadership.
 */
export function renewConfirmed(
  context: Context,
  leadership: Leadership,
  lease: Lease,
  arrivedAt: number,
  resume: () => void,
): void {
  const live = liveLease(context.lease, lease);
  if (live === undefined) resume();
  else {
    const timer = timerOf(leadership.expiry.clock, live);
    renewOne(context, leadership, timer, arrivedAt, () => {
      unlessExpiring(leadership, [lease], resume);
    });
  }
}

function renewOne(
  context: Context,
  leadership: Leadership,
  timer: LeaseTimer,
  arrivedAt: number,
  settled: () => void,
): void {
  if (timer.expiring !== undefined) {
    timer.expiring.push(() => {
      // The Expire is applied. If the lease survived, the renewal still counts from its arrival.
      if (timer.live) renewOne(context, leadership, timer, arrivedAt, settled);
      else settled();
    });
    return;
  }
  renewTimer(timer, arrivedAt);
  if (!isCheckpointed(context, timer)) {
    settled();
    return;
  }
  if (timer.awaitingClear === undefined) {
    timer.awaitingClear = [];
    leadership.expiry.clearsWanted.push(timer);
  }
  timer.awaitingClear.push(settled);
}

/**
 * Proposes the needed ClearCheckpoints in batches. Called at the end of each step, which also retries rejected ones.
 */
export function proposeClearCheckpoints(context: Context, leadership: Leadership): void {
  if (leadership.expiry.clearsWanted.length === 0) return;
  const wanted = leadership.expiry.clearsWanted.splice(0).filter((timer) => timer.live);
  for (const batch of batches(wanted, ({ domain }) => 40 + domain.length)) {
    const leases = batch.map(({ domain, token }) => ({ domain, token }));
    const waiting = batch.flatMap((timer) => timer.awaitingClear ?? []);
    const resume = (): void => {
      for (const each of waiting) each();
    };
    const index = proposeInternal(context, leadership, { type: 'clearCheckpoint', leases }, { resume });
    if (index === undefined) leadership.expiry.clearsWanted.push(...batch);
    else for (const timer of batch) timer.awaitingClear = undefined;
  }
}
