/**
 * Paces the decoding of large requests. The event loop reads every ready socket before it runs a timer, so a burst of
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
const REST_FACTOR = 2;
/** Caps the pause, because the measured work includes any time for which the process was frozen. */
const MAX_REST_MS = 1_000;
/** When the node has queued this much, a connection may queue only its guaranteed share. */
const NODE_BYTES = 32 * MIB;
const GUARANTEED_BYTES = MIB;

interface Line {
  readonly requests: { readonly bytes: number; readonly decode: () => void }[];
  bytes: number;
}

/** The large requests of one node that wait to be decoded. */
export class Intake {
  /** The queues by connection, in round-robin order. */
  readonly #lines = new Map<string, Line>();
  readonly #nowMs: () => number;
  #bytes = 0;
  /** The time at which the pause for all work so far ends. */
  #restedAt = -Infinity;
  #scheduled = false;

  constructor(nowMs: () => number = () => performance.now()) {
    this.#nowMs = nowMs;
  }

  /** Whether `connection` may submit a request of this size. */
  hasRoom(connection: string, bytes: number): boolean {
    if (bytes <= SMALL_BYTES || this.#bytes < NODE_BYTES) return true;
    return (this.#lines.get(connection)?.bytes ?? 0) < GUARANTEED_BYTES;
  }

  /** Runs `decode` now or later, and returns whether it has run. `decode` must not throw. */
  submit(connection: string, bytes: number, decode: () => void): boolean {
    if (bytes <= SMALL_BYTES) decode();
    else if (this.#lines.size === 0 && this.#hasTime()) this.#run(decode);
    else {
      const line = this.#lines.get(connection) ?? { requests: [], bytes: 0 };
      this.#lines.set(connection, line);
      line.requests.push({ bytes, decode });
      line.bytes += bytes;
      this.#bytes += bytes;
      this.#schedule();
      return false;
    }
    return true;
  }

  #hasTime(): boolean {
    return this.#restedAt - this.#nowMs() < SLICE_MS * REST_FACTOR;
  }

  #run(decode: () => void): void {
    const began = this.#nowMs();
    decode();
    const workedMs = this.#nowMs() - began;
    this.#restedAt = Math.max(this.#restedAt, began) + workedMs + Math.min(MAX_REST_MS, workedMs * REST_FACTOR);
  }

  #schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    setTimeout(
      () => {
        this.#scheduled = false;
        this.#drain();
      },
      Math.max(0, this.#restedAt - this.#nowMs()),
    );
  }

  #drain(): void {
    // A queue that is reinserted at the end of the map is visited again by this loop.
    for (const [connection, line] of this.#lines) {
      if (!this.#hasTime()) break;
      const request = line.requests.shift();
      this.#lines.delete(connection);
      if (request === undefined) continue;
      if (line.requests.length > 0) this.#lines.set(connection, line);
      line.bytes -= request.bytes;
      this.#bytes -= request.bytes;
      this.#run(request.decode);
    }
    if (this.#lines.size > 0) this.#schedule();
  }
}
