/** The setting `monitoredDomains`. An item is a name with optional limits, such as `jobs/nightly every=25h hold=2h`. */
import { z } from 'zod';
import { domainProblem } from '../../base/domain.js';
import type { Domain } from '../../base/ids.js';
import { DURATION_FORM, parseDuration } from '../../base/units.js';

/** Each name adds up to eight series to every node. */
export const MAX_MONITORED_DOMAINS = 100;

const LIMITS = ['every', 'hold', 'vacancy'] as const;

/** The name of a limit of a monitored domain. */
export type DomainLimit = (typeof LIMITS)[number];

/** A domain or semaphore that has its own metrics. */
export interface MonitoredDomain {
  readonly name: Domain;
  /** The thresholds of the alert rules, in milliseconds. */
  readonly limits: ReadonlyMap<DomainLimit, number>;
}

/** Parses an item, or returns what is wrong with it. */
export function parseMonitoredDomain(text: string): MonitoredDomain | string {
  const [name = '', ...pairs] = text.trim().split(/\s+/);
  const problem = domainProblem(name);
  if (problem !== undefined) return `must begin with one whole domain, which ${problem}`;
  // A domain may contain =, so a limit after a comma would otherwise become a domain, and its alert would be lost.
  if (LIMITS.some((limit) => name.startsWith(`${limit}=`)))
    return 'must begin with a domain; separate its limits with spaces, not commas';
  const limits = new Map<DomainLimit, number>();
  for (const pair of pairs) {
    const [, key, duration = ''] = /^(\w+)=(.*)$/.exec(pair) ?? [];
    const limit = LIMITS.find((each) => each === key);
    if (limit === undefined || limits.has(limit))
      return 'must have only the limits every=, hold= and vacancy= after its domain, each at most once';
    const ms = parseDuration(duration);
    if (ms === undefined) return `must give ${limit} as ${DURATION_FORM}`;
    limits.set(limit, ms);
  }
  return { name: name as Domain, limits };
}

const FORM = 'such as "jobs/nightly every=25h"';

/** The schema of the setting. */
export const monitoredDomains = z
  .array(z.string({ error: `must be a string, ${FORM}` }), { error: `must be a list of strings, ${FORM}` })
  .max(MAX_MONITORED_DOMAINS, { error: `must list at most ${MAX_MONITORED_DOMAINS} domains` })
  .superRefine((items, context) => {
    const names = new Set<Domain>();
    for (const [at, item] of items.map(parseMonitoredDomain).entries()) {
      if (typeof item === 'string') context.addIssue({ code: 'custom', path: [at], message: item });
      else if (names.has(item.name))
        context.addIssue({ code: 'custom', path: [at], message: 'must not repeat a domain; join the two items' });
      else names.add(item.name);
    }
  });
