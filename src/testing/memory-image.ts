/** The contents of an in-memory disk, and the writes that change them. Mirrors the database of a data directory. */
import {
  addDigest,
  digestHex,
  digestValue,
  sameDigest,
  subtractDigest,
  ZERO_DIGEST,
  type Digest,
} from '../base/digest.js';
import { errorMessage } from '../base/error-message.js';
import { ZERO_REVISION } from '../base/revision.js';
import type { RecordKey, StateRecord, StateSummary } from '../core/lease/types.js';
import type { Entry, HardState, LogWrite, Position, SnapshotMeta } from '../core/raft/types.js';
import type { SnapshotWrite, Genesis, Loaded, SnapshotChunk } from '../core/replica/types.js';

/** One atomic write. */
export type MemoryBatch =
  | { readonly type: 'log'; readonly write: LogWrite }
  | { readonly type: 'saveSnapshot'; readonly snapshot: SnapshotWrite }
  | { readonly type: 'stage'; readonly chunk: SnapshotChunk };

/** The records of a state table, with the record count and checksum that were saved with it. */
export interface MemoryTable {
  readonly records: Map<string, StateRecord>;
  snapshot: SnapshotMeta;
  summary: StateSummary;
  /** The count and checksum from the latest snapshot save. A mismatch reveals that an earlier save was lost. */
  count: number;
  sum: Digest;
}

interface MemoryStaging extends MemoryTable {
  readonly term: number;
  readonly request: number;
  nextSequence: number;
  total: SnapshotChunk['total'];
}

/** The contents of a disk. */
export interface MemoryImage {
  readonly genesis: Genesis;
  hard: HardState;
  compactionPoint: Position;
  entries: Entry[];
  table: MemoryTable;
  staging: MemoryStaging | undefined;
  /** The first corruption that occurred. The next load fails with it. */
  damage: string | undefined;
}

/** Returns the disk contents of a member that has just stored `genesis`. */
export function newImage(genesis: Genesis): MemoryImage {
  const { numbering, startTerm, members, limits, freezeMs } = genesis;
  const position = { index: numbering.start, term: startTerm };
  const configuration = { voters: members, outgoing: [], learners: [], addresses: [] };
  return {
    genesis,
    hard: { term: startTerm, vote: undefined },
    compactionPoint: position,
    entries: [],
    table: {
      records: new Map(),
      snapshot: { ...position, configuration, configurationIndex: numbering.start },
      summary: { forgotten: ZERO_REVISION, grantsFrozen: freezeMs > 0, limits },
      count: 0,
      sum: ZERO_DIGEST,
    },
    staging: undefined,
    damage: undefined,
  };
}

/** Returns a copy that shares no mutable state with `image`. */
export function copyImage(image: MemoryImage): MemoryImage {
  const { table, staging } = image;
  return {
    ...image,
    entries: [...image.entries],
    table: { ...table, records: new Map(table.records) },
    staging: staging && { ...staging, records: new Map(staging.records) },
  };
}

/** Applies a batch. Throws if the batch installs a staged snapshot that is incomplete. */
export function applyBatch(image: MemoryImage, batch: MemoryBatch): void {
  switch (batch.type) {
    case 'log':
      applyWrite(image, batch.write);
      return;
    case 'saveSnapshot':
      applySnapshot(image, batch.snapshot);
      return;
    case 'stage':
      applyChunk(image, batch.chunk);
      return;
  }
}

/** An applied batch, with the table's count and checksum after it. */
export interface WrittenBatch {
  readonly batch: MemoryBatch;
  readonly count: number;
  readonly sum: Digest;
}

/** Applies a batch again to a disk that may have lost earlier batches. The batch keeps its original count and sum. */
export function replayBatch(image: MemoryImage, { batch, count, sum }: WrittenBatch): void {
  try {
    applyBatch(image, batch);
  } catch (error) {
    image.damage ??= errorMessage(error);
  }
  image.table.count = count;
  image.table.sum = sum;
}

/** Returns the state that a node loads at startup. Throws if the disk is corrupt. */
export function loadImage(image: MemoryImage): Loaded {
  const { genesis, hard, compactionPoint, entries, table } = image;
  const last = entries.at(-1)?.index ?? compactionPoint.index;
  let sum = ZERO_DIGEST;
  for (const record of table.records.values()) sum = addDigest(sum, recordDigest(record));
  const problem =
    image.damage ??
    (table.records.size === table.count && sameDigest(sum, table.sum)
      ? undefined
      : 'count or sum of the state table is wrong') ??
    (table.snapshot.index > last
      ? `the log ends at ${last}, before the state table, which is at ${table.snapshot.index}`
      : undefined);
  if (problem !== undefined) throw new Error(`the memory disk is corrupt: ${problem}`);
  return {
    genesis,
    hard,
    compactionPoint,
    entries: [...entries],
    snapshot: table.snapshot,
    summary: table.summary,
    records: sortedRecords(table),
  };
}

