/**
 * Handles queued acquires at the leader. A waiter's call is a long poll with a bounded duration. The state machine
 * decides which waiter is granted, but only the leader knows which waiters would learn of a grant:
 *  - A waiter is disconnected once this leader has seen its last call end, or while its EndWait is in flight.
 *  - An inherited waiter that has not called yet counts as connected until its grace period ends.
 *  - While a waiter's EndWait is in flight (see `timeouts.ts`), its calls get no response, because the EndWait revokes
 *    any grant made in the meantime.
 */
import { BigMap } from '../../base/big-map.js';
import { nameOf } from '../../base/domain.js';
import type { Domain, RequestId } from '../../base/ids.js';
import { currentToken, leaseInTheWay, queueOf, queues } from '../../lease/lookup.js';
import { freePlace } from '../../lease/slots.js';
import type { Applied, Waiter } from '../../lease/types.js';
import { afterRound } from '../expiry/renewal.js';
import { proposeAcquire } from '../requests/propose.js';
import { answerAcquire, answerGranted, answerNotGranted } from '../requests/respond.js';
import { endedView } from '../requests/views.js';
import type { Attachment, Context, Leadership, Served, Waits } from '../state.js';
import { createDueList } from '../timer-wheel.js';
import { attach, attachmentOf, forget, lookAgain } from './tracker.js';

/** The interval at which rejected offers are retried, in milliseconds. */
const RETRY_OFFER_MS = 20;

/** Returns the state for a leader that tracks no waiters yet. */
export function createWaits(): Waits {
  return {
    attachments: new BigMap(),
    found: undefined,
    due: createDueList(),
    freeing: new Map(),
    unoffered: new Set(),
    offeredAgainAt: 0,
  };
}

/**
 * Inherits all waiters. Their waits and grace periods restart now. {@link trackInheritedWaiters} tracks them over
 * several ticks, because tracking a few hundred thousand at once would take almost an election timeout.
 */
export function takeOverWaits({ lease, time }: Context, { waits }: Leadership): void {
  waits.found = { queues: queues(lease)[Symbol.iterator](), from: time.nowMs };
}

/** Tracks about `limit` more inherited waiters, one whole queue at a time. Called at each tick. */
export function findWaiters(context: Context, leadership: Leadership, limit: number): void {
  const { waits } = leadership;
  for (let left = limit; waits.found !== undefined && left > 0;) {
    const next = waits.found.queues.next();
    if (next.done === true) {
      waits.found = undefined;
      return;
    }
    const [name, queue] = next.value;
    for (const waiter of queue) attachmentOf(context, leadership, waiter);
    waits.unoffered.add(name);
    left -= queue.length;
  }
}

/** Keeps a waiter's call open as a long poll. If the domain is free, it is offered to the connected waiters. */
export function holdCall(context: Context, leadership: Leadership, served: Served, waiter: Waiter): void {
  const attachment = attachmentOf(context, leadership, waiter);
  if (attachment.offered === served) attachment.offered = undefined;
  attachment.calls.add(served);
  lookAgain(context, leadership, attachment);
  offer(context, leadership, waiter.domain);
}

/** Updates the waiters after an entry: tracks a new one, responds to those that left, and offers the freed domains. */
export function settleWaits(context: Context, leadership: Leadership, applied: Applied, index: number): void {
  if (applied.queued !== undefined) attach(context, leadership, applied.queued);
  for (const waiter of applied.left) leave(context, leadership, applied, waiter, index);
  for (const { lease } of applied.ended) endWaitApplied(context, leadership, lease.requestId, index);
  for (const { lease } of applied.ended) offer(context, leadership, nameOf(lease.domain));
  for (const { domain } of applied.opened) offer(context, leadership, nameOf(domain));
  for (const { domain } of applied.left) offer(context, leadership, domain);
}

