/**
 * The reference model of the lease rules (docs/internals). It uses plain arrays and runs no code from
 * `src/core/lease`. The property tests and the simulator compare the real state machine with it.
 */
import { isDeepStrictEqual } from 'node:util';
import type { EndedView } from '../../../src/base/api.js';
import type { Domain, RequestId } from '../../../src/base/ids.js';
import { CRASH_END } from '../../../src/base/lifeline.js';
import { type Revision, ZERO_REVISION } from '../../../src/base/revision.js';
import type { SemaphoreView } from '../../../src/base/semaphores.js';
import type { Command, CommandOf, SkipList } from '../../../src/core/lease/commands.js';
import type { HoldCheckpoint, LeaseKey } from '../../../src/base/generated/internal.js';
import type {
  AcquireTerms,
  CoolDown,
  Schedule,
  Semaphore,
  FinishedRequest,
  Lease,
  Result,
  StateLimits,
  StateSummary,
  Waiter,
} from '../../../src/core/lease/types.js';
import type { Loaded } from '../../../src/core/replica/types.js';
import { BASE, contents } from './kit.js';
import { bare, conflictingField, numbered, optionsOf } from './request-model.js';
import { changeSchedule, createSchedule, endAttempt, stepSchedules } from './schedule-model.js';

type Reason = FinishedRequest['reason'];
/** Anything that a quota counts. */
type Counted = Lease | Waiter | CoolDown;

const DONE: Result = { type: 'done' };

export class LeaseModel {
  leases: Lease[] = [];
  /** All queues in one list, in order of arrival. */
  waiters: Waiter[] = [];
  coolDowns: CoolDown[] = [];
  semaphore: Semaphore[] = [];
  schedules: Schedule[] = [];
  finished: FinishedRequest[] = [];
  forgotten: Revision;
  grantsFrozen: boolean;
  limits: StateLimits;
  clusterVersion: number;
  /** The revision at which the incarnation began. */
  readonly base: Revision;
  /** The log index and the revision of the last entry. */
  index = 0;
  revision: Revision;
  /** The waiters that the last entry removed from a queue, with or without a grant. */
  left: Waiter[] = [];
  /** The shares that the last entry ended. */
  endedShares: Lease[] = [];
  /** The semaphore that the last entry forgot. */
  replaced: Semaphore | undefined;
  /** Unlike the real state, the model remembers every grant. */
  readonly everGranted: Lease[] = [];

  constructor({ forgotten, grantsFrozen, limits, clusterVersion = 1 }: StateSummary, base = BASE) {
    this.forgotten = forgotten;
    this.grantsFrozen = grantsFrozen;
    this.limits = limits;
    this.clusterVersion = clusterVersion;
    this.base = base;
    this.revision = base;
  }

  /** Builds the model from the state that a process loaded from its disk. */
  static load({ genesis: { numbering }, snapshot, summary, records }: Loaded): LeaseModel {
    const model = Object.assign(new LeaseModel(summary, numbering.base), contents(records));
    model.finished = model.finished.filter(({ finishedAt }) => finishedAt > summary.forgotten);
    model.index = snapshot.index;
    model.revision = (numbering.base + snapshot.index - numbering.start + (summary.skipped ?? 0)) as Revision;
    return model;
  }

  /** The leases that the last entry granted. */
  get granted(): Lease[] {
    return this.leases.filter(({ token }) => token === this.revision);
  }

  /** The requests that the last entry ended. */
  get ended(): FinishedRequest[] {
    return this.finished.filter(({ finishedAt }) => finishedAt === this.revision);
  }

  /** The waiter that the last entry queued. */
  get queued(): Waiter | undefined {
    return this.waiters.find(({ queuedAt }) => queuedAt === this.revision);
  }

  /** Applies the next entry, which has `term`. `command` is undefined for a no-op or a configuration. */
  apply(term: number, command: Command | undefined): Result {
    this.index++;
    this.revision = (this.revision + 1) as Revision;
    this.left = [];
    this.endedShares = [];
    this.replaced = undefined;
    const inUse = this.semaphore.filter((one) => one.usedAt !== undefined && !this.isIdle(one));
    const result = command === undefined ? DONE : this.dispatch(term, command);
    this.semaphore = this.semaphore.map((one) =>
      inUse.includes(one) && this.isIdle(one) ? { ...one, usedAt: this.revision } : one,
    );
    // A restored table can exceed the limit. It shrinks at the first command, not at the no-op.
    if (command !== undefined) this.evict();
    return result;
  }

