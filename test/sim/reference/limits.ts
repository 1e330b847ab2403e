/** Compares the model's limits with those that a member holds, saves or reports. */
import type { SharedLimits } from '../../../src/base/shared-limits.js';
import type { StateLimits } from '../../../src/lease/types.js';

/** A cache for the comparison at every step. A limits object is immutable, so it can be the key. */
const texts = new WeakMap<StateLimits, string>();

/** Returns a canonical string, which is equal for equal limits. */
export function limitsText(limits: StateLimits): string {
  const known = texts.get(limits);
  if (known !== undefined) return known;
  const { finishedRequests, queue, leasesPerPrincipal, waitersPerPrincipal, semaphores, prefixes } = limits;
  const numbers = [finishedRequests, queue, leasesPerPrincipal, waitersPerPrincipal, semaphores];
  const quotas = prefixes.map(({ prefix, leases, waiters }) => `${prefix}=${leases}/${waiters}`);
  const text = [...numbers, ...quotas].join(' ');
  texts.set(limits, text);
  return text;
}

/** Whether the limits that a response reports to an operator match `own`. */
export function sameLimits(own: StateLimits, reported: SharedLimits): boolean {
  const { queueLimit: queue, leasesPerPrincipal, waitersPerPrincipal, prefixQuotas: prefixes } = reported;
  return limitsText(own) === limitsText({ ...own, queue, leasesPerPrincipal, waitersPerPrincipal, prefixes });
}
