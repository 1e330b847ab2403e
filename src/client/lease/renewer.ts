/**
 * One loop renews all leases of a client and owns their states. It uses no sockets and no promises. Clocks, timers and
 * the network are ports, so the simulator can run this file unchanged.
 */
import type { LeaseRef, LeaseState, LeaseView } from '../../base/api.js';
import { assert } from '../../base/assert.js';
import { type ListEntry, LinkedList } from '../../base/collections/linked-list.js';
import { MAX_RENEW_LEASES } from '../../base/limits.js';
import {
  CLOCK_CHECK_MS,
  MAX_LEASE_ATTEMPT_MS,
  MAX_RENEW_BACKOFF_MS,
  MIN_LEASE_ATTEMPT_MS,
  RENEW_BACKOFF_MS,
} from '../../base/protocol-times.js';
import type { WorkEnd } from '../../base/work-outcome.js';
import type { Moment, Timeline } from '../clock.js';
import type { FencepostError } from '../errors.js';
import type { Timers } from '../runtime.js';
import { leftMs } from './deadline.js';
import { type HandleInput, type HandleState, isHeld, type LossCause, nextState } from './state.js';

/** The result of one renewal attempt. */
export type RenewReply =
  /** One result for each lease, in order. `sentAt` was read just before the call was sent. */
  | { readonly type: 'answer'; readonly sentAt: Moment; readonly results: readonly LeaseState[] }
  /** The leases may or may not have been renewed. `denial` is set if the node denied the call. */
  | { readonly type: 'failed'; readonly denial?: FencepostError };

/** The dependencies of the {@link Renewer}. */
export interface RenewerPorts {
  readonly timeline: Timeline;
  readonly timers: Timers;
  /** Uniform in [0, 1). */
  random(): number;
  /** Called after a lease was acquired, or has entered a state other than `held`. */
  report(type: 'acquired' | 'jeopardy' | 'lost' | 'released', tracked: TrackedLease): void;
  /**
   * Renews 1 to 1 000 leases at one node. Calls `done` within `dueMs`, and never synchronously. An attempt that fails
   * only by being overdue stays open, and calls `done` again with its late result.
   */
  renew(leases: readonly LeaseRef[], dueMs: number, done: (reply: RenewReply) => void): void;
  /** Returns after how long a renewal is overdue. That is `usualMs`, unless a retry would be costly. */
  overdueAfterMs(renewal: { readonly usualMs: number; readonly ttlMs: number }): number;
}

/** The renewal state of one lease. Only {@link Renewer} writes to it. */
export interface TrackedLease {
  /** What Renew and Release name. For a shared lease, it is the share. */
  readonly ref: LeaseRef;
  /** The domain and the token that the holder presents to guards. */
  readonly presented: LeaseRef;
  readonly ttlMs: number;
  /** It is 0 for a lease without a lifeline. */
  readonly crashGraceMs: number;
  /** Called once when the lease is lost. It is not called on a release. */
  readonly onLost: (cause: LossCause) => void;
  /** Set while the client runs work under the lease. A close calls `stop`, and sets `end` for the holder's release. */
  work?: { readonly stop: (() => void) | undefined; end?: () => Promise<void> };
  /** Whether the holder reports a loss itself, so that the default warnings would be duplicates. */
  selfReporting?: boolean;
  /** What the release says about the work. */
  workEnd?: WorkEnd | undefined;
  /** Set if the client has a listener. */
  reporter?: {
    failure: { readonly error: unknown } | undefined;
    report(type: 'released' | 'lost' | 'lost_before_release', reason?: string): void;
    aroundWork<T>(work: () => Promise<T> | T): Promise<T>;
  };
  state: HandleState;
  /** When to renew next, on the monotonic clock. */
  dueAtMs: number;
  /** When the progress timeout passes, on the monotonic clock. */
  hungAtMs: number;
  /** The number of the renewal call in flight, or 0 if there is none. */
  call: number;
  /** The number of failed attempts since the last successful renewal. */
  failures: number;
  /** The latest denial since the last successful renewal. The role may come back, so the attempts continue. */
  denial: FencepostError | undefined;
  /** The lease's place in the list of tracked leases. */
  entry: ListEntry | undefined;
}

