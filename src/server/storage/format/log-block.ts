/**
 * A log block stores all entries of one write as one database value.
 *
 *     format u8 · first index u64 · count u32 · before u32 · entries · checksum u32
 *     entry = index u64 · term u64 · kind u8 · payload (u32 length, bytes)
 *
 * The *chain value* of an entry is the CRC-32C of its bytes, seeded with the chain value of the previous entry. It
 * depends on all earlier entries, but not on block boundaries, so a block with a truncated tail still has a chain value
 * for each remaining entry. `before` is the chain value of the entry that the block was appended to. The block's
 * checksum is the CRC of the header, seeded with the last chain value, so it covers every byte.
 */
import { crc32c } from '../../../base/digest.js';
import type { Entry, EntryKind } from '../../../core/raft/types.js';
import { checkFormatVersion, CorruptBytes } from '../../../wire/codec/corrupt.js';
import { decodeConfiguration } from '../../../wire/record/cluster.js';
import { getUint64, pooledBytes, setUint64, viewOf } from './sealed.js';

const FORMAT = 1;
const HEADER_BYTES = 1 + 8 + 4 + 4;
const ENTRY_BYTES = 8 + 8 + 1 + 4;
const CHECKSUM_BYTES = 4;
/** The position in this list is the kind's number on disk. Never reorder it. */
const KINDS: readonly EntryKind[] = ['noop', 'command', 'configuration'];

/** An encoded block, with the chain value of each entry. */
export interface EncodedBlock {
  readonly value: Uint8Array;
  readonly chains: readonly number[];
}

/** A decoded block. A block without entries only truncates the previous block. */
export interface DecodedBlock {
  readonly first: number;
  /** Chain value of the entry before `first`. */
  readonly before: number;
  readonly entries: readonly Entry[];
  readonly chains: readonly number[];
}

/** Encodes `entries`, which are consecutive from `first` and follow the entry whose chain value is `before`. */
export function encodeBlock(first: number, before: number, entries: readonly Entry[]): EncodedBlock {
  const payloads = entries.reduce((bytes, entry) => bytes + entry.payload.length, 0);
  const value = pooledBytes(HEADER_BYTES + entries.length * ENTRY_BYTES + payloads + CHECKSUM_BYTES);
  const view = viewOf(value);
  value[0] = FORMAT;
  setUint64(view, 1, first);
  view.setUint32(9, entries.length);
  view.setUint32(13, before);
  const chains: number[] = [];
  let at = HEADER_BYTES;
  let chain = before;
  for (const { index, term, kind, payload } of entries) {
    setUint64(view, at, index);
    setUint64(view, at + 8, term);
    value[at + 16] = KINDS.indexOf(kind);
    view.setUint32(at + 17, payload.length);
    value.set(payload, at + ENTRY_BYTES);
    const end = at + ENTRY_BYTES + payload.length;
    chain = crc32c(value, chain, at, end);
    chains.push(chain);
    at = end;
  }
  view.setUint32(at, crc32c(value, chain, 0, HEADER_BYTES));
  return { value, chains };
}

/** Decodes a block and verifies its checksum and indexes. `what` names it in errors. Throws {@link CorruptBytes}. */
export function decodeBlock(bytes: Uint8Array, what: string): DecodedBlock {
  const end = bytes.length - CHECKSUM_BYTES;
  if (end < HEADER_BYTES) throw new CorruptBytes(what, `is too short (${bytes.length} bytes)`);
  const view = viewOf(bytes);
  const before = view.getUint32(13);
  const offsets: number[] = [];
  const chains: number[] = [];
  let at = HEADER_BYTES;
  let chain = before;
  for (let count = view.getUint32(9); count > 0; count--) {
    const next = at + ENTRY_BYTES > end ? end + 1 : at + ENTRY_BYTES + view.getUint32(at + 17);
    if (next > end) throw new CorruptBytes(what, 'is truncated');
    chain = crc32c(bytes, chain, at, next);
    offsets.push(at);
    chains.push(chain);
    at = next;
  }
  if (at !== end || view.getUint32(end) !== crc32c(bytes.subarray(0, HEADER_BYTES), chain)) {
    throw new CorruptBytes(what, 'the checksum is wrong');
  }
  checkFormatVersion(what, view.getUint8(0), FORMAT);
  const first = getUint64(view, 1, what);
  return {
    first,
    before,
    chains,
    entries: offsets.map((offset, i) => readEntry(bytes, view, offset, first + i, what)),
  };
}

function readEntry(bytes: Uint8Array, view: DataView, at: number, expected: number, what: string): Entry {
  const index = getUint64(view, at, what);
  const term = getUint64(view, at + 8, what);
  const kind = KINDS[view.getUint8(at + 16)];
  if (index !== expected) throw new CorruptBytes(what, `expected entry ${expected}, found ${index}`);
  if (kind === undefined) throw new CorruptBytes(what, `entry ${index} has an unknown kind`);
  // The payload shares the block's memory, but must be a plain Uint8Array even if LevelDB returned a Buffer.
  const payload = new Uint8Array(bytes.buffer, bytes.byteOffset + at + ENTRY_BYTES, view.getUint32(at + 17));
  const entry = { index, term, kind, payload };
  return kind === 'configuration' ? { ...entry, configuration: decodeConfiguration(payload) } : entry;
}
