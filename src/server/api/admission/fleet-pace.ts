/** Keeps the cost of many idle clients within a budget. `docs/internals/fleets.md` has the design. */
import type { Answer, Call, Header } from '../../../base/api.js';
import { MAX_LONG_POLL_MS } from '../../../base/limits.js';
import { CROWDED_PACE_MS, MIN_PACE_MS } from '../../../base/protocol-times.js';
import type { Backlog } from './backlog.js';
import type { Clock } from './clock.js';

/**
 * The renewals of a large fleet wait for each other, because a ReadIndex round costs more than a renewal. Each waits for at
 * most this share of its timeout, and well below the alert for slow calls.
 */
const GATHER_SHARE = 1 / 50;
const MAX_GATHER_MS = 180;
/** A renewal this soon after its connection's last one never waits. A program may renew many leases one after another. */
const SERIES_MS = 500;

/**
 * Names each field, because V8 can give every result of `{ ...header, paceMs }` a hidden class of its own. That slows
 * the copy and all code that reads a header.
 */
function withPace({ cluster, incarnation, revision, node, leader }: Header, paceMs: number): Required<Header> {
  return { cluster, incarnation, revision, node, leader, paceMs };
}

/** The pace of one node's clients. */
export class FleetPace {
  readonly #backlog: Pick<Backlog, 'clients'>;
  readonly #clock: Clock;
  readonly #msPerCheck: number;
  readonly #gathered: (() => void)[] = [];
  readonly #renewedAtMs = new WeakMap<object, number>();
  #gathering: { readonly untilMs: number; readonly cancel: () => void } | undefined;
  /** Watchers share an encoded message only if they share its header. */
  #last: { readonly plain: Header; readonly paced: Header } | undefined;

  constructor(backlog: Pick<Backlog, 'clients'>, clock: Clock, checksPerSecond: number) {
    this.#clock = clock;
    this.#backlog = backlog;
    this.#msPerCheck = 1_000 / checksPerSecond;
  }

  /** The shortest interval between one client's checks, in milliseconds, or 0 if even the fastest fits the budget. */
  get ms(): number {
    const ms = Math.ceil(this.#backlog.clients * this.#msPerCheck);
    return ms <= MIN_PACE_MS ? 0 : Math.min(ms, MAX_LONG_POLL_MS);
  }

  /** Whether this node's clients are too many to move at once. */
  get isCrowded(): boolean {
    return this.ms >= CROWDED_PACE_MS;
  }

  /** Returns the header with the current pace. */
  stamp(plain: Header): Header {
    const paceMs = this.ms;
    if (paceMs === 0) return plain;
    if (this.#last?.plain !== plain) this.#last = { plain, paced: withPace(plain, paceMs) };
    return this.#last.paced;
  }

  /** Records a call of `connection`, and returns whether it should start through {@link gather}. */
  gathers({ type }: Call, connection: object | undefined): boolean {
    if (type !== 'renew' || connection === undefined || !this.isCrowded) return false;
    const nowMs = this.#clock.nowMs();
    const lastMs = this.#renewedAtMs.get(connection) ?? -Infinity;
    this.#renewedAtMs.set(connection, nowMs);
    return nowMs - lastMs >= SERIES_MS;
  }

  /** Whether `connection` has carried a renewal while the fleet was large. */
  hasRenewed(connection: object): boolean {
    return this.#renewedAtMs.has(connection);
  }

  /** Starts a renewal together with the next ones, so that they share a ReadIndex round. */
  readonly gather = (timeoutMs: number, start: (leftMs: number) => void): void => {
    // The wall clock lets the batches of all nodes share a round too.
    const nextBatchMs = MAX_GATHER_MS - (this.#clock.unixMs() % MAX_GATHER_MS);
    const waitMs = Math.floor(Math.min(timeoutMs * GATHER_SHARE, nextBatchMs));
    const untilMs = this.#clock.nowMs() + waitMs;
    this.#gathered.push(start.bind(undefined, timeoutMs - waitMs));
    if (this.#gathering !== undefined && this.#gathering.untilMs <= untilMs) return;
    this.#gathering?.cancel();
    const cancel = this.#clock.after(waitMs, () => {
      this.#gathering = undefined;
      for (const each of this.#gathered.splice(0)) each();
    });
    this.#gathering = { untilMs, cancel };
  };
}

/** Removes a waiter's slack. A few clients batch their polls and can reconnect at once, however many waits they have. */
export function withoutSlack(answer: Answer): Answer {
  if (answer.type !== 'acquire' || answer.outcome.type !== 'queued' || answer.outcome.slackMs === undefined)
    return answer;
  return { ...answer, outcome: { ...answer.outcome, slackMs: 0 } };
}
