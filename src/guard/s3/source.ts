/** Reads the streams that the work puts. */
import { Readable } from 'node:stream';
import { ReadableStream } from 'node:stream/web';
import { sharedState } from '../core/shared-state.js';

/** A generator does not show that it was consumed: it only looks empty. */
const taken = sharedState('takenStreams', () => new WeakSet<object>());

/** Whether `value` is a Node.js stream, a web stream or another async iterable. */
export function isStream(value: unknown): value is AsyncIterable<unknown> {
  return typeof value === 'object' && value !== null && Symbol.asyncIterator in value;
}

/** One pass over a stream, which can be closed even while the stream stalls. */
export class Source {
  readonly #stream: AsyncIterable<unknown>;
  readonly #chunks: AsyncIterator<unknown>;
  #rest: Uint8Array = new Uint8Array();
  #interrupt: ((error: Error) => void) | undefined;
  #closed: Error | undefined;

  /** Throws a TypeError if the stream was read before, because its remainder would be stored as the whole object. */
  constructor(name: string, stream: AsyncIterable<unknown>) {
    if (stream instanceof Readable && stream.errored !== null) throw stream.errored;
    if (taken.has(stream) || Readable.isDisturbed(stream as NodeJS.ReadableStream))
      throw new TypeError(`the stream for ${JSON.stringify(name)} has already been read: open a new one for each put`);
    taken.add(stream);
    // The iterator of a web stream cannot cancel a pending read.
    this.#stream = stream instanceof ReadableStream ? Readable.fromWeb(stream) : stream;
    this.#chunks = this.#stream[Symbol.asyncIterator]();
  }

  /** Returns the next `size` bytes, or fewer at the end of the stream. */
  async read(size: number): Promise<Uint8Array> {
    const bytes = new Uint8Array(size);
    let filled = 0;
    while (filled < size) {
      if (this.#rest.length === 0) {
        const next = await this.#next();
        if (next.done === true) return bytes.slice(0, filled);
        this.#rest = bytesOf(next.value);
      }
      const piece = this.#rest.subarray(0, size - filled);
      bytes.set(piece, filled);
      filled += piece.length;
      this.#rest = this.#rest.subarray(piece.length);
    }
    return bytes;
  }

  /** Releases the stream, and rejects the pending read and all later ones. */
  close(): void {
    this.#closed = new Error('the upload was cancelled, because its run failed');
    this.#interrupt?.(this.#closed);
    // A stream that was never read has no listener yet, and may still fail to open.
    if (this.#stream instanceof Readable) this.#stream.on('error', () => undefined).destroy();
    // A stalled generator would never complete this call.
    Promise.resolve(this.#chunks.return?.()).catch(() => undefined);
  }

  /** A race with one long-lived promise would keep every chunk in memory. */
  #next(): Promise<IteratorResult<unknown>> {
    return new Promise((resolve, reject) => {
      if (this.#closed !== undefined) throw this.#closed;
      this.#interrupt = reject;
      this.#chunks.next().then(resolve, reject);
    });
  }
}

function bytesOf(chunk: unknown): Uint8Array {
  if (typeof chunk === 'string') return Buffer.from(chunk);
  if (chunk instanceof Uint8Array) return chunk;
  throw new TypeError(`a stream must yield strings or Uint8Arrays, but it yielded a value of type ${typeof chunk}`);
}
