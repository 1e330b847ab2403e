/** The reference model of one leader's lease timers. */
import { CLOCK_DRIFT, EXPIRY_MARGIN_MS } from '../../../src/base/limits.js';
import type { Command } from '../../../src/lease/commands.js';
import type { LeaseModel } from './lease-model.js';
import type { Live } from './lease-state.js';

interface LeaseTimer {
  readonly token: number;
  readonly ttlMs: number;
  deadline: number;
  renewedAt: number;
  /** The latest possible deadline, assuming that every call that named the lease renewed it. */
  latest: number;
  /** The step at whose end the lease was first found overdue. */
  overdueIn: number | undefined;
}

/** Tolerance for floating-point rounding. */
const EPSILON_MS = 1e-6;
/** Milliseconds after which a leader retries a Checkpoint rejected for load, or an Expire blocked by a transfer. */
const RETRY_MS = 50;

/** Returns the map key of a lease. */
export function leaseKey({ domain, token }: { readonly domain: string; readonly token: number }): string {
  return `${domain} ${token}`;
}

/** Returns how long a leader keeps a lease after a renewal arrives: TTL × 1.01 + 100 ms. */
export function expiryDelayMs(ttlMs: number): number {
  return ttlMs * (1 + CLOCK_DRIFT) + EXPIRY_MARGIN_MS;
}

/**
 * Tracks when a leader may expire each lease at the earliest, and when it must at the latest. It also tracks pending
 * checkpoints and ReadIndex rounds. The times come from the calls that the leader received. The member's real deadline
 * always lies between `deadline` and `latest`. Each leader term gets an instance when its no-op is applied.
 */
export class LeaderClock {
  readonly term: number;
  readonly readyAt: number;
  readonly timers = new Map<string, LeaseTimer>();
  /** This leader's unapplied Expire, ClearCheckpoint and Checkpoint entries, by lease key. */
  readonly expires = new Map<string, { readonly index: number; readonly step: number }>();
  readonly clears = new Map<string, { readonly index: number }>();
  readonly checkpoints = new Map<string, number>();
  /** The step in which each ReadIndex round was first sent, by round number. */
  readonly rounds: number[] = [0];
  /** When a leadership transfer was last in progress. The leader cannot propose during a transfer. */
  transferAt = -Infinity;
  /** True once a leadership transfer was requested. The leader may then checkpoint any lease. */
  transferWanted = false;
  /** The ticks left until the leader must have started a timer for every inherited lease. */
  #ticksToScan: number;
  /** Returns the ticks that a scan of the current leases takes. Undefined after the first tick. */
  #scanOf: ((state: LeaseModel) => number) | undefined;

  /** Starts every lease's timer at `nowMs`, with its full time or with what is left of its checkpoint. */
  constructor(
    term: number,
    state: LeaseModel,
    nowMs: number,
    timersPerTick: number,
    deadlineOf: (lease: Live) => number | undefined,
  ) {
    this.term = term;
    this.readyAt = nowMs;
    this.#scanOf = ({ live }) => Math.ceil(live.size / timersPerTick);
    this.#ticksToScan = this.#scanOf(state);
    for (const lease of state.live.values()) {
      const deadline = deadlineOf(lease) ?? nowMs + (lease.leftMs ?? expiryDelayMs(lease.ttlMs));
      this.#start(lease, nowMs, deadline, Math.max(nowMs, deadline));
    }
  }

