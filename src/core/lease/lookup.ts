/** Read-only queries of the state. */
import type { EndedView, EndReason } from '../../base/api.js';
import { violation } from '../../base/assert.js';
import { nameOf } from '../../base/domain.js';
import type { Domain, RequestId } from '../../base/ids.js';
import { type Revision, ZERO_REVISION } from '../../base/revision.js';
import type { SemaphoreView } from '../../base/semaphores.js';
import type { HoldCheckpoint, LeaseKey } from '../../base/generated/internal.js';
import { namesFrom } from './names.js';
import { indexOfWaiter, type Queue } from './queue.js';
import { asPresented, firstShare, heldShare, holdersOf } from './shares.js';
import { semaphoreView, slotDomain } from './slots.js';
import type { State } from './state.js';
import type { AcquireTerms, CoolDown, FinishedRequest, Lease, Waiter } from './types.js';

/** The state of a known request id. */
export type FoundRequest =
  | { readonly type: 'live'; readonly lease: Lease }
  | { readonly type: 'waiting'; readonly waiter: Waiter }
  | { readonly type: 'finished'; readonly request: FinishedRequest };

/** Returns the live lease of `domain`, or undefined if it is not held. */
export function leaseOf(state: State, domain: Domain): Lease | undefined {
  return state.leases.get(domain);
}

/** Returns the lease (domain, token) if it is live. */
export function liveLease(state: State, { domain, token }: LeaseKey): Lease | undefined {
  const lease = state.leases.get(domain);
  return lease?.token === token ? lease : undefined;
}

/** Returns all live leases, in unspecified order. */
export function liveLeases(state: State): Iterable<Lease> {
  return state.leases.values();
}

/** Returns the number of live leases. */
export function liveCount(state: State): number {
  return state.leases.size;
}

/** The token of the live lease of `domain` or of its readers, 0 if there is none. */
export function currentToken(state: State, domain: Domain): Revision {
  return (state.leases.get(domain) ?? state.shared.get(domain))?.token ?? ZERO_REVISION;
}

/** Returns the request with this id, or undefined if it never took effect or its record was evicted. */
export function findRequest(state: State, id: RequestId): FoundRequest | undefined {
  const known = state.requests.open.get(id);
  if (known === undefined) {
    const request = state.requests.finished.byId(id);
    return request === undefined ? undefined : { type: 'finished', request };
  }
  if (typeof known === 'object') return { type: 'waiting', waiter: known };
  const lease = state.leases.get(known);
  if (lease?.requestId !== id) throw violation`request ${id} should hold ${known} but does not`;
  return { type: 'live', lease };
}

/** Returns the finished request that held the lease (domain, token), unless its record was evicted. */
export function finishedLease(state: State, { domain, token }: LeaseKey): FinishedRequest | undefined {
  return state.requests.finished.byLease(domain, token);
}

/** Returns the terms of the Acquire that created a live lease. */
export function termsOf(state: State, { domain, ttlMs, holder, coolDownMs }: Lease): AcquireTerms {
  return { ttlMs, holder, coolDownMs, slots: slotsOf(state, nameOf(domain)) ?? 1 };
}

/** Returns the slot count of a semaphore, or undefined if `name` is not a semaphore. */
export function slotsOf(state: State, name: Domain): number | undefined {
  return state.slots.get(name)?.semaphore.slots;
}

/** Returns the waiters of a domain or semaphore in FIFO order. The caller must not modify the queue. */
export function queueOf(state: State, name: Domain): Readonly<Queue> {
  return state.queues.get(name) ?? [];
}

/** Returns the waiter's queue position, counted from 1. */
export function position(state: State, waiter: Waiter): number {
  return indexOfWaiter(state.queues.get(waiter.domain) ?? [], waiter) + 1;
}

/** The cool-down of a domain or a slot. */
export function coolDownOf(state: State, domain: Domain): CoolDown | undefined {
  return state.coolDowns.get(domain);
}

/** Returns all cool-downs, in unspecified order. */
export function coolDowns(state: State): Iterable<CoolDown> {
  return state.coolDowns.values();
}

/** Returns all queues with their names, in unspecified order. */
export function queues(state: State): Iterable<readonly [Domain, Readonly<Queue>]> {
  return state.queues;
}

/** Returns a copy of the names that have waiters, in unspecified order. */
export function queuedNames(state: State): Domain[] {
  return [...state.queues.keys()];
}

