/** The objects of a domain within one run of the S3 guard. */
import { sharedLeaseError } from '../core/fenced.js';
import { finished } from '../core/finished.js';
import type { Bucket } from './bucket.js';

/**
 * The objects of a domain within one guarded operation. Only the guard creates this handle, so a function that takes it
 * cannot be called with a plain client by mistake. The handle throws once the run has ended.
 */
export interface FencedObjects {
  /** Returns the names of all objects, including this run's changes. */
  names(): readonly string[];
  /** Reads an object, including one that this run has put. Resolves to undefined if the object does not exist. */
  get(name: string): Promise<Uint8Array | undefined>;
  /**
   * Uploads an object under a new key. The object becomes visible as `name`, which may be any string, when the run is
   * applied. Rejects with a TypeError if `name` or `body` has the wrong type.
   */
  put(name: string, body: Uint8Array | string): Promise<void>;
  /** Removes the object when the run is applied. The object need not exist. */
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
  /** The keys that this run has uploaded. */
  readonly uploaded = new Set<string>();
  readonly #before: ReadonlyMap<string, string>;
  readonly #bucket: Bucket;
  readonly #newKey: () => string;
  readonly #uploads: Promise<void>[] = [];
  #open = true;

  constructor(bucket: Bucket, newKey: () => string, before: ReadonlyMap<string, string> = new Map()) {
    this.#bucket = bucket;
    this.#newKey = newKey;
    this.#before = before;
    this.current = new Map(before);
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
  async run<T>(work: (data: FencedObjects) => Promise<T> | T, readOnly = false): Promise<T> {
    try {
      const value = await work({
        names: () => [...this.#usable().current.keys()],
        get: (name) => this.#get(name),
        put: (name, body) => {
          if (readOnly) throw sharedLeaseError();
          return this.#put(name, body);
        },
        delete: (name) => {
          if (readOnly) throw sharedLeaseError();
          this.#usable().current.delete(name);
        },
      });
      this.#open = false;
      finished(work, value);
      await Promise.all(this.#uploads);
      return value;
    } finally {
      this.#open = false;
      // An upload still in flight could otherwise land after the cleanup of a failed run.
      await Promise.allSettled(this.#uploads);
    }
  }

  #usable(): this {
    if (!this.#open) throw new Error('the run of this handle has ended: use the handle only inside the work');
    return this;
  }

  async #get(name: string): Promise<Uint8Array | undefined> {
    const key = this.#usable().current.get(name);
    if (key === undefined) return undefined;
    // The work may have put this object without awaiting the upload.
    if (this.uploaded.has(key)) await Promise.all(this.#uploads);
    const body = await this.#bucket.object(key);
    if (body === undefined) throw new LostObject(name, key);
    return body;
  }

  async #put(name: string, body: Uint8Array | string): Promise<void> {
    const { current, uploaded } = this.#usable();
    const problems: string[] = [];
    // A name that is not a string would make the manifest unreadable.
    if (typeof name !== 'string') problems.push('name must be a string');
    if (typeof body !== 'string' && !(body instanceof Uint8Array))
      problems.push('body must be a string or a Uint8Array');
    if (problems.length > 0) throw new TypeError(`invalid object: ${problems.join('; ')}`);
    const key = this.#newKey();
    uploaded.add(key);
    current.set(name, key);
    const upload = this.#bucket.put(key, typeof body === 'string' ? new TextEncoder().encode(body) : body);
    this.#uploads.push(upload);
    // Prevent an unhandled rejection. `run` awaits the upload even if the work does not.
    upload.catch(() => undefined);
    await upload;
  }
}
