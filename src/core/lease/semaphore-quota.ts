/**
 * The two quotas of semaphores. The cluster has a limit, and a principal may add a semaphore only while it has fewer than
 * remain. When either quota is full, a new semaphore replaces one idle semaphore. See docs/internals/waiters.md.
 */
import { FORGETTABLE_SEMAPHORE_VERSION } from '../../base/cluster-version.js';
import { nameOf } from '../../base/domain.js';
import type { Domain } from '../../base/ids.js';
import type { CommandOf } from './commands.js';
import { createSemaphore, deleteSemaphore, updateIdleness } from './mutate.js';
import type { State } from './state.js';
import type { Applied, Result } from './types.js';

/** Returns the rejection if a quota is full and no idle semaphore can make room, or undefined. */
export function overSemaphores(state: State, { principal }: CommandOf<'acquire'>): Result | undefined {
  const { own, left } = usageOf(state, principal);
  if (own < left || nameToForget(state, principal) !== undefined) return undefined;
  return left <= 0
    ? { type: 'overQuota', of: 'this cluster', what: 'semaphores', limit: state.limits.semaphores }
    : { type: 'overQuota', of: principal, what: 'semaphores', limit: own };
}

/** Whether the principal could create no semaphore even if all were idle. Only an operator can then make room. */
export function isFullOfPermanent(state: State, principal: string): boolean {
  const { own, left } = usageOf(state, principal);
  const { forgettable } = state;
  return forgettable.count(principal) === 0 && own >= left + forgettable.count();
}

/** Creates the semaphore of a request that has passed all quotas. If a quota is full, an idle one is forgotten. */
export function admitSemaphore(state: State, { domain: name, slots, principal }: CommandOf<'acquire'>): void {
  const replacedName = nameToForget(state, principal);
  const replaced = replacedName === undefined ? undefined : state.slots.get(replacedName);
  if (replaced !== undefined) deleteSemaphore(state, replaced);
  const isForgettable = state.clusterVersion >= FORGETTABLE_SEMAPHORE_VERSION;
  createSemaphore(state, { name, slots, principal, ...(isForgettable && { usedAt: state.revision }) });
}

/** Updates the semaphores that an entry has touched. It runs last, because a semaphore looks idle within a handoff. */
export function trackIdleSemaphores(state: State, { granted, ended, queued, left, opened }: Applied): void {
  if (state.forgettable.count() === 0) return;
  for (const lease of granted) updateIdleness(state, nameOf(lease.domain));
  for (const { lease } of ended) updateIdleness(state, nameOf(lease.domain));
  if (queued !== undefined) updateIdleness(state, queued.domain);
  for (const waiter of left) updateIdleness(state, waiter.domain);
  for (const coolDown of opened) updateIdleness(state, nameOf(coolDown.domain));
}

/** Returns the semaphore that the principal's next one replaces. Undefined if there is room, or if none may go. */
function nameToForget(state: State, principal: string): Domain | undefined {
  const { forgettable, limits } = state;
  const { own, left } = usageOf(state, principal);
  if (own < left) return undefined;
  // During a grant freeze, holders from an earlier incarnation may still work in slots that look free.
  if (state.grantsFrozen) return undefined;
  const longestOwn = forgettable.longestIdle(principal);
  // A principal may be an IP address that never returns, so its idle semaphores must not reduce the room of the others.
  const mayOwnMore = own < left + forgettable.idleCount && own < limits.semaphores / 2;
  if (!mayOwnMore) return longestOwn;
  const isClusterFull = left <= 0;
  return isClusterFull || longestOwn === undefined ? forgettable.longestIdle() : longestOwn;
}

/** `own` counts the semaphores that the principal created, and `left` those that the cluster can still add. */
function usageOf({ counts, limits, slots }: State, principal: string): { own: number; left: number } {
  return { own: counts.names.get(principal) ?? 0, left: limits.semaphores - slots.size };
}