/** Returns the records in key order, as a database does, so that no caller can depend on insertion order. */
export function sortedRecords({ records }: MemoryTable): readonly StateRecord[] {
  return [...records.entries()].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, record]) => record);
}

function applyWrite(image: MemoryImage, { hard, truncateFrom, entries, install }: LogWrite): void {
  if (install !== undefined) switchTable(image, install);
  image.hard = hard;
  const keep = (truncateFrom ?? Infinity) - image.compactionPoint.index - 1;
  if (keep < image.entries.length) image.entries.length = Math.max(0, keep);
  for (const entry of entries) {
    const last = image.entries.at(-1)?.index ?? image.compactionPoint.index;
    if (entry.index !== last + 1) image.damage ??= `entries ${last + 1} to ${entry.index - 1} are missing`;
    image.entries.push(entry);
  }
}

function switchTable(image: MemoryImage, meta: SnapshotMeta): void {
  const { staging } = image;
  if (staging?.snapshot.index !== meta.index || staging.snapshot.term !== meta.term) {
    throw new Error(
      `cannot install the snapshot at ${meta.index}; staged index: ${staging?.snapshot.index ?? 'nothing'}`,
    );
  }
  if (staging.total?.count !== staging.count || staging.total.digest !== digestHex(staging.sum)) {
    throw new Error(`the staged snapshot at ${meta.index} does not have its sender's count and sum`);
  }
  const { records, summary, count, sum } = staging;
  image.table = { records, snapshot: meta, summary, count, sum };
  image.staging = undefined;
  image.compactionPoint = { index: meta.index, term: meta.term };
  image.entries = [];
}

function applySnapshot(image: MemoryImage, { meta, changes, keepFrom }: SnapshotWrite): void {
  const { table } = image;
  if (meta.index < table.snapshot.index) {
    throw new Error(`snapshot at ${meta.index} is older than the state table at ${table.snapshot.index}`);
  }
  for (const key of changes.remove) removeRecord(table, key);
  for (const record of changes.put) putRecord(table, record);
  table.snapshot = meta;
  table.summary = changes.summary;
  const drop = Math.min(keepFrom, meta.index + 1) - image.compactionPoint.index - 1;
  const compactionPoint = image.entries[drop - 1];
  if (compactionPoint === undefined) return;
  image.compactionPoint = { index: compactionPoint.index, term: compactionPoint.term };
  image.entries.splice(0, drop);
}

function applyChunk(image: MemoryImage, chunk: SnapshotChunk): void {
  const { term, request, meta, summary, sequence, total, records } = chunk;
  if (sequence === 0) {
    const empty = { records: new Map<string, StateRecord>(), count: 0, sum: ZERO_DIGEST };
    image.staging = { ...empty, term, request, snapshot: meta, summary, nextSequence: 0, total: undefined };
  }
  const { staging } = image;
  if (staging?.term !== term || staging.request !== request || staging.nextSequence !== sequence) {
    throw new Error(`chunk ${sequence} of transfer ${request} does not follow the last staged chunk`);
  }
  for (const record of records) putRecord(staging, record);
  staging.nextSequence++;
  staging.total = total;
}

function putRecord(table: MemoryTable, record: StateRecord): void {
  removeRecord(table, record);
  table.records.set(nameOf(record), record);
  table.count++;
  table.sum = addDigest(table.sum, recordDigest(record));
}

function removeRecord(table: MemoryTable, key: RecordKey): void {
  const old = table.records.get(nameOf(key));
  if (old === undefined) return;
  table.records.delete(nameOf(key));
  table.count--;
  table.sum = subtractDigest(table.sum, recordDigest(old));
}

function nameOf(key: RecordKey): string {
  switch (key.type) {
    case 'domain':
    case 'coolDown':
    case 'semaphore':
    case 'schedule':
      return `${key.type} ${key.domain}`;
    case 'waiter':
      return `waiter ${String(key.queuedAt).padStart(16, '0')}`;
    case 'finished':
      return `finished ${String(key.lastRevision).padStart(16, '0')}`;
  }
}

/** Caches digests. Records are immutable, and a digest is needed on every put, load and removal. */
const DIGESTS = new WeakMap<StateRecord, Digest>();

function recordDigest(record: StateRecord): Digest {
  const digest = DIGESTS.get(record) ?? digestValue(record);
  DIGESTS.set(record, digest);
  return digest;
}
