/** A table's record count and order-independent digest sum, which reveal lost, stale or damaged records. */
import { StringMap } from '../base/collections/string-map.js';
import { addDigest, digestBytes, subtractDigest, ZERO_DIGEST, type Digest } from '../base/digest.js';
import { asciiString } from '../wire/codec/ascii.js';
import { pooledBytes } from './format/sealed.js';

/** A digest as two signed words. V8 stores those in place, but gives an unsigned word from 2^31 on its own object. */
interface PackedDigest {
  readonly signedHigh: number;
  readonly signedLow: number;
}

/** Keeps the digest of each record, so that a snapshot can update the sum without reading the table. */
export class TableSum {
  readonly #digests = new StringMap<string, PackedDigest>();
  #sum = ZERO_DIGEST;

  /** The number of records in the table. */
  get count(): number {
    return this.#digests.size;
  }

  /** The sum of all record digests. */
  get sum(): Digest {
    return this.#sum;
  }

  /** Returns the sum without the record that has this key, or the whole sum if there is none. */
  sumWithout(key: Uint8Array | undefined): Digest {
    const digest = key && this.#digests.get(nameOf(key));
    return digest === undefined ? this.#sum : subtractDigest(this.#sum, unpacked(digest));
  }

  /** Adds a record, or replaces the record with the same key. */
  put(key: Uint8Array, value: Uint8Array): void {
    const name = nameOf(key);
    this.#drop(name);
    const digest = recordDigest(key, value);
    this.#digests.set(name, { signedHigh: digest.high | 0, signedLow: digest.low | 0 });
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
    this.#sum = subtractDigest(this.#sum, unpacked(digest));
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

function unpacked({ signedHigh, signedLow }: PackedDigest): Digest {
  return { high: signedHigh >>> 0, low: signedLow >>> 0 };
}

function nameOf(key: Uint8Array): string {
  return asciiString(key, 0, key.length) ?? Buffer.from(key).toString('latin1');
}
