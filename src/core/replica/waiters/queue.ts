/**
 * Handles queued acquires at the leader. A waiter's call is a long poll with a bounded duration. The state machine
 * decides which waiter is granted, but only the leader knows which waiters would learn of a grant:
 *  - A waiter is disconnected once this leader has seen its last call end, or while its EndWait is in flight.
 *  - An inherited waiter that has not called yet counts as connected until its grace period ends, unless it has slack.
 *  - While a waiter's EndWait is in flight (see `tick.ts`), its calls get no response, because the EndWait revokes
 *    any grant made in the meantime.
 */
import { nameOf } from '../../../base/domain.js';
import type { Domain, RequestId } from '../../../base/ids.js';
import { blockingLease, currentToken, queueOf, queues } from '../../lease/lookup.js';
import { targetFor } from '../../lease/shares.js';
import { freeCount } from '../../lease/slots.js';
import type { Applied, Waiter } from '../../lease/types.js';
import { afterRound, proposeAcquire } from '../leader/propose.js';
import { respondGranted, respondNotGranted, respondToAcquire } from '../leader/respond.js';
import type { LeaderRequest } from '../leader/state.js';
import { endedView } from '../reads/views.js';
import type { Context, Leadership } from '../state.js';
import type { TrackedWaiter } from './state.js';
import { reschedule, trackedWaiterOf, trackWaiter, untrackWaiter } from './tracker.js';

/** The interval at which rejected offers are retried, in milliseconds. */
const RETRY_OFFER_MS = 20;

/**
 * Inherits all waiters. Their waits and grace periods restart now. {@link trackInheritedWaiters} tracks them over
 * several ticks, because tracking a few hundred thousand at once would take almost an election timeout.
 */
export function inheritWaiters({ lease, time }: Context, { waiters }: Leadership): void {
  waiters.found = { queues: queues(lease)[Symbol.iterator](), from: time.nowMs };
}

/** Tracks about `limit` more inherited waiters, one whole queue at a time. Called at each tick. */
export function trackInheritedWaiters(context: Context, leadership: Leadership, limit: number): void {
  const { waiters } = leadership;
  for (let left = limit; waiters.found !== undefined && left > 0;) {
    const next = waiters.found.queues.next();
    if (next.done === true) {
      waiters.found = undefined;
      return;
    }
    const [name, queue] = next.value;
    for (const waiter of queue) trackedWaiterOf(context, leadership, waiter);
    waiters.unoffered.add(name);
    left -= queue.length;
  }
}

/** Keeps a waiter's call open as a long poll. If the domain is free, it is offered to the connected waiters. */
export function startLongPoll(context: Context, leadership: Leadership, request: LeaderRequest, waiter: Waiter): void {
  const trackedWaiter = trackedWaiterOf(context, leadership, waiter);
  if (trackedWaiter.offered === request) trackedWaiter.offered = undefined;
  trackedWaiter.calls.add(request);
  if (request.call.type === 'acquire' && request.call.waitForever === true) trackedWaiter.waitUntil = Infinity;
  reschedule(context, leadership, trackedWaiter);
  offer(context, leadership, waiter.domain);
}

/** Updates the waiters after an entry: tracks a new one, responds to those that left, and offers the freed domains. */
export function settleWaits(context: Context, leadership: Leadership, applied: Applied, index: number): void {
  if (applied.queued !== undefined) trackWaiter(context, leadership, applied.queued);
  for (const waiter of applied.left) leave(context, leadership, applied, waiter, index);
  for (const { lease } of applied.ended) endWaitApplied(context, leadership, lease.requestId, index);
  for (const { lease } of applied.ended) offer(context, leadership, nameOf(lease.domain));
  for (const { domain } of applied.opened) offer(context, leadership, nameOf(domain));
  for (const { domain } of applied.left) offer(context, leadership, domain);
}

/** Offers the free domains to their connected waiters after the grant freeze has ended. */
export function grantFreezeEnded(context: Context, leadership: Leadership): void {
  for (const [name] of queues(context.lease)) offer(context, leadership, name);
}

