/** Loads the latest snapshot at start, and verifies it against the record count and digest sum in its meta record. */
import { sameDigest } from '../base/digest.js';
import type { StateRecord } from '../lease/types.js';
import { CorruptBytes } from '../wire/codec/corrupt.js';
import { decodeStateRecord } from '../wire/record/state.js';
import { plainBytes, type Database, type DatabaseView } from './database.js';
import { metaKey, POINTER_KEY, RECORD_KEY_OFFSET, recordRange } from './format/keys.js';
import { decodeTableMeta, decodePointer, type TableMeta } from './format/records.js';
import { TableSum } from './table-sum.js';

/** The state table found on disk. */
export interface LoadedTable {
  readonly meta: TableMeta;
  readonly records: readonly StateRecord[];
  readonly sum: TableSum;
}

/** Loads the table that the table pointer names. Throws `CorruptBytes`. */
export async function loadTable(database: Database): Promise<LoadedTable> {
  const prefix = decodePointer(await required(database, POINTER_KEY, 'the pointer to the state table'));
  const meta = decodeTableMeta(await required(database, metaKey(prefix), 'the snapshot meta record'));
  if (meta.prefix !== prefix) throw new CorruptBytes('the snapshot meta record', 'belongs to another table');
  const sum = new TableSum();
  const records: StateRecord[] = [];
  let undecodable: CorruptBytes | undefined;
  for await (const [storedKey, storedValue] of database.iterator(recordRange(prefix))) {
    const key = plainBytes(storedKey).subarray(RECORD_KEY_OFFSET);
    const value = plainBytes(storedValue);
    sum.put(key, value);
    // Each record is decoded immediately, so the heap never holds all encoded and all decoded records together.
    try {
      records.push(decodeStateRecord(key, value));
    } catch (error) {
      if (!(error instanceof CorruptBytes)) throw error;
      // A wrong sum is the better diagnosis, so it is reported first.
      undecodable ??= error;
    }
  }
  if (sum.count !== meta.count || !sameDigest(sum.sum, meta.sum)) {
    throw new CorruptBytes(
      `the state table at ${meta.snapshot.index}`,
      sum.count === meta.count
        ? 'the digest sum of its records is wrong'
        : `has ${sum.count} records instead of ${meta.count}`,
    );
  }
  if (undecodable !== undefined) throw undecodable;
  return { meta, sum, records };
}

/** Returns the value of `key`. Throws `CorruptBytes` if it is missing. */
export async function required(
  database: Database,
  key: Uint8Array,
  what: string,
  view?: DatabaseView,
): Promise<Uint8Array> {
  const value = await database.get(key, view && { snapshot: view });
  if (value === undefined) throw new CorruptBytes(what, 'is missing');
  return plainBytes(value);
}
