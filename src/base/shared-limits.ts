/**
 * The limits that are replicated state, so that all members share them: their public names, their ranges, and the
 * validation of prefix quotas. The configuration, the API and the command line all use this module.
 */
import { prefixProblem } from './domain.js';
import { MAX_PREFIX_QUOTAS, MAX_QUOTA } from './limits.js';

/**
 * A quota for all domains and semaphores whose names start with the bytes of `prefix`, slots included.
 *
 * Waiters do not count as leases here, because a handoff replaces the previous lease. The lease quota can therefore be
 * exceeded, by one for each domain that became free while all of its waiters were disconnected and one of them returns.
 */
export interface PrefixQuota {
  /** A prefix that `prefixProblem` accepts. */
  readonly prefix: string;
  /** 0–{@link MAX_QUOTA}. */
  readonly leases: number;
  /** 0–{@link MAX_QUOTA}. */
  readonly waiters: number;
}

/** The current replicated limits. */
export interface SharedLimits {
  /** The maximum number of waiters for one domain or semaphore. */
  readonly queueLimit: number;
  /** The maximum number of one principal's leases and waiters together. */
  readonly leasesPerPrincipal: number;
  /** The maximum number of one principal's waiters. */
  readonly waitersPerPrincipal: number;
  /** Quotas for all principals together, by prefix. At most {@link MAX_PREFIX_QUOTAS}, with distinct prefixes. */
  readonly prefixQuotas: readonly PrefixQuota[];
}

/** New values for some limits. An omitted limit is unchanged. A list of prefix quotas replaces the whole list. */
export interface LimitsChange extends Partial<SharedLimits> {
  /** Adds or replaces the quota of one prefix. No other field may be set. */
  readonly setQuota?: PrefixQuota;
  /** Removes the quota of this prefix. No other field may be set. */
  readonly removeQuota?: string;
}

/** Returns the prefix whose quota `change` sets or removes alone, if there is one. */
export function editedPrefix({ setQuota, removeQuota }: LimitsChange): string | undefined {
  return setQuota?.prefix ?? removeQuota;
}

/** The range of each numeric limit of {@link SharedLimits}, in the order of the documentation. */
export const LIMIT_RANGES = {
  queueLimit: { least: 0, most: MAX_QUOTA },
  leasesPerPrincipal: { least: 1, most: MAX_QUOTA },
  waitersPerPrincipal: { least: 0, most: MAX_QUOTA },
} as const satisfies Record<Exclude<keyof SharedLimits, 'prefixQuotas'>, { least: number; most: number }>;

/** The keys of {@link LIMIT_RANGES}, in order. */
export const LIMIT_NAMES = Object.keys(LIMIT_RANGES) as readonly (keyof typeof LIMIT_RANGES)[];

/** The rule for a quota's prefix, to follow a field name in a message. */
export const PREFIX_RULE =
  'must be the beginning of a domain: at most 255 bytes of [A-Za-z0-9._~:@+=-] with single slashes between segments';

/** The rule for the length of a quota list, to follow a field name in a message. */
export const PREFIX_COUNT_RULE = `must have at most ${MAX_PREFIX_QUOTAS} prefixes (every lease is checked against each)`;

/** Returns the prefixes that occur more than once. */
export function repeatedPrefixes(quotas: readonly PrefixQuota[]): readonly string[] {
  const prefixes = quotas.map(({ prefix }) => prefix);
  return [...new Set(prefixes.filter((prefix, at) => prefixes.indexOf(prefix) !== at))];
}

/** Validates a list of quotas. Each returned problem starts with `field` and, where it applies, the list index. */
export function quotaProblems(field: string, quotas: readonly PrefixQuota[]): string[] {
  if (quotas.length > MAX_PREFIX_QUOTAS) return [`${field} ${PREFIX_COUNT_RULE}, not ${quotas.length}`];
  const problems = quotas.flatMap((quota, at) => oneQuotaProblems(`${field}[${at}]`, quota));
  return [...problems, ...repeatedPrefixes(quotas).map((prefix) => `${field} names ${prefix} twice`)];
}

/** Validates one quota. Each returned problem starts with `field`. */
export function oneQuotaProblems(field: string, { prefix, leases, waiters }: PrefixQuota): string[] {
  const problems = quotaPrefixProblems(`${field}.prefix`, prefix);
  for (const [name, value] of Object.entries({ leases, waiters })) {
    if (value > MAX_QUOTA) problems.push(`${field}.${name} is ${value}; it must be from 0 to ${MAX_QUOTA}`);
  }
  return problems;
}

/** Validates the prefix of a quota. A returned problem starts with `field`. */
export function quotaPrefixProblems(field: string, prefix: string): string[] {
  if (prefixProblem(prefix) === undefined) return [];
  return [`${field} ${PREFIX_RULE}, not ${JSON.stringify(prefix).slice(0, 80)}`];
}
