/**
 * Checks on the revisions of responses. They need no search.
 *  - A linearizable call returns a revision at least as high as that of every response from before it was sent.
 *  - A token is higher than every revision that was returned before its request was first sent.
 *  - A request is granted at most once.
 *  - In revision order, all responses about a domain describe one sequence of states. This includes local reads.
 *  - A request that was withdrawn before any grant stays withdrawn.
 */
import type { RequestId } from '../../../src/base/ids.js';
import { describe } from './describe.js';
import type { Observation } from './observation.js';
import type { LogFacts, Operation } from './operations.js';
import { revisionOf, type Span } from './spans.js';
import type { DomainFacts } from './tenures.js';

/**
 * Returns true if the response must reflect every call that returned before this call was sent. A `queued` response
 * need not. It promises nothing and only makes the caller ask again, so even a deposed leader may send it.
 */
export function isLinearizable({ call, outcome }: Operation): boolean {
  if (outcome.type === 'answer' && outcome.answer.type === 'acquire' && outcome.answer.outcome.type === 'queued') {
    return false;
  }
  return (call.type !== 'get' && call.type !== 'verify') || call.freshness === 'linearizable';
}

/** Checks the revisions of all responses against real time, and the tokens against the revisions. */
export function checkRealTime(operations: readonly Observation[]): string[] {
  const violations: string[] = [];
  const returned = operations.flatMap(({ operation: { outcome, returnedAt } }) =>
    outcome.type === 'answer' && returnedAt !== undefined ? [{ at: returnedAt, revision: outcome.revision }] : [],
  );
  returned.sort((left, right) => left.at - right.at);
  /** For each request, the highest revision that had been returned before it was first sent. */
  const revisionBefore = new Map<RequestId, number>();
  let observed = 0;
  let next = 0;
  for (const observation of operations.toSorted(
    (left, right) => left.operation.invokedAt - right.operation.invokedAt,
  )) {
    const { operation, endedToken, current = 0, grantedTo } = observation;
    for (let other = returned[next]; other !== undefined && other.at < operation.invokedAt; other = returned[++next]) {
      observed = Math.max(observed, other.revision);
    }
    const { call, outcome } = operation;
    if (call.type === 'acquire' && !revisionBefore.has(call.requestId)) revisionBefore.set(call.requestId, observed);
    if (outcome.type !== 'answer') continue;
    if (isLinearizable(operation) && outcome.revision < observed) {
      violations.push(`STALE: revision ${observed} was returned before ${describe(operation)} was sent`);
    }
    const token = endedToken ?? current;
    const before = grantedTo === undefined ? undefined : revisionBefore.get(grantedTo);
    if (before !== undefined && token <= before) {
      violations.push(
        `ORDER: revision ${before} was returned before the request of ${describe(operation)} was first sent`,
      );
    }
    if (current > outcome.revision || (grantedTo !== undefined && token > outcome.revision)) {
      violations.push(`ORDER: a token is higher than the response's revision in ${describe(operation)}`);
    }
  }
  return violations;
}

/**
 * Checks that no request was granted in two domains, and that the log has no grant without a request. Two domains may
 * share a token, because one entry can end leases in several domains and grant each to its next waiter.
 */
export function checkAcrossDomains(domains: readonly DomainFacts[], log: LogFacts | undefined): string[] {
  const violations: string[] = [];
  const granted = new Set<RequestId>();
  const known = new Set<RequestId>();
  for (const { requests } of domains) {
    for (const { id, token } of requests.values()) {
      known.add(id);
      if (token === undefined) continue;
      if (granted.has(id)) violations.push(`ONCE: request ${id} was granted in two domains`);
      granted.add(id);
    }
  }
  for (const [id, token] of log?.granted ?? []) {
    if (!known.has(id))
      violations.push(`PHANTOM: the log grants ${token} to ${id}, but no recorded call can have caused that grant`);
  }
  return violations;
}

/** Checks that the responses about a domain, in revision order, fit one sequence of states. */
export function checkStateSequence(spans: readonly Span[]): string[] {
  const ordered = spans.toSorted((left, right) => revisionOf(left.observation) - revisionOf(right.observation));
  let position = 0;
  for (let first = 0; first < ordered.length;) {
    const group: Span[] = [];
    const start = ordered[first];
    if (start === undefined) break;
    // Responses with the same revision describe the same state.
    for (let span = ordered[first]; span !== undefined; span = ordered[first]) {
      if (revisionOf(span.observation) !== revisionOf(start.observation)) break;
      group.push(span);
      first++;
    }
    position = group.reduce((least, { low }) => Math.max(least, low), position);
    if (group.some(({ free }) => free) && position % 2 === 1) position++;
    const bad = group.find(({ high }) => position > high);
    if (bad !== undefined) {
      return [`ORDER: ${describe(bad.observation.operation)} shows an older state than its revision implies`];
    }
  }
  return [];
}

/** Checks that a request is reported as withdrawn only after a withdrawal, and is never reported as open afterwards. */
export function checkWithdrawals({ requests, observed }: DomainFacts): string[] {
  const violations: string[] = [];
  const lastOpen = new Map<RequestId, number>();
  for (const observation of observed) {
    const { notGranted } = observation;
    if (notGranted !== undefined) {
      lastOpen.set(notGranted, Math.max(lastOpen.get(notGranted) ?? 0, revisionOf(observation)));
    }
  }
  for (const observation of observed) {
    const { operation, withdrawn } = observation;
    const request = withdrawn === undefined ? undefined : requests.get(withdrawn);
    if (request === undefined) continue;
    if (observation.left !== true && request.withdrawFrom > (operation.returnedAt ?? Infinity)) {
      violations.push(`LEASE: no call had withdrawn the request of ${describe(operation)}`);
    }
    if (revisionOf(observation) < (lastOpen.get(request.id) ?? 0)) {
      violations.push(`LEASE: a request was reported as not withdrawn after ${describe(operation)}`);
    }
  }
  return violations;
}
