/** The data and queries of the reference lease model. Its commands are in `lease-model.ts`. */
import type { EndedView, EndReason, LeaseRef } from '../../../src/base/api.js';
import { ZERO_REVISION } from '../../../src/base/revision.js';
import type {
  CoolDown,
  Semaphore,
  FinishedRequest,
  Lease,
  StateLimits,
  StateRecord,
  StateSummary,
  Waiter,
} from '../../../src/lease/types.js';

/** A live lease. */
export interface Live extends Omit<Lease, 'version' | 'checkpointLeftMs' | 'heldMs'> {
  heldMs?: number;
  version: number;
  leftMs: number | undefined;
  /** The index of the last applied Checkpoint. */
  checkpointed: number;
  /** The index and term of the last applied ClearCheckpoint. */
  cleared: { readonly index: number; readonly term: number } | undefined;
}

/** A finished request. */
export type Finished = FinishedRequest;

/** The state of a known request id. */
export type Known = Live | Waiter | Finished;

/** The principal and domain that decide which quotas apply to a request. */
interface QuotaKey {
  readonly principal: string;
  readonly domain: string;
}

/** The lease state in plain lists and maps. Queries are linear scans and run no code from `src/lease`. */
export class LeaseState {
  /** Raft index of the last entry applied. */
  index: number;
  readonly start: number;
  readonly base: number;
  /** An entry that changes the limits replaces this object. */
  limits: StateLimits;
  forgotten: number;
  holding: boolean;
  clusterVersion: number;
  /** The target of each Advance since this state was created, and the number of revisions skipped up to it. */
  readonly gaps: { readonly to: number; readonly skipped: number }[];
  /** By domain or slot. */
  readonly live = new Map<string, Live>();
  /** The waiters of all domains, in arrival order. */
  waiting: Waiter[] = [];
  /** The domains and slots in cool-down. */
  readonly closed = new Map<string, CoolDown>();
  /** The semaphores by name. */
  readonly semaphores = new Map<string, Semaphore>();
  readonly ids = new Map<string, Known>();
  /** The finished requests, oldest first. */
  finished: Finished[] = [];

  constructor(history: { readonly start: number; readonly base: number }, index: number, summary: StateSummary) {
    this.start = history.start;
    this.base = history.base;
    this.index = index;
    this.limits = summary.limits;
    this.forgotten = summary.forgotten;
    this.holding = summary.holding;
    this.clusterVersion = summary.clusterVersion ?? 1;
    this.gaps = [{ to: 0, skipped: summary.skipped ?? 0 }];
  }

  get revision(): number {
    return this.base + this.index - this.start + this.skipped;
  }

  get skipped(): number {
    return this.gaps.at(-1)?.skipped ?? 0;
  }

  /** Returns the log index of a revision that this state has had. */
  indexOf(revision: number): number {
    return revision - this.base + this.start - (this.gaps.findLast(({ to }) => to <= revision)?.skipped ?? 0);
  }

  get summary(): StateSummary {
    const { forgotten, holding, limits, clusterVersion, skipped } = this;
    return { forgotten: forgotten as StateSummary['forgotten'], holding, limits, clusterVersion, skipped };
  }

  /** Fills the state from stored records. */
  load(records: Iterable<StateRecord>): void {
    for (const record of records) {
      switch (record.type) {
        case 'finished':
          this.finished.push(...record.requests.filter((request) => request.finishedAt > this.forgotten));
          break;
        case 'domain': {
          const { checkpointLeftMs: leftMs, ...lease } = record.lease;
          const live: Live = { ...lease, leftMs, checkpointed: this.index, cleared: undefined };
          this.live.set(live.domain, live);
          this.ids.set(live.requestId, live);
          break;
        }
        case 'waiter':
          this.waiting.push(record.waiter);
          this.ids.set(record.waiter.requestId, record.waiter);
          break;
        case 'coolDown':
          this.closed.set(record.domain, record.coolDown);
          break;
        case 'semaphore':
          this.semaphores.set(record.domain, record.semaphore);
      }
    }
    this.waiting.sort((left, right) => left.queuedAt - right.queuedAt);
    this.finished.sort((left, right) => left.finishedAt - right.finishedAt);
    for (const request of this.finished) this.ids.set(request.requestId, request);
  }

  /** Fills the state with a copy of `other`. */
  copyFrom(other: LeaseState): void {
    for (const lease of other.live.values()) {
      const own = { ...lease };
      this.live.set(own.domain, own);
      this.ids.set(own.requestId, own);
    }
    for (const [name, semaphore] of other.semaphores) this.semaphores.set(name, semaphore);
    for (const [domain, coolDown] of other.closed) this.closed.set(domain, coolDown);
    this.waiting = [...other.waiting];
    this.finished = [...other.finished];
    for (const request of [...this.waiting, ...this.finished]) this.ids.set(request.requestId, request);
  }

  /** Returns how a lease ended. The lease must not be live. */
  endOf({ domain, token }: { readonly domain: string; readonly token: number }): EndedView {
    const request = this.finished.find((each) => each.token === token && each.domain === domain);
    if (request !== undefined) return this.viewOf(request);
    let reason: EndReason = 'unspecified';
    if (token <= this.base) reason = 'earlier_history';
    else if (token > this.forgotten) reason = 'never_granted';
    return { lease: { domain, token } as LeaseRef, reason, by: '', note: '', currentToken: this.tokenOf(domain) };
  }

  viewOf({ domain, token, reason, by, note }: Finished): EndedView {
    const lease = token === undefined ? undefined : { domain, token };
    return { lease, reason, by, note, currentToken: this.tokenOf(domain) };
  }

