/** Converts the state machine's records to the views that clients get. */
import type { EndedView, LeaseRef, LeaseState, LeaseView, WaiterView } from '../../../base/api.js';
import { assert } from '../../../base/assert.js';
import type { RequestId } from '../../../base/ids.js';
import { optionsShownTo, withOptions } from '../../../base/lease-options.js';
import { describeEnd, endedRequest, findRequest, leaseOf, liveLease } from '../../lease/lookup.js';
import { hasOtherOwner } from '../../lease/reuse.js';
import { runOf } from '../../lease/runs.js';
import { asPresented, firstShare } from '../../lease/shares.js';
import type { State } from '../../lease/state.js';
import type { Lease, Waiter } from '../../lease/types.js';

const PUBLIC_OPTIONS = optionsShownTo('everyone');
const HOLDER_OPTIONS = optionsShownTo('holder');

/** Returns the public fields of a lease. The request id is omitted, because any client that knows it could withdraw it. */
export function leaseView(lease: Lease): LeaseView {
  const { domain, token, holder, metadata, ttlMs, grantedAtUnixMs } = lease;
  return withOptions({ domain, token, holder, metadata, ttlMs, grantedAtUnixMs }, lease, PUBLIC_OPTIONS);
}

/** Returns a lease as its own holder gets it. */
export function grantView(state: State, lease: Lease): LeaseView {
  const view = withOptions(leaseView(asPresented(lease)), lease, HOLDER_OPTIONS);
  if (lease.schedule !== undefined) return { ...view, run: runOf(state, lease) };
  return lease.shared ? { ...view, share: { domain: lease.domain, token: lease.token } } : view;
}

/** Returns the public fields of a waiter. */
export function waiterView({ holder, metadata, queuedAtUnixMs }: Waiter): WaiterView {
  return { holder, metadata, queuedAtUnixMs };
}

/** Describes how a finished request ended. */
export function endedView(state: State, requestId: RequestId): EndedView {
  const found = findRequest(state, requestId);
  assert(found?.type === 'finished', () => `request ${requestId} has not finished`);
  return endedRequest(state, found.request);
}

/** Returns the TTL of a live lease, or describes how the lease ended. */
export function leaseState(state: State, ref: LeaseRef): LeaseState {
  const lease = leaseOf(state, ref.domain);
  if (lease?.token === ref.token) return { type: 'live', ttlMs: lease.ttlMs };
  return { type: 'ended', ended: describeEnd(state, ref) };
}

/** Like {@link leaseState}, but the token of a shared domain is live too. That token renews nothing. */
export function verifiedState(state: State, ref: LeaseRef): LeaseState {
  const share = firstShare(state, ref.domain);
  return leaseState(state, share?.sharedToken === ref.token ? share : ref);
}

/**
 * Whether the lease is live and bound to a subject other than `owner`. Domain and token are public and prove nothing.
 */
export function belongsToOther(state: State, ref: LeaseRef, owner: string): boolean {
  const lease = liveLease(state, ref);
  return lease !== undefined && hasOtherOwner(lease, { owner });
}

/**
 * Returns the result of renewing one lease. Another subject's lease is reported as ended, so the other renewals
 * succeed.
 */
export function renewedState(state: State, ref: LeaseRef, owner: string): LeaseState {
  if (!belongsToOther(state, ref, owner)) return leaseState(state, ref);
  const note = 'the lease belongs to another certificate subject or token';
  return { type: 'ended', ended: { lease: ref, reason: 'never_granted', by: '', note, currentToken: ref.token } };
}
