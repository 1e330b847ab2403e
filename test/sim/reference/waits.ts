/** The reference model of one leader's waiters. */
import type { Command } from '../../../src/lease/commands.js';
import type { Waiter } from '../../../src/lease/types.js';
import type { OpenCall } from './calls.js';
import type { LeaseModel } from './lease-model.js';
import { nameOf } from './lease-state.js';

/** Tolerance for floating-point rounding. */
const EPSILON_MS = 1e-6;
/** Milliseconds that a leader may be late: it checks its timers only at ticks, and retries a rejected proposal. */
const LATE_MS = 50;

/** An EndWait that is proposed but not yet applied. */
export interface Ending {
  readonly index: number;
  readonly step: number;
  /** True if the wait had timed out at the proposal. False if the waiter was dropped because it had stopped calling. */
  readonly timedOut: boolean;
}

/** How a request left its queue during this leader's term. */
export interface Leaving {
  readonly index: number;
  /** The step in which the entry at `index` was appended. */
  readonly step: number;
  readonly how: 'granted' | 'waitOver' | 'ended';
}

interface TrackedWaiter {
  readonly waiter: Waiter;
  /** The step in which this leader first saw the waiter. */
  readonly joinedIn: number;
  readonly waitUntil: number;
  /** The calls that are certainly held open for the waiter. */
  readonly held: Set<OpenCall>;
  /** The earliest time since which no call may have been held. */
  silentSince: number;
  /** This leader may have seen a call for the waiter. */
  maySeen: boolean;
  /** This leader certainly saw one of the waiter's calls end, or queued the waiter itself. */
  seen: boolean;
  /** When a call for the waiter was last at this leader. */
  calledAt: number;
  /** The step at whose end the waiter was first found overdue. */
  overdueIn: number | undefined;
}

/** The conditions at the end of a step that the rules depend on. */
export interface StepConditions {
  readonly step: number;
  readonly nowMs: number;
  readonly ticked: boolean;
  /** A leadership transfer is in progress, so the leader cannot propose. */
  readonly transferring: boolean;
  /** The leader may have rejected work because of load. */
  readonly loaded: boolean;
  /** The request ids that had an open acquire at this leader during the step. */
  readonly called: ReadonlySet<string>;
}

/**
 * Tracks which waiters have an open call, which are disconnected and which have timed out. The model rebuilds this
 * from calls, responses and entries. A handoff must skip disconnected waiters, which would never learn of their grant,
 * and must not skip connected ones.
 *
 * A call is "certainly held" if it arrived while its request was known to be queued, or is the request's only call.
 * The model allows either behaviour for other calls. Each leader term gets an instance when its no-op is applied.
 */
export class Waits {
  readonly endings = new Map<string, Ending>();
  readonly leavings = new Map<string, Leaving>();
  readonly #waiters = new Map<string, TrackedWaiter>();
  readonly #term: number;
  readonly #readyAt: number;
  readonly #graceMs: number;
  /** The index of the last unapplied Acquire that was proposed for each waiter. */
  readonly #offered = new Map<string, number>();
  /** The step in which each of this leader's unapplied entries was appended, by index. */
  readonly #appendedIn = new Map<number, number>();
  /** Since which step and time each domain has been free although one of its waiters has a held call. */
  readonly #free = new Map<string, { readonly step: number; readonly at: number }>();
  #blockedAt = -Infinity;
  /** The ticks left until the leader must have scanned all inherited waiters. It scans at least one per tick. */
  #ticksToScan: number;

  /** Every inherited waiter counts as connected for the grace period, so that it can find the new leader. */
  constructor(term: number, leases: LeaseModel, nowMs: number, graceMs: number, step: number) {
    this.#term = term;
    this.#readyAt = nowMs;
    this.#graceMs = graceMs;
    this.#ticksToScan = leases.waiting.length;
    for (const waiter of leases.waiting) this.#join(waiter, nowMs, step, false);
  }

