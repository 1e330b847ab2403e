/** Finds out which writes LevelDB's files hold. Each write stores its number in the hard-state record. */
import { HARD_KEY } from '../format/keys.js';
import { decodeHardState } from '../format/records.js';
import { VarintReader } from './record-file.js';
import { firstRecord } from './table-file.js';

/** The sequence number and the count that begin a batch. */
const BATCH_HEADER_BYTES = 12;
const PUT = 1;

/** Returns the newest write in a table, if it has a hard-state record. No other key sorts before that record's. */
export function writesInTable(bytes: Uint8Array, name: string): number[] {
  const [key, value] = firstRecord(bytes, name);
  return isHardKey(key) && value.length > 0 ? [decodeHardState(value).write] : [];
}

/** Returns the writes in a record of the write-ahead log. */
export function writesInBatch(batch: Uint8Array): number[] {
  const reader = new VarintReader(batch.subarray(BATCH_HEADER_BYTES), 'a batch');
  const writes: number[] = [];
  while (!reader.done) {
    const isPut = reader.number() === PUT;
    const key = reader.string();
    const value = isPut ? reader.string() : undefined;
    if (value !== undefined && isHardKey(key)) writes.push(decodeHardState(value).write);
  }
  return writes;
}

/**
 * Returns the last write that no lost one precedes. `logs` has the intact batches of each write-ahead log, oldest first.
 * LevelDB may have begun a new log after the one that is damaged.
 */
export function lastUnbrokenWrite(known: readonly number[], logs: readonly (readonly Uint8Array[])[]): number {
  let last = Math.max(0, ...known);
  for (const span of logs.flatMap(spansOf)) if (span.first <= last + 1) last = Math.max(last, span.last);
  return last;
}

/** The first and the last write of a log. An intact log has all writes between them. */
interface WriteSpan {
  readonly first: number;
  readonly last: number;
}

/** Decodes only the two ends of a log, because a running node rereads it often. Returns no span for a log without writes. */
function spansOf(batches: readonly Uint8Array[]): WriteSpan[] {
  const hasWrite = (batch: Uint8Array): boolean => writesInBatch(batch).length > 0;
  const ends = [batches.find(hasWrite), batches.findLast(hasWrite)];
  const writes = ends.flatMap((batch) => (batch === undefined ? [] : writesInBatch(batch)));
  return writes.length === 0 ? [] : [{ first: Math.min(...writes), last: Math.max(...writes) }];
}

function isHardKey(key: Uint8Array): boolean {
  return Buffer.compare(key, HARD_KEY) === 0;
}
