/**
 * The timeouts of waiters at the leader. When a long poll ends, the call gets `queued`. An EndWait removes a waiter
 * from its queue when its `waitMs` runs out, or when it has had no open call for the grace period.
 */
import { blockingLease, position } from '../../lease/lookup.js';
import { proposeInternal } from '../leader/propose.js';
import { respondToAcquire } from '../leader/respond.js';
import { explainedLeaseView } from '../lifelines/status.js';
import { type Context, EVERY_TICK, type Leadership } from '../state.js';
import { nextDueAt, takeDue } from '../timer-wheel.js';
import { offerAgain, trackInheritedWaiters } from './queue.js';
import { freeingBatches, maxFree } from './skip.js';
import { graceMs, pollEnd, slackMs } from './slack.js';
import type { TrackedWaiter } from './state.js';
import { reschedule } from './tracker.js';

/** Ends the long polls and waits that have timed out. */
export function tick(context: Context, leadership: Leadership): void {
  trackInheritedWaiters(context, leadership, context.options.timersPerTick);
  offerAgain(context, leadership);
  const timedOut: TrackedWaiter[] = [];
  for (const trackedWaiter of takeDue(leadership.waiters.due, context.time.nowMs)) {
    // The wait is checked first, so a long poll that ends together with it gets `wait_over` and not `queued`.
    if (isTimedOut(context, trackedWaiter)) timedOut.push(trackedWaiter);
    else {
      endLongPolls(context, trackedWaiter);
      reschedule(context, leadership, trackedWaiter);
    }
  }
  proposeEndWaits(context, leadership, timedOut);
}

export function dueAt(_: Context, { waiters }: Leadership, horizon: number): number {
  return waiters.found !== undefined || waiters.unoffered.size > 0 ? EVERY_TICK : nextDueAt(waiters.due, horizon);
}

/** Responds `queued` to the long polls that have timed out. The client then calls again with the same id. */
function endLongPolls(context: Context, trackedWaiter: TrackedWaiter): void {
  const { waiter, calls, offered, waitUntil } = trackedWaiter;
  for (const request of calls) {
    if (request === offered || context.time.nowMs < pollEnd(context, trackedWaiter, request)) continue;
    const current = blockingLease(context.lease, waiter.domain);
    // A client must not sleep past the end of its wait.
    const slack = Math.min(slackMs(context, waiter), Math.floor(waitUntil - context.time.nowMs));
    respondToAcquire(context, request, {
      type: 'queued',
      position: position(context.lease, waiter),
      current: current === undefined ? undefined : explainedLeaseView(context, current, request),
      ...(slack > 0 && { slackMs: slack }),
    });
  }
}

/**
 * Whether the waiter is due for an EndWait. It is not while its own Acquire is in flight, whose grant would be revoked.
 */
function isTimedOut(context: Context, trackedWaiter: TrackedWaiter): boolean {
  const { time } = context;
  const { waiter, calls, seen, silentSince, waitUntil, offered } = trackedWaiter;
  if (offered !== undefined) return false;
  if (calls.size === 0 && time.nowMs - silentSince >= graceMs(context, waiter)) return true;
  // An inherited waiter that has not called yet gets the whole grace period to reconnect.
  return time.nowMs >= waitUntil && (calls.size > 0 || seen);
}

function proposeEndWaits(context: Context, leadership: Leadership, timedOut: readonly TrackedWaiter[]): void {
  const { nowMs, unixMs } = context.time;
  // Set before the skip lists are built, so that these waiters count as disconnected.
  for (const trackedWaiter of timedOut)
    trackedWaiter.ending = { timedOut: nowMs >= trackedWaiter.waitUntil, waiting: [] };
  // An EndWait frees only grants that entries in flight make to these waiters, and those entries are already counted.
  const frees = (): number => 0;
  const parts = freeingBatches(
    context,
    leadership,
    timedOut,
    ({ waiter }) => waiter.domain,
    () => 48,
    frees,
  );
  for (const part of parts) {
    const waits = part.map(({ item, skippedWaiters }) => ({ requestId: item.waiter.requestId, skippedWaiters }));
    const command = { type: 'endWait', term: leadership.term, waits, atUnixMs: unixMs } as const;
    const names = part.map(({ name }) => name).filter((name) => maxFree(context, leadership, name) > 0);
    if (proposeInternal(context, leadership, command, { frees: names }) !== undefined) continue;
    // A leadership transfer blocked the proposal, so it is retried later.
    for (const { item } of part) {
      item.ending = undefined;
      reschedule(context, leadership, item);
    }
  }
}
