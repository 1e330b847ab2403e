/** Runs every check of this folder on a history. Linearizability is local, so each domain is searched separately. */
import type { Domain } from '../../../src/base/ids.js';
import { describe } from './describe.js';
import { leaseModel, type Read } from './lease-model.js';
import { domainOf, type Observation, observationOf } from './observation.js';
import { splitRenewal, type LogFacts, type Operation } from './operations.js';
import {
  checkAcrossDomains,
  checkStateSequence,
  checkRealTime,
  checkWithdrawals,
  isLinearizable,
} from './revisions.js';
import { search } from './search.js';
import { type Span, spansOf } from './spans.js';
import { type DomainFacts, collectFacts } from './tenures.js';

/** The result of a check. Each violation starts with a code: ANSWER, LEASE, ONCE, ORDER, PHANTOM, STALE or LINEAR. */
export type Verdict =
  | { readonly type: 'holds' }
  | { readonly type: 'violated'; readonly violations: readonly string[] }
  /** The search of this domain ran out of steps. This is not a pass. */
  | { readonly type: 'unknown'; readonly domain: Domain };

/** The step limit for one domain. A valid history needs about its length times the number of concurrent operations. */
const DEFAULT_BUDGET = 5_000_000;

/**
 * Checks the history of one incarnation. The operations may be in any order. `log` holds the grants in the applied log
 * of any member; with it, the search need not guess which request got which token. `budget` limits the steps of each
 * domain's search.
 */
export function judge(history: readonly Operation[], log?: LogFacts, budget = DEFAULT_BUDGET): Verdict {
  const operations = history.flatMap(splitRenewal).map(observationOf);
  const domains = [...byDomain(operations)].map(([domain, domainOperations]) => ({
    domain,
    facts: collectFacts(domainOperations, log),
  }));
  const violations = [
    ...checkRealTime(operations),
    ...checkAcrossDomains(
      domains.map(({ facts }) => facts),
      log,
    ),
  ];
  let undecided: Domain | undefined;
  for (const { domain, facts } of domains) {
    const { spans, violations: spanViolations } = spansOf(facts);
    const found = [...facts.violations, ...spanViolations, ...checkStateSequence(spans), ...checkWithdrawals(facts)];
    // If the history already contradicts itself, the search would only report the same violation less clearly.
    const verdict = found.length > 0 ? found : checkLinearizable(facts, spans, budget);
    if (verdict === 'unknown') undecided ??= domain;
    else violations.push(...verdict);
  }
  if (violations.length > 0) return { type: 'violated', violations };
  return undecided === undefined ? { type: 'holds' } : { type: 'unknown', domain: undecided };
}

function byDomain(operations: readonly Observation[]): Map<Domain, Observation[]> {
  const groups = new Map<Domain, Observation[]>();
  for (const operation of operations) {
    const domain = domainOf(operation.operation.call);
    const group = groups.get(domain);
    if (group === undefined) groups.set(domain, [operation]);
    else group.push(operation);
  }
  return groups;
}

function checkLinearizable(facts: DomainFacts, spans: readonly Span[], budget: number): string[] | 'unknown' {
  const reads = spans.flatMap((span): Read[] => {
    const { invokedAt, returnedAt } = span.observation.operation;
    if (!isLinearizable(span.observation.operation)) return [];
    if (returnedAt === undefined)
      throw new Error(`a response has no return time: ${describe(span.observation.operation)}`);
    return [{ invokedAt, returnedAt, ...span }];
  });
  const found = search(leaseModel(facts.tenures), reads, budget);
  if (found.type === 'unknown') return 'unknown';
  if (found.type === 'linearizable') return [];
  const { position } = found.state;
  const tenure = facts.tenures[position >> 1];
  const where =
    tenure === undefined || position % 2 === 0
      ? `the domain is free and ${position >> 1} leases have ended`
      : `token ${tenure.token} is live and cannot have ended yet`;
  return [
    `LINEAR: after ${found.done} responses, when ${where}, no order explains ${describe(found.operation.observation.operation)}`,
  ];
}
