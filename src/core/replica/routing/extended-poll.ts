/**
 * Lets the waiters of a large fleet poll less often. An ordinary poll ends after half the TTL, because the safe deadline of
 * a grant counts from the start of its call. An extended poll stays open for longer, but then no longer returns a grant.
 *
 * Both rules belong to the node that accepted the call. It alone knows the call's age after a change of leader, and a
 * leader of any release keeps a forwarded poll open for as long as it is asked to.
 */
import type { Revision } from '../../../base/revision.js';
import { findRequest } from '../../lease/lookup.js';
import type { Context } from '../state.js';
import type { CallResult, Event } from '../types.js';
import { slackMs } from '../waiters/slack.js';
import type { ClientRequest } from './state.js';

const CALL_AGAIN = { type: 'queued', position: 1, current: undefined } as const;

/** Whether a call repeats a request that is queued among many others. Its client has shown that it calls again. */
export function isExtendedPoll(context: Context, event: Extract<Event, { type: 'call' }>): boolean {
  const { call, timeoutMs, fromFleet } = event;
  if (fromFleet !== true || call.type !== 'acquire' || call.waitMs <= timeoutMs) return false;
  const known = findRequest(context.lease, call.requestId);
  return known?.type === 'waiting' && slackMs(context, known.waiter) > 0;
}

/** Replaces the grant of an old poll with `queued`. The client calls again, and that call renews and returns the lease. */
export function withoutOldGrant({ time }: Context, request: ClientRequest, result: CallResult): CallResult {
  const { call, acceptedAt, isExtended } = request;
  if (!isExtended || call.type !== 'acquire' || result.type !== 'answer') return result;
  const { answer } = result;
  const isOld = time.nowMs - acceptedAt > call.ttlMs / 2;
  if (!isOld || answer.type !== 'acquire' || answer.outcome.type !== 'granted') return result;
  const { lease } = answer.outcome;
  // A response describes the state at its revision, and the request was queued until the entry that granted it.
  const revision = ((lease.share ?? lease).token - 1) as Revision;
  return { ...result, revision, answer: { ...answer, outcome: CALL_AGAIN } };
}
