/** Records of the state machine as clients see them. */
import type { EndedView, LeaseRef, LeaseState, LeaseView, WaiterView } from '../../base/api.js';
import { assert } from '../../base/assert.js';
import type { RequestId } from '../../base/ids.js';
import { describeEnd, endedRequest, findRequest, leaseOf, liveLease } from '../../lease/lookup.js';
import { isForeign } from '../../lease/reuse.js';
import type { State } from '../../lease/state.js';
import type { Lease, Waiter } from '../../lease/types.js';

/** A lease without what only the cluster needs. The request id is a bearer secret and never leaves (S6.5). */
export function leaseView(lease: Lease): LeaseView {
  const { domain, token, holder, metadata, ttlMs, grantedAtUnixMs } = lease;
  return { domain, token, holder, metadata, ttlMs, grantedAtUnixMs };
}

/** A waiter as an operator sees it. */
export function waiterView({ holder, metadata, queuedAtUnixMs }: Waiter): WaiterView {
  return { holder, metadata, queuedAtUnixMs };
}

/** How a request that is over ended. */
export function endedView(state: State, requestId: RequestId): EndedView {
  const found = findRequest(state, requestId);
  assert(found?.type === 'finished', () => `request ${requestId} is not over`);
  return endedRequest(state, found.request);
}

/** Live with its TTL, or how it ended. */
export function leaseState(state: State, ref: LeaseRef): LeaseState {
  const lease = leaseOf(state, ref.domain);
  if (lease?.token === ref.token) return { type: 'live', ttlMs: lease.ttlMs };
  return { type: 'ended', ended: describeEnd(state, ref) };
}

/** True when the lease lives and is bound to another subject than `owner`. Domain and token are no secret (S6.5). */
export function isOthers(state: State, ref: LeaseRef, owner: string): boolean {
  const lease = liveLease(state, ref);
  return lease !== undefined && isForeign(lease, { owner });
}

/** What `owner` is told of a lease that it renews. That of another is no error: it must not fail the rest of the call. */
export function renewedState(state: State, ref: LeaseRef, owner: string): LeaseState {
  if (!isOthers(state, ref, owner)) return leaseState(state, ref);
  const note = 'the lease belongs to another certificate subject';
  return { type: 'ended', ended: { lease: ref, reason: 'never_granted', by: '', note, currentToken: ref.token } };
}