  private dispatch(term: number, command: Command): Result {
    if ('term' in command && command.term !== term) return DONE;
    switch (command.type) {
      case 'acquire':
        return this.acquire(command);
      case 'withdraw':
        return this.withdraw(command);
      case 'release':
        return this.release(command);
      case 'forceRelease':
        return this.forceRelease(command);
      case 'limits': {
        const before = this.limits;
        this.limits = { ...before, ...command.change };
        return { type: 'limitsChanged', before, after: this.limits };
      }
      case 'changeSemaphore':
        return this.changeSemaphore(command);
      case 'changeSchedule':
        return changeSchedule(this, command);
      case 'stepSchedules':
        stepSchedules(this, command);
        return DONE;
      case 'expire':
        this.expire(command);
        return DONE;
      case 'endWait':
        this.endWait(command);
        return DONE;
      case 'endCoolDown':
        this.endCoolDown(command);
        return DONE;
      case 'checkpoint':
        for (const key of command.leases) this.mark(key, key.leftMs);
        return DONE;
      case 'clearCheckpoint':
        for (const key of command.leases) this.mark(key, undefined);
        return DONE;
      case 'checkpointHolds':
        for (const hold of command.holds) this.markHold(hold);
        return DONE;
      case 'raiseVersion':
        this.clusterVersion = Math.max(this.clusterVersion, command.version);
        return DONE;
      case 'adoptAccess':
        return DONE;
      case 'advance':
        if (command.to > this.revision) this.revision = command.to;
        return DONE;
      case 'endFreeze':
        this.grantsFrozen = false;
        return DONE;
    }
  }

  private acquire(command: CommandOf<'acquire'>): Result {
    const { domain: name, requestId, slots } = command;
    const lease = this.leases.find((one) => one.requestId === requestId);
    const waiter = this.waiters.find((one) => one.requestId === requestId);
    const over = this.finished.find((one) => one.requestId === requestId);
    const known = lease ?? waiter ?? over;
    if (known !== undefined) {
      const asked = lease !== undefined ? this.asked(lease) : (waiter ?? over?.asked);
      const difference = conflictingField(known, asked, { ...command, slots: this.countToCompare(command, asked) });
      if (difference !== undefined) return { type: 'reused', difference };
      const open = lease ?? waiter;
      if (open !== undefined && open.shared !== command.shared) return { type: 'reused', difference: 'shared' };
      if (open?.schedule !== undefined && !isDeepStrictEqual(open.schedule, command.schedule))
        return { type: 'reused', difference: 'schedule' };
    }
    if (lease !== undefined) return { type: 'granted', lease };
    if (over !== undefined) return { type: 'ended', ended: this.endedView(over) };
    const place = this.grantsFrozen ? undefined : this.placeFor(waiter ?? command);
    if (waiter !== undefined) {
      if (place === undefined) return { type: 'queued', waiter, current: this.blockingLease(name) };
      return { type: 'granted', lease: this.grantWaiter(place, waiter, command.atUnixMs) };
    }
    if (command.seenRevision < this.forgotten) return { type: 'tooOld', forgotten: this.forgotten };
    if (command.schedule === undefined && this.scheduleOf(name) !== undefined) return { type: 'scheduled' };
    if (this.slotsDiffer(name, slots)) return this.rejected(name, 'slots_differ');
    if (place === undefined) return this.join(command);
    const rejection =
      this.overSemaphores(command) ??
      this.overLeases(command) ??
      this.overPrefix('leases', this.countedLeases(), command);
    if (rejection !== undefined) return rejection;
    if (this.createsSemaphore(command)) this.createSemaphore(command);
    return { type: 'granted', lease: this.grant(place, command, command.atUnixMs) };
  }

