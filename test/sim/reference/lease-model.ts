/** An independent and deliberately naive implementation of the lease state machine (docs/internals/leases.md). */
import type { EndedView } from '../../../src/base/api.js';
import { ZERO_REVISION } from '../../../src/base/revision.js';
import type { ChangeSemaphoreAnswer } from '../../../src/base/semaphores.js';
import type { Command, SkipList } from '../../../src/lease/commands.js';
import type { CoolDown, RejectReason, StateLimits, Waiter } from '../../../src/lease/types.js';
import type { Loaded } from '../../../src/replica/types.js';
import { LeaseState, type Live, nameOf, type Finished } from './lease-state.js';
import { changeSemaphore } from './semaphores.js';

/** The result of an entry for the call that requested it. */
export type Outcome =
  | { readonly type: 'granted'; readonly token: number }
  | { readonly type: 'queued' }
  | { readonly type: 'notGranted'; readonly reason: RejectReason; readonly token: number }
  | { readonly type: 'overQuota' }
  | { readonly type: 'ended'; readonly ended: EndedView }
  | { readonly type: 'tooOld' }
  | { readonly type: 'reused'; readonly field: string }
  | { readonly type: 'released'; readonly released: boolean; readonly ended: EndedView | undefined }
  | { readonly type: 'withdrawn' }
  | { readonly type: 'forceReleased'; readonly released: boolean; readonly currentToken: number }
  | { readonly type: 'limitsChanged'; readonly before: StateLimits; readonly after: StateLimits }
  | ChangeSemaphoreAnswer
  | { readonly type: 'done' };

type CommandOf<Type extends Command['type']> = Extract<Command, { readonly type: Type }>;

const DONE: Outcome = { type: 'done' };

/** Applies commands to domains, waiters and request ids. It runs no code from `src/lease` and uses linear scans. */
export class LeaseModel extends LeaseState {
  /** The leases that the last entry granted. */
  granted: Live[] = [];
  /** The proposer's wall clock in the last entry, or 0 if it has none. */
  atUnixMs = 0;
  /** The waiters that the last entry removed from a queue, with or without a grant. */
  left: Waiter[] = [];
  /** The domains and slots that changed since a caller cleared the set. The next two do so for queues and for ids. */
  readonly touched = new Set<string>();
  readonly touchedNames = new Set<string>();
  readonly touchedIds = new Set<string>();

  copy(): LeaseModel {
    const copy = new LeaseModel(this, this.index, this.summary);
    copy.copyFrom(this);
    return copy;
  }

  /** Applies the next entry, which has `term`. `command` is undefined for a no-op or a configuration. */
  apply(term: number, command: Command | undefined): Outcome {
    this.index++;
    this.granted = [];
    this.left = [];
    this.atUnixMs = command !== undefined && 'atUnixMs' in command ? command.atUnixMs : 0;
    if (command === undefined) return DONE;
    const outcome = this.#execute(term, command);
    this.#forget();
    return outcome;
  }