/** A renewal starts up to this fraction before TTL/3, so that many clients do not renew in step. */
const JITTER = 0.15;
/** Leases that are due within this fraction of their TTL join the same call. */
const BATCH_WINDOW = 1 / 24;
/** The loop checks the clocks at least this many times per TTL. */
const CHECKS_PER_TTL = 12;
/** An attempt is overdue after this fraction of the TTL, within fixed bounds. */
const ATTEMPT_FRACTION = 1 / 6;
/** It also gets this many times as long as the last renewal took, up to TTL/3, so a slow cluster gets no extra calls. */
const SLOW_FACTOR = 1.5;
/** Up to this many denied leases are split again at each retry, because the role for some of them may have returned. */
const MAX_SPLIT_AGAIN = 32;

/** Renews leases until they are lost or released. */
export class Renewer {
  readonly #ports: RenewerPorts;
  readonly #leases = new LinkedList<TrackedLease>();
  #calls = 0;
  #lastTookMs = 0;
  #cancelTimer: (() => void) | undefined;
  /** When the timer is due, on the monotonic clock. Undefined while no timer is set. */
  #timerDueMs: number | undefined;

  constructor(ports: RenewerPorts) {
    this.#ports = ports;
  }

  /** Starts to renew a lease whose granting call was sent at `sentAt`. */
  track(
    { domain, token, share }: Pick<LeaseView, 'domain' | 'token' | 'share'>,
    ttlMs: number,
    sentAt: Moment,
    onLost: (cause: LossCause) => void,
    { crashGraceMs, progressTimeoutMs } = { crashGraceMs: 0, progressTimeoutMs: 0 },
  ): TrackedLease {
    const presented = { domain, token };
    const tracked: TrackedLease = {
      ref: share ?? presented,
      presented,
      ttlMs,
      crashGraceMs,
      onLost,
      state: { type: 'held', sentAt },
      dueAtMs: dueAfter(sentAt, ttlMs, this.#ports.random()),
      hungAtMs: progressTimeoutMs === 0 ? Infinity : this.#ports.timeline.monotonicMs() + progressTimeoutMs,
      call: 0,
      failures: 0,
      denial: undefined,
      entry: undefined,
    };
    tracked.entry = this.#leases.add(tracked);
    this.#schedule(this.#ports.timeline.recent(), [tracked]);
    this.#ports.report('acquired', tracked);
    return tracked;
  }

  /** Reads the clocks and returns the lease's current state. If the lease is now lost, calls `onLost` first. */
  check(tracked: TrackedLease): HandleState {
    return this.#checkAt(tracked, this.#ports.timeline.now());
  }

  /** Returns the milliseconds until the safe deadline, or 0 if the lease has ended. May call `onLost`. */
  leftMs(tracked: TrackedLease): number {
    const now = this.#ports.timeline.now();
    const state = this.#checkAt(tracked, now);
    if (state.type !== 'held' && state.type !== 'jeopardy') return 0;
    return Math.max(0, leftMs(state.sentAt, tracked.ttlMs, now));
  }

  /** Stops renewing the lease. Returns false if it had already ended; the caller must then send no Release. */
  release(tracked: TrackedLease): boolean {
    // The lease ends either way, so this check never reports it as held.
    const now = this.#ports.timeline.recent();
    const before = this.#checkAt(tracked, now);
    this.#input(tracked, { type: 'released' }, now);
    return tracked.state !== before && tracked.state.type === 'released';
  }

  /** Moves the progress timeout to `timeoutMs` from now, unless it has passed. */
  progress(tracked: TrackedLease, timeoutMs: number): void {
    const { timeline } = this.#ports;
    const nowMs = timeline.monotonicMs();
    const beforeMs = tracked.hungAtMs;
    if (nowMs < beforeMs) tracked.hungAtMs = nowMs + timeoutMs;
    if (tracked.hungAtMs < beforeMs) this.#schedule(timeline.now(), [tracked]);
  }

  /** Puts leases in jeopardy until their next renewal, which keeps its time. */
  doubt(leases: readonly TrackedLease[]): void {
    const now = this.#ports.timeline.now();
    for (const tracked of leases) this.#input(tracked, { type: 'doubted', now }, now);
  }

  /** Renews leases at once, even if a renewal is in flight. */
  renewNow(leases: readonly TrackedLease[]): void {
    const now = this.#ports.timeline.now();
    for (const tracked of leases) {
      this.#checkAt(tracked, now);
      makeDue(tracked, now);
    }
    this.#send(now, leases.filter(isAlive));
  }

  /** Returns the leases that are being renewed. */
  trackedLeases(): readonly TrackedLease[] {
    return this.#leases.values();
  }

  #checkAt(tracked: TrackedLease, now: Moment): HandleState {
    this.#input(tracked, { type: 'checked', now, lateMs: this.#lateMs(now) }, now);
    return tracked.state;
  }