  /** Queues or rejects a new request that cannot be granted now. */
  private join(command: CommandOf<'acquire'>): Result {
    const { domain: name, requestId, holder, metadata, ttlMs, coolDownMs, slots, waitMs, owner, principal } = command;
    const current = this.blockingLease(name);
    if (waitMs === 0) {
      return this.rejected(name, this.grantsFrozen ? 'recovering' : current === undefined ? 'cool_down' : 'held');
    }
    if (this.createsSemaphore(command) && this.clusterVersion < 4) return this.rejected(name, 'recovering');
    if (this.queue(name).length >= this.limits.queue) return this.rejected(name, 'queue_full');
    const rejection =
      this.overSemaphores(command) ??
      this.overPrincipal('waiters', this.waiters, this.limits.waitersPerPrincipal, command) ??
      this.overLeases(command) ??
      this.overPrefix('waiters', this.waiters, command);
    if (rejection !== undefined) return rejection;
    if (this.createsSemaphore(command)) this.createSemaphore(command);
    if (command.schedule !== undefined && this.scheduleOf(name) === undefined)
      createSchedule(this, command, command.schedule);
    const waiter: Waiter = {
      ...{ domain: name, requestId, holder, metadata, ttlMs, coolDownMs, slots, waitMs, owner, principal },
      ...{ queuedAt: this.revision, queuedAtUnixMs: command.atUnixMs },
      ...optionsOf(command),
    };
    this.waiters.push(waiter);
    return { type: 'queued', waiter, current };
  }

  private withdraw({ requestId, domain: name, owner, skippedWaiters, atUnixMs }: CommandOf<'withdraw'>): Result {
    const lease = this.leases.find((one) => one.requestId === requestId);
    const waiter = this.waiters.find((one) => one.requestId === requestId);
    const known = lease ?? waiter ?? this.finished.find((one) => one.requestId === requestId);
    if (known === undefined) this.remember({ requestId, domain: name, owner }, 'withdrawn', undefined, undefined);
    else if (known.owner !== '' && known.owner !== owner) return { type: 'reused', difference: 'owner' };
    else if (bare(known.domain) !== name) return { type: 'reused', difference: 'domain' };
    if (waiter !== undefined) this.leave(waiter, 'withdrawn');
    if (lease !== undefined) {
      this.end(lease, 'withdrawn');
      this.handOff([name], [{ skippedWaiters }], atUnixMs);
    }
    return { type: 'withdrawn' };
  }

  private release(command: CommandOf<'release'>): Result {
    const lease = this.live(command);
    const over = this.over(command);
    const owner = lease?.owner ?? over?.owner ?? '';
    if (owner !== '' && owner !== command.owner) return { type: 'reused', difference: 'owner' };
    if (lease === undefined && over?.reason !== 'released') {
      return { type: 'released', released: false, ended: this.describeEnd(command) };
    }
    if (lease !== undefined) {
      this.end(lease, 'released');
      endAttempt(this, lease, command.succeeded ? undefined : (command.note ?? 'abandoned'), command.atUnixMs);
      const holdLeftMs = (lease.minHoldMs ?? 0) - (command.heldMs ?? 0);
      if (holdLeftMs > 0) this.close(lease, holdLeftMs);
      this.handOff([bare(lease.domain)], [command], command.atUnixMs);
    }
    return { type: 'released', released: true, ended: undefined };
  }

  private forceRelease(command: CommandOf<'forceRelease'>): Result {
    const { domain, token, coolDown } = command;
    const leases = coolDown ? [] : this.presenting(command);
    const closed = coolDown && this.coolDowns.find((one) => one.domain === domain && one.since <= token);
    if (leases.length > 0) for (const lease of leases) this.end(lease, 'force_released', command.by, command.note);
    else if (closed !== undefined) this.coolDowns = this.coolDowns.filter((one) => one !== closed);
    else return { type: 'forceReleased', released: false, currentToken: this.current(domain) };
    for (const lease of leases) endAttempt(this, lease, 'force-released', command.atUnixMs);
    this.handOff([bare(domain)], [command], command.atUnixMs);
    return { type: 'forceReleased', released: true, currentToken: ZERO_REVISION };
  }

  private expire({ leases, atUnixMs, crashed }: CommandOf<'expire'>): void {
    const freed: Domain[] = [];
    for (const key of leases) {
      const lease = this.live(key);
      if (lease?.version !== key.version) continue;
      if (crashed) this.end(lease, 'expired', CRASH_END.by, CRASH_END.note);
      else this.end(lease, 'expired');
      endAttempt(this, lease, 'expired', atUnixMs);
      const ms = Math.max(lease.coolDownMs, (lease.minHoldMs ?? 0) - (key.heldMs ?? 0));
      if (ms > 0) this.close(lease, ms);
      else freed.push(bare(lease.domain));
    }
    this.handOff(freed, leases, atUnixMs);
  }

