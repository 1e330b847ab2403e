/** A table's record count and order-independent digest sum, which reveal lost, stale or damaged records. */
import { BigMap } from '../base/big-map.js';
import { addDigest, digestBytes, subtractDigest, ZERO_DIGEST, type Digest } from '../base/digest.js';
import { pooledBytes } from './format/sealed.js';

/** Keeps the digest of each record, so that a snapshot can update the sum without reading the table. */
export class TableSum {
  readonly #digests = new BigMap<string, Digest>();
  #sum = ZERO_DIGEST;

  /** The number of records in the table. */
  get count(): number {
    return this.#digests.size;
  }

  /** The sum of all record digests. */
  get sum(): Digest {
    return this.#sum;
  }

  /** Adds a record, or replaces the record with the same key. */
  put(key: Uint8Array, value: Uint8Array): void {
    const name = nameOf(key);
    this.#drop(name);
    const digest = recordDigest(key, value);
    this.#digests.set(name, digest);
    this.#sum = addDigest(this.#sum, digest);
  }

  /** Removes the record with this key, if it exists. */
  remove(key: Uint8Array): void {
    this.#drop(nameOf(key));
  }

  #drop(name: string): void {
    const digest = this.#digests.get(name);
    if (digest === undefined) return;
    this.#digests.delete(name);
    this.#sum = subtractDigest(this.#sum, digest);
  }
}

/** Hashes a record's key length, key and value. */
export function recordDigest(key: Uint8Array, value: Uint8Array): Digest {
  const bytes = pooledBytes(2 + key.length + value.length);
  bytes[0] = key.length >>> 8;
  bytes[1] = key.length;
  bytes.set(key, 2);
  bytes.set(value, 2 + key.length);
  return digestBytes(bytes);
}

function nameOf(key: Uint8Array): string {
  // Copying is cheaper than reading `key.buffer`, which makes V8 move a short array off the heap.
  return Buffer.from(key).toString('latin1');
}
