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

/** Returns the last write that no lost one precedes. LevelDB may have begun a new log after the one that is damaged. */
export function lastUnbrokenWrite(known: readonly number[], logged: readonly number[]): number {
  let last = Math.max(0, ...known);
  for (const write of logged) if (write === last + 1) last++;
  return last;
}

function isHardKey(key: Uint8Array): boolean {
  return Buffer.compare(key, HARD_KEY) === 0;
}