  scheduleOf(name: Domain): Schedule | undefined {
    return this.schedules.find(({ domain }) => domain === name);
  }

  private close({ domain, principal }: Lease, ms: number): void {
    this.coolDowns.push({ domain, since: this.revision, ms, ...(this.clusterVersion >= 4 && { principal }) });
  }

  private endWait({ waits, atUnixMs }: CommandOf<'endWait'>): void {
    const freed: Domain[] = [];
    for (const { requestId } of waits) {
      const waiter = this.waiters.find((one) => one.requestId === requestId);
      if (waiter !== undefined) this.leave(waiter, 'left_queue');
      const lease = this.leases.find((one) => one.requestId === requestId);
      if (lease === undefined) continue;
      this.end(lease, 'left_queue');
      freed.push(bare(lease.domain));
    }
    this.handOff(freed, waits, atUnixMs);
  }

  private endCoolDown({ domains, atUnixMs }: CommandOf<'endCoolDown'>): void {
    const freed: Domain[] = [];
    for (const { domain, since } of domains) {
      const closed = this.coolDowns.find((one) => one.domain === domain && one.since === since);
      if (closed === undefined) continue;
      this.coolDowns = this.coolDowns.filter((one) => one !== closed);
      freed.push(bare(domain));
    }
    this.handOff(freed, domains, atUnixMs);
  }

  /** Grants the freed domains to their waiters, except those in any of the skip lists. */
  handOff(freed: readonly Domain[], lists: readonly SkipList[], atUnixMs: number): void {
    if (this.grantsFrozen) return;
    for (const name of freed) {
      for (const waiter of this.queue(name)) {
        if (lists.some((list) => list.skippedWaiters.includes(waiter.requestId))) continue;
        const place = this.placeFor(waiter);
        if (place !== undefined) this.grantWaiter(place, waiter, atUnixMs);
      }
    }
  }

  private grantWaiter(place: Domain, waiter: Waiter, atUnixMs: number): Lease {
    this.waiters = this.waiters.filter((one) => one !== waiter);
    this.left.push(waiter);
    return this.grant(place, waiter, atUnixMs);
  }

  private grant(place: Domain, asked: Waiter | CommandOf<'acquire'>, grantedAtUnixMs: number): Lease {
    const { requestId, holder, metadata, ttlMs, coolDownMs, owner, principal } = asked;
    const lease: Lease = {
      ...{ domain: place, requestId, holder, metadata, ttlMs, coolDownMs, owner, principal, grantedAtUnixMs },
      ...{ token: this.revision, version: 0, checkpointLeftMs: undefined },
      ...optionsOf(asked),
      ...(asked.shared && { sharedToken: this.shares(asked.domain)[0]?.sharedToken ?? this.revision }),
    };
    this.leases.push(lease);
    this.everGranted.push(lease);
    return lease;
  }

  private rejected(name: Domain, reason: 'held' | 'recovering' | 'queue_full' | 'cool_down' | 'slots_differ'): Result {
    return { type: 'notGranted', reason, current: this.blockingLease(name) };
  }

  private createsSemaphore({ domain, slots }: CommandOf<'acquire'>): boolean {
    return slots > 1 && this.slotsOf(domain) === undefined;
  }

  private createSemaphore(command: CommandOf<'acquire'>): void {
    const { domain: name, slots, principal } = command;
    if (this.fullSemaphoreQuota(command) !== undefined) this.replaced = this.replaceable(principal);
    this.semaphore = this.semaphore.filter((one) => one !== this.replaced);
    this.semaphore.push({ name, slots, principal, ...(this.clusterVersion >= 8 && { usedAt: this.revision }) });
  }

  private isIdle({ name }: Semaphore): boolean {
    const uses = ({ domain }: Counted): boolean => domain === name || domain.startsWith(`${name}#`);
    return !this.leases.some(uses) && !this.coolDowns.some(uses) && !this.waiters.some(uses);
  }

