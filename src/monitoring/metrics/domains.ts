/** The gauges of the monitored domains. Their times come from the log, so every member reports the same ones. */
import { Gauge, type Registry } from 'prom-client';
import { nameOf } from '../../base/domain.js';
import type { Domain } from '../../base/ids.js';
import type { Command } from '../../lease/commands.js';
import { blockingLease, blockingLeases, leaseOf, queueOf } from '../../lease/lookup.js';
import type { State } from '../../lease/state.js';
import type { Applied, Lease } from '../../lease/types.js';
import { type MonitoredDomain, parseMonitoredDomain } from '../../config/monitored-domains.js';
import type { LastUse } from '../../history/last-use.js';
import { scraped } from './scraped.js';

/** What the gauges read. */
export interface DomainSources {
  /** The applied state. A snapshot replaces the object. */
  state(): State;
  /** False while the state may be stale. The node then reports nothing, because it would raise false alerts. */
  ready(): boolean;
  /** Asks the history. */
  recall(name: Domain): Promise<LastUse | undefined>;
  unixMs(): number;
}

/** What a node has learnt since it loaded `state`. It has applied every later entry. */
interface Knowledge {
  readonly state: State;
  readonly sinceUnixMs: number;
  readonly granted: Map<Domain, number>;
  readonly ended: Map<Domain, number>;
  readonly recalled: Map<Domain, LastUse>;
  nextRecallUnixMs: number;
}

/** The member that has the missing part of the history may be down at the first attempt. */
const RECALL_EVERY_MS = 300_000;

/** Tracks the last grant and end of each monitored domain, because a free domain has no record in the state. */
export class DomainGauges {
  readonly #domains = new Map<Domain, MonitoredDomain>();
  readonly #sources: DomainSources;
  #known: Knowledge | undefined;

  /** `items` is the validated setting `monitoredDomains`. */
  constructor(registry: Registry, items: readonly string[], sources: DomainSources) {
    this.#sources = sources;
    const limits = new Gauge({
      name: 'fencepost_domain_limit_seconds',
      help: 'Configured threshold of an alert: every, hold or vacancy.',
      labelNames: ['domain', 'limit'],
      registers: [registry],
    });
    for (const domain of items.map(parseMonitoredDomain).filter((item) => typeof item !== 'string')) {
      this.#domains.set(domain.name, domain);
      for (const [limit, ms] of domain.limits) limits.set({ domain: domain.name, limit }, ms / 1_000);
    }
    const age = (name: string, help: string, start: (known: Knowledge, name: Domain) => number): void => {
      scraped(registry).gaugeBy('domain', name, help, () => this.#ages(start));
    };
    age('fencepost_domain_since_grant_seconds', 'Time since the last grant.', lastGrant);
    age('fencepost_domain_hold_age_seconds', 'Age of the oldest live lease; 0 without one.', ({ state }, name) =>
      Math.min(...blockingLeases(state, name).map(({ grantedAtUnixMs }) => grantedAtUnixMs)),
    );
    age('fencepost_domain_vacancy_seconds', 'Time since the last lease ended; 0 while one is live.', vacantSince);
    age(
      'fencepost_domain_oldest_wait_seconds',
      'Time that the first waiter has queued; 0 without one.',
      ({ state }, name) => queueOf(state, name)[0]?.queuedAtUnixMs ?? Infinity,
    );
  }

  /** Notes the effects of an entry. */
  applied({ granted, ended }: Applied, command: Command | undefined): void {
    if (this.#domains.size === 0 || command === undefined || !('atUnixMs' in command)) return;
    const known = this.#knowledge;
    for (const lease of granted) this.#note(known.granted, lease, lease.grantedAtUnixMs);
    for (const { lease } of ended) this.#note(known.ended, lease, command.atUnixMs);
  }

  #note(times: Map<Domain, number>, { domain }: Lease, unixMs: number): void {
    const name = nameOf(domain);
    if (this.#domains.has(name)) times.set(name, unixMs);
  }

  get #knowledge(): Knowledge {
    const state = this.#sources.state();
    if (this.#known?.state !== state) {
      const sinceUnixMs = this.#sources.unixMs();
      this.#known = {
        state,
        sinceUnixMs,
        granted: new Map(),
        ended: new Map(),
        recalled: new Map(),
        nextRecallUnixMs: 0,
      };
    }
    return this.#known;
  }

  /** `start` returns Infinity for a period that has not begun. */
  #ages(start: (known: Knowledge, name: Domain) => number): [Domain, number][] {
    if (!this.#sources.ready()) return [];
    const known = this.#knowledge;
    const now = this.#sources.unixMs();
    // A scrape must not wait for a disk or another member, so the next one shows the result.
    if (now >= known.nextRecallUnixMs) {
      known.nextRecallUnixMs = Infinity;
      const again = (): number => (known.nextRecallUnixMs = this.#sources.unixMs() + RECALL_EVERY_MS);
      this.#recall(known).then(again, again);
    }
    return [...this.#domains.keys()].map((name) => [name, Math.max(0, now - start(known, name)) / 1_000]);
  }

  async #recall(known: Knowledge): Promise<void> {
    for (const name of this.#domains.keys()) {
      if (known.granted.has(name)) continue;
      const use = await this.#sources.recall(name);
      // Pruning only makes the history know less.
      if (use !== undefined && use.grantedAtUnixMs < lastRecalled(known, name).grantedAtUnixMs)
        known.recalled.set(name, use);
    }
  }
}

function lastRecalled({ recalled, sinceUnixMs }: Knowledge, name: Domain): LastUse {
  return recalled.get(name) ?? { grantedAtUnixMs: sinceUnixMs, endedAtUnixMs: sinceUnixMs };
}

function lastGrant(known: Knowledge, name: Domain): number {
  return (
    leaseOf(known.state, name)?.grantedAtUnixMs ?? known.granted.get(name) ?? lastRecalled(known, name).grantedAtUnixMs
  );
}

function vacantSince(known: Knowledge, name: Domain): number {
  if (blockingLease(known.state, name) !== undefined) return Infinity;
  return known.ended.get(name) ?? lastRecalled(known, name).endedAtUnixMs;
}
