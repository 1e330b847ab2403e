/**
 * One loop renews all leases of a client and owns their states. It uses no sockets and no promises. Clocks, timers and
 * the network are ports, so the simulator can run this file unchanged.
 */
import type { LeaseRef, LeaseState } from '../../base/api.js';
import { assert } from '../../base/assert.js';
import { MAX_RENEW_LEASES } from '../../base/limits.js';
import type { Moment, Timeline } from '../clock.js';
import type { Timers } from '../runtime.js';
import { leftMs } from './deadline.js';
import { type HandleInput, type HandleState, type LossCause, nextState } from './state.js';

/** The result of one renewal attempt. */
export type RenewReply =
  /** One result for each lease, in order. `sentAt` was read just before the call was sent. */
  | { readonly type: 'answer'; readonly sentAt: Moment; readonly results: readonly LeaseState[] }
  /** The leases may or may not have been renewed. */
  | { readonly type: 'failed' };

/** The dependencies of the {@link Renewer}. */
export interface RenewerPorts {
  readonly timeline: Timeline;
  readonly timers: Timers;
  /** Uniform in [0, 1). */
  random(): number;
  /** Renews 1 to 1 000 leases at one node within `timeoutMs`. Calls `done` exactly once, and never synchronously. */
  renew(leases: readonly LeaseRef[], timeoutMs: number, done: (reply: RenewReply) => void): void;
}

/** The renewal state of one lease. Only {@link Renewer} writes to it. */
export interface Kept {
  readonly ref: LeaseRef;
  readonly ttlMs: number;
  /** Called once when the lease is lost. It is not called on a release. */
  readonly onLost: (cause: LossCause) => void;
  state: HandleState;
  /** When to renew next, on the monotonic clock. */
  dueAtMs: number;
  /** The number of the renewal call in flight, or 0 if there is none. */
  call: number;
  /** The number of failed attempts since the last successful renewal. */
  failures: number;
}

/** A renewal starts up to this fraction before TTL/3, so that many clients do not renew in step. */
const JITTER = 0.15;
/** Leases that are due within this fraction of their TTL join the same call. */
const GATHER = 1 / 24;
/** The loop checks the clocks at least this many times per TTL. */
const LOOKS_PER_TTL = 12;
/** The longest interval between two checks of the clocks, in milliseconds. */
const MAX_LOOK_MS = 1_000;
/** The timeout of one renewal attempt, as a fraction of the TTL. The bounds below are in milliseconds. */
const ATTEMPT = 1 / 6;
const MIN_ATTEMPT_MS = 400;
const MAX_ATTEMPT_MS = 2_000;
/** The delay after the second failure in a row, in milliseconds. It then doubles. The first is retried at once. */
const BACKOFF_MS = 50;
const MAX_BACKOFF_MS = 1_000;

/** Renews leases until they are lost or released. */
export class Renewer {
  readonly #ports: RenewerPorts;
  readonly #leases = new Set<Kept>();
  #calls = 0;
  #cancelTimer: (() => void) | undefined;
  /** When the timer is due, on the monotonic clock. Undefined while no timer is set. */
  #plannedMs: number | undefined;

  constructor(ports: RenewerPorts) {
    this.#ports = ports;
  }

  /** Starts to renew a lease whose granting call was sent at `sentAt`. */
  keep(ref: LeaseRef, ttlMs: number, sentAt: Moment, onLost: (cause: LossCause) => void): Kept {
    const kept: Kept = {
      ref,
      ttlMs,
      onLost,
      state: { type: 'held', sentAt },
      dueAtMs: this.#dueAfter(sentAt, ttlMs),
      call: 0,
      failures: 0,
    };
    this.#leases.add(kept);
    this.#plan(this.#ports.timeline.now(), [kept]);
    return kept;
  }

  /** Reads the clocks and returns the lease's current state. If the lease is now lost, calls `onLost` first. */
  look(kept: Kept): HandleState {
    const now = this.#ports.timeline.now();
    this.#input(kept, { type: 'looked', now, lateMs: this.#lateMs(now) }, now);
    return kept.state;
  }