  /** The semaphore that makes room when a quota of `principal` is full. */
  private replaceable(principal: string): Semaphore | undefined {
    if (this.grantsFrozen) return undefined;
    const { semaphores: limit } = this.limits;
    const idle = this.semaphore
      .filter((one) => one.usedAt !== undefined && this.isIdle(one))
      .sort((left, right) => Number(left.usedAt) - Number(right.usedAt) || (left.name < right.name ? -1 : 1));
    const own = this.semaphore.filter((one) => one.principal === principal);
    const ownIdle = idle.find((one) => own.includes(one));
    if (ownIdle !== undefined && this.semaphore.length < limit) return ownIdle;
    const kept = this.semaphore.length - idle.length;
    return own.length < Math.min(limit - kept, limit / 2) ? idle[0] : ownIdle;
  }

  private overSemaphores(command: CommandOf<'acquire'>): Result | undefined {
    const full = this.fullSemaphoreQuota(command);
    return full !== undefined && this.replaceable(command.principal) === undefined ? full : undefined;
  }

  /** A principal must own fewer semaphores than remain available. */
  private fullSemaphoreQuota(command: CommandOf<'acquire'>): Result | undefined {
    if (!this.createsSemaphore(command)) return undefined;
    const { semaphores: limit } = this.limits;
    const left = limit - this.semaphore.length;
    const own = this.semaphore.filter((one) => one.principal === command.principal).length;
    if (left <= 0) return { type: 'overQuota', of: 'this cluster', what: 'semaphores', limit };
    return own >= left ? { type: 'overQuota', of: command.principal, what: 'semaphores', limit: own } : undefined;
  }

  /** Below version 6, a cool-down with a principal counts as a lease. No run reaches the later limit of cool-downs. */
  private countedLeases(): Counted[] {
    if (this.clusterVersion >= 6) return [...this.leases];
    return [...this.leases, ...this.coolDowns.filter(({ principal }) => principal !== undefined)];
  }

  private overLeases(command: CommandOf<'acquire'>): Result | undefined {
    const both = [...this.countedLeases(), ...this.waiters];
    return this.overPrincipal('leases and waiters', both, this.limits.leasesPerPrincipal, command);
  }

  private overPrincipal(
    what: 'waiters' | 'leases and waiters',
    all: readonly Counted[],
    limit: number,
    { principal }: { readonly principal: string },
  ): Result | undefined {
    const own = all.filter((one) => one.principal === principal).length;
    return own >= limit ? { type: 'overQuota', of: principal, what, limit } : undefined;
  }

  private overPrefix(
    what: 'leases' | 'waiters',
    all: readonly Counted[],
    { domain }: { readonly domain: Domain },
  ): Result | undefined {
    for (const { prefix, [what]: most } of this.limits.prefixes) {
      const below = all.filter((one) => one.domain.startsWith(prefix)).length;
      if (domain.startsWith(prefix) && below >= most) {
        return { type: 'overQuota', of: `prefix ${prefix}`, what, limit: most };
      }
    }
    return undefined;
  }

  /** The waiters of `name`, in order. */
  queue(name: Domain): Waiter[] {
    return this.waiters.filter((one) => one.domain === name);
  }

  private changeSemaphore(command: CommandOf<'changeSemaphore'>): Result {
    const { name, action, slots } = command;
    const type = 'semaphoreChanged';
    const old = this.semaphore.find((one) => one.name === name);
    if (old === undefined) return { type, outcome: 'not_found', before: undefined };
    const { principal, minSlots = old.slots } = old;
    const before = this.semaphoreView(old);
    if (action === 'grow' ? slots < old.slots : slots > old.slots) return { type, outcome: 'wrong_direction', before };
    if (slots < old.slots && (before.taken + before.queueLength > 0 || this.grantsFrozen))
      return { type, outcome: 'in_use', before };
    this.semaphore = this.semaphore.filter((one) => one !== old);
    if (slots > 0) this.semaphore.push({ name, slots, principal, ...(minSlots < slots && { minSlots }) });
    if (slots > old.slots) this.handOff([name], [command], command.atUnixMs);
    return { type, outcome: 'done', before };
  }

  semaphoreView({ name, slots, minSlots = slots }: Semaphore): SemaphoreView {
    return { name, slots, minSlots, taken: slots - this.free(name, 1).length, queueLength: this.queue(name).length };
  }

