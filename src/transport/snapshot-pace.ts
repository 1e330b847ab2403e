/**
 * How fast a snapshot goes to a learner. No majority waits for it, so the leader's clients come first: a chunk of full
 * size keeps the loop busy for tens of milliseconds, and every call that comes meanwhile waits behind it.
 */
import { SNAPSHOT_CHUNK_BYTES } from '../base/limits.js';
import type { StateRecord } from '../lease/types.js';

/** Leases, waiters and finished requests a second. What a chunk costs goes by their number, hardly by their bytes. */
export const PACED_ITEMS_PER_SECOND = 8_000;
/** Bytes of a chunk while the transfer keeps its pace: about a millisecond of work. */
export const PACED_CHUNK_BYTES = 16 * 1024;

/** What follows a chunk. */
export interface Pace {
  /** How long to wait before the next one is read. */
  readonly restMs: number;
  /** Its size at most. */
  readonly chunkBytes: number;
}

/**
 * After a chunk of `records`, cut at `chunkBytes`, that took `tookMs` to read and send. A transfer that is behind its pace
 * (a busy leader, a slow link, large records) does not rest and takes larger chunks: the log is kept only for so long.
 */
export function paceAfter(records: readonly StateRecord[], chunkBytes: number, tookMs: number): Pace {
  const items = records.reduce((sum, record) => sum + (record.type === 'finished' ? record.requests.length : 1), 0);
  const restMs = (1_000 * items) / PACED_ITEMS_PER_SECOND - tookMs;
  return restMs > 0
    ? { restMs, chunkBytes: Math.max(PACED_CHUNK_BYTES, chunkBytes / 2) }
    : { restMs: 0, chunkBytes: Math.min(SNAPSHOT_CHUNK_BYTES, chunkBytes * 2) };
}