  #join(waiter: Waiter, nowMs: number, step: number, seen: boolean): TrackedWaiter {
    const { requestId, waitMs } = waiter;
    const about = { waiter, joinedIn: step, waitUntil: nowMs + waitMs, silentSince: nowMs, maySeen: seen, seen };
    const tracked: TrackedWaiter = { ...about, held: new Set(), calledAt: nowMs, overdueIn: undefined };
    this.#waiters.set(requestId, tracked);
    return tracked;
  }

  /** Records a call that arrived, or a parked call that the leader begins to serve. */
  callArrived(call: OpenCall): void {
    if (call.call.type !== 'acquire') return;
    const tracked = this.#waiters.get(call.call.requestId);
    if (tracked === undefined) return;
    tracked.maySeen = true;
    if (!this.endings.has(call.call.requestId)) tracked.held.add(call);
  }

  /** Records an applied entry of this term. `calls` are the open calls. `taken` counts all calls ever for a request. */
  applied(
    leases: LeaseModel,
    command: Command,
    calls: Iterable<OpenCall>,
    taken: (requestId: string) => number,
    { step, nowMs }: Pick<StepConditions, 'step' | 'nowMs'>,
  ): void {
    const { index } = leases;
    const appendedIn = this.#appendedIn.get(index) ?? step;
    this.#appendedIn.delete(index);
    if (command.type === 'acquire') {
      const { requestId } = command;
      const known = leases.ids.get(requestId);
      if (known !== undefined && 'waitMs' in known) {
        const tracked = this.#waiters.get(requestId) ?? this.#join(known, nowMs, step, true);
        for (const call of calls) {
          if (call.call.type !== 'acquire' || call.call.requestId !== requestId) continue;
          if (taken(requestId) === 1 && !call.ended && !this.endings.has(requestId)) tracked.held.add(call);
        }
      }
    }
    for (const { requestId } of leases.left) {
      const granted = leases.granted.some((lease) => lease.requestId === requestId);
      this.leavings.set(requestId, { index, step: appendedIn, how: granted ? 'granted' : 'ended' });
    }
    // A request ends either by its EndWait, which also takes back a grant made in between, or by an earlier Withdraw.
    for (const [requestId, { timedOut }] of this.endings) {
      const known = leases.ids.get(requestId);
      if (known !== undefined && !('finishedAt' in known)) continue;
      this.endings.delete(requestId);
      const waitOver = timedOut && known?.reason === 'left_queue';
      this.leavings.set(requestId, { index, step: appendedIn, how: waitOver ? 'waitOver' : 'ended' });
    }
  }

  /** Checks an entry that this leader appended at `index` in this step. */
  proposed(
    command: Command,
    index: number,
    leases: LeaseModel,
    conditions: StepConditions,
    fail: (text: string) => void,
  ): void {
    this.#appendedIn.set(index, conditions.step);
    switch (command.type) {
      case 'acquire':
        this.#offers(command.requestId, index, leases, conditions, fail);
        return;
      case 'release':
      case 'withdraw':
      case 'forceRelease':
        this.#checkSkipped(command.detached, conditions, fail);
        this.#checkNotSkipped(command.domain, command.detached, leases, conditions, fail);
        return;
      case 'changeSemaphore':
        this.#checkSkipped(command.detached, conditions, fail);
        if (command.action === 'grow') this.#checkNotSkipped(command.name, command.detached, leases, conditions, fail);
        return;
      case 'expire':
      case 'endCoolDown': {
        const ends = command.type === 'expire' ? command.leases : command.domains;
        const all = ends.flatMap(({ detached }) => detached);
        this.#checkSkipped(all, conditions, fail);
        for (const { domain } of ends) this.#checkNotSkipped(domain, all, leases, conditions, fail);
        return;
      }
      case 'endWait':
        if (command.term !== this.#term) fail(`proposes an EndWait of term ${command.term} in term ${this.#term}`);
        for (const { requestId } of command.waits) this.#endsWait(requestId, index, conditions, fail);
        // These come second, because the waiters that this entry ends count as disconnected from now on.
        for (const { detached } of command.waits) this.#checkSkipped(detached, conditions, fail);
        return;
      case 'checkpoint':
      case 'clearCheckpoint':
      case 'raiseVersion':
      case 'advance':
      case 'checkpointHolds':
      case 'endHold':
      case 'limits':
    }
  }

  /** Checks that a free domain is offered to connected waiters in queue order. */
  #offers(
    requestId: string,
    index: number,
    leases: LeaseModel,
    { step }: StepConditions,
    fail: (text: string) => void,
  ): void {
    const tracked = this.#waiters.get(requestId);
    if (tracked === undefined) return;
    this.#offered.set(requestId, index);
    // A call from this step may have arrived before the request was known to be queued.
    if (!this.#isHeld(tracked, step)) return;
    for (const before of this.#inFrontOf(tracked.waiter)) {
      // A waiter that was withdrawn in this step still has its call open if that call was offered the domain.
      if (this.#isHeld(before, step) && leases.ids.get(before.waiter.requestId) === before.waiter) {
        fail(`proposes the acquire of ${requestId} before that of ${before.waiter.requestId}, which was queued first`);
      }
    }
  }

  *#inFrontOf({ domain, queuedAt }: Waiter): Iterable<TrackedWaiter> {
    for (const tracked of this.#waiters.values()) {
      if (tracked.waiter.domain === domain && tracked.waiter.queuedAt < queuedAt) yield tracked;
    }
  }

  /** Whether a call for the waiter has been held since before this step, and no EndWait for it is pending. */
  #isHeld({ waiter, held }: TrackedWaiter, step: number): boolean {
    if (this.endings.has(waiter.requestId)) return false;
    for (const call of held) if (!call.ended && call.since.step < step) return true;
    return false;
  }

  /** Whether the waiter certainly has no client that would learn of a grant. */
  #isCertainlyDisconnected(
    { waiter, joinedIn, seen, held }: TrackedWaiter,
    { step, nowMs, called }: StepConditions,
  ): boolean {
    if (joinedIn === step || held.size > 0 || called.has(waiter.requestId)) return false;
    return seen || nowMs - this.#readyAt >= this.#graceMs + EPSILON_MS;
  }

  /** A waiter must not be skipped while it has a held call, or while it may still be looking for the new leader. */
  #checkSkipped(detached: readonly string[], { step, nowMs }: StepConditions, fail: (text: string) => void): void {
    for (const requestId of detached) {
      const tracked = this.#waiters.get(requestId);
      if (tracked === undefined) continue;
      if (this.#isHeld(tracked, step)) fail(`skips waiter ${requestId}, which has a held call`);
      const unseen = !tracked.maySeen && nowMs - this.#readyAt < this.#graceMs - EPSILON_MS;
      if (unseen && !this.endings.has(requestId)) fail(`skips waiter ${requestId} within a new leader's grace period`);
    }
  }

  /** Every disconnected waiter ahead of the first connected one must be skipped. */
  #checkNotSkipped(
    domain: string,
    detached: readonly string[],
    leases: LeaseModel,
    conditions: StepConditions,
    fail: (text: string) => void,
  ): void {
    for (const { requestId } of leases.queueOf(nameOf(domain))) {
      if (detached.includes(requestId) || this.endings.has(requestId)) continue;
      const tracked = this.#waiters.get(requestId);
      if (tracked === undefined || !this.#isCertainlyDisconnected(tracked, conditions)) return;
      fail(`does not skip waiter ${requestId}, which is disconnected`);
    }
  }

  #endsWait(requestId: string, index: number, { step, nowMs }: StepConditions, fail: (text: string) => void): void {
    const tracked = this.#waiters.get(requestId);
    if (tracked === undefined) {
      fail(`ends the wait of ${requestId}, which is not queued`);
      return;
    }
    if (this.endings.has(requestId)) fail(`ends the wait of ${requestId} twice`);
    const timedOut = nowMs >= tracked.waitUntil;
    const silent = !this.#isHeld(tracked, step) && nowMs - tracked.silentSince >= this.#graceMs - EPSILON_MS;
    if (!timedOut && !silent) {
      fail(`ends the wait of ${requestId}, which has not timed out and has called within the grace period`);
    }
    if (!tracked.maySeen && nowMs - this.#readyAt < this.#graceMs - EPSILON_MS) {
      fail(`ends the wait of ${requestId} before its first call, within a new leader's grace period`);
    }
    this.endings.set(requestId, { index, step, timedOut });
  }

  /** Runs at the end of a step. Drops ended calls, and checks for overdue waits and for free domains not on offer. */
  settle(leases: LeaseModel, conditions: StepConditions, fail: (text: string) => void): void {
    const { nowMs, called } = conditions;
    for (const [requestId, tracked] of this.#waiters) {
      if (called.has(requestId)) tracked.calledAt = nowMs;
      const waits = leases.ids.get(requestId) === tracked.waiter;
      this.#drop(tracked, waits, leases.index, conditions, fail);
      if (!waits) this.#waiters.delete(requestId);
    }
    for (const [requestId, index] of this.#offered) if (index <= leases.index) this.#offered.delete(requestId);
    if (conditions.transferring || conditions.loaded) {
      this.#blockedAt = nowMs;
      this.#free.clear();
    }
    if (conditions.ticked && this.#ticksToScan > 0) this.#ticksToScan--;
    if (this.#ticksToScan === 0)
      for (const tracked of this.#waiters.values()) this.#checkOverdue(tracked, conditions, fail);
    this.#checkFree(leases, conditions, fail);
    if (this.leavings.size > 200) {
      for (const [requestId, { index }] of this.leavings) {
        if (index < leases.index - 500 && !called.has(requestId)) this.leavings.delete(requestId);
      }
    }
  }

  /**
   * Removes ended calls from the held set. Once a waiter has left its queue, its held calls must get a response at
   * once. The exception is one call whose own Acquire is pending: it waits for that entry.
   */
  #drop(
    tracked: TrackedWaiter,
    waits: boolean,
    applied: number,
    { nowMs }: Pick<StepConditions, 'nowMs'>,
    fail: (text: string) => void,
  ): void {
    const { requestId } = tracked.waiter;
    let isOffered = (this.#offered.get(requestId) ?? 0) > applied;
    for (const call of tracked.held) {
      if (call.ended) {
        tracked.held.delete(call);
        tracked.silentSince = nowMs;
        tracked.seen = true;
        continue;
      }
      const leaving = this.leavings.get(requestId);
      if (waits || leaving === undefined || this.endings.has(requestId)) continue;
      // An entry from the call's own step may precede the call. The response then needs a ReadIndex round first.
      if (leaving.step <= call.since.step) continue;
      if (isOffered) {
        isOffered = false;
        continue;
      }
      fail(`does not respond to call ${call.id}, although ${requestId} left its queue at index ${leaving.index}`);
    }
  }

  /** A disconnected or timed-out waiter must leave its queue, and a call must not be held past its long poll. */
  #checkOverdue(
    tracked: TrackedWaiter,
    { step, nowMs, ticked, called }: StepConditions,
    fail: (text: string) => void,
  ): void {
    const { waiter, held, waitUntil, silentSince, calledAt, seen } = tracked;
    const { requestId } = waiter;
    const free = this.#offered.has(requestId) || this.endings.has(requestId);
    const alone = held.size === 0 && !called.has(requestId);
    const silent = alone && nowMs - Math.max(silentSince, calledAt) > this.#graceMs + LATE_MS;
    const timedOut = nowMs > waitUntil + LATE_MS && (held.size > 0 || (seen && alone));
    const holds = [...held].some((call) => nowMs > call.holdUntil + LATE_MS);
    const late = !free && nowMs > this.#blockedAt + LATE_MS && (silent || timedOut || holds);
    const since = tracked.overdueIn;
    tracked.overdueIn = late ? (since ?? step) : undefined;
    if (!late || !ticked || since === undefined || since >= step) return;
    if (holds) fail(`holds a call for ${requestId} past the end of its long poll`);
    else fail(`keeps ${requestId} in its queue, ${timedOut ? 'whose wait has timed out' : 'which is disconnected'}`);
  }

  /** A domain must not stay free while one of its waiters has a held call. */
  #checkFree(
    leases: LeaseModel,
    { step, nowMs, ticked, loaded, transferring }: StepConditions,
    fail: (text: string) => void,
  ): void {
    const names = new Set<string>();
    for (const tracked of this.#waiters.values()) {
      const { requestId, domain } = tracked.waiter;
      if (leases.holding || leases.isTaken(domain)) continue;
      if (this.#isHeld(tracked, step) && !this.#offered.has(requestId)) names.add(domain);
    }
    for (const { requestId, domain } of leases.waiting) if (this.#offered.has(requestId)) names.delete(domain);
    for (const name of this.#free.keys()) if (!names.has(name)) this.#free.delete(name);
    if (loaded || transferring) return;
    for (const name of names) {
      const since = this.#free.get(name);
      if (since === undefined) this.#free.set(name, { step, at: nowMs });
      else if (ticked && since.step < step && nowMs - since.at > LATE_MS) {
        fail(`leaves ${name} free although one of its waiters has a held call`);
      }
    }
  }

  /**
   * Returns the departure from the queue that justifies the response `how`, or undefined if there is none. A grant also
   * justifies `ended`, because the lease may end while the response waits for a ReadIndex round.
   */
  leavingFor(requestId: string, how: Leaving['how']): Leaving | undefined {
    const leaving = this.leavings.get(requestId);
    return leaving?.how === how || (how === 'ended' && leaving?.how === 'granted') ? leaving : undefined;
  }

  /** Whether an EndWait for the request was proposed before this step and is not yet applied at `index`. */
  isEnding(requestId: string, step: number, index: number): boolean {
    const ending = this.endings.get(requestId);
    return ending !== undefined && ending.step < step && ending.index > index;
  }
}
