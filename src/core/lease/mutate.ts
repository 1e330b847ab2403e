/**
 * The functions through which commands modify the state. Each updates all indexes and marks the records that the next
 * snapshot must write. They assert their preconditions; `apply.ts` asserts the postconditions.
 */
import { violation } from '../../base/assert.js';
import { nameOf } from '../../base/domain.js';
import type { Domain, RequestId } from '../../base/ids.js';
import { at, shift } from '../../base/collections/fifo.js';
import { withOptions } from '../../base/lease-options.js';
import { coolDownFootprint, requestFootprint, scheduleFootprint, semaphoreFootprint } from './footprint.js';
import { beforeChange } from './hash-scan.js';
import { dequeue, enqueue } from './queue.js';
import { count, countCoolDown, countSchedule, countSemaphore, recountPrefixes } from './quotas.js';
import { evict, markHolding, markFinished, markWaiting } from './requests.js';
import { addShare, removeShare } from './shares.js';
import { recordBytes } from './size.js';
import { createSlots, isIdle, minSlotsOf, setTaken } from './slots.js';
import type { Slots, State } from './state.js';
import type {
  AcquireTerms,
  CoolDown,
  Schedule,
  Semaphore,
  FinishedRequest,
  Lease,
  StateLimits,
  Waiter,
} from './types.js';

/** Makes `lease` the live lease of its domain, at the revision that is being applied. */
export function grant(state: State, lease: Lease): void {
  const { domain, token, requestId } = lease;
  if (token !== state.revision) {
    throw violation`a grant of ${domain} at revision ${state.revision} has token ${token}`;
  }
  const held = state.leases.get(domain) ?? state.shared.get(domain);
  if (held !== undefined) {
    throw violation`${domain} is granted at ${token} while token ${held.token} is live`;
  }
  if (state.coolDowns.has(domain)) throw violation`${domain} is granted at ${token} during its cool-down`;
  // Two grants of one domain at one revision would create two leases with the same token.
  if (state.requests.finished.leaseEndedAt(domain, token) !== undefined) {
    throw violation`${domain} is granted at ${token} a second time`;
  }
  beforeChange(state, domain);
  state.footprint += requestFootprint(lease);
  markHolding(state.requests, requestId, domain);
  markDirty(state, state.changes.dirty.domain, domain, false, recordBytes.asked(lease));
  state.leases.set(domain, lease);
  state.names.add(domain);
  if (lease.shared) {
    addShare(state, lease);
    state.names.add(nameOf(domain));
  } else setTaken(state, domain, true);
  count(state, 'leases', lease, 1);
}

/** Replaces the live lease with a copy that has the next version and the given checkpoint. Undefined clears it. */
export function setCheckpoint(state: State, lease: Lease, checkpointLeftMs: number | undefined): void {
  const { domain, token, requestId, holder, metadata, ttlMs, coolDownMs, grantedAtUnixMs, owner, principal } = lease;
  // A spread would give the copy a different hidden class in V8, which slows down all code that reads leases.
  const changed: Lease = {
    domain,
    token,
    requestId,
    holder,
    metadata,
    ttlMs,
    coolDownMs,
    grantedAtUnixMs,
    owner,
    principal,
    version: lease.version + 1,
    checkpointLeftMs,
  };
  beforeChange(state, domain);
  markDirty(state, state.changes.dirty.domain, lease.domain, true, recordBytes.asked(changed));
  const kept = withOptions(lease.shared ? { ...changed, sharedToken: lease.sharedToken } : changed, lease);
  state.leases.set(lease.domain, lease.heldMs === undefined ? kept : { ...kept, heldMs: lease.heldMs });
}

/** Records the elapsed time of the cool-down of `domain`, or of its lease's minimum hold. The lease's version stays. */
export function setHeld(state: State, domain: Domain, heldMs: number): void {
  const [lease, coolDown] = [state.leases.get(domain), state.coolDowns.get(domain)];
  beforeChange(state, domain);
  if (lease !== undefined) {
    markDirty(state, state.changes.dirty.domain, domain, true, recordBytes.asked(lease));
    state.leases.set(domain, { ...lease, heldMs });
  } else if (coolDown !== undefined) {
    markDirty(state, state.changes.dirty.coolDown, domain, true, recordBytes.coolDown(domain));
    state.coolDowns.set(domain, { ...coolDown, heldMs });
  } else throw violation`${domain} has no hold to checkpoint`;
}

/** Ends the live lease `lease` and records its request as finished. */
export function end(
  state: State,
  lease: Lease,
  asked: AcquireTerms,
  reason: FinishedRequest['reason'],
  by = '',
  note = '',
): void {
  const { domain, token, requestId, owner } = lease;
  if (state.leases.get(domain) !== lease)
    throw violation`lease ${token} of ${domain} ends at ${state.revision}, but is not live`;
  if (token >= state.revision)
    throw violation`lease ${token} of ${domain} ends at ${state.revision}, not after its grant`;
  beforeChange(state, domain);
  state.footprint -= requestFootprint(lease);
  markDirty(state, state.changes.dirty.domain, domain, true, recordBytes.domainKey(domain));
  state.leases.delete(domain);
  dropName(state, domain);
  if (lease.shared) {
    removeShare(state, lease);
    dropName(state, nameOf(domain));
  } else setTaken(state, domain, false);
  count(state, 'leases', lease, -1);
  finish(state, { requestId, domain, finishedAt: state.revision, token, reason, by, note, owner, asked });
}

