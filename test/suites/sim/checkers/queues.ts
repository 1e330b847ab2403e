/** Checks queue order, the prompt use of free domains, semaphore slots and shares. */
import { nameOf, slotOf } from '../../../../src/base/domain.js';
import type { Domain } from '../../../../src/base/ids.js';
import type { State } from '../../../../src/core/lease/state.js';
import { isKnown } from '../../../../src/core/lease/requests.js';
import type { Lease, Waiter } from '../../../../src/core/lease/types.js';
import type { Context } from '../../../../src/core/replica/state.js';
import type { Event } from '../../../../src/core/replica/types.js';
import type { Coverage } from '../coverage.js';
import { mayNotPropose, type Observer, type Process, type Report, type Step } from '../observation.js';

/** A failed offer of a free domain is retried at the first tick after this many milliseconds of the leader's clock. */
const OFFER_MS = 20;
/** The limit while a new leader is still scanning inherited waiters: this many milliseconds plus this many ticks. */
const SCAN_MS = 400;
const SCAN_TICKS = 5;

/** An open acquire call at a process. */
interface HeldCall {
  readonly requestId: string;
  /** The step since which the call is known to be held for a waiter. Undefined while the request may not be queued. */
  since: number | undefined;
}

/** The state of one process, from start to exit. */
interface ProcessState {
  step: number;
  /** The applied index at the previous step. */
  applied: number | undefined;
  /** The applied revision at the previous step. */
  revision: number;
  term: number | undefined;
  /** The revision at which the process began to lead. */
  ledFrom: number;
  /** The step since which a reader that queued under this leader has had no open call, by request id. */
  readonly gone: Map<string, number>;
  readonly calls: Map<string, HeldCall>;
  /** The number of calls that have arrived for each request id. */
  readonly callCounts: Map<string, number>;
  waiting: readonly Waiter[];
  /** The last log index at the end of each step, for entries that are not yet applied. */
  appended: { readonly end: number; readonly step: number }[];
  /** Since when each domain has been free although one of its waiters has an open call. */
  readonly free: Map<Domain, number>;
}

/**
 * Reports:
 *
 * - FAIR: of two waiters for one domain that both kept a call open, the later one is granted first. Or a reader
 *   joins other readers from behind a queued writer.
 * - FREE: a domain stays free while the leader holds a call for one of its waiters, or a reader that may join waits.
 * - WAIT: a handoff grants a share to a reader whose last call had ended.
 * - SLOTS: a semaphore has a lease outside its slots.
 *
 * The checker uses the calls that a process received and its lease state. It does not rely on the leader's own record
 * of which waiters are connected.
 */
export class QueueChecker implements Observer {
  readonly #report: Report;
  readonly #coverage: Coverage;
  readonly #seen = new Map<number, ProcessState>();

  constructor(report: Report, coverage: Coverage) {
    this.#report = report;
    this.#coverage = coverage;
  }

