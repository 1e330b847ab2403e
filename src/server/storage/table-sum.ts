/** A table's record count and order-independent digest sum, which reveal lost, stale or damaged records. */
import { StringMap } from '../../base/collections/string-map.js';
import { addDigest, digestBytes, subtractDigest, ZERO_DIGEST, type Digest } from '../../base/digest.js';
import { asciiString } from '../../wire/codec/ascii.js';

/** Counts records, and adds up their digests. */
export interface Tally {
  readonly count: number;
  readonly sum: Digest;
  put(key: Uint8Array, value: Uint8Array): void;
}

/** The tally of records that all have different keys. It keeps nothing about a record. */
export class RunningSum implements Tally {
  count = 0;
  sum = ZERO_DIGEST;

  put(key: Uint8Array, value: Uint8Array): void {
    this.count++;
    this.sum = addDigest(this.sum, recordDigest(key, value));
  }
}

const FIRST_ROWS = 16;

/** Keeps the digest of each record, so that a snapshot can update the sum without reading the table. */
export class TableSum implements Tally {
  readonly #rowOf = new StringMap<string, number>();
  /** Two words for each row. As objects, a million digests would lengthen every full garbage collection. */
  #words = new Uint32Array(2 * FIRST_ROWS);
  readonly #freeRows: number[] = [];
  #sum = ZERO_DIGEST;

  /** The number of records in the table. */
  get count(): number {
    return this.#rowOf.size;
  }

  /** The sum of all record digests. */
  get sum(): Digest {
    return this.#sum;
  }

  /** Returns the sum without the record that has this key, or the whole sum if there is none. */
  sumWithout(key: Uint8Array | undefined): Digest {
    return this.#sumWithoutRow(key && this.#rowOf.get(nameOf(key)));
  }

  /** Adds a record, or replaces the record with the same key. */
  put(key: Uint8Array, value: Uint8Array): void {
    const name = nameOf(key);
    const oldRow = this.#rowOf.get(name);
    const row = oldRow ?? this.#addRow(name);
    const digest = recordDigest(key, value);
    this.#sum = addDigest(this.#sumWithoutRow(oldRow), digest);
    this.#words[2 * row] = digest.high;
    this.#words[2 * row + 1] = digest.low;
  }

  /** Removes the record with this key, if it exists. */
  remove(key: Uint8Array): void {
    const name = nameOf(key);
    const row = this.#rowOf.get(name);
    if (row === undefined) return;
    this.#sum = this.#sumWithoutRow(row);
    this.#rowOf.delete(name);
    this.#freeRows.push(row);
  }

  #sumWithoutRow(row: number | undefined): Digest {
    if (row === undefined) return this.#sum;
    return subtractDigest(this.#sum, { high: this.#words[2 * row] ?? 0, low: this.#words[2 * row + 1] ?? 0 });
  }

  #addRow(name: string): number {
    // Without a free row, the rows below `count` are all in use.
    const row = this.#freeRows.pop() ?? this.count;
    if (2 * row === this.#words.length) {
      const words = new Uint32Array(2 * this.#words.length);
      words.set(this.#words);
      this.#words = words;
    }
    this.#rowOf.set(name, row);
    return row;
  }
}

/** Takes every record but a large batch of finished requests, so that hashing allocates nothing. */
const SCRATCH = new Uint8Array(16 * 1024);

/** Hashes a record's key length, key and value. */
export function recordDigest(key: Uint8Array, value: Uint8Array): Digest {
  const length = 2 + key.length + value.length;
  const bytes = length <= SCRATCH.length ? SCRATCH : new Uint8Array(length);
  bytes[0] = key.length >>> 8;
  bytes[1] = key.length;
  bytes.set(key, 2);
  bytes.set(value, 2 + key.length);
  return digestBytes(bytes, length);
}

function nameOf(key: Uint8Array): string {
  return asciiString(key, 0, key.length) ?? Buffer.from(key).toString('latin1');
}
