import type { Answer } from '../../../src/base/api.js';
import { slotOf } from '../../../src/base/domain.js';
import type { Domain } from '../../../src/base/ids.js';
import { POOL_SLOTS, SHARED_PREFIX } from './child-config.js';
import { DomainFacts, type LeaseFacts } from './domain-facts.js';
import type { Applied, CallStarted, ClientCall, ClientEvent, CallEnded, Granted, Observed } from './events.js';
import { DomainHistory } from './history.js';
import { ObserverChecker } from './observer-checker.js';

/** A domain is retired after this many milliseconds without an event. No call, pause and tenure add up to as much. */
const RETIRE_AFTER_MS = 60_000;

/** The totals of a run, for the report. */
export interface Counts {
  calls: number;
  unanswered: number;
  grants: number;
  claims: number;
  writes: number;
  stale: number;
  notGranted: number;
  /** Grants and ends of leases that observers saw. */
  observed: number;
  /** Subscriptions from the current revision: one when an observer starts, and one after each `COMPACTED` error. */
  observations: number;
  /** Grants of semaphore slots. `coolDowns` counts the grants with a cool-down. */
  slots: number;
  coolDowns: number;
  /** Calls in histories for which the linearizability check reached a verdict. */
  searched: number;
  /** Calls in histories for which the search ran out of steps. */
  undecided: number;
  /** Lost leases, by cause. */
  readonly losses: Map<string, number>;
}

/**
 * Checks the events that the clients of a chaos run recorded. Each domain is used for only one epoch (`EPOCH_MS`), so
 * its complete history can be checked and then discarded.
 */