  started({ run }: Process): void {
    const lists = { calls: new Map(), callCounts: new Map(), waiting: [], appended: [], free: new Map() };
    this.#seen.set(run, {
      step: 0,
      applied: undefined,
      revision: 0,
      term: undefined,
      ledFrom: 0,
      gone: new Map(),
      ...lists,
    });
  }

  ended({ run }: Process): void {
    this.#seen.delete(run);
  }

  stepped(step: Step): void {
    const { process, at, events, effects, context } = step;
    const seen = this.#seen.get(process.run);
    if (seen === undefined) return;
    seen.step++;
    const { lease, leadership } = context;
    const changed = context.applied !== seen.applied;
    seen.applied = context.applied;
    if (changed) {
      this.#checkSlots(lease, at);
      this.#checkJoins(seen, lease, at);
    }
    seen.revision = lease.revision;
    const began = leadership?.ready !== undefined && leadership.term !== seen.term;
    for (const event of events) trackCall(seen, event, !began && leadership?.ready !== undefined);
    if (leadership?.ready === undefined) {
      seen.term = undefined;
      seen.appended = [];
      if (seen.free.size > 0) seen.free.clear();
    } else {
      if (began) begin(seen, leadership.term, lease);
      const { log } = context.raft;
      seen.appended.push({ end: log.compactionPoint.index + log.entries.length, step: seen.step });
    }
    for (const effect of effects) {
      if (effect.type === 'answer') seen.calls.delete(`own ${effect.id}`);
      else if (effect.type === 'forwardResult') seen.calls.delete(`${effect.to} ${effect.id}`);
    }
    if (leadership?.ready !== undefined) {
      if (!began) this.#checkGrants(process, seen, context, at);
      this.#checkFree(seen, step);
      seen.appended = seen.appended.filter(({ end }) => end > context.applied);
    }
    if (changed) seen.waiting = waitersOf(lease);
    if (seen.waiting.length === 0) return;
    trackGoneReaders(seen);
    for (const held of seen.calls.values()) {
      // The request is queued and this is its only call, so this call must be the one that is held.
      const waits = seen.waiting.some(({ requestId }) => requestId === held.requestId);
      if (held.since === undefined && waits && seen.callCounts.get(held.requestId) === 1) held.since = seen.step;
    }
  }

  /** Reports a connected waiter that is still queued although a waiter behind it was granted. */
  #checkGrants({ genesis }: Process, seen: ProcessState, { lease, leadership }: Readonly<Context>, at: number): void {
    for (const waiter of seen.waiting) {
      const place = lease.requests.open.get(waiter.requestId);
      if (typeof place !== 'string') continue;
      this.#coverage.count('waiter granted');
      const token = lease.leases.get(place)?.token ?? 0;
      const index = token - lease.skipped - genesis.numbering.base + genesis.numbering.start;
      const proposed = seen.appended.find(({ end }) => end >= index)?.step;
      if (proposed === undefined) continue;
      if ((seen.gone.get(waiter.requestId) ?? Infinity) < proposed)
        this.#violation('WAIT', at, `${place} is granted to ${waiter.requestId}, which has no open call`);
      for (const other of seen.waiting) {
        if (other.domain !== waiter.domain || other.queuedAt >= waiter.queuedAt) continue;
        // A reader takes nothing from another reader. FREE checks that the other one follows.
        if (waiter.shared && other.shared) continue;
        const waits = lease.requests.open.get(other.requestId) === other;
        if (!waits || !hasHeldCall(seen, other.requestId, proposed) || isEnding(leadership, other.requestId)) continue;
        const who = `${waiter.requestId}, queued at ${waiter.queuedAt}, is granted ${place} with token ${token}`;
        this.#violation(
          'FAIR',
          at,
          `${who} before ${other.requestId}, queued at ${other.queuedAt}, whose call is open`,
        );
      }
    }
  }

  /** Reports a new share beside other shares, if a writer that arrived before its reader is still queued. */
  #checkJoins({ waiting, revision }: ProcessState, state: State, at: number): void {
    for (const { domain, token, shared, requestId } of state.leases.values()) {
      if (!shared || token <= revision) continue;
      const name = nameOf(domain);
      if (!sharesOf(state, name).some((other) => other.domain !== domain && other.token <= token)) continue;
      const arrival = waiting.find((each) => each.requestId === requestId)?.queuedAt ?? revision + 1;
      if (hasWriterBefore(state, name, arrival))
        this.#violation('FAIR', at, `${requestId} joins the readers of ${name} from behind a queued writer`);
    }
  }

  #checkFree(seen: ProcessState, { context, at, time, events }: Step): void {
    const { lease, leadership, raft } = context;
    if (lease.queues.size === 0 && seen.free.size === 0) return;
    const { role, log, commit } = raft;
    const loaded = log.compactionPoint.index + log.entries.length > commit && leadership?.waiters.unoffered.size !== 0;
    const busy = role.type !== 'leader' || mayNotPropose(context) || lease.grantsFrozen || loaded;
    const limitMs = leadership?.waiters.found === undefined ? OFFER_MS : SCAN_MS + SCAN_TICKS * context.options.tickMs;
    const names = new Set<Domain>();
    for (const waiter of busy ? [] : waitersOf(lease)) {
      const { requestId, domain } = waiter;
      const awaitsRun = waiter.schedule !== undefined && lease.schedules.get(domain)?.isOpen !== true;
      if (awaitsRun || !isFreeFor(lease, waiter) || isEnding(leadership, requestId)) continue;
      if (hasHeldCall(seen, requestId, seen.step)) names.add(domain);
    }
    for (const { command } of leadership?.pending.values() ?? []) {
      if (command.type === 'acquire' && isKnown(lease.requests, command.requestId)) names.delete(command.domain);
    }
    for (const name of seen.free.keys()) if (!names.has(name)) seen.free.delete(name);
    for (const name of names) {
      const since = seen.free.get(name);
      if (since === undefined) seen.free.set(name, time.nowMs);
      else if (time.nowMs - since > limitMs && events.some(({ type }) => type === 'tick')) {
        this.#violation(
          'FREE',
          at,
          `${name} has been free for ${(time.nowMs - since).toFixed(2)} ms while one of its waiters has an open call`,
        );
      }
    }
  }

  #checkSlots(lease: State, at: number): void {
    for (const name of lease.slots.keys()) {
      if (lease.leases.has(name))
        this.#violation('SLOTS', at, `${name} is a semaphore but is held as an exclusive lock`);
    }
    const held = new Map<Domain, number>();
    for (const [domain, { shared }] of lease.leases) {
      const slot = slotOf(domain);
      if (slot === undefined || (shared && !lease.slots.has(slot.name))) continue;
      const slots = lease.slots.get(slot.name)?.semaphore.slots ?? 0;
      held.set(slot.name, (held.get(slot.name) ?? 0) + 1);
      if (
        !Number.isInteger(slot.number) ||
        slot.number < 0 ||
        slot.number >= slots ||
        (held.get(nameOf(domain)) ?? 0) > slots
      ) {
        this.#violation('SLOTS', at, `${domain} is held, but ${slot.name} has only ${slots} slots`);
      }
    }
  }

  #violation(code: string, at: number, text: string): void {
    this.#report({ code, text: `${at.toFixed(2)}: ${text}` });
  }
}

