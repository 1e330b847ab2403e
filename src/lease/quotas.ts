/**
 * Counts the leases and waiters of each principal and of each prefix that has a quota. The counts are updated
 * incrementally, so a quota check needs no scan.
 */
import { violation } from '../base/assert.js';
import { countNames } from './names.js';
import type { Usage, Counts, State } from './state.js';
import type { CoolDown, Semaphore, QuotaKind, Result, StateLimits } from './types.js';

const NONE: Readonly<Usage> = { leases: 0, waiters: 0 };

/** The fields of a lease or waiter that quotas use. */
interface Owned {
  readonly domain: string;
  readonly principal: string;
}

/** Returns counts of zero. */
export function createCounts({ prefixes }: StateLimits): Counts {
  return {
    names: new Map(),
    principals: new Map(),
    prefixes: new Map(prefixes.map(({ prefix }) => [prefix, { leases: 0, waiters: 0 }])),
  };
}

/** Adds (`by` = 1) or removes (`by` = −1) a lease or waiter. A principal with neither is dropped from the map. */
export function count({ counts }: State, what: keyof Usage, { domain, principal }: Owned, by: 1 | -1): void {
  let usage = counts.principals.get(principal);
  if (usage === undefined) {
    usage = { leases: 0, waiters: 0 };
    counts.principals.set(principal, usage);
  }
  usage[what] += by;
  if (usage[what] < 0) throw violation`${principal} has ${usage[what]} ${what}`;
  if (usage.leases === 0 && usage.waiters === 0) counts.principals.delete(principal);
  for (const [prefix, below] of counts.prefixes) if (domain.startsWith(prefix)) below[what] += by;
}

/** A cool-down counts as the lease that it follows. Otherwise short leases with long holds could fill the memory. */
export function countCoolDown(state: State, { domain, principal }: CoolDown, by: 1 | -1): void {
  if (principal !== undefined) count(state, 'leases', { domain, principal }, by);
}

/** Adds (`by` = 1) or removes (`by` = −1) a semaphore in the count of its creator. */
export function countSemaphore({ counts: { names } }: State, { principal }: Semaphore, by: 1 | -1): void {
  const own = (names.get(principal) ?? 0) + by;
  if (own === 0) names.delete(principal);
  else names.set(principal, own);
}

/**
 * Updates the prefix counts after the limits changed. A prefix that already had a quota keeps its count. A new prefix
 * is counted without visiting its leases, because an entry is applied in one step.
 */
export function recountPrefixes(state: State): void {
  const { counts, limits } = state;
  counts.prefixes = new Map(
    limits.prefixes.map(({ prefix }) => [prefix, counts.prefixes.get(prefix) ?? below(state, prefix)]),
  );
}

function below({ names, leases, shared, queues, coolDowns }: State, prefix: string): Usage {
  // Every name counts as a lease, unless its cool-down has no principal or it only has readers or a queue.
  const usage = { leases: countNames(names.sorted(), prefix), waiters: 0 };
  for (const [name, { principal }] of coolDowns) if (principal === undefined && name.startsWith(prefix)) usage.leases--;
  for (const name of shared.keys()) if (name.startsWith(prefix) && !queues.has(name)) usage.leases--;
  for (const [name, queue] of queues) {
    if (!name.startsWith(prefix)) continue;
    usage.waiters += queue.length;
    if (!leases.has(name) && !coolDowns.has(name)) usage.leases--;
  }
  return usage;
}

/** Returns the rejection if one more lease would exceed a quota, or undefined. */
export function overLeases(state: State, owned: Owned): Result | undefined {
  return overLeasesAndWaiters(state, owned) ?? overPrefix(state, 'leases', owned);
}

/**
 * Returns the rejection if one more waiter would exceed a quota, or undefined. A waiter also counts as a future lease.
 */
export function overWaiters(state: State, owned: Owned): Result | undefined {
  const { principal } = owned;
  const limit = state.limits.waitersPerPrincipal;
  if ((state.counts.principals.get(principal)?.waiters ?? 0) >= limit) return overQuota(principal, 'waiters', limit);
  return overLeasesAndWaiters(state, owned) ?? overPrefix(state, 'waiters', owned);
}

/**
 * Returns the rejection if one more semaphore would exceed the cluster's limit or the principal's share, or undefined.
 */
export function overSemaphores(state: State, { principal }: Owned): Result | undefined {
  const { semaphores } = state.limits;
  const left = semaphores - state.slots.size;
  if (left <= 0) return overQuota('this cluster', 'semaphores', semaphores);
  const own = state.counts.names.get(principal) ?? 0;
  return own >= left ? overQuota(principal, 'semaphores', own) : undefined;
}

function overLeasesAndWaiters({ counts, limits }: State, { principal }: Owned): Result | undefined {
  const { leases, waiters } = counts.principals.get(principal) ?? NONE;
  const limit = limits.leasesPerPrincipal;
  return leases + waiters >= limit ? overQuota(principal, 'leases and waiters', limit) : undefined;
}

function overPrefix({ counts, limits }: State, what: keyof Usage, { domain }: Owned): Result | undefined {
  for (const quota of limits.prefixes) {
    if (!domain.startsWith(quota.prefix)) continue;
    if ((counts.prefixes.get(quota.prefix)?.[what] ?? 0) >= quota[what]) {
      return overQuota(`prefix ${quota.prefix}`, what, quota[what]);
    }
  }
  return undefined;
}

function overQuota(of: string, what: QuotaKind, limit: number): Result {
  return { type: 'overQuota', of, what, limit };
}
