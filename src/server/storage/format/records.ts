/** The database's singleton records: hard state, Genesis, the table pointer and the table's meta record. */
import type { Digest } from '../../../base/digest.js';
import { isHexId, isNodeId, type DirectoryId, type Incarnation } from '../../../base/ids.js';
import type { Numbering, Revision } from '../../../base/revision.js';
import type { StateSummary } from '../../../core/lease/types.js';
import type { HardState, Member, SnapshotMeta } from '../../../core/raft/types.js';
import type { Genesis } from '../../../core/replica/types.js';
import { CorruptBytes } from '../../../wire/codec/corrupt.js';
import {
  decodeConfiguration,
  decodeGenesis,
  decodeSummary,
  encodeConfiguration,
  encodeGenesis,
  encodeSummary,
} from '../../../wire/record/cluster.js';
import { RecordReader, RecordWriter } from './sealed.js';

const HARD = { kind: 0x48, format: 1, what: 'the hard-state record' } as const;
const GENESIS = { kind: 0x47, format: 1, what: 'the Genesis record' } as const;
const POINTER = { kind: 0x50, format: 1, what: 'the pointer to the state table' } as const;
const META = { kind: 0x43, format: 1, what: 'the snapshot meta record' } as const;

/** Term and vote with the number of the synced write that wrote them. */
export interface NumberedHardState extends HardState {
  readonly write: number;
}

/** A position in the log with the chain value of its entry. */
export interface ChainPosition {
  readonly index: number;
  readonly term: number;
  readonly chain: number;
}

/** Describes the snapshot in a state table. It is written in the same batch as the snapshot's records. */
export interface TableMeta {
  /** The prefix of the table that it describes. */
  readonly prefix: number;
  /** The table holds the state at exactly this applied position. */
  readonly snapshot: SnapshotMeta;
  readonly incarnation: Incarnation;
  readonly numbering: Numbering;
  /** The last compacted entry. Blocks that begin at or below it are obsolete. */
  readonly compactionPoint: ChainPosition;
  /** The number of records in the table. With `sum`, the sum of their digests, it reveals a lost or stale record. */
  readonly count: number;
  readonly sum: Digest;
  readonly summary: StateSummary;
}

/** Writes a vote as part of another record. */
export function writeVote(writer: RecordWriter, vote: Member | undefined): void {
  writer.uint8(vote === undefined ? 0 : 1);
  if (vote !== undefined) writer.text(vote.node).text(vote.directory);
}

/** The inverse of {@link writeVote}. */
export function readVote(reader: RecordReader, what: string): Member | undefined {
  if (reader.uint8() === 0) return undefined;
  const node = reader.text();
  const directory = reader.text();
  if (!isNodeId(node) || !isHexId(directory)) throw new CorruptBytes(what, 'the vote has an invalid member id');
  return { node, directory: directory as DirectoryId };
}

/** Encodes the hard-state record, which every synced batch includes. */
export function encodeHardState(hard: NumberedHardState): Uint8Array {
  const writer = new RecordWriter(HARD.kind, HARD.format).uint64(hard.write).uint64(hard.term);
  writeVote(writer, hard.vote);
  return writer.seal();
}

/** The inverse of {@link encodeHardState}. */
export function decodeHardState(bytes: Uint8Array): NumberedHardState {
  const reader = new RecordReader(bytes, HARD.kind, HARD.format, HARD.what);
  const [write, term] = [reader.uint64(), reader.uint64()];
  const vote = readVote(reader, HARD.what);
  reader.end();
  return { write, term, vote };
}

/** Encodes Genesis as a sealed record. */
export function sealGenesis(genesis: Genesis): Uint8Array {
  return new RecordWriter(GENESIS.kind, GENESIS.format).bytes(encodeGenesis(genesis)).seal();
}

/** The inverse of {@link sealGenesis}. */
export function unsealGenesis(bytes: Uint8Array): Genesis {
  const reader = new RecordReader(bytes, GENESIS.kind, GENESIS.format, GENESIS.what);
  const genesis = decodeGenesis(reader.bytes());
  reader.end();
  return genesis;
}

/** Encodes the table pointer, which holds the prefix of the current table. */
export function encodePointer(prefix: number): Uint8Array {
  return new RecordWriter(POINTER.kind, POINTER.format).uint64(prefix).seal();
}

/** The inverse of {@link encodePointer}. */
export function decodePointer(bytes: Uint8Array): number {
  const reader = new RecordReader(bytes, POINTER.kind, POINTER.format, POINTER.what);
  const prefix = reader.uint64();
  reader.end();
  return prefix;
}

/** Encodes a table's meta record. */
export function encodeTableMeta(meta: TableMeta): Uint8Array {
  const { snapshot, compactionPoint } = meta;
  return new RecordWriter(META.kind, META.format)
    .uint64(meta.prefix)
    .uint64(snapshot.index)
    .uint64(snapshot.term)
    .bytes(encodeConfiguration(snapshot.configuration))
    .uint64(snapshot.configurationIndex)
    .text(meta.incarnation)
    .uint64(meta.numbering.base)
    .uint64(meta.numbering.start)
    .uint64(compactionPoint.index)
    .uint64(compactionPoint.term)
    .uint32(compactionPoint.chain)
    .uint64(meta.count)
    .uint32(meta.sum.high)
    .uint32(meta.sum.low)
    .bytes(encodeSummary(meta.summary))
    .seal();
}

/** The inverse of {@link encodeTableMeta}. */
export function decodeTableMeta(bytes: Uint8Array): TableMeta {
  const reader = new RecordReader(bytes, META.kind, META.format, META.what);
  const prefix = reader.uint64();
  const [index, term] = [reader.uint64(), reader.uint64()];
  const configuration = decodeConfiguration(reader.bytes());
  const configurationIndex = reader.uint64();
  const incarnation = reader.text() as Incarnation;
  const numbering = { base: reader.uint64() as Revision, start: reader.uint64() };
  const compactionPoint = { index: reader.uint64(), term: reader.uint64(), chain: reader.uint32() };
  const count = reader.uint64();
  const sum = { high: reader.uint32(), low: reader.uint32() };
  const summary = decodeSummary(reader.bytes());
  reader.end();
  if (!isHexId(incarnation)) throw new CorruptBytes(META.what, 'the incarnation is not 32 hex digits');
  return {
    prefix,
    snapshot: { index, term, configuration, configurationIndex },
    incarnation,
    numbering,
    compactionPoint,
    count,
    sum,
    summary,
  };
}