/** Offers the free domains to their connected waiters after the grant freeze has ended. */
export function holdEnded(context: Context, leadership: Leadership): void {
  for (const [name] of queues(context.lease)) offer(context, leadership, name);
}

/** Responds to the long polls of a waiter that left its queue, with or without a grant. */
function leave(context: Context, leadership: Leadership, applied: Applied, waiter: Waiter, index: number): void {
  const { requestId } = waiter;
  const attachment = attachmentOf(context, leadership, waiter);
  const lease = applied.granted.find((granted) => granted.requestId === requestId);
  if (lease === undefined) {
    over(context, leadership, attachment, index);
    return;
  }
  // The EndWait in flight will revoke this grant, so the client must not learn of it.
  if (attachment.ending !== undefined) return;
  forget(leadership, attachment);
  // The offered call gets its response from its own entry.
  for (const served of attachment.calls) {
    if (served === attachment.offered) continue;
    whenConfirmed(context, leadership, served, index, () => {
      answerGranted(context, leadership, served, lease);
    });
  }
}

/** Handles an ended lease. Its waiter is still tracked only if it was granted while its EndWait was in flight. */
function endWaitApplied(context: Context, leadership: Leadership, requestId: RequestId, index: number): void {
  const attachment = leadership.waits.attachments.get(requestId);
  if (attachment !== undefined) over(context, leadership, attachment, index);
}

/** Responds to a waiter whose request the entry at `index` ended, before any grant was reported to the client. */
function over(context: Context, leadership: Leadership, attachment: Attachment, index: number): void {
  const { waiter, calls, offered, ending } = attachment;
  const { requestId, domain } = waiter;
  forget(leadership, attachment);
  const ended = endedView(context.lease, requestId);
  // A Withdraw may have been applied before the EndWait.
  const waitOver = ending?.over === true && ended.reason === 'left_queue';
  for (const served of calls) {
    if (served === offered) continue;
    whenConfirmed(context, leadership, served, index, () => {
      if (waitOver) answerNotGranted(context, served, 'wait_over', leaseInTheWay(context.lease, domain));
      else {
        const now = currentToken(context.lease, ended.lease?.domain ?? domain);
        answerAcquire(context, served, { type: 'ended', ended: { ...ended, currentToken: now } });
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
  served: Served,
  index: number,
  answer: () => void,
): void {
  if (index > served.arrivedBehind) answer();
  else {
    afterRound(context, leadership, () => {
      if (!served.done) answer();
    });
  }
}

/**
 * If `name` or one of its slots is free, proposes the long poll of its first connected waiter as an Acquire. This
 * happens when a handoff skipped the waiter, or after a grant freeze. Applying that entry triggers the next offer.
 */
function offer(context: Context, leadership: Leadership, name: Domain): void {
  const { attachments, unoffered } = leadership.waits;
  unoffered.delete(name);
  const queue = queueOf(context.lease, name);
  if (queue.length === 0 || context.lease.holding || freePlace(context.lease, name) === undefined) return;
  for (const { requestId } of queue) {
    const attachment = attachments.get(requestId);
    if (attachment === undefined || attachment.ending !== undefined) continue;
    if (attachment.offered !== undefined) return;
    const [served] = attachment.calls;
    if (served === undefined) continue;
    if (proposeAcquire(context, leadership, served)) {
      attachment.offered = served;
      lookAgain(context, leadership, attachment);
    } else unoffered.add(name);
    return;
  }
}

/**
 * Retries the offers that overload or a leadership transfer blocked, and offers inherited queues. Called at each tick.
 */
export function offerAgain(context: Context, leadership: Leadership): void {
  const { waits } = leadership;
  const { nowMs } = context.time;
  if (waits.unoffered.size === 0 || nowMs - waits.offeredAgainAt < RETRY_OFFER_MS) return;
  waits.offeredAgainAt = nowMs;
  // Iterates over a copy, because a rejected offer adds its name to the set again.
  for (const name of [...waits.unoffered]) offer(context, leadership, name);
}
