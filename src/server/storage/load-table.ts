/** Loads the latest snapshot at start. */
import { SNAPSHOT_CHUNK_BYTES } from '../../base/limits.js';
import type { StateRecord } from '../../core/lease/types.js';
import type { EncodedRecord } from '../../core/replica/types.js';
import { CorruptBytes } from '../../wire/codec/corrupt.js';
import { decodeStateRecord } from '../../wire/record/state.js';
import type { Database } from './database.js';
import type { TableMeta } from './format/records.js';
import { TableReader } from './table-reader.js';
import { TableSum } from './table-sum.js';

/** The state table found on disk. */
export interface LoadedTable {
  readonly meta: TableMeta;
  readonly records: readonly StateRecord[];
  readonly sum: TableSum;
}

/** Loads the table that the table pointer names. Throws `CorruptBytes`. */
export async function loadTable(database: Database): Promise<LoadedTable> {
  const sum = new TableSum();
  const reader = new TableReader(database, sum);
  const records: StateRecord[] = [];
  let undecodable: CorruptBytes | undefined;
  try {
    const meta = await reader.meta();
    for (;;) {
      const chunk = await reader.next(SNAPSHOT_CHUNK_BYTES);
      if (chunk === undefined) break;
      // Each chunk is decoded immediately, so the heap never holds all encoded and all decoded records together.
      undecodable ??= decodeInto(records, chunk.records);
    }
    // A wrong sum is the better diagnosis, so the reader has had the chance to report it first.
    if (undecodable !== undefined) throw undecodable;
    return { meta, sum, records };
  } finally {
    await reader.close();
  }
}

/** Returns the error of the first record that cannot be decoded. */
function decodeInto(records: StateRecord[], encoded: readonly EncodedRecord[]): CorruptBytes | undefined {
  try {
    for (const { key, value } of encoded) records.push(decodeStateRecord(key, value));
    return undefined;
  } catch (error) {
    if (!(error instanceof CorruptBytes)) throw error;
    return error;
  }
}