  /** Returns the milliseconds until the safe deadline, or 0 if the lease has ended. May call `onLost`. */
  leftMs(kept: Kept): number {
    const state = this.look(kept);
    if (state.type !== 'held' && state.type !== 'jeopardy') return 0;
    return Math.max(0, leftMs(state.sentAt, kept.ttlMs, this.#ports.timeline.now()));
  }

  /** Stops renewing the lease. Returns false if it had already ended; the caller must then send no Release. */
  release(kept: Kept): boolean {
    const before = this.look(kept);
    this.#input(kept, { type: 'released' }, this.#ports.timeline.now());
    return kept.state !== before && kept.state.type === 'released';
  }

  /** Returns the leases that are being renewed. */
  kept(): readonly Kept[] {
    return [...this.#leases];
  }

  #input(kept: Kept, input: HandleInput, now: Moment): void {
    const before = kept.state;
    kept.state = nextState(before, kept.ttlMs, input);
    if (kept.state === before) return;
    switch (kept.state.type) {
      case 'held':
        return;
      case 'jeopardy':
        if (before.type === 'jeopardy') return;
        // Renew at once. A renewal in flight was sent before the jeopardy began, so it cannot end the jeopardy.
        kept.call = 0;
        kept.dueAtMs = now.monotonicMs;
        this.#plan(now, [kept]);
        return;
      case 'released':
        this.#forget(kept);
        return;
      case 'lost':
        this.#forget(kept);
        kept.onLost(kept.state.cause);
        return;
    }
  }

  #forget(kept: Kept): void {
    this.#leases.delete(kept);
    if (this.#leases.size > 0) return;
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    this.#plannedMs = undefined;
  }

  #wake(): void {
    const now = this.#ports.timeline.now();
    const lateMs = this.#lateMs(now);
    this.#plannedMs = undefined;
    this.#cancelTimer = undefined;
    for (const kept of this.kept()) this.#input(kept, { type: 'looked', now, lateMs }, now);
    this.#send(now);
    this.#plan(now);
  }

  #send(now: Moment): void {
    const due = this.kept().filter(
      (kept) => kept.call === 0 && kept.dueAtMs <= now.monotonicMs + (kept.failures === 0 ? kept.ttlMs * GATHER : 0),
    );
    // Send the most urgent leases first. The order matters when they do not fit into one call.
    due.sort((a, b) => urgency(a, now) - urgency(b, now));
    for (let at = 0; at < due.length; at += MAX_RENEW_LEASES) this.#sendOne(due.slice(at, at + MAX_RENEW_LEASES));
  }

  #sendOne(batch: readonly Kept[]): void {
    const call = ++this.#calls;
    let shortestTtlMs = Infinity;
    for (const kept of batch) {
      kept.call = call;
      shortestTtlMs = Math.min(shortestTtlMs, kept.ttlMs);
    }
    const timeoutMs = Math.min(Math.max(shortestTtlMs * ATTEMPT, MIN_ATTEMPT_MS), MAX_ATTEMPT_MS);
    this.#ports.renew(
      batch.map((kept) => kept.ref),
      timeoutMs,
      (reply) => {
        this.#answered(batch, call, reply);
      },
    );
  }

  #answered(batch: readonly Kept[], call: number, reply: RenewReply): void {
    const now = this.#ports.timeline.now();
    for (const [at, kept] of batch.entries()) {
      const ours = kept.call === call;
      if (ours) kept.call = 0;
      switch (reply.type) {
        case 'answer': {
          const result = reply.results[at];
          assert(
            result !== undefined,
            () => `the response to a renewal of ${batch.length} leases has ${reply.results.length} results`,
          );
          if (result.type === 'ended') {
            this.#input(kept, { type: 'ended', ended: result.ended }, now);
            break;
          }
          kept.failures = 0;
          this.#input(kept, { type: 'renewed', sentAt: reply.sentAt, now }, now);
          if (kept.state.type === 'held' && kept.call === 0) {
            kept.dueAtMs = this.#dueAfter(kept.state.sentAt, kept.ttlMs);
          }
          break;
        }
        case 'failed':
          this.#input(kept, { type: 'looked', now, lateMs: 0 }, now);
          if (!ours) break;
          kept.failures++;
          kept.dueAtMs = now.monotonicMs + this.#backoffMs(kept.failures);
          break;
      }
    }
    this.#plan(now, batch);
  }

  #backoffMs(failures: number): number {
    if (failures <= 1) return 0;
    return Math.min(BACKOFF_MS * 2 ** Math.min(failures - 2, 10), MAX_BACKOFF_MS) * (0.5 + this.#ports.random() / 2);
  }

  #dueAfter(sentAt: Moment, ttlMs: number): number {
    return sentAt.monotonicMs + (ttlMs / 3) * (1 - JITTER * this.#ports.random());
  }

  #lateMs(now: Moment): number {
    return this.#plannedMs === undefined ? 0 : Math.max(0, now.monotonicMs - this.#plannedMs);
  }

  /**
   * Sets the timer to the next check or renewal of `leases`, unless it is already set to an earlier time. An overdue
   * timer is kept, because its delay is the evidence of a stalled event loop.
   */
  #plan(now: Moment, leases: Iterable<Kept> = this.#leases): void {
    let delayMs = Infinity;
    for (const kept of leases) {
      if (kept.state.type !== 'held' && kept.state.type !== 'jeopardy') continue;
      delayMs = Math.min(
        delayMs,
        MAX_LOOK_MS,
        kept.ttlMs / LOOKS_PER_TTL,
        leftMs(kept.state.sentAt, kept.ttlMs, now),
        kept.call === 0 ? kept.dueAtMs - now.monotonicMs : Infinity,
      );
    }
    if (delayMs === Infinity) return;
    const plannedMs = now.monotonicMs + Math.max(0, delayMs);
    if (this.#plannedMs !== undefined && this.#plannedMs <= plannedMs) return;
    this.#cancelTimer?.();
    this.#plannedMs = plannedMs;
    this.#cancelTimer = this.#ports.timers.set(plannedMs - now.monotonicMs, () => {
      this.#wake();
    });
  }
}

function urgency(kept: Kept, now: Moment): number {
  return kept.state.type === 'held' || kept.state.type === 'jeopardy'
    ? leftMs(kept.state.sentAt, kept.ttlMs, now)
    : Infinity;
}
