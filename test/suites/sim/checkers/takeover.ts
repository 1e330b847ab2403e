/** Checks the bound on how long an abandoned lease may block its domain. */
import type { Call, LeaseRef } from '../../../../src/base/api.js';
import type { Domain, RequestId } from '../../../../src/base/ids.js';
import type { Lease } from '../../../../src/core/lease/types.js';
import type { Context } from '../../../../src/core/replica/state.js';
import type { Loaded } from '../../../../src/core/replica/types.js';
import type { Coverage } from '../coverage.js';
import type { Observer, Process, Report, Step } from '../observation.js';

/**
 * The time between two commits of a leader counts as served if neither the gap nor the commit latency exceeds this
 * many true milliseconds. All other time counts as leaderless, because the disks or links are then slower than the
 * guarantee assumes. The value is well below the one second of slack in the bound.
 */
const SERVING_GAP_MS = 300;

/** Callbacks that run when the first member applies a grant. */
export interface LeaseEvents {
  granted(incarnation: string, lease: Lease, at: number): void;
}

/** The last time that a call that may renew a lease was at any process. It is an upper bound of the renewal time. */
interface RenewalMark {
  at: number;
  /** The number of open calls, at any process, that may still renew the lease. */
  open: number;
  /** The number of leader terms up to `at`. `ledMs` is the served time up to `at`. */
  changes: number;
  /** How many of those terms did not begin with a leadership transfer. */
  unplanned: number;
  ledMs: number;
}

/** A live lease with its two kinds of renewal: renew calls that name it, and acquires that repeat its request id. */
interface TrackedLease {
  readonly lease: Lease;
  readonly byName: RenewalMark;
  readonly byRequest: RenewalMark;
}

/** The state of one incarnation. */
interface IncarnationState {
  /** The live leases by domain and token. */
  readonly tracked: Map<string, TrackedLease>;
  readonly known: Set<string>;
  /** The lease granted to each request. Becomes undefined once a grant may have been missed. */
  grants: Map<RequestId, LeaseRef> | undefined;
  /** The highest applied index. */
  applied: number;
  readonly requests: Map<string, RenewalMark>;
  /** The leader terms that began to serve, keyed by process and term. */
  readonly leaderships: Set<string>;
  unplanned: number;
  lastTerm: number;
  ledMs: number;
  /** The most recent commit by a leader. */
  last: { readonly leadership: string; readonly at: number } | undefined;
}

/** The state of one process, from start to exit. */
interface ProcessState {
  applied: number;
  readonly leases: Map<Domain, Lease>;
  /** A leader's uncommitted appends, each with its last index and its time. */
  appended: { readonly end: number; readonly at: number }[];
  /** The last term in which the process served as leader. */
  led: { readonly term: number; readonly name: string } | undefined;
  /** The last term in which the process was told to take over. */
  toldIn: number | undefined;
  /** The leases that each open call may renew, by the call's origin. */
  readonly open: Map<string, readonly RenewalMark[]>;
}

/**
 * Reports TAKEOVER if a lease outlives the takeover bound of docs/guarantees.md. A lease must end at most
 * 1.03 × TTL + 1 s after its last renewal reached a leader. Each leader change since then adds 0.52 × TTL + 1 s, and
 * time without a leader is added too. Leadership transfers together raise the bound to at most 1.5 × TTL + 2 s.
 *
 * The checker uses the calls that processes received and the entries that they applied, never the product's timers.
 * It also notifies the other checkers of each grant.
 */
export class TakeoverChecker implements Observer {
  readonly #report: Report;
  readonly #coverage: Coverage;
  readonly #domains: readonly Domain[];
  readonly #events: LeaseEvents;
  readonly #now: () => number;
  readonly #incarnations = new Map<string, IncarnationState>();
  readonly #seen = new Map<number, ProcessState>();

  constructor(report: Report, coverage: Coverage, domains: readonly Domain[], events: LeaseEvents, now: () => number) {
    this.#report = report;
    this.#coverage = coverage;
    this.#domains = domains;
    this.#events = events;
    this.#now = now;
  }

  started(process: Process, _loaded: Loaded, context: Readonly<Context>): void {
    const seen: ProcessState = {
      applied: context.applied,
      leases: new Map(),
      appended: [],
      open: new Map(),
      led: undefined,
      toldIn: undefined,
    };
    this.#seen.set(process.run, seen);
    this.#compare(process, seen, context, this.#now());
  }