  #start({ domain, token, ttlMs }: Live, from: number, deadline: number, latest: number): void {
    this.timers.set(domain, { token, ttlMs, deadline, renewedAt: from, latest, overdueIn: undefined });
  }

  /** Records an applied entry of this term. */
  applied(state: LeaseModel, command: Command, arrivedAt: (requestId: string) => number, nowMs: number): void {
    for (const domain of state.touched) {
      if (this.timers.get(domain)?.token !== state.live.get(domain)?.token) this.timers.delete(domain);
    }
    for (const lease of state.granted) {
      // A waiter's lease time starts at its grant, not at the arrival of its call.
      const waited = state.left.some(({ requestId }) => requestId === lease.requestId);
      const from = waited ? nowMs : arrivedAt(lease.requestId);
      this.#start(lease, from, from + expiryDelayMs(lease.ttlMs), nowMs + expiryDelayMs(lease.ttlMs));
    }
    if (command.type === 'expire') this.#close(this.expires, command, state.index);
    if (command.type === 'clearCheckpoint') this.#close(this.clears, command, state.index);
    if (command.type !== 'checkpoint') return;
    for (const key of command.leases) {
      if (this.checkpoints.get(leaseKey(key)) === state.index) this.checkpoints.delete(leaseKey(key));
    }
  }

  #close(
    open: Map<string, { readonly index: number }>,
    { leases }: Extract<Command, { readonly type: 'expire' | 'clearCheckpoint' }>,
    index: number,
  ): void {
    for (const key of leases) if (open.get(leaseKey(key))?.index === index) open.delete(leaseKey(key));
  }

  /** Records a renewal that arrived at `at`. It has no effect while an Expire of the lease is pending. */
  renew(lease: { readonly domain: string; readonly token: number }, at: number): void {
    const timer = this.timers.get(lease.domain);
    if (timer?.token !== lease.token || this.expires.has(leaseKey(lease))) return;
    timer.deadline = Math.max(timer.deadline, at + expiryDelayMs(timer.ttlMs));
    timer.renewedAt = Math.max(timer.renewedAt, at);
  }

  /** Records that a call that may renew the lease was here at `at`, whatever its outcome. */
  mayRenew(lease: { readonly domain: string; readonly token: number }, at: number): void {
    const timer = this.timers.get(lease.domain);
    if (timer?.token === lease.token) timer.latest = Math.max(timer.latest, at + expiryDelayMs(timer.ttlMs));
  }

  /**
   * Runs at the end of a step. A lease past its latest possible deadline must get its Expire at the next tick, or the
   * takeover bound would not hold. `ticked` tells whether this step had a tick.
   */
  checkOverdue(state: LeaseModel, step: number, nowMs: number, ticked: boolean, fail: (text: string) => void): void {
    if (ticked && this.#scanOf !== undefined) {
      // The scan lists the leases at its first tick, so it also visits those that were granted before that.
      this.#ticksToScan = Math.max(this.#ticksToScan, this.#scanOf(state));
      this.#scanOf = undefined;
    }
    if (this.#ticksToScan > 0) {
      if (ticked) this.#ticksToScan--;
      return;
    }
    for (const [domain, timer] of this.timers) {
      const { token, latest, overdueIn } = timer;
      const overdue =
        nowMs > Math.max(latest, this.transferAt) + RETRY_MS && !this.expires.has(leaseKey({ domain, token }));
      timer.overdueIn = overdue ? (overdueIn ?? step) : undefined;
      if (overdue && ticked && overdueIn !== undefined && overdueIn < step) {
        fail(`has not expired ${leaseKey({ domain, token })}, which was due ${nowMs - latest} ms ago`);
      }
    }
  }

  /** Whether the lease has a Checkpoint that is pending, or is applied and not yet cleared. */
  isCheckpointed(lease: Live | undefined): boolean {
    return lease !== undefined && (lease.leftMs !== undefined || this.checkpoints.has(leaseKey(lease)));
  }

  /** Checks a command that this leader appended on its own initiative at `index`, against the state at the tick. */
  proposed(
    command: Command,
    index: number,
    step: number,
    state: LeaseModel,
    nowMs: number,
    frozenUntil: number,
    fail: (text: string) => void,
  ): void {
    switch (command.type) {
      case 'expire':
        if (command.term !== this.term) fail(`proposes an Expire of term ${command.term} in term ${this.term}`);
        for (const key of command.leases) {
          const timer = this.#timerOf(state, key, 'Expire', fail);
          if (timer !== undefined && nowMs < timer.deadline - EPSILON_MS) {
            fail(`expires ${leaseKey(key)} ${timer.deadline - nowMs} ms early`);
          }
          const version = state.live.get(key.domain)?.version;
          if (version !== key.version)
            fail(`expires ${leaseKey(key)} as version ${key.version}, not ${version ?? 'none'}`);
          if (this.expires.has(leaseKey(key))) fail(`expires ${leaseKey(key)} twice`);
          this.expires.set(leaseKey(key), { index, step });
        }
        return;
      case 'checkpoint':
        for (const key of command.leases) {
          const timer = this.#timerOf(state, key, 'Checkpoint', fail);
          this.checkpoints.set(leaseKey(key), index);
          if (timer === undefined) continue;
          const silent = nowMs - timer.renewedAt;
          if (silent < timer.ttlMs / 2 - EPSILON_MS && !this.transferWanted)
            fail(`checkpoints ${leaseKey(key)} only ${silent} ms after a renewal`);
          const left = Math.max(0, timer.deadline - nowMs - EPSILON_MS);
          if (key.leftMs < left || !Number.isInteger(key.leftMs)) {
            fail(`checkpoints ${leaseKey(key)} with ${key.leftMs} ms, but ${left} ms are left`);
          }
        }
        return;
      case 'clearCheckpoint':
        for (const key of command.leases) {
          this.#timerOf(state, key, 'ClearCheckpoint', fail);
          this.clears.set(leaseKey(key), { index });
        }
        return;
      case 'endHold':
        if (command.term !== this.term) fail(`proposes an EndHold of term ${command.term} in term ${this.term}`);
        if (!state.holding) fail('proposes an EndHold without a grant freeze');
        if (nowMs < frozenUntil - EPSILON_MS) fail(`ends the grant freeze ${frozenUntil - nowMs} ms early`);
        return;
      case 'acquire':
      case 'withdraw':
      case 'release':
      case 'forceRelease':
      case 'endWait':
      case 'endCoolDown':
      case 'checkpointHolds':
      case 'limits':
      case 'changeSemaphore':
      case 'raiseVersion':
      case 'advance':
        return;
    }
  }

  #timerOf(
    state: LeaseModel,
    key: { readonly domain: string; readonly token: number },
    what: string,
    fail: (text: string) => void,
  ): LeaseTimer | undefined {
    const timer = this.timers.get(key.domain);
    if (timer?.token === key.token && state.live.get(key.domain)?.token === key.token) return timer;
    fail(`proposes ${what} for ${leaseKey(key)}, which is not live`);
    return undefined;
  }
}
