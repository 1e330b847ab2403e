/**
 * Reads and verifies the state table in chunks. A start, a scrub, a snapshot transfer and a backup all use this reader. It
 * reads a point-in-time view, so later snapshots and installs do not affect it, and it decodes no record.
 */
import { digestHex, sameDigest } from '../../base/digest.js';
import type { SnapshotReader, StoredChunk } from '../../core/replica/ports.js';
import type { EncodedRecord } from '../../core/replica/types.js';
import { CorruptBytes } from '../../wire/codec/corrupt.js';
import { type Database, type DatabaseIterator, type DatabaseView, plainBytes, required } from './database.js';
import { metaKey, POINTER_KEY, RECORD_KEY_OFFSET, recordRange } from './format/keys.js';
import { decodePointer, decodeTableMeta, type TableMeta } from './format/records.js';
import { RunningSum, type Tally } from './table-sum.js';

/** The number of records fetched from LevelDB at a time. Taking them over blocks the event loop for about a millisecond. */
const READ_RECORDS = 512;

type Entries = readonly (readonly [key: Uint8Array, value: Uint8Array])[];

interface OpenTable {
  readonly meta: TableMeta;
  readonly iterator: DatabaseIterator;
  /** The entries after `#entries`. LevelDB's thread fetches them while the caller handles a chunk. */
  ahead: Promise<Entries>;
}

/** Reads the state table once. */
export class TableReader implements SnapshotReader {
  readonly #database: Database;
  readonly #view: DatabaseView;
  readonly #tally: Tally;
  #table: OpenTable | undefined;
  #entries: Entries = [];
  /** The first of `#entries` that no chunk has taken. */
  #position = 0;
  #done = false;

  /** Takes the view immediately, although reading starts later. Each record is put into `tally`, which must be empty. */
  constructor(database: Database, tally: Tally = new RunningSum()) {
    this.#database = database;
    this.#view = database.snapshot();
    this.#tally = tally;
  }

  /** Returns the table's meta record. Throws `CorruptBytes`. */
  async meta(): Promise<TableMeta> {
    this.#table ??= await this.#open();
    return this.#table.meta;
  }

  /** Returns the next chunk. Throws `CorruptBytes` if the record count or digest sum differs from the meta record. */
  async next(maxBytes: number): Promise<StoredChunk | undefined> {
    if (this.#done) return undefined;
    this.#table ??= await this.#open();
    const table = this.#table;
    const records: EncodedRecord[] = [];
    const chunk = { meta: table.meta.snapshot, summary: table.meta.summary, records };
    for (let bytes = 0; ; this.#position++) {
      if (this.#position === this.#entries.length) await this.#advance(table);
      const entry = this.#entries[this.#position];
      if (entry === undefined) break;
      const record = { key: plainBytes(entry[0], RECORD_KEY_OFFSET), value: plainBytes(entry[1]) };
      bytes += record.key.length + record.value.length;
      if (records.length > 0 && bytes > maxBytes) return { ...chunk, total: undefined };
      records.push(record);
      this.#tally.put(record.key, record.value);
    }
    checkTally(this.#tally, table.meta);
    this.#done = true;
    return { ...chunk, total: { count: this.#tally.count, digest: digestHex(this.#tally.sum) } };
  }

  /** Releases the iterator and the view. */
  async close(): Promise<void> {
    this.#done = true;
    await this.#table?.iterator.close();
    await this.#view.close();
  }

  async #advance(table: OpenTable): Promise<void> {
    this.#entries = await table.ahead;
    this.#position = 0;
    if (this.#entries.length > 0 && !this.#done) table.ahead = readAhead(table.iterator);
  }

  /** Reads the table pointer and the meta record from the same view as the records. */
  async #open(): Promise<OpenTable> {
    const [database, snapshot] = [this.#database, this.#view];
    const prefix = decodePointer(await required(database, POINTER_KEY, 'the pointer to the state table', snapshot));
    const meta = decodeTableMeta(await required(database, metaKey(prefix), 'the snapshot meta record', snapshot));
    if (meta.prefix !== prefix) throw new CorruptBytes('the snapshot meta record', 'belongs to another table');
    const iterator = database.iterator({ ...recordRange(prefix), snapshot });
    return { meta, iterator, ahead: readAhead(iterator) };
  }
}

function readAhead(iterator: DatabaseIterator): Promise<Entries> {
  const entries = iterator.nextv(READ_RECORDS);
  // The read may fail before anybody awaits it, and an unhandled rejection would end the process.
  entries.catch(() => undefined);
  return entries;
}

function checkTally({ count, sum }: Tally, meta: TableMeta): void {
  if (count === meta.count && sameDigest(sum, meta.sum)) return;
  const problem =
    count === meta.count ? 'the digest sum of its records is wrong' : `has ${count} records instead of ${meta.count}`;
  throw new CorruptBytes(`the state table at ${meta.snapshot.index}`, problem);
}