  #input(tracked: TrackedLease, input: HandleInput, now: Moment): void {
    const before = tracked.state;
    const hasHung = now.monotonicMs >= tracked.hungAtMs;
    tracked.state = nextState(before, tracked.ttlMs, hasHung ? { type: 'hung' } : input);
    if (tracked.state === before) return;
    switch (tracked.state.type) {
      case 'held':
        return;
      case 'jeopardy':
        if (!isHeld(before)) return;
        // Renew at once. A renewal in flight was sent before the jeopardy began, so it cannot end the jeopardy.
        if (!isHeld(tracked.state)) makeDue(tracked, now);
        this.#schedule(now, [tracked]);
        if (before.type === 'held') this.#ports.report('jeopardy', tracked);
        return;
      case 'released':
        this.#forget(tracked);
        this.#ports.report('released', tracked);
        return;
      case 'lost':
        this.#forget(tracked);
        tracked.onLost(tracked.state.cause);
        this.#ports.report('lost', tracked);
        return;
    }
  }

  #forget(tracked: TrackedLease): void {
    tracked.entry?.remove();
    if (!this.#leases.empty) return;
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    this.#timerDueMs = undefined;
  }

  #wake(): void {
    const now = this.#ports.timeline.now();
    const checked = { type: 'checked', now, lateMs: this.#lateMs(now) } as const;
    this.#timerDueMs = undefined;
    this.#cancelTimer = undefined;
    for (const tracked of this.trackedLeases()) this.#input(tracked, checked, now);
    const remaining = this.trackedLeases();
    this.#send(now, remaining);
    this.#schedule(now, remaining);
  }

  #send(now: Moment, leases: readonly TrackedLease[]): void {
    const due = leases.filter((tracked) => tracked.call === 0 && tracked.dueAtMs <= now.monotonicMs + earlyMs(tracked));
    // Send the most urgent leases first. The order matters when they do not fit into one call.
    due.sort((a, b) => urgency(a, now) - urgency(b, now));
    // A node denies a whole call for one lease, so the leases that it has denied never share a call with the others.
    for (const group of [due.filter((tracked) => !lacksRole(tracked)), due.filter(lacksRole)])
      for (let at = 0; at < group.length; at += MAX_RENEW_LEASES) this.#sendOne(group.slice(at, at + MAX_RENEW_LEASES));
  }

  /** Sends both halves of a denied call again at once. Repeated halving finds the leases that caused the denial. */
  #sendHalves(batch: readonly TrackedLease[], call: number): void {
    const open = batch.filter((tracked) => tracked.call === call && isAlive(tracked));
    // Roles go by prefix, so sorting keeps the denied leases together.
    open.sort((a, b) => (a.ref.domain < b.ref.domain ? -1 : 1));
    const middle = Math.ceil(open.length / 2);
    for (const half of [open.slice(0, middle), open.slice(middle)]) if (half.length > 0) this.#sendOne(half);
  }

  #sendOne(batch: readonly TrackedLease[]): void {
    const call = ++this.#calls;
    let shortestTtlMs = Infinity;
    for (const tracked of batch) {
      tracked.call = call;
      shortestTtlMs = Math.min(shortestTtlMs, tracked.ttlMs);
    }
    const usualMs = Math.min(
      Math.max(shortestTtlMs * ATTEMPT_FRACTION, MIN_LEASE_ATTEMPT_MS.typescript),
      MAX_LEASE_ATTEMPT_MS,
    );
    const slowClusterMs = Math.min(SLOW_FACTOR * this.#lastTookMs, shortestTtlMs / 3);
    this.#ports.renew(
      batch.map((tracked) => tracked.ref),
      Math.max(this.#ports.overdueAfterMs({ usualMs, ttlMs: shortestTtlMs }), slowClusterMs),
      (reply) => {
        this.#onReply(batch, call, reply);
      },
    );
  }

  #onReply(batch: readonly TrackedLease[], call: number, reply: RenewReply): void {
    if (reply.type === 'failed' && lacksRole(reply) && isWorthSplitting(batch)) {
      this.#sendHalves(batch, call);
      return;
    }
    const now = this.#ports.timeline.now();
    if (reply.type === 'answer') this.#lastTookMs = now.monotonicMs - reply.sentAt.monotonicMs;
    // A jitter for each lease would soon spread the leases of one call over many calls.
    let jitter: number | undefined;
    for (const [at, tracked] of batch.entries()) {
      const ours = tracked.call === call;
      if (ours) tracked.call = 0;
      switch (reply.type) {
        case 'answer': {
          const result = reply.results[at];
          assert(
            result !== undefined,
            () => `the response to a renewal of ${batch.length} leases has ${reply.results.length} results`,
          );
          tracked.denial = undefined;
          if (result.type === 'ended') {
            this.#input(tracked, { type: 'ended', ended: result.ended }, now);
            break;
          }
          tracked.failures = 0;
          this.#input(tracked, { type: 'renewed', sentAt: reply.sentAt, now }, now);
          if (tracked.state.type === 'held' && tracked.call === 0) {
            jitter ??= this.#ports.random();
            tracked.dueAtMs = dueAfter(tracked.state.sentAt, tracked.ttlMs, jitter);
          }
          break;
        }
        case 'failed':
          tracked.denial = reply.denial ?? tracked.denial;
          this.#input(tracked, { type: 'checked', now, lateMs: 0 }, now);
          if (!ours) break;
          tracked.failures++;
          tracked.dueAtMs = now.monotonicMs + this.#backoffMs(tracked.failures);
          break;
      }
    }
    this.#schedule(now, batch);
  }

  #backoffMs(failures: number): number {
    if (failures <= 1) return 0;
    return fullBackoffMs(failures) * (0.5 + this.#ports.random() / 2);
  }

  #lateMs(now: Moment): number {
    return this.#timerDueMs === undefined ? 0 : Math.max(0, now.monotonicMs - this.#timerDueMs);
  }

  /**
   * Sets the timer to the next check or renewal of `leases`, unless it is already set to an earlier time. An overdue
   * timer is kept, because its delay is the evidence of a stalled event loop.
   */
  #schedule(now: Moment, leases: readonly TrackedLease[]): void {
    let delayMs = Infinity;
    for (const tracked of leases) {
      if (tracked.state.type !== 'held' && tracked.state.type !== 'jeopardy') continue;
      delayMs = Math.min(
        delayMs,
        CLOCK_CHECK_MS,
        tracked.ttlMs / CHECKS_PER_TTL,
        tracked.hungAtMs - now.monotonicMs,
        leftMs(tracked.state.sentAt, tracked.ttlMs, now),
        tracked.call === 0 ? tracked.dueAtMs - now.monotonicMs : Infinity,
      );
    }
    if (delayMs === Infinity) return;
    const plannedMs = now.monotonicMs + Math.max(0, delayMs);
    if (this.#timerDueMs !== undefined && this.#timerDueMs <= plannedMs) return;
    this.#cancelTimer?.();
    this.#timerDueMs = plannedMs;
    this.#cancelTimer = this.#ports.timers.set(plannedMs - now.monotonicMs, () => {
      this.#wake();
    });
  }
}