/** Tracks calls as they open and close. If `leads` is true, a call for a queued request is held from this step on. */
function trackCall(seen: ProcessState, event: Event, leads: boolean): void {
  switch (event.type) {
    case 'call':
    case 'forwarded': {
      const { call } = event;
      if (call.type !== 'acquire') return;
      const { requestId } = call;
      seen.callCounts.set(requestId, (seen.callCounts.get(requestId) ?? 0) + 1);
      seen.gone.delete(requestId);
      const waits = leads && seen.waiting.some((waiter) => waiter.requestId === requestId);
      const origin = event.type === 'call' ? 'own' : event.from;
      seen.calls.set(`${origin} ${event.id}`, { requestId, since: waits ? seen.step : undefined });
      return;
    }
    case 'cancel':
      seen.calls.delete(`own ${event.id}`);
      return;
    case 'forwardCancelled':
      seen.calls.delete(`${event.from} ${event.id}`);
      return;
    case 'forwarderLost':
      for (const origin of seen.calls.keys()) if (origin.startsWith(`${event.node} `)) seen.calls.delete(origin);
      return;
    case 'chunk':
    case 'chunksEnded':
    case 'snapshotWritten':
    case 'diskFree':
    case 'scrubbed':
    case 'damaged':
    case 'rewritten':
    case 'descriptors':
    case 'path':
    case 'forwardLost':
    case 'forwardResult':
    case 'identified':
    case 'hello':
    case 'message':
    case 'probed':
    case 'snapshotSent':
    case 'staged':
    case 'resign':
    case 'stop':
    case 'streamEnded':
    case 'accessFile':
    case 'backupWaits':
    case 'sync':
    case 'draining':
    case 'tick':
    case 'unreachable':
    case 'watch':
    case 'watchClosed':
    case 'watchReady':
    case 'written':
  }
}

/** An inherited reader is left out, because it counts as connected during its grace period. */
function trackGoneReaders({ waiting, calls, gone, ledFrom, step }: ProcessState): void {
  for (const { requestId, shared, queuedAt } of waiting) {
    if (!shared || queuedAt <= ledFrom || gone.has(requestId)) continue;
    if (![...calls.values()].some((held) => held.requestId === requestId)) gone.set(requestId, step);
  }
}

/** Starts a leader term. Parked calls for queued requests are held from this step on. */
function begin(seen: ProcessState, term: number, lease: State): void {
  seen.term = term;
  seen.ledFrom = lease.revision;
  seen.gone.clear();
  seen.appended = [];
  seen.free.clear();
  for (const held of seen.calls.values()) {
    const known = lease.requests.open.get(held.requestId as Waiter['requestId']);
    held.since = typeof known === 'object' ? seen.step : undefined;
  }
}

/** Whether a call for the request has been held since before `step`. */
function hasHeldCall(seen: ProcessState, requestId: string, step: number): boolean {
  for (const held of seen.calls.values()) {
    if (held.requestId === requestId && held.since !== undefined && held.since < step) return true;
  }
  return false;
}

/** Whether an EndWait for the request is pending, so that it is about to leave the queue. */
function isEnding(leadership: Context['leadership'], requestId: string): boolean {
  for (const { command } of leadership?.pending.values() ?? []) {
    if (command.type === 'endWait' && command.waits.some((wait) => wait.requestId === requestId)) return true;
  }
  return false;
}

function waitersOf({ queues }: State): Waiter[] {
  const waiters: Waiter[] = [];
  for (const queue of queues.values()) for (const waiter of queue) waiters.push(waiter);
  return waiters;
}

function sharesOf({ leases }: State, name: Domain): Lease[] {
  return [...leases.values()].filter(({ shared, domain }) => shared && nameOf(domain) === name);
}

function hasWriterBefore({ queues }: State, name: Domain, revision: number): boolean {
  return queues.get(name)?.some(({ shared, queuedAt }) => !shared && queuedAt < revision) ?? false;
}

function isFreeFor(state: State, { domain: name, shared = false, queuedAt }: Waiter): boolean {
  if (!isFree(state, name)) return false;
  return sharesOf(state, name).length === 0 || (shared && !hasWriterBefore(state, name, queuedAt));
}

/** Whether the domain or one of its slots has no exclusive lease and no cool-down. */
function isFree({ slots, leases, coolDowns }: State, name: Domain): boolean {
  const semaphore = slots.get(name);
  if (semaphore === undefined) return !leases.has(name) && !coolDowns.has(name);
  return Array.from({ length: semaphore.semaphore.slots }, (_, at) => `${name}#${at}` as Domain).some(
    (slot) => !leases.has(slot) && !coolDowns.has(slot),
  );
}