  /** Whether `slots` conflicts with the use of `name` as a lock or as a semaphore. */
  slotsDiffer(name: Domain, slots: number): boolean {
    if (this.slotsOf(name) !== undefined) return !this.accepts(name, slots);
    return slots > 1 && this.namesInUse().includes(name);
  }

  /** The names with a lease, a reader, a cool-down or a waiter. Names are ASCII, so they sort in byte order. */
  namesInUse(): Domain[] {
    return [
      ...new Set(
        [...this.leases, ...this.leases.map(presented), ...this.coolDowns, ...this.waiters].map(({ domain }) => domain),
      ),
    ].sort();
  }

  /** Whether no slot of `name` is free and at least one is in cool-down. */
  coolsDown(name: Domain): boolean {
    return (
      this.free(name, 1).length === 0 && this.coolDowns.some(({ domain }) => this.places(name, 1).includes(domain))
    );
  }

  private accepts(name: Domain, slots: number): boolean {
    return this.semaphore.some(
      (one) => one.name === name && (one.minSlots ?? one.slots) <= slots && slots <= one.slots,
    );
  }

  /** A retry may name fewer slots than were recorded, unless the semaphore still has that size and rejects the count. */
  private countToCompare({ domain, slots }: CommandOf<'acquire'>, asked: AcquireTerms | undefined): number {
    if (asked === undefined || slots === 1 || slots > asked.slots) return slots;
    return this.slotsOf(domain) === asked.slots && !this.accepts(domain, slots) ? slots : asked.slots;
  }

  private slotsOf(name: Domain): number | undefined {
    return this.semaphore.find((one) => one.name === name)?.slots;
  }

  /** The domain `name`, or its slots in order. A semaphore that does not exist yet has the requested slot count. */
  private places(name: Domain, asked: number): Domain[] {
    const slots = this.slotsOf(name) ?? asked;
    return slots === 1 ? [name] : numbered(name, slots);
  }

  private free(name: Domain, asked: number): Domain[] {
    const taken = [...this.leases.map(presented), ...this.coolDowns].map((one) => one.domain);
    return this.places(name, asked).filter((place) => !taken.includes(place));
  }

  /** The domain, slot or share that a request can get now. `shares.test.ts` covers the limit of readers. */
  placeFor({
    domain: name,
    requestId,
    slots,
    shared,
    schedule,
  }: Pick<Waiter, 'domain' | 'requestId' | 'slots' | 'shared' | 'schedule'>): Domain | undefined {
    if (schedule !== undefined && this.scheduleOf(name)?.isOpen !== true) return undefined;
    const [free] = this.free(name, slots);
    if (shared !== true) return free;
    const taken = this.shares(name).map(({ domain }) => domain);
    const arrival = this.waiters.find((one) => one.requestId === requestId)?.queuedAt ?? Infinity;
    const behindWriter = this.queue(name).some((one) => one.shared !== true && one.queuedAt < arrival);
    if (free === undefined && (taken.length === 0 || behindWriter)) return undefined;
    return numbered(name, taken.length + 1).find((place) => !taken.includes(place));
  }

  /** The live shares of `name`, by number. */
  shares(name: Domain): Lease[] {
    const numberOf = ({ domain }: Lease): number => Number(domain.slice(name.length + 1));
    return this.leases
      .filter((one) => one.shared === true && bare(one.domain) === name)
      .sort((left, right) => numberOf(left) - numberOf(right));
  }

  /** The lease that Get shows for a domain, slot or share. The lowest share stands for all readers. */
  shown(domain: Domain): Lease | undefined {
    const [share] = this.shares(domain);
    return share === undefined ? this.leases.find((one) => one.domain === domain) : presented(share);
  }

  /** The live lease (domain, token), or all shares whose readers present that pair. */
  presenting(key: LeaseKey): Lease[] {
    const lease = this.live(key);
    return lease === undefined ? this.shares(key.domain).filter((one) => one.sharedToken === key.token) : [lease];
  }

  /** The lease on the lowest held slot of `name`. */
  blockingLease(name: Domain): Lease | undefined {
    const places = this.places(name, 1);
    for (const place of places) {
      const lease = this.shown(place);
      if (lease !== undefined) return lease;
    }
    return undefined;
  }

