/** The times that limit a client's call. They are derived on demand, because most calls end long before any of them. */
import { MAX_LONG_POLL_MS, MEMBER_CHANGE_POLL_MS, RESPOND_BEFORE_DEADLINE_MS } from '../../base/limits.js';
import type { ClientRequest } from '../state.js';

/**
 * The leader may keep a long poll open until {@link respondBy}, when other calls time out. Its response then still has
 * to reach this node. Such a call therefore times out later, by this fraction of the margin before its deadline.
 */
const LONG_POLL_MARGIN = 0.4;

/** Returns the time at which the client gives up. */
export function clientDeadline({ acceptedAt, timeoutMs }: ClientRequest): number {
  return acceptedAt + timeoutMs;
}

/** Returns the timeout of a parked call. It is before the client's deadline, so that the response still arrives. */
export function respondBy(request: ClientRequest): number {
  return clientDeadline(request) - marginMs(request);
}

/** Returns the timeout while a leader has the call. For a long poll, it is slightly later than {@link respondBy}. */
export function giveUpAt(request: ClientRequest): number {
  const { type } = request.call;
  if (type !== 'acquire' && type !== 'changeMembers') return respondBy(request);
  return respondBy(request) + marginMs(request) * LONG_POLL_MARGIN;
}

/**
 * Returns the end of the long poll for a queued acquire or a membership change. Other calls have no long poll.
 * Forwarding the call again does not extend it.
 */
export function holdUntil(request: ClientRequest): number {
  const { call, acceptedAt } = request;
  if (call.type === 'changeMembers') return Math.min(acceptedAt + MEMBER_CHANGE_POLL_MS, respondBy(request));
  if (call.type !== 'acquire') return acceptedAt;
  return Math.min(acceptedAt + call.ttlMs / 2, acceptedAt + MAX_LONG_POLL_MS, respondBy(request));
}

function marginMs({ timeoutMs }: ClientRequest): number {
  return Math.min(RESPOND_BEFORE_DEADLINE_MS, timeoutMs / 4);
}
