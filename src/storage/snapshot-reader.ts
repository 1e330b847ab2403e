/** Reads the latest durable snapshot from a point-in-time view, so later snapshots and installs do not affect it. */
import { addDigest, type Digest, digestHex, sameDigest, ZERO_DIGEST } from '../base/digest.js';
import type { SnapshotReader, StoredChunk } from '../replica/ports.js';
import type { EncodedRecord } from '../replica/types.js';
import { CorruptBytes } from '../wire/codec/corrupt.js';
import { plainBytes, type Database, type DatabaseIterator, type DatabaseView } from './database.js';
import { metaKey, POINTER_KEY, RECORD_KEY_OFFSET, recordRange } from './format/keys.js';
import { decodeTableMeta, decodePointer, type TableMeta } from './format/records.js';
import { required } from './load-table.js';
import { recordDigest } from './table-sum.js';

/** The number of records fetched from LevelDB at a time. */
const READ_RECORDS = 256;

/** Reads the state table once, in chunks. */
export class TableReader implements SnapshotReader {
  readonly #database: Database;
  readonly #view: DatabaseView;
  #opened: { readonly meta: TableMeta; readonly records: DatabaseIterator } | undefined;
  #buffered: [Uint8Array, Uint8Array][] = [];
  #count = 0;
  #sum = ZERO_DIGEST;
  #done = false;

  /** Takes the view immediately, although reading starts at the first `next`. */
  constructor(database: Database) {
    this.#database = database;
    this.#view = database.snapshot();
  }

  /** The number of records that were read so far. */
  get count(): number {
    return this.#count;
  }

  /** The sum of their digests. */
  get sum(): Digest {
    return this.#sum;
  }

  /** Returns the next chunk. Throws `CorruptBytes` if the record count or digest sum differs from the meta record. */
  async next(maxBytes: number): Promise<StoredChunk | undefined> {
    if (this.#done) return undefined;
    this.#opened ??= await this.#open();
    const { meta, records: source } = this.#opened;
    const records: EncodedRecord[] = [];
    let bytes = 0;
    for (;;) {
      if (this.#buffered.length === 0) this.#buffered = await source.nextv(READ_RECORDS);
      const entry = this.#buffered[0];
      if (entry === undefined) break;
      const key = plainBytes(entry[0]).subarray(RECORD_KEY_OFFSET);
      const value = plainBytes(entry[1]);
      if (records.length > 0 && bytes + key.length + value.length > maxBytes) break;
      this.#buffered.shift();
      bytes += key.length + value.length;
      records.push({ key, value });
      this.#count++;
      this.#sum = addDigest(this.#sum, recordDigest(key, value));
    }
    const common = { meta: meta.snapshot, summary: meta.summary, records };
    if (this.#buffered.length > 0) return { ...common, total: undefined };
    if (this.#count !== meta.count || !sameDigest(this.#sum, meta.sum)) {
      throw new CorruptBytes(`the state table at ${meta.snapshot.index}`, 'its record count or digest sum is wrong');
    }
    this.#done = true;
    return { ...common, total: { count: this.#count, digest: digestHex(this.#sum) } };
  }

  /** Releases the iterator and the view. */
  async close(): Promise<void> {
    this.#done = true;
    await this.#opened?.records.close();
    await this.#view.close();
  }

  /** Reads the table pointer and the meta record from the same view as the records. */
  async #open(): Promise<{ readonly meta: TableMeta; readonly records: DatabaseIterator }> {
    const snapshot = this.#view;
    const prefix = decodePointer(
      await required(this.#database, POINTER_KEY, 'the pointer to the state table', snapshot),
    );
    const meta = decodeTableMeta(await required(this.#database, metaKey(prefix), 'the snapshot meta record', snapshot));
    return { meta, records: this.#database.iterator({ ...recordRange(prefix), snapshot }) };
  }
}