  #execute(term: number, command: Command): Outcome {
    switch (command.type) {
      case 'acquire':
        return this.#acquire(command);
      case 'withdraw':
        return this.#withdraw(command);
      case 'release':
        return this.#release(command);
      case 'forceRelease': {
        const lease = command.coolDown ? undefined : this.find(command);
        if (lease !== undefined) this.#end(lease, 'force_released', command.by, command.note);
        else if (command.coolDown && (this.closed.get(command.domain)?.since ?? Infinity) <= command.token) {
          this.closed.delete(command.domain);
          this.touched.add(command.domain);
        } else return { type: 'forceReleased', released: false, currentToken: this.tokenOf(command.domain) };
        this.#handOff([command.domain], [command], command.atUnixMs);
        return { type: 'forceReleased', released: true, currentToken: ZERO_REVISION };
      }
      case 'limits': {
        const before = this.limits;
        this.limits = { ...before, ...command.change };
        return { type: 'limitsChanged', before, after: this.limits };
      }
      case 'changeSemaphore': {
        const { outcome, before } = changeSemaphore(this, command);
        this.touchedNames.add(command.name);
        if (outcome === 'done' && command.slots !== before?.slots)
          this.#handOff([command.name], [command], command.atUnixMs);
        return { type: 'changeSemaphore', outcome, before };
      }
      case 'expire':
        if (command.term === term) this.#expire(command);
        return DONE;
      case 'endWait':
        if (command.term === term) this.#endWait(command);
        return DONE;
      case 'endCoolDown': {
        if (command.term !== term) return DONE;
        const finished = command.domains.filter(({ domain, since }) => this.closed.get(domain)?.since === since);
        for (const { domain } of finished) {
          this.closed.delete(domain);
          this.touched.add(domain);
        }
        this.#handOff(
          finished.map(({ domain }) => domain),
          command.domains,
          command.atUnixMs,
        );
        return DONE;
      }
      case 'checkpoint':
        for (const key of command.leases) {
          const lease = this.#mark(key, key.leftMs);
          if (lease !== undefined) lease.checkpointed = this.index;
        }
        return DONE;
      case 'checkpointHolds':
        for (const { domain, since, heldMs } of command.holds) {
          const [lease, closed] = [this.find({ domain, token: since }), this.closed.get(domain)];
          if (lease !== undefined) lease.heldMs = heldMs;
          else if (closed?.since === since) this.closed.set(domain, { ...closed, heldMs });
          else continue;
          this.touched.add(domain);
        }
        return DONE;
      case 'clearCheckpoint':
        for (const key of command.leases) {
          const lease = this.#mark(key, undefined);
          if (lease !== undefined) lease.cleared = { index: this.index, term };
        }
        return DONE;
      case 'raiseVersion':
        if (command.version > this.clusterVersion) this.clusterVersion = command.version;
        return DONE;
      case 'advance':
        if (command.to > this.revision)
          this.gaps.push({ to: command.to, skipped: this.skipped + command.to - this.revision });
        return DONE;
      case 'endHold':
        if (command.term === term) this.holding = false;
        return DONE;
    }
  }

  #acquire(command: CommandOf<'acquire'>): Outcome {
    const { requestId, domain, slots, atUnixMs } = command;
    const known = this.ids.get(requestId);
    const slot = this.holding ? undefined : this.freeSlot(domain);
    if (known !== undefined) {
      const field = this.difference(known, command);
      if (field !== undefined) return { type: 'reused', field };
      if ('version' in known) return { type: 'granted', token: known.token };
      if ('finishedAt' in known) return { type: 'ended', ended: this.viewOf(known) };
      if (slot === undefined) return { type: 'queued' };
      this.#leave(known);
      return this.#grant(slot, known, atUnixMs);
    }
    if (command.seenRevision < this.forgotten) return { type: 'tooOld' };
    if (this.hasSlotsConflict(domain, slots)) return this.#reject(domain, 'slots_differ');
    const createsSemaphore = slots > 1 && !this.semaphores.has(domain);
    if (slot === undefined) return this.#queue(command, createsSemaphore);
    if ((createsSemaphore && this.exceedsSemaphoreQuota(command)) || this.exceedsLeaseQuota(command))
      return { type: 'overQuota' };
    if (createsSemaphore) {
      this.semaphores.set(domain, { name: domain, slots, principal: command.principal });
      this.touchedNames.add(domain);
    }
    return this.#grant(createsSemaphore ? `${domain}#0` : slot, command, atUnixMs);
  }

  #queue(command: CommandOf<'acquire'>, createsSemaphore: boolean): Outcome {
    const { domain, requestId, waitMs } = command;
    if (waitMs === 0) return this.#reject(domain, this.#rejectionReason(domain));
    if (createsSemaphore && this.clusterVersion < 4) return this.#reject(domain, 'recovering');
    if (this.queueOf(domain).length >= this.limits.queue) return this.#reject(domain, 'queue_full');
    if ((createsSemaphore && this.exceedsSemaphoreQuota(command)) || this.exceedsWaiterQuota(command))
      return { type: 'overQuota' };
    const { holder, ttlMs, coolDownMs, slots, metadata, owner, principal, atUnixMs: queuedAtUnixMs } = command;
    if (createsSemaphore) this.semaphores.set(domain, { name: domain, slots, principal });
    const queuedAt = this.revision as Waiter['queuedAt'];
    const asked = { domain, requestId, holder, ttlMs, waitMs, coolDownMs, slots, metadata, owner, principal };
    const waiter: Waiter = { queuedAt, queuedAtUnixMs, ...asked, ...minHoldOf(command) };
    this.waiting.push(waiter);
    this.ids.set(requestId, waiter);
    this.touchedNames.add(domain);
    this.touchedIds.add(requestId);
    return { type: 'queued' };
  }

  #rejectionReason(name: string): RejectReason {
    if (this.holding) return 'recovering';
    return this.blockingLease(name) === undefined ? 'cool_down' : 'held';
  }

  #reject(name: string, reason: RejectReason): Outcome {
    return { type: 'notGranted', reason, token: this.blockingLease(name)?.token ?? 0 };
  }

  #grant(slot: string, asked: Waiter | CommandOf<'acquire'>, grantedAtUnixMs: number): Outcome {
    const { requestId, holder, metadata, ttlMs, coolDownMs, owner, principal } = asked;
    const token = this.revision as Live['token'];
    const lease: Live = {
      domain: slot as Live['domain'],
      token,
      requestId,
      holder,
      metadata,
      ttlMs,
      coolDownMs,
      ...minHoldOf(asked),
      grantedAtUnixMs,
      owner,
      principal,
      version: 0,
      leftMs: undefined,
      checkpointed: 0,
      cleared: undefined,
    };
    this.live.set(slot, lease);
    this.ids.set(requestId, lease);
    this.granted.push(lease);
    this.#touch(lease);
    return { type: 'granted', token };
  }

  /**
   * Grants the free domains and slots of the names in `freed` to their waiters, in queue order and lowest slot first.
   * Skips every waiter that one of the entry's `lists` marks as disconnected.
   */
  #handOff(freed: readonly string[], lists: readonly SkipList[], atUnixMs: number): void {
    if (this.holding) return;
    const detached = lists.flatMap((list) => list.detached);
    for (const domain of freed) {
      const name = nameOf(domain);
      for (;;) {
        const slot = this.freeSlot(name);
        const next = this.queueOf(name).find(({ requestId }) => !detached.includes(requestId));
        if (slot === undefined || next === undefined) break;
        this.#leave(next);
        this.#grant(slot, next, atUnixMs);
      }
    }
  }

  #leave(waiter: Waiter): void {
    this.waiting = this.waiting.filter((each) => each !== waiter);
    this.left.push(waiter);
    this.touchedNames.add(waiter.domain);
    this.touchedIds.add(waiter.requestId);
  }

  #expire(command: CommandOf<'expire'>): void {
    const freed: string[] = [];
    for (const key of command.leases) {
      const lease = this.find(key);
      if (lease?.version !== key.version) continue;
      this.#end(lease, 'expired');
      const ms = Math.max(lease.coolDownMs, (lease.minHoldMs ?? 0) - (key.heldMs ?? 0));
      if (ms > 0) this.#close(lease, ms);
      else freed.push(lease.domain);
    }
    this.#handOff(freed, command.leases, command.atUnixMs);
  }

  #close({ domain, principal }: Live, ms: number): void {
    this.closed.set(domain, {
      domain,
      since: this.revision as CoolDown['since'],
      ms,
      ...(this.clusterVersion >= 4 && { principal }),
    });
  }

  #endWait(command: CommandOf<'endWait'>): void {
    const freed: string[] = [];
    for (const { requestId } of command.waits) {
      const known = this.ids.get(requestId);
      if (known === undefined || 'finishedAt' in known) continue;
      if ('version' in known) {
        this.#end(known, 'left_queue');
        freed.push(known.domain);
      } else this.#endWaiter(known, 'left_queue');
    }
    this.#handOff(freed, command.waits, command.atUnixMs);
  }

  #endWaiter(waiter: Waiter, reason: 'withdrawn' | 'left_queue'): void {
    const { requestId, domain, owner, ttlMs, holder, coolDownMs, slots } = waiter;
    this.#leave(waiter);
    const asked = { ttlMs, holder, coolDownMs, slots };
    this.#remember({ requestId, domain, token: undefined, reason, by: '', note: '', owner, asked });
  }

  #withdraw(command: CommandOf<'withdraw'>): Outcome {
    const { requestId, domain, owner } = command;
    const known = this.ids.get(requestId);
    if (known === undefined) {
      const nothing = { token: undefined, by: '', note: '', asked: undefined };
      this.#remember({ requestId, domain, ...nothing, reason: 'withdrawn', owner });
      return { type: 'withdrawn' };
    }
    if (known.owner !== '' && known.owner !== owner) return { type: 'reused', field: 'owner' };
    if (nameOf(known.domain) !== domain) return { type: 'reused', field: 'domain' };
    if ('version' in known) {
      this.#end(known, 'withdrawn');
      this.#handOff([command.domain], [command], command.atUnixMs);
    } else if (!('finishedAt' in known)) this.#endWaiter(known, 'withdrawn');
    return { type: 'withdrawn' };
  }

  #release(command: CommandOf<'release'>): Outcome {
    const lease = this.find(command);
    const finished = this.finished.find((each) => each.token === command.token && each.domain === command.domain);
    const owner = lease?.owner ?? finished?.owner ?? '';
    if (owner !== '' && owner !== command.owner) return { type: 'reused', field: 'owner' };
    if (lease !== undefined) {
      this.#end(lease, 'released');
      const holdLeftMs = (lease.minHoldMs ?? 0) - (command.heldMs ?? 0);
      if (holdLeftMs > 0) this.#close(lease, holdLeftMs);
      this.#handOff([command.domain], [command], command.atUnixMs);
    } else if (finished?.reason !== 'released')
      return { type: 'released', released: false, ended: this.endOf(command) };
    return { type: 'released', released: true, ended: undefined };
  }

  #mark(key: { readonly domain: string; readonly token: number }, leftMs: number | undefined): Live | undefined {
    const lease = this.find(key);
    if (lease === undefined) return undefined;
    lease.version++;
    lease.leftMs = leftMs;
    this.#touch(lease);
    return lease;
  }

  #end(lease: Live, reason: Finished['reason'], by = '', note = ''): void {
    const { requestId, domain, token, owner, ttlMs, holder, coolDownMs } = lease;
    this.live.delete(domain);
    this.touched.add(domain);
    const asked = { ttlMs, holder, coolDownMs, slots: this.slotsOf(domain) };
    this.#remember({ requestId, domain, token, reason, by, note, owner, asked });
  }

  #remember({ requestId, domain, token, reason, by, note, owner, asked }: Omit<Finished, 'finishedAt'>): void {
    const finishedAt = this.revision as Finished['finishedAt'];
    const finished: Finished = { requestId, domain, token, reason, by, note, owner, asked, finishedAt };
    this.finished.push(finished);
    this.ids.set(finished.requestId, finished);
    this.touchedIds.add(finished.requestId);
  }

  /** Drops the oldest finished requests, a whole revision at a time, as long as the configured number remains. */
  #forget(): void {
    const keep = this.limits.finishedRequests;
    while (this.finished.length > keep) {
      const oldest = this.finished[0]?.finishedAt;
      const gone = this.finished.filter(({ finishedAt }) => finishedAt === oldest);
      if (oldest === undefined || this.finished.length - gone.length < keep) return;
      this.finished = this.finished.slice(gone.length);
      for (const { requestId } of gone) {
        this.ids.delete(requestId);
        this.touchedIds.add(requestId);
      }
      this.forgotten = oldest;
    }
  }

  #touch({ domain, requestId }: Pick<Live, 'domain' | 'requestId'>): void {
    this.touched.add(domain);
    this.touchedIds.add(requestId);
  }
}

function minHoldOf({ minHoldMs }: Pick<Waiter, 'minHoldMs'>): Pick<Waiter, 'minHoldMs'> {
  return minHoldMs === undefined ? {} : { minHoldMs };
}

/** Builds the model from the state that a process loaded from its disk. */
export function stateOnDisk({ genesis, snapshot, summary, records }: Loaded): LeaseModel {
  const model = new LeaseModel(genesis.history, snapshot.index, summary);
  model.load(records);
  return model;
}
