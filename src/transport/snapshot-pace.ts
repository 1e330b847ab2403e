/**
 * Paces a snapshot transfer to a learner. No quorum waits for a learner, so the leader's clients have priority. A
 * full-size chunk blocks the event loop for tens of milliseconds, and delays every call that arrives in that time.
 */
import { SNAPSHOT_CHUNK_BYTES } from '../base/limits.js';
import type { StateRecord } from '../lease/types.js';

/** The target rate of leases, waiters and finished requests. Their number, not their size, decides a chunk's cost. */
export const PACED_ITEMS_PER_SECOND = 8_000;
/** The chunk size while the transfer keeps its pace: about a millisecond of work. */
export const PACED_CHUNK_BYTES = 16 * 1024;

/** The pacing of the next chunk. */
export interface Pace {
  /** The delay before the next chunk is read. */
  readonly delayMs: number;
  /** The maximum size of the next chunk. */
  readonly chunkBytes: number;
}

/**
 * Computes the pacing after a chunk of `records`, limited to `chunkBytes`, that took `tookMs` to read and send. A busy
 * leader, a slow link or large records can put the transfer behind its pace. It then uses larger chunks and no delay,
 * because the leader keeps only a limited amount of log for it.
 */
export function paceAfter(records: readonly StateRecord[], chunkBytes: number, tookMs: number): Pace {
  const items = records.reduce((sum, record) => sum + (record.type === 'finished' ? record.requests.length : 1), 0);
  const delayMs = (1_000 * items) / PACED_ITEMS_PER_SECOND - tookMs;
  return delayMs > 0
    ? { delayMs, chunkBytes: Math.max(PACED_CHUNK_BYTES, chunkBytes / 2) }
    : { delayMs: 0, chunkBytes: Math.min(SNAPSHOT_CHUNK_BYTES, chunkBytes * 2) };
}