  describeEnd(key: LeaseKey): EndedView {
    const over = this.over(key);
    if (over !== undefined) return this.endedView(over);
    const { domain, token } = key;
    const reason = token <= this.base ? 'earlier_history' : token > this.forgotten ? 'never_granted' : 'unspecified';
    const view = { lease: { domain, token }, reason, by: '', note: '', currentToken: this.current(domain) } as const;
    if (this.presenting(key).length > 0)
      return {
        ...view,
        reason: 'never_granted',
        note: 'the lease is shared; renew or release the share that its grant names',
      };
    if (token > this.base && this.over({ domain: `${domain}#0` as Domain, token })?.asked?.slots === 1)
      return { ...view, reason: 'unspecified', note: 'the lease was shared, and all its shares have ended' };
    return view;
  }

  endedView({ domain, token, reason, by, note, asked }: FinishedRequest): EndedView {
    const lease = token === undefined ? undefined : { domain, token };
    return { lease, reason, by, note, currentToken: this.current(asked?.slots === 1 ? bare(domain) : domain) };
  }

  /** The lease (domain, token) if it is live. */
  live({ domain, token }: LeaseKey): Lease | undefined {
    return this.leases.find((one) => one.domain === domain && one.token === token);
  }

  private over({ domain, token }: LeaseKey): FinishedRequest | undefined {
    return this.finished.find((one) => one.domain === domain && one.token === token);
  }

  /** The token under which `domain` is held, or 0. */
  current(domain: Domain): Revision {
    return this.shown(domain)?.token ?? ZERO_REVISION;
  }

  private mark(key: LeaseKey, checkpointLeftMs: number | undefined): void {
    const lease = this.live(key);
    this.leases = this.leases.map((one) =>
      one === lease ? { ...one, version: one.version + 1, checkpointLeftMs } : one,
    );
  }

  private markHold({ domain, since, heldMs }: HoldCheckpoint): void {
    const lease = this.live({ domain, token: since });
    const closed = this.coolDowns.find((one) => one.domain === domain && one.since === since);
    this.leases = this.leases.map((one) => (one === lease && one.minHoldMs !== undefined ? { ...one, heldMs } : one));
    this.coolDowns = this.coolDowns.map((one) => (one === closed ? { ...one, heldMs } : one));
  }

  private end(lease: Lease, reason: Reason, by = '', note = ''): void {
    this.leases = this.leases.filter((one) => one !== lease);
    if (lease.shared) this.endedShares.push(lease);
    this.remember(lease, reason, lease.token, this.asked(lease), by, note);
  }

  private leave(waiter: Waiter, reason: Reason): void {
    this.waiters = this.waiters.filter((one) => one !== waiter);
    this.left.push(waiter);
    const { ttlMs, holder, coolDownMs, slots } = waiter;
    this.remember(waiter, reason, undefined, { ttlMs, holder, coolDownMs, slots });
  }

  private asked({ domain, ttlMs, holder, coolDownMs }: Lease): AcquireTerms {
    return { ttlMs, holder, coolDownMs, slots: this.slotsOf(bare(domain)) ?? 1 };
  }

  private remember(
    { requestId, domain, owner }: { readonly requestId: RequestId; readonly domain: Domain; readonly owner: string },
    reason: Reason,
    token: Revision | undefined,
    asked: AcquireTerms | undefined,
    by = '',
    note = '',
  ): void {
    this.finished.push({ requestId, domain, finishedAt: this.revision, token, reason, by, note, owner, asked });
  }

  /** Drops the oldest finished requests, a whole revision at a time, as long as the configured number remains. */
  private evict(): void {
    while (this.finished.length > this.limits.finishedRequests) {
      const oldest = Math.min(...this.finished.map((one) => one.finishedAt));
      const younger = this.finished.filter((one) => one.finishedAt !== oldest);
      if (younger.length < this.limits.finishedRequests) return;
      this.finished = younger;
      this.forgotten = oldest as Revision;
    }
  }
}

/** A lease with the domain and the token that its holder presents to guards. */
export function presented(lease: Lease): Lease {
  return lease.sharedToken === undefined ? lease : { ...lease, domain: bare(lease.domain), token: lease.sharedToken };
}
