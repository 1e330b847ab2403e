/**
 * The format of a backup file. Every later version must read it; `test/server/storage/backup/fixtures` has a frozen example.
 *
 *     file  = "fencepost-backup\n" · header frame · record frames · end frame
 *     frame = length u32 · sealed record
 *
 * Each frame has its own format version and CRC-32C. The end frame holds the SHA-256 of all bytes before it, which also
 * reveals a lost, repeated or reordered frame. The summary and the state records keep the encoding of `record.proto`,
 * so a file can be verified by a version that cannot decode them.
 */
import { createHash } from 'node:crypto';
import { isHexId, isNodeId, type Incarnation, type NodeId } from '../../../base/ids.js';
import type { Revision } from '../../../base/revision.js';
import { encodeUtf8 } from '../../../base/utf8.js';
import type { MemberAddress } from '../../../core/raft/types.js';
import type { EncodedRecord } from '../../../core/replica/types.js';
import { CorruptBytes } from '../../../wire/codec/corrupt.js';
import { RecordReader, RecordWriter, viewOf } from './sealed.js';

/** The format version of the frames that this version writes. */
const BACKUP_FORMAT = 1;
/** The format version of a header that ends with a lead. */
const LEAD_FORMAT = 2;
/** The first bytes of every backup file. */
export const BACKUP_MAGIC = encodeUtf8('fencepost-backup\n');
/** The size of the length that precedes each frame. */
export const FRAME_LENGTH_BYTES = 4;

const HEADER_KIND = 0x42;
const RECORDS_KIND = 0x52;
const END_KIND = 0x45;

/** The position in this list is the origin's number in a file. Never reorder it. */
const ORIGINS = ['linearizable', 'local', 'survivor'] as const;

/**
 * How current a backup is. `linearizable`: it has every change that was acknowledged before the save began. `local`: it
 * is one node's latest snapshot. `survivor`: it is the snapshot and the whole log of one stopped member.
 */
export type BackupOrigin = (typeof ORIGINS)[number];

/** Describes the state in a backup. */
export interface BackupHeader {
  readonly cluster: string;
  readonly incarnation: Incarnation;
  /** The node whose state was saved. */
  readonly node: NodeId;
  readonly origin: BackupOrigin;
  /** The state is that of exactly this revision. */
  readonly revision: Revision;
  /** The wall clock of the machine that wrote the backup, in Unix milliseconds. */
  readonly savedAtUnixMs: number;
  /** The length of the grant freeze that was in effect, in milliseconds; 0 if there was none. */
  readonly freezeMs: number;
  /** The peer addresses of the members, as far as they were known. */
  readonly members: readonly MemberAddress[];
  /** The encoded state summary. */
  readonly summary: Uint8Array;
  /** The microseconds by which the cluster keeps its tokens ahead of the clock, if it does. */
  readonly leadUs?: number | undefined;
}

/** A frame after the header. */
export type BackupFrame =
  | { readonly type: 'records'; readonly records: readonly EncodedRecord[] }
  | { readonly type: 'end'; readonly sha256: string };

/** Produces the bytes of one backup file. Call `begin`, then `records` any number of times, then `end`. */
export class BackupEncoder {
  readonly #hash = createHash('sha256');

  /** Returns the magic and the header frame. */
  begin(header: BackupHeader): Uint8Array {
    const { leadUs } = header;
    const writer = new RecordWriter(HEADER_KIND, leadUs === undefined ? BACKUP_FORMAT : LEAD_FORMAT)
      .text(header.cluster)
      .text(header.incarnation)
      .text(header.node)
      .uint8(ORIGINS.indexOf(header.origin))
      .uint64(header.revision)
      .uint64(header.savedAtUnixMs)
      .uint64(header.freezeMs);
    writeAddresses(writer, header.members);
    writer.bytes(header.summary);
    if (leadUs !== undefined) writer.uint64(leadUs);
    return this.#hashed(Buffer.concat([BACKUP_MAGIC, frameOf(writer)]));
  }

