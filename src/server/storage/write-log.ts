/** Log writes. Queued writes merge into one block, and MARK is lowered before a write removes entries. */
import { assert, AssertionFailed, violation } from '../../base/assert.js';
import { digestHex } from '../../base/digest.js';
import type { Entry, HardState, LogWrite, Position, SnapshotMeta } from '../../core/raft/types.js';
import type { Operation } from './database.js';
import { chainStart, commit, markAt, type DiskState, type Staging } from './disk-state.js';
import { blockKey, metaKey, POINTER_KEY } from './format/keys.js';
import { encodeBlock } from './format/log-block.js';
import { encodeTableMeta, encodePointer } from './format/records.js';

/** One or more log writes that share a batch. */
export interface MergedWrite {
  readonly seqs: readonly number[];
  readonly hard: HardState;
  readonly truncateFrom: number | undefined;
  readonly entries: readonly Entry[];
  readonly install: SnapshotMeta | undefined;
}

/** Wraps one write so that later writes can merge into it. */
export function toMergedWrite({ seq, hard, truncateFrom, entries, install }: LogWrite): MergedWrite {
  return { seqs: [seq], hard, truncateFrom, entries, install };
}

/** Merges `later` into `earlier`. Returns undefined if `later` installs a snapshot, which must start a new batch. */
export function merge(earlier: MergedWrite, later: LogWrite): MergedWrite | undefined {
  if (later.install !== undefined) return undefined;
  const from = later.truncateFrom;
  const common = { seqs: [...earlier.seqs, later.seq], hard: later.hard, install: earlier.install };
  if (from === undefined) {
    return { ...common, truncateFrom: earlier.truncateFrom, entries: [...earlier.entries, ...later.entries] };
  }
  return {
    ...common,
    truncateFrom: Math.min(earlier.truncateFrom ?? from, from),
    entries: [...earlier.entries.filter((entry) => entry.index < from), ...later.entries],
  };
}

/** Performs a write. It is durable when the promise resolves. */
export async function performLogWrite(disk: DiskState, write: MergedWrite): Promise<void> {
  const operations: Operation[] = [];
  if (write.install !== undefined) operations.push(...(await switchTable(disk, write.install)));
  const from = write.truncateFrom ?? Infinity;
  const truncates = from <= disk.log.last.index;
  if (truncates) {
    const lastRetained = disk.log.at(from - 1);
    assert(
      lastRetained !== undefined && from > disk.table.snapshot.index,
      () => `truncating the log from ${from} would remove applied entries`,
    );
    await disk.mark.lower(markAt(disk, lastRetained));
    operations.push(...disk.log.truncate(from).map(deleteBlock));
  }
  // A truncation without new entries writes an empty block, which marks where the previous block now ends.
  if (truncates || write.entries.length > 0) operations.push(appendBlock(disk, write.entries));
  await commit(disk, operations, write.hard);
}

/** Adds `entries` to the index of the log, and returns the operation that stores them as one block. */
export function appendBlock(disk: DiskState, entries: readonly Entry[]): Operation {
  const { index, chain } = disk.log.last;
  const first = index + 1;
  const terms = entries.map((entry) => entry.term);
  let previous: Position = disk.log.last;
  for (const entry of entries) {
    if (entry.index !== previous.index + 1) throw violation`expected entry ${previous.index + 1}, found ${entry.index}`;
    if (entry.term < previous.term) throw violation`entry ${entry.index} has a lower term than the one before it`;
    previous = entry;
  }
  const { value, chains } = encodeBlock(first, chain, entries);
  disk.log.append({ first, terms, chains });
  return { type: 'put', key: blockKey(first), value };
}

/** Lowers MARK, and returns the operations that make the staged table current and delete the log. */
async function switchTable(disk: DiskState, meta: SnapshotMeta): Promise<readonly Operation[]> {
  const staged = checkStaged(disk.staging, meta);
  assert(
    meta.index >= disk.table.snapshot.index,
    () => `snapshot ${meta.index} is older than the state table at ${disk.table.snapshot.index}`,
  );
  const lastRetained = disk.log.at(Math.min(meta.index, disk.log.last.index));
  assert(
    lastRetained !== undefined,
    () => `snapshot ${meta.index} is below the compaction point ${disk.log.compactionPoint.index}`,
  );
  await disk.mark.lower(markAt(disk, lastRetained));
  const { incarnation, numbering } = disk.genesis;
  const compactionPoint = chainStart(disk.genesis, meta.index, meta.term);
  const { prefix, sum, summary } = staged;
  const record = {
    prefix,
    snapshot: meta,
    incarnation,
    numbering,
    compactionPoint: compactionPoint,
    count: sum.count,
    sum: sum.sum,
    summary,
  };
  disk.table = { prefix, sum, snapshot: meta };
  disk.staging = undefined;
  return [
    ...disk.log.reset(compactionPoint).map(deleteBlock),
    { type: 'put', key: POINTER_KEY, value: encodePointer(prefix) },
    { type: 'put', key: metaKey(prefix), value: encodeTableMeta(record) },
  ];
}

function checkStaged(staging: Staging | undefined, meta: SnapshotMeta): Staging {
  if (staging?.meta.index !== meta.index || staging.meta.term !== meta.term) {
    throw violation`cannot install the snapshot at ${meta.index}; staged index: ${staging?.meta.index ?? 'nothing'}`;
  }
  const { total, sum } = staging;
  if (total?.count !== sum.count || total.digest !== digestHex(sum.sum)) {
    throw new AssertionFailed(
      `the staged snapshot at ${meta.index} has ${sum.count} records with sum ${digestHex(sum.sum)}; ` +
        `its sender reported ${total?.count ?? 'an unknown number'} with sum ${total?.digest ?? 'unknown'}`,
    );
  }
  return staging;
}

function deleteBlock(first: number): Operation {
  return { type: 'del', key: blockKey(first) };
}