  /** Returns the waiters for `name` in queue order. */
  queueOf(name: string): readonly Waiter[] {
    return this.waiting.filter(({ domain }) => domain === name);
  }

  /** Returns the domains that an acquire of `name` can get: `name` itself, or a semaphore's slots, lowest first. */
  slotDomainsOf(name: string): readonly string[] {
    const slots = this.semaphores.get(name)?.slots;
    return slots === undefined ? [name] : Array.from({ length: slots }, (_, at) => `${name}#${at}`);
  }

  /** Returns the first slot of `name` that is neither held nor in cool-down. An exclusive lock is its own only slot. */
  freeSlot(name: string): string | undefined {
    return this.slotDomainsOf(name).find((slot) => !this.live.has(slot) && !this.closed.has(slot));
  }

  /** Whether no slot of `name` is free and at least one is in cool-down. */
  coolsDown(name: string): boolean {
    return this.isTaken(name) && this.slotDomainsOf(name).some((slot) => this.closed.has(slot));
  }

  /** Whether every slot of `name` is held or in cool-down. */
  isTaken(name: string): boolean {
    return this.freeSlot(name) === undefined;
  }

  /** Returns the lease on the lowest held slot of `name`. */
  blockingLease(name: string): Live | undefined {
    for (const slot of this.slotDomainsOf(name)) {
      const lease = this.live.get(slot);
      if (lease !== undefined) return lease;
    }
    return undefined;
  }

  tokenOf(domain: string): EndedView['currentToken'] {
    return this.live.get(domain)?.token ?? ZERO_REVISION;
  }

  find({ domain, token }: { readonly domain: string; readonly token: number }): Live | undefined {
    const lease = this.live.get(domain);
    return lease?.token === token ? lease : undefined;
  }

  /** Whether `slots` conflicts with the use of `name`. A name is a lock or a semaphore, which accepts a range of counts. */
  hasSlotsConflict(name: string, slots: number): boolean {
    const known = this.semaphores.get(name);
    if (known !== undefined) return slots < (known.minSlots ?? known.slots) || slots > known.slots;
    const exclusive = this.live.has(name) || this.closed.has(name) || this.queueOf(name).length > 0;
    return slots > 1 && exclusive;
  }

  /** Whether one more lease would exceed the principal's quota or a prefix quota. */
  exceedsLeaseQuota(asked: QuotaKey): boolean {
    return this.#atPrincipalQuota(asked) || this.#atPrefixQuota(asked, 'leases', this.#countedLeases());
  }

  /** Whether one more waiter would exceed a quota. A waiter also counts against the principal's lease quota. */
  exceedsWaiterQuota(asked: QuotaKey): boolean {
    const own = this.waiting.filter(({ principal }) => principal === asked.principal);
    if (own.length >= this.limits.waitersPerPrincipal) return true;
    return this.#atPrincipalQuota(asked) || this.#atPrefixQuota(asked, 'waiters', this.waiting);
  }

  /** Whether the principal may not create another semaphore. It must own fewer than remain available. */
  exceedsSemaphoreQuota({ principal }: QuotaKey): boolean {
    const left = this.limits.semaphores - this.semaphores.size;
    const own = [...this.semaphores.values()].filter((each) => each.principal === principal);
    return left <= 0 || own.length >= left;
  }

  #countedLeases(): readonly QuotaKey[] {
    return [...this.live.values(), ...this.closed.values()].flatMap(({ domain, principal }) =>
      principal === undefined ? [] : [{ domain, principal }],
    );
  }

  #atPrincipalQuota(asked: QuotaKey): boolean {
    const own = [...this.#countedLeases(), ...this.waiting].filter(({ principal }) => principal === asked.principal);
    return own.length >= this.limits.leasesPerPrincipal;
  }

  #atPrefixQuota(asked: QuotaKey, what: 'leases' | 'waiters', has: readonly QuotaKey[]): boolean {
    return this.limits.prefixes.some((quota) => {
      const below = has.filter(({ domain }) => domain.startsWith(quota.prefix)).length;
      return asked.domain.startsWith(quota.prefix) && below >= quota[what];
    });
  }

  /** Returns the first field in which an Acquire differs from the earlier request with the same id. */
  difference(
    known: Known,
    command: Pick<Waiter, 'owner' | 'domain' | 'ttlMs' | 'holder' | 'coolDownMs' | 'slots'>,
  ): string | undefined {
    if (known.owner !== '' && known.owner !== command.owner) return 'owner';
    if (nameOf(known.domain) !== command.domain) return 'domain';
    const asked = 'finishedAt' in known ? known.asked : known;
    if (asked === undefined) return undefined;
    if (asked.ttlMs !== command.ttlMs) return 'ttl_ms';
    if (asked.holder !== command.holder) return 'holder';
    if (asked.coolDownMs !== command.coolDownMs) return 'cool_down_ms';
    const slots = 'slots' in asked ? asked.slots : this.slotsOf(known.domain);
    if (slots === command.slots) return undefined;
    // The request may have named a count from before a growth, unless the semaphore shows that there was none.
    const neverHad = this.slotsOf(known.domain) === slots && this.hasSlotsConflict(command.domain, command.slots);
    return command.slots === 1 || command.slots > slots || neverHad ? 'slots' : undefined;
  }

  slotsOf(domain: string): number {
    return this.semaphores.get(nameOf(domain))?.slots ?? 1;
  }
}

/** Returns the name that a client acquires to get `domain`, which is `domain` without its slot number. */
export function nameOf(domain: string): string {
  return domain.split('#')[0] ?? domain;
}
