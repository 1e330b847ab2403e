/** The tab's only watch. A browser opens at most six connections to a node, and all its tabs share them. */
import type { Api } from '../api/client.js';
import type { WatchEvent } from '../api/types.js';
import { type Problem, problemOf } from './reads.js';
import type { Loop } from './task.js';

/** The sustained number of events that the page reads. The node would spend real time on encoding all of a busy stream. */
const EVENTS_PER_SECOND = 200;
const OVER_BUDGET_PAUSE_MS = 2_000;
/** The number of revisions before the present at which a watch starts, or resumes after a skip. */
const RECENT_REVISIONS = 200;
/** The events that may arrive at once. */
const BURST = 1_000;

/** Receives the events of a {@link Follower}, oldest first. */
export interface EventSink {
  events(events: readonly WatchEvent[]): void;
  /** Events may be missing at this point: the page skipped them, or the node no longer retains them. */
  gap(): void;
}

/** Follows the events under a prefix, resumes after errors, and skips ahead when there are too many. */
export class Follower implements Loop {
  readonly prefix: string;
  /** Whether the stream is open, or closed only to limit the rate. */
  state: 'connecting' | 'live' | 'sampling' = 'connecting';
  problem: Problem | undefined;
  readonly #api: Pick<Api, 'status' | 'watch'>;
  readonly #sink: EventSink;
  #incarnation: string | undefined;
  /** The first revision that has not been delivered completely. */
  #from: number | undefined;
  /** The highest revision of a delivered event. A large revision spans several messages. */
  #delivered = 0;
  /** The number of watches in a row that ended with `compacted`. */
  #compactions = 0;
  #mustSkip = false;
  #budget = BURST;
  #refilledAt = performance.now();

  constructor(api: Pick<Api, 'status' | 'watch'>, prefix: string, sink: EventSink) {
    this.#api = api;
    this.prefix = prefix;
    this.#sink = sink;
  }

  async step(signal: AbortSignal): Promise<number> {
    const from = await this.#resumeAt(signal);
    for await (const { header, events, compacted } of this.#api.watch(this.prefix, from, signal)) {
      this.problem = undefined;
      if (compacted !== undefined) {
        this.#from = Number(compacted.oldestRevision);
        // A busy node drops its oldest events all the time, so the reported revision may be gone at the next call.
        if (this.#compactions++ > 0) this.#from += RECENT_REVISIONS * 2 ** this.#compactions;
        this.#sink.gap();
        return 0;
      }
      this.#compactions = 0;
      this.#from = Number(header.revision) + 1;
      const batch = events?.events ?? [];
      this.#delivered = Number(batch.at(-1)?.revision ?? this.#delivered);
      this.#mustSkip = !this.#spend(batch.length);
      if (this.#mustSkip) this.state = 'sampling';
      else if (this.state === 'connecting' || this.#budget > BURST / 2) this.state = 'live';
      this.#sink.events(batch);
      if (this.#mustSkip) return OVER_BUDGET_PAUSE_MS;
    }
    throw new Error('the watch ended without a status');
  }

  failed(error: unknown): number {
    this.state = 'connecting';
    this.problem = problemOf(error);
    return this.problem.retryMs;
  }

  async #resumeAt(signal: AbortSignal): Promise<number> {
    const { incarnation, base = 0, appliedRevision = 0 } = await this.#api.status(false, signal);
    const first = Number(base) + 1;
    const present = Number(appliedRevision) + 1;
    const recent = Math.max(first, present - RECENT_REVISIONS);
    if (this.#from === undefined || incarnation !== this.#incarnation) {
      if (this.#from !== undefined) this.#sink.gap();
      this.#from = recent;
      this.#incarnation = incarnation;
      this.#delivered = 0;
    } else if (this.#compactions > 1) {
      this.#from = Math.min(this.#from, present);
    } else {
      // One revision can end thousands of leases. Resuming inside it would repeat events, and might never get past it.
      const from = Math.max(this.#from, this.#delivered + 1, this.#mustSkip ? recent : 0);
      if (from > this.#from) this.#sink.gap();
      this.#from = from;
    }
    this.#mustSkip = false;
    return this.#from;
  }

  /** Takes `events` from a token bucket. Returns false if that empties it. */
  #spend(events: number): boolean {
    const now = performance.now();
    const refill = ((now - this.#refilledAt) / 1_000) * EVENTS_PER_SECOND;
    this.#refilledAt = now;
    this.#budget = Math.max(0, Math.min(BURST, this.#budget + refill) - events);
    return this.#budget > 0;
  }
}