function makeDue(tracked: TrackedLease, now: Moment): void {
  tracked.call = 0;
  tracked.dueAtMs = now.monotonicMs;
}

function dueAfter(sentAt: Moment, ttlMs: number, jitter: number): number {
  return sentAt.monotonicMs + (ttlMs / 3) * (1 - JITTER * jitter);
}

/** Unlike UNAUTHENTICATED, this denial may concern only some leases of a call. */
function lacksRole({ denial }: { readonly denial?: FencepostError | undefined }): boolean {
  return denial?.code === 'PERMISSION_DENIED';
}

function isAlive({ state }: TrackedLease): boolean {
  return state.type === 'held' || state.type === 'jeopardy';
}

/** Returns the delay after `failures` failures in a row, before jitter shortens it by up to half. */
function fullBackoffMs(failures: number): number {
  return Math.min(RENEW_BACKOFF_MS * 2 ** Math.min(failures - 2, 10), MAX_RENEW_BACKOFF_MS);
}

/**
 * Returns how long before its due time a lease may join a call. Each wake-up visits all leases, so the leases of a
 * failed call are retried together, not each at its own jittered time.
 */
function earlyMs({ failures, ttlMs }: TrackedLease): number {
  if (failures === 0) return ttlMs * BATCH_WINDOW;
  return failures === 1 ? 0 : fullBackoffMs(failures) / 2;
}

function urgency(tracked: TrackedLease, now: Moment): number {
  return tracked.state.type === 'held' || tracked.state.type === 'jeopardy'
    ? leftMs(tracked.state.sentAt, tracked.ttlMs, now)
    : Infinity;
}

function isWorthSplitting(denied: readonly TrackedLease[]): boolean {
  return denied.length > 1 && (denied.length <= MAX_SPLIT_AGAIN || !denied.every(lacksRole));
}
