/** Compares the monitored domains with their limits. Their times come from the log, so all members agree on them. */
import { nameOf } from '../../base/domain.js';
import type { Domain } from '../../base/ids.js';
import { type DomainLimit, type MonitoredDomain, parseMonitoredDomain } from '../config/monitored-domains.js';
import { type LastTime, type LastUse, wasUsed } from '../history/last-use.js';
import type { Command } from '../../core/lease/commands.js';
import { blockingLease, blockingLeases, queueOf } from '../../core/lease/lookup.js';
import type { State } from '../../core/lease/state.js';
import type { Applied, Lease } from '../../core/lease/types.js';

/** What {@link MonitoredDomains} reads. */
interface DomainSources {
  /** The applied state. A snapshot replaces the object. */
  state(): State;
  /** False while the state may be stale. The node then reports nothing, because it would raise false alerts. */
  ready(): boolean;
  /** Asks the history. */
  recall(name: Domain): Promise<LastUse>;
  unixMs(): number;
  /** A clock that is never set. */
  monotonicMs(): number;
}

/** One limit of one domain, compared with the present. */
export interface LimitCheck {
  readonly domain: Domain;
  readonly limit: DomainLimit;
  readonly limitMs: number;
  /** The time since the last grant, or the length of the hold or vacancy. After a gap in the history, a lower bound. */
  readonly ageMs: number;
  /**
   * `unknown`: no run within the limit is on record, but a gap in the history may hide one, or its time is wrong.
   * `pending`: the node has just loaded its state, and is still searching the history.
   */
  readonly verdict: 'met' | 'exceeded' | 'unknown' | 'pending';
}

/** A period that is measured for each domain. `wait` is that of the first waiter, and has no limit. */
export type Measure = DomainLimit | 'wait';

/** What a node has learnt since it loaded `state`. It has applied every later entry. */
interface Knowledge {
  readonly state: State;
  readonly sinceUnixMs: number;
  readonly granted: Map<Domain, number>;
  readonly ended: Map<Domain, number>;
  readonly recalled: Map<Domain, LastUse>;
  hasSearched: boolean;
  /** On the monotonic clock. */
  nextRecallMs: number;
}

/** A time that this node has seen in the future. What it dates had already happened at `noticedAtMs`. */
interface WrongTime {
  readonly unixMs: number;
  /** On the monotonic clock, because this node's own clock may be the wrong one. */
  readonly noticedAtMs: number;
}

/** The members' clocks always differ a little. A time that is ahead by this much delays an alert by no more. */
const FUTURE_TOLERANCE_MS = 60_000;
/** The member that has the missing part of the history may be down at the first attempt. */
const RECALL_EVERY_MS = 300_000;
const READY_CHECK_MS = 1_000;
/** The start of a period that has not begun. */
const NOT_BEGUN = Infinity;

/** Tracks the last grant and end of each monitored domain, because a free domain has no record in the state. */
export class MonitoredDomains {
  readonly configured: readonly MonitoredDomain[];
  readonly #names: ReadonlySet<Domain>;
  readonly #sources: DomainSources;
  /** By measure and name. They are remembered, because a wrong time looks recent once the clock has reached it. */
  readonly #wrongTimes = new Map<string, WrongTime>();
  #known: Knowledge | undefined;
  #timer: NodeJS.Timeout | undefined;

  /** `items` is the validated setting `monitoredDomains`. */
  constructor(items: readonly string[], sources: DomainSources) {
    this.configured = items.map(parseMonitoredDomain).filter((item) => typeof item !== 'string');
    this.#names = new Set(this.configured.map(({ name }) => name));
    this.#sources = sources;
  }

