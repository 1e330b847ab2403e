/**
 * Chooses the waiters to skip when a domain is freed. A disconnected waiter would never learn of its grant. Only the
 * leader knows which waiters are connected, so it lists the others in the log entry, and all members skip the same
 * ones.
 *
 * The list must reach as far into the queue as the handoff can. Each domain or slot that is free, or is freed by this
 * entry or by an earlier entry in flight, may consume one connected waiter, and any number of readers.
 *
 * A "name" identifies a queue. It is a plain domain, or the semaphore that a slot belongs to.
 */
import { violation } from '../../../base/assert.js';
import { NO_ITEMS } from '../../../base/collections/short-list.js';
import { nameOf } from '../../../base/domain.js';
import type { Domain, RequestId } from '../../../base/ids.js';
import { MAX_SKIPPED_WAITERS } from '../../../base/limits.js';
import type { SemaphoreChange } from '../../../base/semaphores.js';
import type { Command } from '../../lease/commands.js';
import { queueOf } from '../../lease/lookup.js';
import { freeCount } from '../../lease/slots.js';
import { batches } from '../batches.js';
import type { Context, Leadership } from '../state.js';
import { isDisconnected, trackedWaiterOf } from './tracker.js';

/** The encoded size of one request id in a skip list, in bytes. */
const ID_BYTES = 38;

/** An item of an internal command that may free a domain or slot, with its name and skip list. */
export interface Freeing<T> {
  readonly item: T;
  readonly name: Domain;
  readonly skippedWaiters: readonly RequestId[];
}

/** Returns the skip list for an entry that frees `frees` domains or slots of `name`, based on the applied state. */
export function waitersToSkip(context: Context, leadership: Leadership, name: Domain, frees = 1): readonly RequestId[] {
  const queue = queueOf(context.lease, name);
  if (queue.length === 0) return NO_ITEMS;
  const disconnected: RequestId[] = [];
  const listed: RequestId[] = [];
  let left = maxFree(context, leadership, name) + frees;
  if (left === 0) return listed;
  for (const waiter of queue) {
    if (listed.length + disconnected.length === MAX_SKIPPED_WAITERS) break;
    const { requestId } = waiter;
    const trackedWaiter = trackedWaiterOf(context, leadership, waiter);
    if (isDisconnected(context, trackedWaiter)) disconnected.push(requestId);
    else {
      listed.push(...disconnected.splice(0));
      if (!waiter.shared) left--;
      if (left === 0) return listed;
    }
  }
  // The queue has too few connected waiters, or the list is full. The handoff may reach the trailing disconnected ones.
  return [...listed, ...disconnected];
}

/** Returns the maximum number of domains or slots of `name` that are free once the entries in flight are applied. */
export function maxFree({ lease }: Context, { waiters }: Leadership, name: Domain): number {
  return freeCount(lease, name) + (waiters.freeing.get(name) ?? 0);
}

/** Returns the maximum number of slots that a change adds. Entries in flight may shrink the semaphore first. */
export function freedByChange({ action, slots }: SemaphoreChange): number {
  return action === 'grow' ? slots : 0;
}

/** Returns the name whose queue a client's command may advance, once for each domain or slot that it may free. */
export function freedBy(command: Command): readonly Domain[] {
  const { type } = command;
  if (type === 'changeSemaphore') return new Array<Domain>(freedByChange(command)).fill(command.name);
  if (type === 'changeSchedule') return [command.domain];
  return type === 'release' || type === 'withdraw' || type === 'forceRelease' ? [nameOf(command.domain)] : NO_ITEMS;
}

/** Whether an entry in flight may free the domain `name`, or one of its slots. */
export function mayBeFreed({ waiters }: Leadership, name: Domain): boolean {
  return waiters.freeing.has(name);
}

/** Counts an entry that may free one domain or slot for each of `names`, when it is appended (1) or applied (−1). */
export function countFreeing({ waiters: { freeing } }: Leadership, names: readonly Domain[], by: 1 | -1): void {
  for (const name of names) {
    const now = (freeing.get(name) ?? 0) + by;
    if (now < 0) throw violation`the count of entries in flight that free ${name} is ${now}`;
    if (now === 0) freeing.delete(name);
    else freeing.set(name, now);
  }
}

/**
 * Splits the items of an internal command into batches that each fit one entry, and adds the skip lists. The items of
 * one queue are adjacent, and only the first of them in each batch carries the list. `bytesOf` estimates an item's size
 * without the list. `frees` returns the maximum number of domains or slots that `count` items of a name free.
 */
export function* freeingBatches<T>(
  context: Context,
  leadership: Leadership,
  items: readonly T[],
  domainOf: (item: T) => Domain,
  bytesOf: (item: T) => number,
  frees: (name: Domain, count: number) => number = (_, count) => count,
): Generator<readonly Freeing<T>[]> {
  // This runs three times in every tick, usually with no items.
  if (items.length === 0) return;
  const all: Freeing<T>[] = [];
  const byName = new Map<Domain, T[]>();
  for (const item of items) {
    const name = nameOf(domainOf(item));
    // In a mass expiry, most names have no waiters and need no list.
    if (queueOf(context.lease, name).length === 0) all.push({ item, name, skippedWaiters: [] });
    else if (byName.has(name)) byName.get(name)?.push(item);
    else byName.set(name, [item]);
  }
  for (const [name, these] of byName) {
    const skippedWaiters = waitersToSkip(context, leadership, name, frees(name, these.length));
    for (const item of these) all.push({ item, name, skippedWaiters });
  }
  const bytes = ({ item, name, skippedWaiters }: Freeing<T>, before: Freeing<T> | undefined): number =>
    bytesOf(item) + (before?.name === name ? 0 : ID_BYTES * skippedWaiters.length);
  for (const batch of batches(all, bytes)) {
    yield batch.map((each, at) => (batch[at - 1]?.name === each.name ? { ...each, skippedWaiters: [] } : each));
  }
}
