import type { Header } from '../../../base/api.js';
import { type OperationOutcome, ResponseBatch } from '../../../wire/public/pipeline.js';

/** Result bytes are reported to the sink when this many have gathered, and at each flush. */
const REPORT_BYTES = 1_024;

/** The writable half of a stream of messages. */
export interface ResultSink {
  /** Returns false to signal backpressure, which lasts until {@link ResultWriter.drained}. */
  write(bytes: Buffer): boolean;
  /** Reports additional result bytes that are waiting to be written or read. */
  queued(bytes: number): void;
}

/** Writes the results of one stream. The results of one event-loop turn are batched into one message. */
export class ResultWriter {
  readonly #sink: ResultSink;
  readonly #flushed: () => void;
  readonly #batch = new ResponseBatch();
  readonly #messages: { readonly bytes: Buffer; readonly count: number }[] = [];
  #header: Header | undefined;
  #unsent = 0;
  /** The bytes of `#batch` that the sink knows of. */
  #reported = 0;
  #scheduled = false;
  #backpressured = false;
  #closed = false;

  /** `flushed` is called after each flush, when the stream's window may have room again. */
  constructor(sink: ResultSink, flushed: () => void) {
    this.#sink = sink;
    this.#flushed = flushed;
  }

  /** The number of results not yet written to the stream. It stays above 0 only if the client does not read. */
  get unsent(): number {
    return this.#unsent;
  }

  /** Adds a result and its response header. */
  add(id: number, header: Header, outcome: OperationOutcome): void {
    if (this.#closed) return;
    // A message has one header for all its results. It has the latest leader hint and the highest revision.
    const seen = this.#header;
    this.#header =
      seen === undefined || seen.revision <= header.revision ? header : { ...header, revision: seen.revision };
    this.#batch.add(id, outcome);
    if (this.#batch.bytes - this.#reported >= REPORT_BYTES) this.#report(this.#batch.bytes);
    this.#unsent++;
    if (this.#batch.full) this.#pack();
    if (this.#scheduled) return;
    this.#scheduled = true;
    queueMicrotask(() => {
      this.#scheduled = false;
      this.#flush();
    });
  }

  /** Resumes writing after backpressure. */
  drained(): void {
    this.#backpressured = false;
    this.#flush();
  }

  /** Discards the unsent results and stops writing. Called when the stream has ended. */
  close(): void {
    this.#closed = true;
    this.#messages.length = 0;
  }

  #pack(): void {
    if (this.#header === undefined || this.#batch.count === 0) return;
    const { count } = this.#batch;
    const bytes = this.#batch.finish(this.#header);
    this.#report(bytes.length);
    this.#reported = 0;
    this.#messages.push({ bytes, count });
    this.#header = undefined;
  }

  #report(batchBytes: number): void {
    const added = batchBytes - this.#reported;
    this.#reported = batchBytes;
    this.#sink.queued(added);
  }

  #flush(): void {
    if (this.#closed) return;
    if (this.#backpressured) this.#report(this.#batch.bytes);
    else {
      this.#pack();
      for (const { bytes, count } of this.#messages.splice(0)) {
        this.#unsent -= count;
        // The stream buffers the message even if `write` returns false.
        if (!this.#sink.write(bytes)) this.#backpressured = true;
      }
    }
    this.#flushed();
  }
}