  stepped({ process, at, events, effects, context }: Step): void {
    const seen = this.#seen.get(process.run);
    if (seen === undefined) return;
    const history = this.#stateOf(process);
    for (const event of events) {
      if (event.type === 'call') this.#opened(history, seen, `own ${event.id}`, event.call, at);
      else if (event.type === 'forwarded') this.#opened(history, seen, `${event.from} ${event.id}`, event.call, at);
      else if (event.type === 'message' && event.message.type === 'timeoutNow') seen.toldIn = event.message.term;
    }
    this.#trackLeader(history, seen, process, context, at);
    if (context.applied !== seen.applied) {
      seen.applied = context.applied;
      this.#compare(process, seen, context, at);
    }
    for (const event of events) {
      if (event.type === 'cancel') this.#closed(history, seen, `own ${event.id}`, at);
      else if (event.type === 'forwardCancelled') this.#closed(history, seen, `${event.from} ${event.id}`, at);
    }
    for (const effect of effects) {
      if (effect.type === 'answer') this.#closed(history, seen, `own ${effect.id}`, at);
      else if (effect.type === 'forwardResult') this.#closed(history, seen, `${effect.to} ${effect.id}`, at);
    }
    if (context.leadership?.ready !== undefined) this.#checkOverdue(history, context, at);
  }

  ended(process: Process): void {
    const seen = this.#seen.get(process.run);
    if (seen === undefined) return;
    for (const origin of [...seen.open.keys()]) this.#closed(this.#stateOf(process), seen, origin, this.#now());
    this.#seen.delete(process.run);
  }

