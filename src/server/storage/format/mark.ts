/**
 * The MARK file records the last durable write, which the database must contain at start. Its two slots are written
 * alternately, and the valid slot with the higher counter wins. The slots are in different pages and sectors, so a torn
 * write damages only one.
 */
import type { Member } from '../../../core/raft/types.js';
import { CorruptBytes, NewerFormat } from '../../../wire/codec/corrupt.js';
import { readVote, writeVote } from './records.js';
import { pooledBytes, RecordReader, RecordWriter, viewOf } from './sealed.js';

const KIND = 0x4d;
const FORMAT = 1;

/** The size of a slot. Every mark fits into it. */
export const MARK_SLOT_BYTES = 256;
/** The file offsets of the two slots. */
export const MARK_SLOT_OFFSETS = [0, 4096] as const;

/** The state of the disk after a synced write. */
export interface Mark {
  /** The write number. At start it is compared with the number in the hard-state record. */
  readonly write: number;
  readonly term: number;
  readonly vote: Member | undefined;
  /** The index of the last entry. `indexTerm` and `chain` are that entry's term and chain value. */
  readonly index: number;
  readonly indexTerm: number;
  readonly chain: number;
}

/** A mark with the counter that orders the two slots. */
export interface NumberedMark extends Mark {
  readonly counter: number;
}

/** Encodes one slot: a length, a sealed record and zero padding. */
export function encodeMarkSlot(mark: NumberedMark): Uint8Array {
  const writer = new RecordWriter(KIND, FORMAT).uint64(mark.counter).uint64(mark.write).uint64(mark.term);
  writeVote(writer, mark.vote);
  const sealed = writer.uint64(mark.index).uint64(mark.indexTerm).uint32(mark.chain).seal();
  const slot = pooledBytes(MARK_SLOT_BYTES);
  viewOf(slot).setUint16(0, sealed.length);
  slot.set(sealed, 2);
  return slot;
}

/** Returns the latest valid mark in `file`. Throws {@link CorruptBytes} if both slots are damaged. */
export function decodeMarkFile(file: Uint8Array): NumberedMark {
  let newest: NumberedMark | undefined;
  for (const offset of MARK_SLOT_OFFSETS) {
    const mark = decodeSlot(file.subarray(offset, offset + MARK_SLOT_BYTES));
    if (mark !== undefined && (newest === undefined || mark.counter > newest.counter)) newest = mark;
  }
  if (newest === undefined) throw new CorruptBytes('MARK', 'both of its slots are damaged');
  return newest;
}

function decodeSlot(slot: Uint8Array): NumberedMark | undefined {
  if (slot.length < 2) return undefined;
  const sealed = slot.subarray(2, 2 + viewOf(slot).getUint16(0));
  try {
    const reader = new RecordReader(sealed, KIND, FORMAT, 'MARK');
    const [counter, write, term] = [reader.uint64(), reader.uint64(), reader.uint64()];
    const vote = readVote(reader, 'MARK');
    const [index, indexTerm, chain] = [reader.uint64(), reader.uint64(), reader.uint32()];
    reader.end();
    return { counter, write, term, vote, index, indexTerm, chain };
  } catch (error) {
    // A slot in a newer format is not torn. The other slot may be older, so it cannot stand in.
    if (error instanceof CorruptBytes && !(error instanceof NewerFormat)) return undefined;
    throw error;
  }
}
