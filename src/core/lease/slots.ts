/**
 * Semaphores. A semaphore has `n` slots, `name#0` to `name#(n-1)`, and one queue. Each slot is fenced as a domain of
 * its own. The first use sets `n`. No client can change it while the semaphore exists, because stale holders of dropped
 * slots would never be fenced. A name is never an exclusive domain and a semaphore at the same time.
 */
import { violation } from '../../base/assert.js';
import { slotOf } from '../../base/domain.js';
import type { Domain } from '../../base/ids.js';
import type { SemaphoreView } from '../../base/semaphores.js';
import type { Slots, State } from './state.js';
import type { Semaphore } from './types.js';

/** Returns a slot table in which all slots are free. */
export function createSlots(semaphore: Semaphore): Slots {
  return { semaphore, taken: new Array<boolean>(semaphore.slots).fill(false), count: 0 };
}

/** Marks a slot as taken or free. Does nothing for an exclusive domain. */
export function setTaken(state: State, domain: Domain, taken: boolean): void {
  const slot = slotOf(domain);
  if (slot === undefined) return;
  const slots = state.slots.get(slot.name);
  if (slots?.taken[slot.number] !== !taken) {
    throw violation`slot ${domain} is already ${taken ? 'taken' : 'free'}, or does not exist`;
  }
  slots.taken[slot.number] = taken;
  slots.count += taken ? 1 : -1;
}

/**
 * Returns the domain `name`, or its lowest slot, that has neither a lease nor a cool-down; undefined if there is none.
 */
export function firstFree(state: State, name: Domain): Domain | undefined {
  const slots = state.slots.get(name);
  if (slots === undefined) return isTaken(state, name) ? undefined : name;
  if (slots.count === slots.semaphore.slots) return undefined;
  return slotDomain(name, slots.taken.indexOf(false));
}

function isTaken({ leases, coolDowns, shared }: State, name: Domain): boolean {
  return leases.has(name) || coolDowns.has(name) || shared.has(name);
}

/** Returns the number of free slots of a semaphore, or 1 for another domain that is free or that a reader may join. */
export function freeCount(state: State, name: Domain): number {
  const slots = state.slots.get(name);
  if (slots !== undefined) return slots.semaphore.slots - slots.count;
  return isTaken(state, name) && !state.shared.has(name) ? 0 : 1;
}

/** Whether a semaphore has no lease, cool-down or waiter. */
export function isIdle({ queues }: State, { semaphore, count }: Slots): boolean {
  return count === 0 && !queues.has(semaphore.name);
}

/** Returns the lowest slot count that the semaphore ever had. */
export function minSlotsOf({ slots, minSlots = slots }: Semaphore): number {
  return minSlots;
}

/** Whether an Acquire may name this slot count. An earlier, smaller count stays valid, so growth breaks no program. */
export function accepts(semaphore: Semaphore, slots: number): boolean {
  return slots >= minSlotsOf(semaphore) && slots <= semaphore.slots;
}

/** Describes a semaphore for an operator. */
export function semaphoreView({ queues }: State, { semaphore, count }: Slots): SemaphoreView {
  const { name, slots } = semaphore;
  return { name, slots, minSlots: minSlotsOf(semaphore), taken: count, queueLength: queues.get(name)?.length ?? 0 };
}

/** Whether an Acquire with this slot count conflicts with the current use of `name`. */
export function slotsDiffer(state: State, name: Domain, slots: number): boolean {
  const semaphore = state.slots.get(name);
  if (semaphore !== undefined) return !accepts(semaphore.semaphore, slots);
  if (slots === 1) return false;
  // A name stays exclusive while it has a lease, a cool-down or a queue.
  return isTaken(state, name) || state.queues.has(name);
}

/** Returns the domain of slot `number`. */
export function slotDomain(name: Domain, number: number): Domain {
  return `${name}#${number}` as Domain;
}
