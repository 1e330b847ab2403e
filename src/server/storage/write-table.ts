/** Writes to the state table: local snapshots, staged chunks, and the deletion of unused prefixes. */
import { assert, violation } from '../../base/assert.js';
import type { StateSummary } from '../../core/lease/types.js';
import type { SnapshotMeta } from '../../core/raft/types.js';
import type { EncodedRecord, SnapshotWrite, SnapshotChunk } from '../../core/replica/types.js';
import { encodeStateRecord, recordKey } from '../../wire/record/state.js';
import type { Operation } from './database.js';
import { commit, type DiskState } from './disk-state.js';
import { blockKey, type KeyRange, metaKey, tableKeys } from './format/keys.js';
import { encodeTableMeta } from './format/records.js';
import { TableSum } from './table-sum.js';

/** The number of records that one sweep step deletes. Log writes run between the steps. */
const SWEEP_RECORDS = 2_000;

/** A snapshot's changed records. They are encoded at submission, so later entries cannot leak into the snapshot. */
export interface EncodedSnapshot {
  readonly snapshot: SnapshotMeta;
  readonly summary: StateSummary;
  readonly put: readonly EncodedRecord[];
  readonly remove: readonly Uint8Array[];
  readonly keepFrom: number;
}

/** Encodes the changes, so that the queued job shares no records with the state machine. */
export function encodeSnapshot({ meta, changes, keepFrom }: SnapshotWrite): EncodedSnapshot {
  const { summary, put, remove } = changes;
  return { snapshot: meta, summary, put: put.map(encodeStateRecord), remove: remove.map(recordKey), keepFrom };
}

/**
 * Saves a snapshot and compacts the log in one batch, so a crash cannot leave the log compacted beyond the table. The
 * queue preserves submission order, so a snapshot of the old state never overwrites a table that was installed later.
 */
export async function performSnapshotSave(disk: DiskState, encoded: EncodedSnapshot): Promise<void> {
  const { snapshot, summary } = encoded;
  const { prefix, sum, snapshot: newest } = disk.table;
  assert(
    snapshot.index >= newest.index,
    () => `snapshot at ${snapshot.index} is older than the state table at ${newest.index}`,
  );
  const { last } = disk.log;
  assert(
    snapshot.index <= last.index,
    () => `snapshot at ${snapshot.index} is ahead of the log, which ends at ${last.index}`,
  );
  const operations: Operation[] = [];
  const keyOf = tableKeys(prefix);
  for (const key of encoded.remove) {
    sum.remove(key);
    operations.push({ type: 'del', key: keyOf(key) });
  }
  for (const { key, value } of encoded.put) {
    sum.put(key, value);
    operations.push({ type: 'put', key: keyOf(key), value });
  }
  for (const first of disk.log.compact(Math.min(encoded.keepFrom, snapshot.index + 1))) {
    operations.push({ type: 'del', key: blockKey(first) });
  }
  const { incarnation, numbering } = disk.genesis;
  const { compactionPoint } = disk.log;
  const meta = {
    prefix,
    snapshot,
    incarnation,
    numbering,
    compactionPoint: compactionPoint,
    count: sum.count,
    sum: sum.sum,
    summary,
  };
  operations.push({ type: 'put', key: metaKey(prefix), value: encodeTableMeta(meta) });
  disk.table = { prefix, sum, snapshot };
  await commit(disk, operations);
}

/**
 * Writes a chunk under the staging prefix. The first chunk of a transfer starts a new prefix. Returns the prefix of the
 * transfer that this abandons, if any.
 */
export async function performStage(disk: DiskState, chunk: SnapshotChunk): Promise<number | undefined> {
  const previousPrefix = disk.staging?.prefix;
  const isFirstChunk = chunk.sequence === 0;
  if (isFirstChunk) {
    disk.staging = {
      prefix: disk.nextPrefix++,
      term: chunk.term,
      request: chunk.request,
      meta: chunk.meta,
      sum: new TableSum(),
      summary: chunk.summary,
      nextSequence: 0,
      total: undefined,
    };
  }
  const { staging } = disk;
  if (staging?.term !== chunk.term || staging.request !== chunk.request || staging.nextSequence !== chunk.sequence) {
    throw violation`chunk ${chunk.sequence} of transfer ${chunk.request} does not follow the last staged chunk`;
  }
  const keyOf = tableKeys(staging.prefix);
  const operations = (chunk.encoded ?? chunk.records.map(encodeStateRecord)).map(({ key, value }): Operation => {
    staging.sum.put(key, value);
    return { type: 'put', key: keyOf(key), value };
  });
  disk.staging = { ...staging, nextSequence: chunk.sequence + 1, total: chunk.total };
  await commit(disk, operations);
  return isFirstChunk ? previousPrefix : undefined;
}

/**
 * Deletes the first records of an unused range, and returns the rest of the range if any remain. A search from the start
 * of the table would pass all deleted records again. The deletion needs no sync, because every start deletes unused prefixes again.
 */
export async function sweepSome(disk: DiskState, range: KeyRange): Promise<KeyRange | undefined> {
  await disk.database.clear({ ...range, limit: SWEEP_RECORDS });
  const [next] = await disk.database.keys({ ...range, limit: 1 }).all();
  return next && { gte: next, lt: range.lt };
}