/**
 * Returns at most `limit` names that start with `prefix` and sort after `after`. Each has a lease, cool-down or queue.
 */
export function listNames(state: State, prefix: string, after: string, limit: number): readonly Domain[] {
  return namesFrom(state.names.sorted(), prefix, after, limit);
}

/** Returns at most `limit` semaphores, in byte order, whose names start with `prefix` and sort after `after`. */
export function listSemaphores(state: State, prefix: string, after: string, limit: number): SemaphoreView[] {
  // A cluster has at most 10 000 semaphores and operators list them rarely, so they need no index.
  return [...state.slots]
    .filter(([name]) => name > after && name.startsWith(prefix))
    .sort(([left], [right]) => (left < right ? -1 : 1))
    .slice(0, limit)
    .map(([, slots]) => semaphoreView(state, slots));
}

/** Returns the lease that blocks an Acquire of `name`. For a semaphore, that is the lease of the lowest held slot. */
export function blockingLease(state: State, name: Domain): Lease | undefined {
  const share = firstShare(state, name);
  if (share !== undefined) return asPresented(share);
  const slots = slotsOf(state, name);
  if (slots === undefined) return state.leases.get(name);
  for (let number = 0; number < slots; number++) {
    const lease = state.leases.get(slotDomain(name, number));
    if (lease !== undefined) return lease;
  }
  return undefined;
}

/** Returns all leases behind which the waiters of `name` queue: its own, its shares or its slots. */
export function blockingLeases(state: State, name: Domain): Lease[] {
  const slots = state.slots.get(name);
  if (slots === undefined) return holdersOf(state, name);
  return slots.taken.flatMap((taken, number) => (taken ? (state.leases.get(slotDomain(name, number)) ?? []) : []));
}

/**
 * Describes how the lease `ref` ended. It must not be live. If the state has no record of it, the reason is:
 * - `earlier_history`, if the token is at or below this incarnation's base;
 * - `never_granted`, if the token is above `forgotten`. A lease ends above its token, so its record would still exist;
 * - `unspecified` otherwise.
 */
export function describeEnd(state: State, ref: LeaseKey): EndedView {
  const { domain, token } = ref;
  if (liveLease(state, ref) !== undefined) throw violation`lease ${token} of ${domain} is live and has not ended`;
  const request = finishedLease(state, ref);
  if (request !== undefined) return endedRequest(state, request);
  return {
    lease: { domain, token },
    by: '',
    ...(sharedEnd(state, ref) ?? { reason: forgottenReason(state, token), note: '' }),
    currentToken: currentToken(state, domain),
  };
}

/** Describes how `request` ended, with the current token of its domain. */
export function endedRequest(state: State, request: FinishedRequest): EndedView {
  const { domain, token, reason, by, note } = request;
  return {
    lease: token === undefined ? undefined : { domain, token },
    reason,
    by,
    note,
    currentToken: currentToken(state, heldShare(request) ? nameOf(domain) : domain),
  };
}

/** Explains a token that readers present. Only their shares have records, and the first share has that token. */
function sharedEnd(state: State, { domain, token }: LeaseKey): Pick<EndedView, 'reason' | 'note'> | undefined {
  if (state.shared.get(domain)?.token === token)
    return { reason: 'never_granted', note: 'the lease is shared; renew or release the share that its grant names' };
  const first = finishedLease(state, { domain: slotDomain(domain, 0), token });
  if (first === undefined || !heldShare(first) || token <= state.numbering.base) return undefined;
  return { reason: 'unspecified', note: 'the lease was shared, and all its shares have ended' };
}

function forgottenReason(state: State, token: Revision): EndReason {
  if (token <= state.numbering.base) return 'earlier_history';
  return token > state.requests.forgotten ? 'never_granted' : 'unspecified';
}

/** Returns the cool-down of `domain` or the minimum hold of its lease, as of the last checkpoint. `ms` is its length. */
export function holdOf(state: State, domain: Domain): (HoldCheckpoint & { readonly ms: number }) | undefined {
  const lease = state.leases.get(domain);
  if (lease?.minHoldMs !== undefined)
    return { domain, since: lease.token, ms: lease.minHoldMs, heldMs: lease.heldMs ?? 0 };
  const coolDown = state.coolDowns.get(domain);
  return coolDown && { domain, since: coolDown.since, ms: coolDown.ms, heldMs: coolDown.heldMs ?? 0 };
}
