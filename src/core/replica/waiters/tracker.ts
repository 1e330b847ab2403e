/** Tracks each waiter at the leader: its open calls and its next timeout. */
import { assert } from '../../../base/assert.js';
import type { RequestId } from '../../../base/ids.js';
import type { Waiter } from '../../lease/types.js';
import type { LeaderRequest } from '../leader/state.js';
import type { Context, Leadership } from '../state.js';
import { dropDue, setDue } from '../timer-wheel.js';
import { graceMs, pollEnd, slackMs } from './slack.js';
import type { TrackedWaiter } from './state.js';

/** Starts tracking a waiter that was just queued. */
export function trackWaiter(context: Context, leadership: Leadership, waiter: Waiter): void {
  createTracked(context, leadership, waiter, true, context.time.nowMs);
}

/** Returns the leader's record of a waiter. Creates it if the waiter is inherited and not tracked yet. */
export function trackedWaiterOf(context: Context, leadership: Leadership, waiter: Waiter): TrackedWaiter {
  const { tracked, found } = leadership.waiters;
  const known = tracked.get(waiter.requestId);
  if (known !== undefined) return known;
  assert(found !== undefined, () => `waiter ${waiter.requestId} is not tracked by the leader`);
  return createTracked(context, leadership, waiter, false, found.from);
}

function createTracked(
  context: Context,
  leadership: Leadership,
  waiter: Waiter,
  seen: boolean,
  from: number,
): TrackedWaiter {
  const { requestId, waitMs } = waiter;
  const { tracked } = leadership.waiters;
  assert(!tracked.has(requestId), () => `waiter ${requestId} is already tracked`);
  const trackedWaiter: TrackedWaiter = {
    waiter,
    calls: new Set(),
    silentSince: from,
    seen,
    waitUntil: from + waitMs,
    offered: undefined,
    ending: undefined,
    dueAt: Infinity,
    bucketEntry: undefined,
  };
  tracked.set(requestId, trackedWaiter);
  reschedule(context, leadership, trackedWaiter);
  return trackedWaiter;
}

/** Stops tracking a waiter. */
export function untrackWaiter({ waiters }: Leadership, trackedWaiter: TrackedWaiter): void {
  waiters.tracked.delete(trackedWaiter.waiter.requestId);
  dropDue(waiters.due, trackedWaiter);
}

/** Removes an ended call from its waiter's long polls. The grace period counts from the end of the last one. */
export function removeLongPoll(context: Context, leadership: Leadership, request: LeaderRequest): void {
  if (request.call.type !== 'acquire') return;
  const trackedWaiter = leadership.waiters.tracked.get(request.call.requestId);
  if (trackedWaiter?.calls.delete(request) !== true) return;
  trackedWaiter.silentSince = context.time.nowMs;
  trackedWaiter.seen = true;
  if (trackedWaiter.offered === request) trackedWaiter.offered = undefined;
  reschedule(context, leadership, trackedWaiter);
}

/**
 * Whether the waiter would not learn of a grant. An inherited waiter counts as connected during its grace period, because
 * it is about to call. One with slack does not, because it may stay away for a whole TTL.
 */
export function isDisconnected(context: Context, { waiter, calls, seen, silentSince, ending }: TrackedWaiter): boolean {
  if (ending !== undefined) return true;
  if (calls.size > 0) return false;
  return seen || slackMs(context, waiter) > 0 || context.time.nowMs - silentSince >= graceMs(context, waiter);
}

/** Schedules the waiter's next timeout. Must be called after each change to its record. */
export function reschedule(context: Context, { waiters }: Leadership, trackedWaiter: TrackedWaiter): void {
  const { waiter, calls, seen, silentSince, waitUntil, offered, ending } = trackedWaiter;
  // No timeout may send a response while the EndWait is in flight.
  if (ending !== undefined) {
    dropDue(waiters.due, trackedWaiter);
    return;
  }
  let at = Infinity;
  for (const request of calls) if (request !== offered) at = Math.min(at, pollEnd(context, trackedWaiter, request));
  if (offered === undefined) {
    if (calls.size > 0 || seen) at = Math.min(at, waitUntil);
    if (calls.size === 0) at = Math.min(at, silentSince + graceMs(context, waiter));
  }
  setDue(waiters.due, trackedWaiter, at);
}

/** Returns the callbacks that run after the EndWait of `requestId`, or undefined if none is in flight. */
export function endWaitOf({ waiters }: Leadership, requestId: RequestId): (() => void)[] | undefined {
  return waiters.tracked.get(requestId)?.ending?.waiting;
}
