import { getHeapStatistics } from 'node:v8';
import { type Clock, SYSTEM_CLOCK } from './clock.js';

/** The limit on operations in flight across all streams of a node. */
export const MAX_NODE_RUNNING = 4_096;
/** The heap that the open operations of all streams may take, in bytes. */
export const MAX_NODE_FOOTPRINT = getHeapStatistics().heap_size_limit / 16;
/** The number of operations that a stream may start before the next stream's turn. */
const OPERATIONS_PER_TURN = 64;

/** A stream, as the scheduler sees it. */
export interface ScheduledStream {
  /** True if the stream has a ready operation and is below its own limit. */
  readonly startable: boolean;
  /** True if its next operation is a renewal, and none is in flight. That one starts first, even at the node's limit. */
  readonly urgent: boolean;
  /** Starts one operation at the monotonic time `now`. It counts as in flight until {@link StreamScheduler.freed}. */
  startOne(now: number): void;
}

/**
 * Starts the operations of all pipeline streams of a node in round-robin order, a few per stream, and limits the total
 * in flight. A stream with a long backlog therefore delays the other streams only briefly.
 */
export class StreamScheduler {
  readonly #clock: Clock;
  #footprint = 0;
  readonly #queue = new Set<ScheduledStream>();
  readonly #urgent: ScheduledStream[] = [];
  #running = 0;
  #scheduled = false;

  constructor(clock = SYSTEM_CLOCK) {
    this.#clock = clock;
  }

  /** Reserves heap for an open operation, in bytes. Returns false when there is no room, unless `always` is set. */
  reserve(bytes: number, always: boolean): boolean {
    if (!always && this.#footprint + bytes > MAX_NODE_FOOTPRINT) return false;
    this.#footprint += bytes;
    return true;
  }

  /** Frees the bytes that {@link reserve} reserved. */
  unreserve(bytes: number): void {
    this.#footprint -= bytes;
  }

  /** The number of operations in flight. */
  get running(): number {
    return this.#running;
  }

  /** Queues a stream for a turn if it can start an operation. Turns are given out in a microtask. */
  enqueue(stream: ScheduledStream): void {
    if (!stream.startable) return;
    if (stream.urgent) this.#urgent.push(stream);
    this.#queue.add(stream);
    this.#schedule();
  }

  /** Reports that an operation is no longer in flight. */
  freed(): void {
    this.#running--;
    if (this.#queue.size > 0) this.#schedule();
  }

  /** Removes a stream that has ended. */
  leave(stream: ScheduledStream): void {
    this.#queue.delete(stream);
  }

  #schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    queueMicrotask(() => {
      this.#scheduled = false;
      this.#runTurns();
    });
  }

  #runTurns(): void {
    for (const stream of this.#urgent.splice(0)) {
      if (!stream.urgent) continue;
      this.#running++;
      stream.startOne(this.#clock.nowMs());
    }
    for (const stream of this.#queue) {
      if (this.#running >= MAX_NODE_RUNNING) return;
      // Re-adding moves the stream to the back. A Set iterates in insertion order and visits entries added meanwhile.
      this.#queue.delete(stream);
      const now = this.#clock.nowMs();
      for (let n = 0; n < OPERATIONS_PER_TURN && this.#running < MAX_NODE_RUNNING && stream.startable; n++) {
        this.#running++;
        stream.startOne(now);
      }
      if (stream.startable) this.#queue.add(stream);
    }
  }
}