/** Appends `waiter` to its queue. Its `queuedAt` must be the revision that is being applied. */
export function joinQueue(state: State, waiter: Waiter): void {
  const { domain, queuedAt } = waiter;
  if (queuedAt !== state.revision) {
    throw violation`a waiter that joins ${domain} at revision ${state.revision} has queuedAt ${queuedAt}`;
  }
  beforeChange(state, domain);
  state.footprint += requestFootprint(waiter);
  markWaiting(state.requests, waiter);
  const queue = state.queues.get(domain);
  if (queue === undefined) state.queues.set(domain, [waiter]);
  else enqueue(queue, waiter);
  state.names.add(domain);
  count(state, 'waiters', waiter, 1);
  markDirty(state, state.changes.dirty.waiter, waiter, false, recordBytes.asked(waiter));
}

/** Removes `waiter` from its queue. The caller must then grant or finish its request. */
export function leaveQueue(state: State, waiter: Waiter): void {
  const { domain } = waiter;
  beforeChange(state, domain);
  state.footprint -= requestFootprint(waiter);
  const queue = state.queues.get(domain) ?? [];
  dequeue(queue, waiter);
  if (queue.length === 0) {
    state.queues.delete(domain);
    dropName(state, domain);
  }
  count(state, 'waiters', waiter, -1);
  markDirty(state, state.changes.dirty.waiter, waiter, true, recordBytes.waiterKey);
}

/**
 * Records a request as finished without a grant. It is a waiter that left its queue, or an unknown id that was
 * withdrawn. The record prevents a late Acquire with that id from being granted.
 */
export function finishUngranted(
  state: State,
  request: { readonly requestId: RequestId; readonly domain: Domain; readonly owner: string },
  asked: AcquireTerms | undefined,
  reason: 'withdrawn' | 'left_queue',
): void {
  const { requestId, domain, owner } = request;
  const held = state.requests.open.get(requestId);
  if (typeof held === 'string') throw violation`request ${requestId} holds ${held} but ends without a grant`;
  const finishedAt = state.revision;
  finish(state, { requestId, domain, finishedAt, token: undefined, reason, by: '', note: '', owner, asked });
}

/** Starts the cool-down of a domain or slot that is not held. */
export function close(state: State, coolDown: CoolDown): void {
  const { domain } = coolDown;
  if (state.leases.has(domain) || state.coolDowns.has(domain)) {
    throw violation`${domain} starts a cool-down at ${state.revision} while it has a lease or a cool-down`;
  }
  beforeChange(state, domain);
  state.footprint += coolDownFootprint(coolDown);
  markDirty(state, state.changes.dirty.coolDown, domain, false, recordBytes.coolDown(domain));
  state.coolDowns.set(domain, coolDown);
  countCoolDown(state, coolDown, 1);
  state.names.add(domain);
  setTaken(state, domain, true);
}

/** Ends `coolDown`, which frees its domain or slot. */
export function open(state: State, coolDown: CoolDown): void {
  const { domain } = coolDown;
  if (state.coolDowns.get(domain) !== coolDown) throw violation`${domain} ends a cool-down that is not current`;
  beforeChange(state, domain);
  state.footprint -= coolDownFootprint(coolDown);
  markDirty(state, state.changes.dirty.coolDown, domain, true, recordBytes.domainKey(domain));
  state.coolDowns.delete(domain);
  countCoolDown(state, coolDown, -1);
  dropName(state, domain);
  setTaken(state, domain, false);
}

/** Makes a name a semaphore. */
export function createSemaphore(state: State, semaphore: Semaphore): void {
  const { name } = semaphore;
  if (state.slots.has(name)) throw violation`${name} is already a semaphore`;
  markDirty(state, state.changes.dirty.semaphore, name, false, recordBytes.semaphore(semaphore));
  state.slots.set(name, createSlots(semaphore));
  state.footprint += semaphoreFootprint(semaphore);
  countSemaphore(state, semaphore, 1);
  state.forgettable.add(semaphore);
}

/** Records whether the current entry, which has used `name`, leaves it idle. Only a forgettable semaphore needs that. */
export function updateIdleness(state: State, name: Domain): void {
  const table = state.slots.get(name);
  if (table?.semaphore.usedAt === undefined) return;
  if (!isIdle(state, table)) {
    state.forgettable.markInUse(table.semaphore);
    return;
  }
  const semaphore = { ...table.semaphore, usedAt: state.revision };
  markDirty(state, state.changes.dirty.semaphore, name, true, recordBytes.semaphore(semaphore));
  state.slots.set(name, { ...table, semaphore });
  state.forgettable.markIdle(semaphore);
}

