/** Tracks each waiter at the leader: its open calls and its next timeout. */
import { assert } from '../../base/assert.js';
import type { Waiter } from '../../lease/types.js';
import type { Attachment, Context, Leadership, Served } from '../state.js';
import { dropDue, setDue } from '../timer-wheel.js';

/** Starts tracking a waiter that was just queued. */
export function attach(context: Context, leadership: Leadership, waiter: Waiter): void {
  begin(context, leadership, waiter, true, context.time.nowMs);
}

/** Returns the leader's record of a waiter. Creates it if the waiter is inherited and not tracked yet. */
export function attachmentOf(context: Context, leadership: Leadership, waiter: Waiter): Attachment {
  const { attachments, found } = leadership.waits;
  const known = attachments.get(waiter.requestId);
  if (known !== undefined) return known;
  assert(found !== undefined, () => `waiter ${waiter.requestId} is not tracked by the leader`);
  return begin(context, leadership, waiter, false, found.from);
}

function begin(context: Context, leadership: Leadership, waiter: Waiter, seen: boolean, from: number): Attachment {
  const { requestId, waitMs } = waiter;
  const { attachments } = leadership.waits;
  assert(!attachments.has(requestId), () => `waiter ${requestId} is already tracked`);
  const attachment: Attachment = {
    waiter,
    calls: new Set(),
    silentSince: from,
    seen,
    waitUntil: from + waitMs,
    offered: undefined,
    ending: undefined,
    dueAt: Infinity,
  };
  attachments.set(requestId, attachment);
  lookAgain(context, leadership, attachment);
  return attachment;
}

/** Stops tracking a waiter. */
export function forget({ waits }: Leadership, attachment: Attachment): void {
  waits.attachments.delete(attachment.waiter.requestId);
  dropDue(waits.due, attachment);
}

/** Removes an ended call from its waiter's long polls. The grace period counts from the end of the last one. */
export function letGo(context: Context, leadership: Leadership, served: Served): void {
  if (served.call.type !== 'acquire') return;
  const attachment = leadership.waits.attachments.get(served.call.requestId);
  if (attachment?.calls.delete(served) !== true) return;
  attachment.silentSince = context.time.nowMs;
  attachment.seen = true;
  if (attachment.offered === served) attachment.offered = undefined;
  lookAgain(context, leadership, attachment);
}

/** Whether the waiter would not learn of a grant. An inherited waiter counts as connected during its grace period. */
export function isDetached({ time, options }: Context, { calls, seen, silentSince, ending }: Attachment): boolean {
  if (ending !== undefined) return true;
  return calls.size === 0 && (seen || time.nowMs - silentSince >= options.waiterGraceMs);
}

/** Schedules the waiter's next timeout. Must be called after each change to its record. */
export function lookAgain({ options }: Context, { waits }: Leadership, attachment: Attachment): void {
  const { calls, seen, silentSince, waitUntil, offered, ending } = attachment;
  // No timeout may send a response while the EndWait is in flight.
  if (ending !== undefined) {
    dropDue(waits.due, attachment);
    return;
  }
  let at = Infinity;
  for (const served of calls) if (served !== offered) at = Math.min(at, served.holdUntil);
  if (offered === undefined) {
    if (calls.size > 0 || seen) at = Math.min(at, waitUntil);
    if (calls.size === 0) at = Math.min(at, silentSince + options.waiterGraceMs);
  }
  setDue(waits.due, attachment, at);
}