  /** Returns a frame with these state records. */
  records(records: readonly EncodedRecord[]): Uint8Array {
    const writer = new RecordWriter(RECORDS_KIND, BACKUP_FORMAT);
    writeRecords(writer, records);
    return this.#hashed(frameOf(writer));
  }

  /** Returns the end frame. */
  end(): Uint8Array {
    return frameOf(new RecordWriter(END_KIND, BACKUP_FORMAT).bytes(this.#hash.digest()));
  }

  #hashed(bytes: Uint8Array): Uint8Array {
    this.#hash.update(bytes);
    return bytes;
  }
}

/** Decodes the first frame, without its length. Throws {@link CorruptBytes}. */
export function decodeBackupHeader(bytes: Uint8Array): BackupHeader {
  const what = 'the header';
  const reader = new RecordReader(bytes, HEADER_KIND, LEAD_FORMAT, what);
  const [cluster, incarnation, node] = [reader.text(), reader.text(), reader.text()];
  const origin = ORIGINS[reader.uint8()];
  const [revision, savedAtUnixMs, freezeMs] = [reader.uint64() as Revision, reader.uint64(), reader.uint64()];
  const members = readAddresses(reader, what);
  const summary = reader.bytes();
  const lead = reader.format === LEAD_FORMAT ? { leadUs: reader.uint64() } : {};
  reader.end();
  if (!isHexId(incarnation) || !isNodeId(node) || origin === undefined)
    throw new CorruptBytes(what, 'has an invalid incarnation, node id or origin');
  return {
    cluster,
    incarnation: incarnation as Incarnation,
    node,
    origin,
    revision,
    savedAtUnixMs,
    freezeMs,
    members,
    summary,
    ...lead,
  };
}

/** Decodes a later frame, without its length. `what` names it in errors. Throws {@link CorruptBytes}. */
export function decodeBackupFrame(bytes: Uint8Array, what: string): BackupFrame {
  const isEnd = bytes[0] === END_KIND;
  const reader = new RecordReader(bytes, isEnd ? END_KIND : RECORDS_KIND, BACKUP_FORMAT, what);
  const frame: BackupFrame = isEnd
    ? { type: 'end', sha256: Buffer.from(reader.bytes()).toString('hex') }
    : { type: 'records', records: readRecords(reader) };
  reader.end();
  return frame;
}

/** Writes a list of peer addresses as part of another record. */
export function writeAddresses(writer: RecordWriter, members: readonly MemberAddress[]): void {
  writer.uint32(members.length);
  for (const { node, peerAddress } of members) writer.text(node).text(peerAddress);
}

/** The inverse of {@link writeAddresses}. */
export function readAddresses(reader: RecordReader, what: string): MemberAddress[] {
  const members: MemberAddress[] = [];
  for (let count = reader.uint32(); count > 0; count--) {
    const node = reader.text();
    if (!isNodeId(node)) throw new CorruptBytes(what, 'a member has an invalid node id');
    members.push({ node, peerAddress: reader.text() });
  }
  return members;
}

/** Writes a list of state records as part of another record. */
export function writeRecords(writer: RecordWriter, records: readonly EncodedRecord[]): void {
  writer.uint32(records.length);
  for (const { key, value } of records) writer.bytes(key).bytes(value);
}

/** The inverse of {@link writeRecords}. */
export function readRecords(reader: RecordReader): EncodedRecord[] {
  const records: EncodedRecord[] = [];
  for (let count = reader.uint32(); count > 0; count--) records.push({ key: reader.bytes(), value: reader.bytes() });
  return records;
}

function frameOf(writer: RecordWriter): Uint8Array {
  const sealed = writer.seal();
  const frame = new Uint8Array(FRAME_LENGTH_BYTES + sealed.length);
  viewOf(frame).setUint32(0, sealed.length);
  frame.set(sealed, FRAME_LENGTH_BYTES);
  return frame;
}