/** Responds to the long polls of a waiter that left its queue, with or without a grant. */
function leave(context: Context, leadership: Leadership, applied: Applied, waiter: Waiter, index: number): void {
  const { requestId } = waiter;
  const trackedWaiter = trackedWaiterOf(context, leadership, waiter);
  const lease = applied.granted.find((granted) => granted.requestId === requestId);
  if (lease === undefined) {
    respondEnded(context, leadership, trackedWaiter, index);
    return;
  }
  // The EndWait in flight will revoke this grant, so the client must not learn of it.
  if (trackedWaiter.ending !== undefined) return;
  untrackWaiter(leadership, trackedWaiter);
  // The offered call gets its response from its own entry.
  for (const request of trackedWaiter.calls) {
    if (request === trackedWaiter.offered) continue;
    whenConfirmed(context, leadership, request, index, () => {
      respondGranted(context, leadership, request, lease);
    });
  }
}

/** Handles an ended lease. Its waiter is still tracked only if it was granted while its EndWait was in flight. */
function endWaitApplied(context: Context, leadership: Leadership, requestId: RequestId, index: number): void {
  const trackedWaiter = leadership.waiters.tracked.get(requestId);
  if (trackedWaiter !== undefined) respondEnded(context, leadership, trackedWaiter, index);
}

/** Responds to a waiter whose request the entry at `index` ended, before any grant was reported to the client. */
function respondEnded(context: Context, leadership: Leadership, trackedWaiter: TrackedWaiter, index: number): void {
  const { waiter, calls, offered, ending } = trackedWaiter;
  const { requestId, domain } = waiter;
  untrackWaiter(leadership, trackedWaiter);
  const ended = endedView(context.lease, requestId);
  // A Withdraw may have been applied before the EndWait.
  const waitOver = ending?.timedOut === true && ended.reason === 'left_queue';
  for (const request of calls) {
    if (request === offered) continue;
    whenConfirmed(context, leadership, request, index, () => {
      if (waitOver) respondNotGranted(context, request, 'wait_over', blockingLease(context.lease, domain));
      else {
        const now = currentToken(context.lease, waiter.shared ? domain : (ended.lease?.domain ?? domain));
        respondToAcquire(context, request, { type: 'ended', ended: { ...ended, currentToken: now } });
      }
    });
  }
  for (const resume of ending?.waiting ?? []) resume();
}

/**
 * Runs `respond` once a majority has confirmed this leader after the call arrived. The commit of the entry at `index`
 * is that confirmation if the entry was appended after the call arrived. Otherwise a ReadIndex round is needed: the
 * entry may have reached a majority before the call, and this leader may have been deposed since.
 */
function whenConfirmed(
  context: Context,
  leadership: Leadership,
  request: LeaderRequest,
  index: number,
  respond: () => void,
): void {
  if (index > request.lastIndexAtArrival) respond();
  else {
    afterRound(context, leadership, () => {
      if (!request.done) respond();
    });
  }
}

/**
 * If `name` or one of its slots is free, proposes the long poll of its first connected waiter as an Acquire. This
 * happens when a handoff skipped the waiter, after a grant freeze, when a run opens, or when the writer ahead of a reader has left.
 * Applying that entry triggers the next offer.
 */
export function offer(context: Context, leadership: Leadership, name: Domain): void {
  const { tracked, unoffered } = leadership.waiters;
  if (unoffered.size > 0) unoffered.delete(name);
  const queue = queueOf(context.lease, name);
  if (queue.length === 0 || context.lease.grantsFrozen || freeCount(context.lease, name) === 0) return;
  for (const { requestId } of queue) {
    const trackedWaiter = tracked.get(requestId);
    if (trackedWaiter === undefined || trackedWaiter.ending !== undefined) continue;
    if (trackedWaiter.offered !== undefined) return;
    const [request] = trackedWaiter.calls;
    if (request === undefined) continue;
    if (targetFor(context.lease, trackedWaiter.waiter) === undefined) return;
    if (proposeAcquire(context, leadership, request)) {
      trackedWaiter.offered = request;
      reschedule(context, leadership, trackedWaiter);
    } else unoffered.add(name);
    return;
  }
}

/**
 * Retries the offers that overload or a leadership transfer blocked, and offers inherited queues. Called at each tick.
 */
export function offerAgain(context: Context, leadership: Leadership): void {
  const { waiters } = leadership;
  const { nowMs } = context.time;
  if (waiters.unoffered.size === 0 || nowMs - waiters.offeredAgainAt < RETRY_OFFER_MS) return;
  waiters.offeredAgainAt = nowMs;
  // Iterates over a copy, because a rejected offer adds its name to the set again.
  for (const name of [...waiters.unoffered]) offer(context, leadership, name);
}
