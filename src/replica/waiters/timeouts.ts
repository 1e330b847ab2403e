/**
 * The timeouts of waiters at the leader. When a long poll ends, the call gets `queued`. An EndWait removes a waiter
 * from its queue when its `waitMs` runs out, or when it has had no open call for the grace period.
 */
import { leaseInTheWay, position } from '../../lease/lookup.js';
import { proposeInternal } from '../requests/propose.js';
import { answerAcquire } from '../requests/respond.js';
import { leaseView } from '../requests/views.js';
import type { Attachment, Context, Leadership } from '../state.js';
import { takeDue } from '../timer-wheel.js';
import { findWaiters, offerAgain } from './queue.js';
import { freeingBatches, mayBeFree } from './skip.js';
import { lookAgain } from './tracker.js';

/** Ends the long polls and waits that have timed out. Called at each tick. */
export function scanWaits(context: Context, leadership: Leadership): void {
  findWaiters(context, leadership, context.options.timedPerTick);
  offerAgain(context, leadership);
  const over: Attachment[] = [];
  for (const attachment of takeDue(leadership.waits.due, context.time.nowMs)) {
    // The wait is checked first, so a long poll that ends together with it gets `wait_over` and not `queued`.
    if (isOver(context, attachment)) over.push(attachment);
    else {
      endHolds(context, attachment);
      lookAgain(context, leadership, attachment);
    }
  }
  proposeEndWaits(context, leadership, over);
}

/** Responds `queued` to the long polls that have timed out. The client then calls again with the same id. */
function endHolds(context: Context, { waiter, calls, offered }: Attachment): void {
  for (const served of calls) {
    if (served === offered || context.time.nowMs < served.holdUntil) continue;
    const current = leaseInTheWay(context.lease, waiter.domain);
    answerAcquire(context, served, {
      type: 'queued',
      position: position(context.lease, waiter),
      current: current === undefined ? undefined : leaseView(current),
    });
  }
}

/**
 * Whether the waiter is due for an EndWait. It is not while its own Acquire is in flight, whose grant would be revoked.
 */
function isOver({ time, options }: Context, attachment: Attachment): boolean {
  const { calls, seen, silentSince, waitUntil, offered } = attachment;
  if (offered !== undefined) return false;
  if (calls.size === 0 && time.nowMs - silentSince >= options.waiterGraceMs) return true;
  // An inherited waiter that has not called yet gets the whole grace period to reconnect.
  return time.nowMs >= waitUntil && (calls.size > 0 || seen);
}

function proposeEndWaits(context: Context, leadership: Leadership, over: readonly Attachment[]): void {
  const { nowMs, unixMs } = context.time;
  // Set before the skip lists are built, so that these waiters count as disconnected.
  for (const attachment of over) attachment.ending = { over: nowMs >= attachment.waitUntil, waiting: [] };
  // An EndWait frees only grants that entries in flight make to these waiters, and those entries are already counted.
  const frees = (): number => 0;
  const parts = freeingBatches(
    context,
    leadership,
    over,
    ({ waiter }) => waiter.domain,
    () => 48,
    frees,
  );
  for (const part of parts) {
    const waits = part.map(({ item, detached }) => ({ requestId: item.waiter.requestId, detached }));
    const command = { type: 'endWait', term: leadership.term, waits, atUnixMs: unixMs } as const;
    const names = part.map(({ name }) => name).filter((name) => mayBeFree(context, leadership, name) > 0);
    if (proposeInternal(context, leadership, command, { frees: names }) !== undefined) continue;
    // A leadership transfer blocked the proposal, so it is retried later.
    for (const { item } of part) {
      item.ending = undefined;
      lookAgain(context, leadership, item);
    }
  }
}
