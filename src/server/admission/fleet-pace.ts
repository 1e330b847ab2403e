/** Keeps the liveness checks of all clients within a budget. `docs/internals/fleets.md` has the design. */
import type { Answer, Call, Header } from '../../base/api.js';
import { CHECK_TOKEN, MAX_LONG_POLL_MS, MIN_PACE_MS } from '../../base/limits.js';
import type { Backlog } from './backlog.js';

/** Checks are delayed only above this multiple of the budget, so that clients which keep the pace never wait. */
const HEADROOM = 2;
/** The unused budget of this many milliseconds is kept for a burst. */
const BURST_MS = 500;
/** A client of 0.4.0 drops its connection when a check takes 4 s. */
const MAX_DELAY_MS = 3_000;
/** Delayed checks are served together at this interval, in milliseconds. */
const BATCH_MS = 20;

/** The pace of one node's clients. */
export class FleetPace {
  readonly #backlog: Pick<Backlog, 'clients'>;
  readonly #msPerCheck: number;
  /** The time up to which the checks so far have used the budget. */
  #usedUntilMs = -Infinity;
  /** Watchers share an encoded message only if they share its header. */
  #last: { readonly plain: Header; readonly paced: Header } | undefined;

  constructor(backlog: Pick<Backlog, 'clients'>, checksPerSecond: number) {
    this.#backlog = backlog;
    this.#msPerCheck = 1_000 / checksPerSecond;
  }

  /** The shortest interval between one client's checks, in milliseconds, or 0 if even the fastest fits the budget. */
  get ms(): number {
    const ms = Math.ceil(this.#backlog.clients * this.#msPerCheck);
    return ms <= MIN_PACE_MS ? 0 : Math.min(ms, MAX_LONG_POLL_MS);
  }

  /** Returns the header with the current pace. */
  stamp(plain: Header): Header {
    const paceMs = this.ms;
    if (paceMs === 0) return plain;
    if (this.#last?.plain !== plain) this.#last = { plain, paced: { ...plain, paceMs } };
    return this.#last.paced;
  }

  /**
   * Returns how many milliseconds a call must wait. A client of 0.4.0 ignores the pace, but has only one check open at
   * each node, so a delay slows it down. An error would make it check again at once.
   */
  delayMs(call: Call, nowMs: number): number {
    if (call.type !== 'verify' || call.freshness !== 'local' || call.lease.token !== CHECK_TOKEN) return 0;
    const turnAtMs = Math.max(this.#usedUntilMs, nowMs - BURST_MS);
    this.#usedUntilMs = Math.min(turnAtMs + this.#msPerCheck / HEADROOM, nowMs + MAX_DELAY_MS);
    return turnAtMs <= nowMs || this.ms === 0 ? 0 : Math.ceil(turnAtMs / BATCH_MS) * BATCH_MS - nowMs;
  }
}

/** Limits a waiter's slack to `paceMs`. A few clients batch their polls and reconnect at once, however many wait. */
export function withSlackUpTo(answer: Answer, paceMs: number): Answer {
  if (answer.type !== 'acquire' || answer.outcome.type !== 'queued') return answer;
  if ((answer.outcome.slackMs ?? 0) <= paceMs) return answer;
  return { ...answer, outcome: { ...answer.outcome, slackMs: paceMs } };
}