  #stateOf({ genesis }: Process): IncarnationState {
    let history = this.#incarnations.get(genesis.incarnation);
    if (history === undefined) {
      history = {
        tracked: new Map(),
        known: new Set(),
        grants: new Map(),
        applied: genesis.numbering.start,
        requests: new Map(),
        leaderships: new Set(),
        unplanned: 0,
        lastTerm: 0,
        ledMs: 0,
        last: undefined,
      };
      this.#incarnations.set(genesis.incarnation, history);
    }
    return history;
  }

  /** Returns the lease granted to each request in the incarnation, or undefined if some grants may be missing. */
  grantsOf(incarnation: string): ReadonlyMap<RequestId, LeaseRef> | undefined {
    return this.#incarnations.get(incarnation)?.grants;
  }

  #opened(history: IncarnationState, seen: ProcessState, origin: string, call: Call, at: number): void {
    const named: RenewalMark[] = [];
    if (call.type === 'acquire') {
      let request = history.requests.get(call.requestId);
      if (request === undefined) history.requests.set(call.requestId, (request = newRenewalMark(history, at)));
      named.push(request);
    } else if (call.type === 'renew') {
      for (const ref of call.leases) {
        const byName = history.tracked.get(`${ref.domain} ${ref.token}`)?.byName;
        if (byName !== undefined && !named.includes(byName)) named.push(byName);
      }
    }
    if (named.length === 0) return;
    seen.open.set(origin, named);
    for (const each of named) {
      each.open++;
      touch(history, each, at);
    }
  }

  #closed(history: IncarnationState, seen: ProcessState, origin: string, at: number): void {
    const named = seen.open.get(origin);
    if (named === undefined) return;
    seen.open.delete(origin);
    for (const each of named) {
      each.open--;
      touch(history, each, at);
    }
  }

  #trackLeader(
    history: IncarnationState,
    seen: ProcessState,
    process: Process,
    context: Readonly<Context>,
    at: number,
  ): void {
    const { leadership } = context;
    if (leadership === undefined) {
      seen.appended = [];
      return;
    }
    const { log, commit } = context.raft;
    const end = log.compactionPoint.index + log.entries.length;
    if (end > (seen.appended.at(-1)?.end ?? 0)) seen.appended.push({ end, at });
    const tookMs = at - (seen.appended.find((each) => each.end >= commit)?.at ?? at);
    seen.appended = seen.appended.filter((each) => each.end > commit);
    if (leadership.ready === undefined) return;
    if (seen.led?.term !== leadership.term) {
      seen.led = { term: leadership.term, name: `${process.run} ${leadership.term}` };
      history.leaderships.add(seen.led.name);
      // A leader that never served has lost what its crashed predecessor knew, whoever succeeds it.
      if (seen.toldIn !== leadership.term - 1 || history.lastTerm !== leadership.term - 1) history.unplanned++;
      history.lastTerm = leadership.term;
    }
    const { name } = seen.led;
    if (context.applied === seen.applied) return;
    const { last } = history;
    const serves = Math.max(tookMs, at - (last?.at ?? at)) <= SERVING_GAP_MS;
    if (last?.leadership === name && serves) history.ledMs += at - last.at;
    history.last = { leadership: name, at };
  }

  /** Finds the leases that were granted or ended since the previous check of this process. */
  #compare(process: Process, seen: ProcessState, context: Readonly<Context>, at: number): void {
    const history = this.#stateOf(process);
    const { limits, requests } = context.lease;
    const fresh = context.applied - history.applied;
    history.applied = Math.max(history.applied, context.applied);
    // A lease that was granted and ended within one step is visible only while the finished-request table keeps it.
    if (fresh > 2 && fresh * this.#domains.length > limits.finishedRequests) history.grants = undefined;
    if (fresh > 1) {
      for (const { requestId, domain, token } of requests.finished.slice(0)) {
        // A lower token was restored from a backup.
        if (token !== undefined && token > process.genesis.numbering.base)
          history.grants?.set(requestId, { domain, token });
      }
    }
    if (sameTokens(context.lease.leases, seen.leases)) return;
    // Shares, and the domains of a profile's own clients, are not among the known domains.
    const leases = [...context.lease.leases.values(), ...seen.leases.values()];
    for (const domain of new Set([...this.#domains, ...leases.map((lease) => lease.domain)])) {
      const now = context.lease.leases.get(domain);
      const before = seen.leases.get(domain);
      if (now?.token === before?.token) continue;
      if (before !== undefined) this.#leaseEnded(history, before, at);
      if (now === undefined) seen.leases.delete(domain);
      else {
        seen.leases.set(domain, now);
        this.#granted(process, history, now, at);
      }
    }
  }

  #granted(process: Process, history: IncarnationState, lease: Lease, at: number): void {
    const key = `${lease.domain} ${lease.token}`;
    if (history.known.has(key)) return;
    history.known.add(key);
    history.grants?.set(lease.requestId, lease);
    const byName = newRenewalMark(history, at);
    const byRequest = history.requests.get(lease.requestId) ?? newRenewalMark(history, at);
    history.requests.set(lease.requestId, byRequest);
    history.tracked.set(key, { lease, byName, byRequest });
    this.#events.granted(process.genesis.incarnation, lease, at);
    this.#coverage.count('grant applied');
  }

  #leaseEnded(history: IncarnationState, { domain, token }: Lease, at: number): void {
    const key = `${domain} ${token}`;
    const tracked = history.tracked.get(key);
    if (tracked === undefined) return;
    this.#checkBound(history, tracked, at, 'has ended');
    history.tracked.delete(key);
  }

  /** Checks the leases that a serving leader still shows as live. */
  #checkOverdue(history: IncarnationState, context: Readonly<Context>, at: number): void {
    for (const tracked of history.tracked.values()) {
      const { domain, token, ttlMs } = tracked.lease;
      if (at - tracked.byName.at <= ttlMs) continue;
      if (context.lease.leases.get(domain)?.token === token) this.#checkBound(history, tracked, at, 'is live');
    }
  }

  #checkBound(history: IncarnationState, tracked: TrackedLease, at: number, what: string): void {
    const { lease, byName, byRequest } = tracked;
    if (byName.open > 0 || byRequest.open > 0) return;
    const last = byName.at > byRequest.at ? byName : byRequest;
    const passedMs = at - last.at;
    if (passedMs <= lease.ttlMs) return;
    const changes = history.leaderships.size - last.changes;
    const leaderlessMs = passedMs - (history.ledMs - last.ledMs);
    const changeMs = 0.52 * lease.ttlMs + 1_000;
    const plannedMs = 1.5 * lease.ttlMs + 2_000 + (history.unplanned - last.unplanned) * changeMs;
    const allowedMs = Math.min(1.03 * lease.ttlMs + 1_000 + changes * changeMs, plannedMs) + leaderlessMs;
    if (what === 'has ended') this.#coverage.count('takeover judged');
    if (passedMs <= allowedMs) return;
    const text =
      `${lease.domain} ${lease.token} (TTL ${lease.ttlMs}) ${what} ${passedMs.toFixed(0)} ms after its last renewal at ` +
      `${last.at.toFixed(0)}; the bound is ${allowedMs.toFixed(0)} ms with ${changes} leader changes and ${leaderlessMs.toFixed(0)} ms without a leader`;
    this.#report({ code: 'TAKEOVER', text: `${at.toFixed(2)}: ${text}` });
  }
}

function sameTokens(left: Context['lease']['leases'], right: ReadonlyMap<Domain, Lease>): boolean {
  for (const { domain, token } of left.values()) if (right.get(domain)?.token !== token) return false;
  return left.size === right.size;
}

function newRenewalMark(history: IncarnationState, at: number): RenewalMark {
  return { at, open: 0, changes: history.leaderships.size, unplanned: history.unplanned, ledMs: history.ledMs };
}

function touch(history: IncarnationState, of: RenewalMark, at: number): void {
  of.at = at;
  of.changes = history.leaderships.size;
  of.unplanned = history.unplanned;
  of.ledMs = history.ledMs;
}
