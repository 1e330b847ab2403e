/**
 * Counts the leases, waiters and cool-downs of each principal and of each prefix that has a quota. The counts are
 * updated incrementally, so a quota check needs no scan.
 */
import { violation } from '../../base/assert.js';
import { COOL_DOWN_LIMIT_VERSION } from '../../base/cluster-version.js';
import { MAX_SCHEDULES, MIN_COOL_DOWN_LIMIT } from '../../base/limits.js';
import type { CommandOf } from './commands.js';
import { countNames } from './names.js';
import type { Usage, Counts, State } from './state.js';
import type { CoolDown, Schedule, Semaphore, QuotaKind, Result, StateLimits } from './types.js';

const NONE: Readonly<Usage> = { leases: 0, waiters: 0, coolDowns: 0 };

/** The fields of a lease, waiter or cool-down that quotas use. */
interface Owned {
  readonly domain: string;
  readonly principal: string;
}

/** Returns counts of zero. */
export function createCounts({ prefixes }: StateLimits): Counts {
  return {
    waiters: 0,
    names: new Map(),
    schedules: new Map(),
    principals: new Map(),
    prefixes: new Map(prefixes.map(({ prefix }) => [prefix, { leases: 0, waiters: 0, coolDowns: 0 }])),
  };
}

/** Adds (`by` = 1) or removes (`by` = −1) a lease, waiter or cool-down. A principal with none leaves the map. */
export function count({ counts }: State, what: keyof Usage, { domain, principal }: Owned, by: 1 | -1): void {
  let usage = counts.principals.get(principal);
  if (usage === undefined) {
    usage = { leases: 0, waiters: 0, coolDowns: 0 };
    counts.principals.set(principal, usage);
  }
  usage[what] += by;
  if (what === 'waiters') counts.waiters += by;
  if (usage[what] < 0) throw violation`${principal} has ${usage[what]} ${what}`;
  if (usage.leases === 0 && usage.waiters === 0 && usage.coolDowns === 0) counts.principals.delete(principal);
  for (const [prefix, below] of counts.prefixes) if (domain.startsWith(prefix)) below[what] += by;
}

/** Counts a cool-down for the last holder of its domain. One from before cluster version 4 has no principal. */
export function countCoolDown(state: State, { domain, principal }: CoolDown, by: 1 | -1): void {
  if (principal !== undefined) count(state, 'coolDowns', { domain, principal }, by);
}

/** Adds (`by` = 1) or removes (`by` = −1) a semaphore in the count of its creator. */
export function countSemaphore({ counts }: State, { principal }: Semaphore, by: 1 | -1): void {
  countFor(counts.names, principal, by);
}

/** Adds (`by` = 1) or removes (`by` = −1) a schedule in the count of its creator. */
export function countSchedule({ counts }: State, { principal }: Schedule, by: 1 | -1): void {
  countFor(counts.schedules, principal, by);
}

function countFor(counts: Map<string, number>, principal: string, by: 1 | -1): void {
  const own = (counts.get(principal) ?? 0) + by;
  if (own === 0) counts.delete(principal);
  else counts.set(principal, own);
}

/** Returns the rejection if the principal may create no further schedule. It may have half of what the others leave. */
export function overSchedules({ counts, schedules }: State, { principal }: Owned): Result | undefined {
  const own = counts.schedules.get(principal) ?? 0;
  const left = MAX_SCHEDULES - schedules.size;
  if (own < left) return undefined;
  return left <= 0 ? overQuota('this cluster', 'schedules', MAX_SCHEDULES) : overQuota(principal, 'schedules', own);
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
  // Every name counts as a lease, unless it is in a cool-down or only has readers or a queue.
  const usage = { leases: countNames(names.sorted(), prefix), waiters: 0, coolDowns: 0 };
  for (const [name, { principal }] of coolDowns) {
    if (!name.startsWith(prefix)) continue;
    usage.leases--;
    if (principal !== undefined) usage.coolDowns++;
  }
  for (const name of shared.keys()) if (name.startsWith(prefix) && !queues.has(name)) usage.leases--;
  for (const [name, queue] of queues) {
    if (!name.startsWith(prefix)) continue;
    usage.waiters += queue.length;
    if (!leases.has(name) && !coolDowns.has(name)) usage.leases--;
  }
  return usage;
}

/** Returns the rejection if one more lease would exceed a quota, or undefined. */
export function overLeases(state: State, request: CommandOf<'acquire'>): Result | undefined {
  return overLeasesAndWaiters(state, request) ?? overPrefix(state, 'leases', request) ?? overCoolDowns(state, request);
}

/**
 * Returns the rejection if one more waiter would exceed a quota, or undefined. A waiter also counts as a future lease.
 */
export function overWaiters(state: State, request: CommandOf<'acquire'>): Result | undefined {
  const { principal } = request;
  const limit = state.limits.waitersPerPrincipal;
  if ((state.counts.principals.get(principal)?.waiters ?? 0) >= limit) return overQuota(principal, 'waiters', limit);
  return overLeasesAndWaiters(state, request) ?? overPrefix(state, 'waiters', request) ?? overCoolDowns(state, request);
}

/** Whether cool-downs use up the quotas of leases. Entries of older cluster versions must keep their results. */
export function coolDownsCountAsLeases({ clusterVersion }: State): boolean {
  return clusterVersion < COOL_DOWN_LIMIT_VERSION;
}

function leasesOf(state: State, { leases, coolDowns }: Usage): number {
  return coolDownsCountAsLeases(state) ? leases + coolDowns : leases;
}

function overLeasesAndWaiters(state: State, { principal }: Owned): Result | undefined {
  const usage = state.counts.principals.get(principal) ?? NONE;
  const limit = state.limits.leasesPerPrincipal;
  return leasesOf(state, usage) + usage.waiters >= limit
    ? overQuota(principal, 'leases and waiters', limit)
    : undefined;
}

function overPrefix(state: State, what: 'leases' | 'waiters', { domain }: Owned): Result | undefined {
  for (const quota of state.limits.prefixes) {
    if (!domain.startsWith(quota.prefix)) continue;
    const usage = state.counts.prefixes.get(quota.prefix) ?? NONE;
    if ((what === 'leases' ? leasesOf(state, usage) : usage.waiters) >= quota[what]) {
      return overQuota(`prefix ${quota.prefix}`, what, quota[what]);
    }
  }
  return undefined;
}

/**
 * Bounds the cool-downs, because short leases with long holds could otherwise fill the memory. The end of a lease cannot
 * be rejected, so the limit applies to the requests that may end in a cool-down.
 */
function overCoolDowns(state: State, request: CommandOf<'acquire'>): Result | undefined {
  const { domain, principal, coolDownMs, minHoldMs = 0 } = request;
  if ((coolDownMs === 0 && minHoldMs === 0) || coolDownsCountAsLeases(state)) return undefined;
  const { counts, limits } = state;
  let over = overCoolDownLimit(principal, limits.leasesPerPrincipal, counts.principals.get(principal));
  for (const { prefix, leases } of limits.prefixes) {
    if (domain.startsWith(prefix)) over ??= overCoolDownLimit(`prefix ${prefix}`, leases, counts.prefixes.get(prefix));
  }
  return over;
}

function overCoolDownLimit(of: string, leaseQuota: number, { coolDowns } = NONE): Result | undefined {
  const limit = Math.max(MIN_COOL_DOWN_LIMIT, leaseQuota);
  return coolDowns >= limit ? overQuota(of, 'cool-downs', limit) : undefined;
}

function overQuota(of: string, what: QuotaKind, limit: number): Result {
  return { type: 'overQuota', of, what, limit };
}
