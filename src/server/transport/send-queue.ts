import { asBuffer, MAX_FRAME_BYTES } from './channel.js';

/** The maximum size of a batched frame. A single part may be larger. */
const FRAME_BYTES = 512 * 1024;
/** The limit on bytes written to a stream but not yet to its socket. More would only fill unbounded buffers. */
const WINDOW_BYTES = 1024 * 1024;

/** Writes one frame, and calls `flushed` when the socket has accepted it. */
export type Sink = (frame: Buffer, flushed: () => void) => void;

/** The maximum number and total size of the queued parts. */
export interface SendQueueLimits {
  readonly count: number;
  readonly bytes: number;
  /** Replaces {@link WINDOW_BYTES}. */
  readonly windowBytes?: number;
  /** Replaces {@link FRAME_BYTES}. */
  readonly frameBytes?: number;
}

/**
 * A bounded queue in front of one stream. The parts that are pushed in one turn of the event loop are batched into one
 * frame. The queue applies backpressure: it writes only as fast as the socket accepts.
 *
 * Each part is an encoded protobuf message of the frame's type, with one repeated field set. Protobuf merges
 * concatenated messages, so a frame is simply the concatenation of its parts.
 */
export class SendQueue {
  readonly #limits: SendQueueLimits;
  #parts: Uint8Array[] = [];
  #bytes = 0;
  #sink: { readonly write: Sink; unflushed: number } | undefined;
  #scheduled = false;
  #drained: (() => void) | undefined;

  constructor(limits: SendQueueLimits) {
    this.#limits = limits;
  }

  /** Whether no part is queued. */
  get empty(): boolean {
    return this.#parts.length === 0;
  }

  /** The size of the queued parts. */
  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Queues one part. Returns false, and keeps nothing, when there is no room or no frame could carry the part. A lower
   * `maxBytes` keeps room for more important parts.
   */
  push(part: Uint8Array, maxBytes = this.#limits.bytes): boolean {
    if (part.byteLength > MAX_FRAME_BYTES) return false;
    if (this.#parts.length >= this.#limits.count || this.#bytes + part.byteLength > maxBytes) return false;
    this.#parts.push(part);
    this.#bytes += part.byteLength;
    this.#schedule();
    return true;
  }

  /** Starts writing to a stream, beginning with the parts that are already queued. */
  attach(write: Sink): void {
    this.#sink = { write, unflushed: 0 };
    this.#schedule();
  }

  /** Stops writing and drops the queued parts, which were meant for a stream that has ended. */
  detach(): void {
    this.#sink = undefined;
    this.#parts = [];
    this.#bytes = 0;
    this.#drained = undefined;
  }

  /** Calls `then` once, when the queue has drained. `detach` cancels the callback. */
  whenEmpty(then: () => void): void {
    this.#drained = then;
    this.#schedule();
  }

  #schedule(): void {
    if (this.#scheduled || this.#sink === undefined) return;
    this.#scheduled = true;
    queueMicrotask(() => {
      this.#scheduled = false;
      this.flush();
    });
  }
  /** Writes as much as the window allows now, instead of at the end of this turn. */
  flush(): void {
    const sink = this.#sink;
    if (sink === undefined) return;
    while (this.#parts.length > 0 && sink.unflushed < (this.#limits.windowBytes ?? WINDOW_BYTES)) {
      const frame = this.#take();
      sink.unflushed += frame.byteLength;
      sink.write(frame, () => {
        sink.unflushed -= frame.byteLength;
        if (this.#sink === sink) this.flush();
      });
    }
    if (this.#parts.length === 0 && this.#drained !== undefined) {
      const then = this.#drained;
      this.#drained = undefined;
      then();
    }
  }

  #take(): Buffer {
    let count = 0;
    let bytes = 0;
    for (const part of this.#parts) {
      if (count > 0 && bytes + part.byteLength > (this.#limits.frameBytes ?? FRAME_BYTES)) break;
      count += 1;
      bytes += part.byteLength;
    }
    const parts = this.#parts.splice(0, count);
    this.#bytes -= bytes;
    const [first] = parts;
    return count === 1 && first !== undefined ? asBuffer(first) : Buffer.concat(parts, bytes);
  }
}
