/**
 * Queues the decoding of large requests. The event loop reads every ready socket before it runs a timer, so a burst of
 * large requests would otherwise delay heartbeats for seconds. Connections take turns, so a flood mostly delays its
 * sender.
 */
import { performance } from 'node:perf_hooks';

const MIB = 1024 * 1024;
/** A request up to this size is decoded immediately. */
const SMALL_BYTES = 2_048;
/** Decoding pauses after this many milliseconds of work. */
const SLICE_MS = 10;
/** The pause lasts this many times as long as the work. The node uses it to serve the decoded requests. */
const PAUSE_FACTOR = 2;
/** Caps the pause, because the measured work includes any time for which the process was frozen. */
const MAX_PAUSE_MS = 1_000;
/** When the node has queued this much, a connection may queue only its guaranteed share. */
const NODE_BYTES = 32 * MIB;
const GUARANTEED_BYTES = MIB;

interface ConnectionQueue {
  readonly requests: { readonly bytes: number; readonly decode: () => void }[];
  bytes: number;
}

/** The large requests of one node that wait to be decoded. */
export class Intake {
  /** The queues by connection, in round-robin order. */
  readonly #queues = new Map<string, ConnectionQueue>();
  readonly #nowMs: () => number;
  #bytes = 0;
  /** The time at which the pause for all work so far ends. */
  #pauseEndsAt = -Infinity;
  #scheduled = false;

  constructor(nowMs: () => number = () => performance.now()) {
    this.#nowMs = nowMs;
  }

  /** Whether `connection` may submit a request of this size. */
  hasRoom(connection: string, bytes: number): boolean {
    if (bytes <= SMALL_BYTES || this.#bytes < NODE_BYTES) return true;
    return (this.#queues.get(connection)?.bytes ?? 0) < GUARANTEED_BYTES;
  }

  /** Runs `decode` now or later, and returns whether it has run. `decode` must not throw. */
  submit(connection: string, bytes: number, decode: () => void): boolean {
    if (bytes <= SMALL_BYTES) decode();
    else if (this.#queues.size === 0 && this.#hasTime()) this.#run(decode);
    else {
      const queue = this.#queues.get(connection) ?? { requests: [], bytes: 0 };
      this.#queues.set(connection, queue);
      queue.requests.push({ bytes, decode });
      queue.bytes += bytes;
      this.#bytes += bytes;
      this.#schedule();
      return false;
    }
    return true;
  }

  #hasTime(): boolean {
    return this.#pauseEndsAt - this.#nowMs() < SLICE_MS * PAUSE_FACTOR;
  }

  #run(decode: () => void): void {
    const began = this.#nowMs();
    decode();
    const workedMs = this.#nowMs() - began;
    this.#pauseEndsAt = Math.max(this.#pauseEndsAt, began) + workedMs + Math.min(MAX_PAUSE_MS, workedMs * PAUSE_FACTOR);
  }

  #schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    setTimeout(
      () => {
        this.#scheduled = false;
        this.#drain();
      },
      Math.max(0, this.#pauseEndsAt - this.#nowMs()),
    );
  }

  #drain(): void {
    // A queue that is reinserted at the end of the map is visited again by this loop.
    for (const [connection, queue] of this.#queues) {
      if (!this.#hasTime()) break;
      const request = queue.requests.shift();
      this.#queues.delete(connection);
      if (request === undefined) continue;
      if (queue.requests.length > 0) this.#queues.set(connection, queue);
      queue.bytes -= request.bytes;
      this.#bytes -= request.bytes;
      this.#run(request.decode);
    }
    if (this.#queues.size > 0) this.#schedule();
  }
}