  /** Searches the history as soon as the node is ready, and notices times in the future, without waiting for a reader. */
  start(): void {
    if (this.#names.size > 0) this.#timer = setInterval(() => this.checks(), READY_CHECK_MS).unref();
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  /** Notes the effects of an entry. */
  applied({ ended }: Applied, command: Command | undefined): void {
    if (this.#names.size === 0 || command === undefined || !('atUnixMs' in command)) return;
    const known = this.#knowledge;
    // Only the end of a lease shows whether its client got the grant. Until then, the state has it.
    for (const { lease, reason } of ended) {
      if (!wasUsed(reason)) continue;
      this.#note(known.granted, lease, lease.grantedAtUnixMs);
      this.#note(known.ended, lease, command.atUnixMs);
    }
  }

  /** Checks every configured limit. The result is empty while the node is not ready. */
  checks(): LimitCheck[] {
    const known = this.#refresh();
    if (known === undefined) return [];
    return this.configured.flatMap(({ name, limits }) =>
      [...limits].map(([limit, limitMs]): LimitCheck => {
        const { recordedUnixMs, notAfterUnixMs } = this.#trustedStart(limit, known, name);
        const check = { domain: name, limit, limitMs, ageMs: this.#msSince(notAfterUnixMs) };
        if (check.ageMs > limitMs) return { ...check, verdict: 'exceeded' };
        if (this.#msSince(recordedUnixMs) <= limitMs) return { ...check, verdict: 'met' };
        return { ...check, verdict: known.hasSearched ? 'unknown' : 'pending' };
      }),
    );
  }

  /** Returns the least length of a period for each domain, in milliseconds. It is empty while the node is not ready. */
  ages(measure: Measure): [Domain, number][] {
    const known = this.#refresh();
    if (known === undefined) return [];
    return this.configured.map(({ name }) => [
      name,
      this.#msSince(this.#trustedStart(measure, known, name).notAfterUnixMs),
    ]);
  }

  /** Returns the start of a period. A start that has been in the future is unknown, but is not after it was noticed. */
  #trustedStart(measure: Measure, known: Knowledge, name: Domain): LastTime {
    const start = startOf(measure, known, name);
    const unixMs = start.notAfterUnixMs;
    const nowUnixMs = this.#sources.unixMs();
    const nowMs = this.#sources.monotonicMs();
    const key = `${measure} ${name}`;
    const isFuture = (timeUnixMs: number): boolean => timeUnixMs > nowUnixMs + FUTURE_TOLERANCE_MS;
    if (this.#wrongTimes.get(key)?.unixMs !== unixMs) {
      if (unixMs !== NOT_BEGUN && isFuture(unixMs)) this.#wrongTimes.set(key, { unixMs, noticedAtMs: nowMs });
      else this.#wrongTimes.delete(key);
    }
    const wrong = this.#wrongTimes.get(key);
    if (wrong === undefined) return start;

    const notAfterUnixMs = nowUnixMs - Math.round(nowMs - wrong.noticedAtMs);
    // If only the end of a gap is wrong, the run on record before that gap still counts.
    const recordedUnixMs = start.recordedUnixMs < Math.min(unixMs, notAfterUnixMs) ? start.recordedUnixMs : 0;
    return { recordedUnixMs, notAfterUnixMs };
  }

  #msSince(unixMs: number): number {
    return Math.max(0, this.#sources.unixMs() - unixMs);
  }

  #note(times: Map<Domain, number>, { domain }: Lease, unixMs: number): void {
    const name = nameOf(domain);
    if (!this.#names.has(name)) return;
    // Slots overlap, so the one that ends last may have begun first.
    times.set(name, name === domain ? unixMs : Math.max(unixMs, times.get(name) ?? 0));
  }

  get #knowledge(): Knowledge {
    const state = this.#sources.state();
    if (this.#known?.state !== state) {
      this.#known = {
        state,
        sinceUnixMs: this.#sources.unixMs(),
        granted: new Map(),
        ended: new Map(),
        recalled: new Map(),
        hasSearched: false,
        nextRecallMs: -Infinity,
      };
    }
    return this.#known;
  }

  /** Returns what a ready node knows, and starts a search that is due. A reader never waits for a disk or a peer. */
  #refresh(): Knowledge | undefined {
    if (!this.#sources.ready()) return undefined;
    const known = this.#knowledge;
    if (this.#sources.monotonicMs() >= known.nextRecallMs) {
      known.nextRecallMs = Infinity;
      const searched = (): void => {
        known.hasSearched = true;
        known.nextRecallMs = this.#sources.monotonicMs() + RECALL_EVERY_MS;
      };
      this.#recall(known).then(searched, searched);
    }
    return known;
  }

  async #recall(known: Knowledge): Promise<void> {
    for (const name of this.#names) {
      if (known.granted.has(name)) continue;
      const found = await this.#sources.recall(name);
      const before = lastRecalled(known, name);
      known.recalled.set(name, { grant: narrowed(before.grant, found.grant), end: narrowed(before.end, found.end) });
    }
  }
}

/** Keeps the better of each bound, because pruning and unreachable members make a later search find less. */
function narrowed(first: LastTime, second: LastTime): LastTime {
  const recordedUnixMs = Math.max(first.recordedUnixMs, second.recordedUnixMs);
  const notAfterUnixMs = Math.min(first.notAfterUnixMs, second.notAfterUnixMs);
  return { recordedUnixMs, notAfterUnixMs: Math.max(recordedUnixMs, notAfterUnixMs) };
}

function lastRecalled({ recalled, sinceUnixMs }: Knowledge, name: Domain): LastUse {
  const unknown = { recordedUnixMs: 0, notAfterUnixMs: sinceUnixMs };
  return recalled.get(name) ?? { grant: unknown, end: unknown };
}

function startOf(measure: Measure, known: Knowledge, name: Domain): LastTime {
  const { state } = known;
  switch (measure) {
    case 'every': {
      const live = blockingLeases(state, name).map((lease) => lease.grantedAtUnixMs);
      const ended = known.granted.get(name);
      const seen = live.length === 0 ? ended : Math.max(ended ?? 0, ...live);
      return seen === undefined ? lastRecalled(known, name).grant : exactly(seen);
    }
    case 'vacancy': {
      const seen = blockingLease(state, name) === undefined ? known.ended.get(name) : NOT_BEGUN;
      return seen === undefined ? lastRecalled(known, name).end : exactly(seen);
    }
    case 'hold':
      return exactly(Math.min(NOT_BEGUN, ...blockingLeases(state, name).map((lease) => lease.grantedAtUnixMs)));
    case 'wait':
      return exactly(queueOf(state, name)[0]?.queuedAtUnixMs ?? NOT_BEGUN);
  }
}

function exactly(unixMs: number): LastTime {
  return { recordedUnixMs: unixMs, notAfterUnixMs: unixMs };
}