export class ChaosChecker {
  /** The messages of all violations found so far. */
  readonly violations = new Set<string>();
  readonly counts: Counts = {
    calls: 0,
    unanswered: 0,
    grants: 0,
    claims: 0,
    writes: 0,
    stale: 0,
    notGranted: 0,
    observed: 0,
    observations: 0,
    slots: 0,
    coolDowns: 0,
    searched: 0,
    undecided: 0,
    losses: new Map(),
  };
  /** The request ids of the readers that were granted a domain which other readers held. */
  readonly joinedReaders = new Set<string>();
  readonly #observers = new ObserverChecker((message) => {
    this.violations.add(message);
  });
  readonly #domains = new Map<string, DomainFacts>();
  readonly #histories = new Map<string, DomainHistory>();
  readonly #retired = new Set<string>();
  readonly #pendingCalls = new Map<string, CallStarted>();
  /** The highest token of each domain, according to the resource's own event log. */
  readonly #highestAtResource = new Map<string, number>();

  /** Records an event. Events must be added in time order. */
  add(event: ClientEvent | Applied): void {
    switch (event.type) {
      case 'began':
        this.counts.calls++;
        this.#pendingCalls.set(event.op, event);
        if (mayBeShared(event.call)) return;
        this.#historyOf(event.call).began(event);
        this.#onCallStarted(event);
        return;
      case 'ended':
        this.#onCallEnded(event);
        return;
      case 'granted':
        this.#onLibraryGrant(event);
        return;
      case 'claimed':
        this.counts.claims++;
        this.#recordHeld(event, event.from);
        return;
      case 'lost':
        this.counts.losses.set(event.why, (this.counts.losses.get(event.why) ?? 0) + 1);
        return;
      case 'releasing': {
        const lease = this.#factsOf(event).leases.get(event.token);
        if (lease !== undefined) lease.releaseSentAt = Math.min(lease.releaseSentAt, event.at);
        return;
      }
      case 'verified':
        this.#factsOf(event).observations.push({
          from: event.from,
          to: event.at,
          token: event.token,
          live: event.current,
          source: 'verify() of the client library',
        });
        return;
      case 'wrote':
        if (event.status === 'applied') {
          this.counts.writes++;
          this.#factsOf(event).writes.push({ from: event.from, to: event.at, token: event.token });
        } else if (event.status === 'stale') this.counts.stale++;
        else if (event.status === 'rejected') this.violations.add(`${event.domain}: the guard rejected ${event.token}`);
        return;
      case 'missed':
        this.counts.notGranted++;
        return;
      case 'observing':
        if (event.from === 0) this.counts.observations++;
        this.#observers.observing(event);
        return;
      case 'observed':
        this.#onObserved(event);
        return;
      case 'applied': {
        const highest = this.#highestAtResource.get(event.domain) ?? 0;
        if (event.token < highest)
          this.violations.add(`${event.domain}: the resource committed ${event.token} after ${highest}`);
        else this.#highestAtResource.set(event.domain, event.token);
        return;
      }
    }
  }

  /** Checks every active domain. A domain that is idle at `now` also gets the linearizability check and is retired. */
  check(now: number): void {
    for (const [domain, facts] of this.#domains) {
      for (const message of facts.findViolations()) this.violations.add(message);
      if (facts.lastAt > now - RETIRE_AFTER_MS) continue;
      this.#domains.delete(domain);
      this.#retired.add(domain);
      this.#highestAtResource.delete(domain);
      const history = this.#histories.get(domain);
      this.#histories.delete(domain);
      if (history === undefined) continue;
      const verdict = history.check();
      if (verdict.type === 'unknown') this.counts.undecided += history.size;
      else this.counts.searched += history.size;
      if (verdict.type === 'violated') for (const violation of verdict.violations) this.violations.add(violation);
    }
  }

  #onLibraryGrant({ domain, token, handle, from, at, coolDownMs }: Granted): void {
    this.counts.grants++;
    const lease = this.#factsOf({ domain, at }).recordGrant(token, handle, from, at);
    lease.coolDownMs = coolDownMs;
    if (coolDownMs > 0) this.counts.coolDowns++;
    const slot = slotOf(domain as Domain);
    if (slot !== undefined) this.counts.slots++;
    if (slot !== undefined && slot.number >= POOL_SLOTS)
      this.violations.add(`${domain}: granted, but ${slot.name} has only ${POOL_SLOTS} slots`);
    this.#observers.acknowledged(domain, token);
  }

  #onObserved(event: Observed): void {
    this.counts.observed += event.leases.length;
    this.#observers.observed(event);
    const { at } = event;
    for (const { domain, token, live } of event.leases) {
      if (!live)
        this.#domains.get(domain)?.observations.push({ from: at, to: at, token, live, source: event.observer });
    }
  }

  #onCallStarted({ call, at }: CallStarted): void {
    const facts = this.#factsOf({ domain: domainOf(call), at });
    if (call.type === 'release') {
      const lease = facts.leases.get(call.lease.token);
      if (lease !== undefined) lease.releaseSentAt = Math.min(lease.releaseSentAt, at);
    } else if (call.type === 'withdraw') {
      for (const lease of facts.leases.values())
        if (lease.holder === call.requestId) lease.releaseSentAt = Math.min(lease.releaseSentAt, at);
    }
  }

  #onCallEnded(event: CallEnded): void {
    const began = this.#pendingCalls.get(event.op);
    if (began === undefined) throw new Error(`call ${event.op} ended but has no start event`);
    this.#pendingCalls.delete(event.op);
    if (event.answer === undefined) this.counts.unanswered++;
    if (event.answer?.type === 'acquire' && event.answer.outcome.type === 'granted') {
      const { share, token } = event.answer.outcome.lease;
      if (share !== undefined && share.token !== token) this.joinedReaders.add(event.answer.requestId);
    }
    if (mayBeShared(began.call)) return;
    this.#historyOf(began.call).ended(event);
    if (event.answer !== undefined) this.#onResponse(began, event.answer, event.at);
  }

  #onResponse({ call, at: from, actor }: CallStarted, response: Answer, to: number): void {
    const facts = this.#factsOf({ domain: domainOf(call), at: to });
    const saw = (token: number, live: boolean): void => {
      facts.observations.push({ from, to, token, live, source: `${call.type} of ${actor}` });
    };
    if (call.type === 'acquire' && response.type === 'acquire') {
      const { outcome } = response;
      if (outcome.type === 'granted') {
        const { token, ttlMs } = outcome.lease;
        if (!facts.leases.has(token)) this.counts.grants++;
        const lease = facts.recordGrant(token, call.requestId, from, to);
        this.#observers.acknowledged(call.domain, token);
        extendSafeDeadline(lease, from, ttlMs);
        const tokens = facts.tokensByRequest.get(call.requestId) ?? new Set<number>();
        facts.tokensByRequest.set(call.requestId, tokens.add(token));
        saw(token, true);
      } else if (outcome.type === 'ended' && outcome.ended.lease !== undefined) saw(outcome.ended.lease.token, false);
      else if (outcome.type === 'notGranted') {
        this.counts.notGranted++;
        this.#recordCurrentLease(facts, outcome.current?.token, saw);
      }
    } else if (call.type === 'renew' && response.type === 'renew') {
      const [ref] = call.leases;
      const [result] = response.results;
      if (ref === undefined || result === undefined) return;
      saw(ref.token, result.type === 'live');
      const lease = facts.leases.get(ref.token);
      if (result.type === 'live' && lease !== undefined) extendSafeDeadline(lease, from, result.ttlMs);
      if (result.type === 'ended') this.#countLoss(result.ended.reason);
    } else if (call.type === 'verify' && response.type === 'verify')
      saw(call.lease.token, response.outcome.type === 'live');
    else if (call.type === 'get' && response.type === 'get')
      this.#recordCurrentLease(facts, response.lease?.token, saw);
    else if (call.type === 'release' && response.type === 'release') {
      const lease = facts.leases.get(call.lease.token);
      if (lease !== undefined) lease.releaseConfirmedAt = Math.min(lease.releaseConfirmedAt, to);
    } else if (call.type === 'withdraw') {
      facts.withdrawnBy.set(call.requestId, Math.min(facts.withdrawnBy.get(call.requestId) ?? Infinity, to));
      for (const lease of facts.leases.values())
        if (lease.holder === call.requestId) lease.releaseConfirmedAt = Math.min(lease.releaseConfirmedAt, to);
    }
  }

  /** Records that `token` is the domain's only live lease. Undefined means that no lease is live. */
  #recordCurrentLease(
    facts: DomainFacts,
    token: number | undefined,
    saw: (token: number, live: boolean) => void,
  ): void {
    for (const lease of facts.leases.values()) if (lease.token !== token) saw(lease.token, false);
    if (token !== undefined) saw(token, true);
  }

  #countLoss(reason: string): void {
    this.counts.losses.set(reason, (this.counts.losses.get(reason) ?? 0) + 1);
  }

  #recordHeld(event: { readonly domain: string; readonly token: number; readonly at: number }, until: number): void {
    const lease = this.#factsOf(event).leases.get(event.token);
    if (lease !== undefined) lease.heldUntil = Math.max(lease.heldUntil, until);
  }

  #factsOf({ domain, at }: { readonly domain: string; readonly at: number }): DomainFacts {
    const facts = this.#domains.get(domain) ?? new DomainFacts(domain);
    if (this.#retired.has(domain)) throw new Error(`${domain} was used again after the checker had retired it`);
    this.#domains.set(domain, facts);
    facts.lastAt = Math.max(facts.lastAt, at);
    return facts;
  }

  #historyOf(call: ClientCall): DomainHistory {
    const domain = domainOf(call);
    const history = this.#histories.get(domain) ?? new DomainHistory();
    this.#histories.set(domain, history);
    return history;
  }
}

/** The rules of this checker assume one holder at a time, so it leaves domains with readers to Porcupine. */
function mayBeShared(call: ClientCall): boolean {
  return domainOf(call).startsWith(SHARED_PREFIX);
}

/** Returns the domain of a call. A recorded renewal names only one lease. */
function domainOf(call: ClientCall): string {
  switch (call.type) {
    case 'acquire':
    case 'withdraw':
    case 'get':
      return call.domain;
    case 'release':
    case 'verify':
      return call.lease.domain;
    case 'renew':
      return call.leases[0]?.domain ?? '';
  }
}

/** Extends `heldUntil` to the safe deadline of a successful call that was sent at `from` (rule 1 in `lease.proto`). */
function extendSafeDeadline(lease: LeaseFacts, from: number, ttlMs: number): void {
  const until = from + ttlMs * 0.99 - Math.max(50, ttlMs * 0.02);
  lease.heldUntil = Math.max(lease.heldUntil, until);
}
