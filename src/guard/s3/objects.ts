/** The objects of a domain within one run of the S3 guard. */
import type { Readable } from 'node:stream';
import { SharedLeaseError } from '../core/fenced.js';
import { finished } from '../core/finished.js';
import type { Bucket } from './bucket.js';
import { isStream, Source } from './source.js';

/**
 * The objects of a domain within one guarded operation. Only the guard creates this handle, so a function that takes it
 * cannot be called with a plain client by mistake. The handle throws once the run has ended.
 */
export interface FencedObjects {
  /** Returns the names of all objects, including the work's own changes. */
  names(): readonly string[];
  /** Reads an object, including one that this run has put. Resolves to undefined if the object does not exist. */
  get(name: string): Promise<Uint8Array | undefined>;
  /** Like `get`, but returns a stream. Read it inside the work: the guard destroys it when the work ends. */
  getStream(name: string): Promise<Readable | undefined>;
  /**
   * Uploads an object under a new key. The object becomes visible as `name`, which may be any string, when the call is
   * applied. Rejects with a TypeError if `name` or `body` has the wrong type.
   *
   * `body` may be an unread Node.js stream, web stream or other async iterable of up to 156 GiB. The guard uploads it
   * in parts of 16 MiB and closes it. If the stream fails, the whole run fails. Work that has put a stream is never
   * repeated: if another writer commits first, the outcome is `stale` or `retry`.
   *
   * Make sure that a failure of the source reaches the guard. Join streams with `compose` or `pipeline`, because `pipe`
   * forwards no errors. Await a child process's exit code inside the work, because the output of a killed process ends
   * without an error. Give the stream an abort signal and the S3 client a request timeout, because the guard waits
   * indefinitely for a stalled stream.
   */
  put(name: string, body: Uint8Array | string | AsyncIterable<Uint8Array | string>): Promise<void>;
  /** Removes the object when the call is applied. The object need not exist. */
  delete(name: string): void;
}

/** A manifest lists an object that does not exist. */
export class LostObject extends Error {
  constructor(name: string, key: string) {
    super(
      `the manifest names ${JSON.stringify(name)}, but its object ${key} does not exist: the object was deleted ` +
        'without the guard, or an older manifest was restored',
    );
  }
}

export class Objects {
  /** The names and keys that the next manifest will list. */
  readonly current: Map<string, string>;
  readonly #before: ReadonlyMap<string, string>;
  readonly #bucket: Bucket;
  readonly #newKey: () => string;
  readonly #uploads = new Map<string, Promise<void>>();
  /** The streams that are being uploaded, by key. */
  readonly #sources = new Map<string, Source>();
  readonly #downloads: Readable[] = [];
  #hasPutStream = false;
  #open = true;

  constructor(bucket: Bucket, newKey: () => string, before: ReadonlyMap<string, string> = new Map()) {
    this.#bucket = bucket;
    this.#newKey = newKey;
    this.#before = before;
    this.current = new Map(before);
  }

  /** The keys that this run has uploaded. */
  get uploaded(): readonly string[] {
    return [...this.#uploads.keys()];
  }

  get hasPutStream(): boolean {
    return this.#hasPutStream;
  }

  get isChanged(): boolean {
    return (
      this.current.size !== this.#before.size || [...this.current].some(([name, key]) => this.#before.get(name) !== key)
    );
  }

  /** The keys that become unreferenced once the manifest lists {@link current}. */
  get superseded(): readonly string[] {
    const named = new Set(this.current.values());
    return [...this.#before.values(), ...this.uploaded].filter((key) => !named.has(key));
  }

  /** Runs the work and waits for all its uploads, including those that the work did not await. */
  async run<T>(work: (data: FencedObjects) => Promise<T> | T, readOnly = false, isRepeated = false): Promise<T> {
    try {
      const value = await work({
        names: () => [...this.#usable().current.keys()],
        get: (name) => this.#get(name, (key) => this.#bucket.object(key)),
        getStream: (name) => this.#getStream(name),
        put: (name, body) => {
          if (readOnly) throw new SharedLeaseError();
          const uploads = this.#uploads.size;
          const put = this.#put(name, body, isRepeated);
          // Prevent an unhandled rejection. An upload that has started is awaited below, even if not by the work.
          if (this.#uploads.size > uploads) put.catch(() => undefined);
          return put;
        },
        delete: (name) => {
          if (readOnly) throw new SharedLeaseError();
          this.#usable().current.delete(name);
        },
      });
      this.#open = false;
      finished(value);
      await Promise.all(this.#uploads.values());
      return value;
    } finally {
      this.#open = false;
      for (const source of this.#sources.values()) source.close();
      for (const download of this.#downloads) download.destroy();
      // An upload still in flight could otherwise land after the cleanup of a failed run.
      await Promise.allSettled(this.#uploads.values());
    }
  }

  #usable(): this {
    if (!this.#open) throw new Error('the work of this handle has ended: use the handle only inside the work');
    return this;
  }

  async #get<B>(name: string, read: (key: string) => Promise<B | undefined>): Promise<B | undefined> {
    const key = this.#usable().current.get(name);
    if (key === undefined) return undefined;
    // The stream itself may be the caller, and would then wait for its own end.
    if (this.#sources.has(key))
      throw new Error(`${JSON.stringify(name)} is being put from a stream: read it before that put, or await the put`);
    // The work may have put this object without awaiting the upload.
    await this.#uploads.get(key);
    const body = await read(key);
    if (body === undefined) throw new LostObject(name, key);
    return body;
  }

  async #getStream(name: string): Promise<Readable | undefined> {
    const stream = await this.#get(name, (key) => this.#bucket.stream(key));
    if (!this.#open) stream?.destroy();
    else if (stream !== undefined) this.#downloads.push(stream);
    return stream;
  }

  async #put(name: string, body: Uint8Array | string | AsyncIterable<unknown>, isRepeated: boolean): Promise<void> {
    const { current } = this.#usable();
    const problems: string[] = [];
    // A name that is not a string would make the manifest unreadable.
    if (typeof name !== 'string') problems.push('name must be a string');
    if (typeof body !== 'string' && !(body instanceof Uint8Array) && !isStream(body))
      problems.push('body must be a string or a Uint8Array, or a stream of them');
    if (problems.length > 0) throw new TypeError(`invalid object: ${problems.join('; ')}`);
    const key = this.#newKey();
    current.set(name, key);
    const upload = isStream(body)
      ? this.#putStream(key, name, body, isRepeated)
      : this.#bucket.put(key, typeof body === 'string' ? new TextEncoder().encode(body) : body);
    this.#uploads.set(key, upload);
    await upload;
  }

  async #putStream(key: string, name: string, stream: AsyncIterable<unknown>, isRepeated: boolean): Promise<void> {
    this.#hasPutStream = true;
    if (isRepeated) throw new Error('an earlier attempt of this work may have consumed the source of the stream');
    const source = new Source(name, stream);
    this.#sources.set(key, source);
    try {
      await this.#bucket.putStream(key, source);
    } catch (error) {
      source.close();
      throw error;
    } finally {
      this.#sources.delete(key);
    }
  }
}