/** Sets the number of slots, and makes the semaphore permanent. A slot that is dropped must be free. */
export function resizeSemaphore(state: State, { semaphore: old, taken, count: used }: Slots, slots: number): void {
  const { name, principal } = old;
  if (taken.includes(true, slots)) throw violation`${name} shrinks to ${slots} slots while a higher slot is taken`;
  const minSlots = minSlotsOf(old);
  const semaphore = minSlots < slots ? { name, slots, principal, minSlots } : { name, slots, principal };
  markDirty(state, state.changes.dirty.semaphore, name, true, recordBytes.semaphore(semaphore));
  state.slots.set(name, {
    semaphore,
    taken: Array.from({ length: slots }, (_, at) => taken[at] ?? false),
    count: used,
  });
  state.footprint += semaphoreFootprint(semaphore) - semaphoreFootprint(old);
  state.forgettable.remove(old);
}

/** Deletes a semaphore that has no taken slot and no waiter. */
export function deleteSemaphore(state: State, { semaphore, count: used }: Slots): void {
  const { name } = semaphore;
  if (used > 0 || state.queues.has(name)) throw violation`${name} is deleted while it is in use`;
  markDirty(state, state.changes.dirty.semaphore, name, true, recordBytes.domainKey(name));
  state.slots.delete(name);
  state.footprint -= semaphoreFootprint(semaphore);
  countSemaphore(state, semaphore, -1);
  state.forgettable.remove(semaphore);
}

/** Creates or replaces the schedule of a domain. Its version becomes the revision that is being applied. */
export function putSchedule(state: State, changed: Omit<Schedule, 'version'>): void {
  const schedule = { ...changed, version: state.revision };
  const { domain, isOpen, dueAtUnixMs, doneUntilUnixMs } = schedule;
  if (dueAtUnixMs === 0 ? isOpen : dueAtUnixMs <= doneUntilUnixMs)
    throw violation`the schedule of ${domain} has the run ${dueAtUnixMs}, but is done until ${doneUntilUnixMs}`;
  const old = state.schedules.get(domain);
  markDirty(state, state.changes.dirty.schedule, domain, old !== undefined, recordBytes.schedule(schedule));
  state.schedules.set(domain, schedule);
  state.footprint += scheduleFootprint(schedule) - (old === undefined ? 0 : scheduleFootprint(old));
  if (old !== undefined) return;
  state.scheduleNames.addSorted(domain);
  countSchedule(state, schedule, 1);
}

/** Deletes a schedule that no lease or waiter names. */
export function deleteSchedule(state: State, schedule: Schedule): void {
  const { domain } = schedule;
  markDirty(state, state.changes.dirty.schedule, domain, true, recordBytes.domainKey(domain));
  state.schedules.delete(domain);
  state.scheduleNames.remove(domain);
  state.footprint -= scheduleFootprint(schedule);
  countSchedule(state, schedule, -1);
}

/** Ends the grant freeze. */
export function endFreeze(state: State): void {
  state.grantsFrozen = false;
  state.changes.bytes += recordBytes.summary;
}

/** Replaces the limits. Existing leases and waiters stay, even above a new limit. */
export function setLimits(state: State, limits: StateLimits): void {
  state.limits = limits;
  recountPrefixes(state);
  state.changes.bytes += recordBytes.summary;
}

/** Evicts the oldest finished requests above the limit. Called once for each command, after it is applied. */
export function evictOldest(state: State): void {
  const { changes, requests, limits } = state;
  if (requests.finished.length <= limits.finishedRequests) return;
  for (const unsaved of evict(requests, limits.finishedRequests, changes.takenAt)) {
    changes.bytes -= recordBytes.finished(unsaved);
  }
  for (let key = at(changes.batches, 0); key !== undefined && key <= requests.forgotten; key = at(changes.batches, 0)) {
    shift(changes.batches);
    changes.outdated.push(key);
    changes.bytes += recordBytes.batchKey;
  }
}

/** Removes `name` from the sorted names once it has no lease, reader, queue or cool-down. */
function dropName({ names, leases, shared, queues, coolDowns }: State, name: Domain): void {
  if (!leases.has(name) && !shared.has(name) && !queues.has(name) && !coolDowns.has(name)) names.remove(name);
}

function finish(state: State, request: FinishedRequest): void {
  markFinished(state.requests, request);
  state.changes.bytes += recordBytes.finished(request);
}

/**
 * Marks the record `key` as changed. `wasThere` is whether it existed until now; `bytes` is its size in the next
 * snapshot.
 */
function markDirty<Key>(
  { changes }: State,
  dirty: Map<Key, { readonly stored: boolean; bytes: number }>,
  key: Key,
  wasThere: boolean,
  bytes: number,
): void {
  const known = dirty.get(key);
  if (known === undefined) {
    // This is the first change since the last snapshot, so that snapshot has the record exactly if it existed until
    // now.
    dirty.set(key, { stored: wasThere, bytes });
    changes.bytes += bytes;
  } else {
    changes.bytes += bytes - known.bytes;
    known.bytes = bytes;
  }
}
