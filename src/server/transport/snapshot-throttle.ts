/**
 * Throttles a snapshot transfer to a learner. No quorum waits for a learner, so the leader's clients have priority. A
 * transfer at full speed competes with their calls for the event loop, the disk and the network. A leader without
 * client calls has nothing to protect, and sends at full speed.
 */
import { SNAPSHOT_CHUNK_BYTES } from '../../base/limits.js';
import type { EncodedRecord, Event } from '../../core/replica/types.js';
import { hasType } from '../../wire/record/state.js';

/** The target rate of leases, waiters and finished requests. Their number, not their size, decides a chunk's cost. */
export const THROTTLED_ITEMS_PER_SECOND = 100_000;
/** The chunk size while the transfer keeps its rate: about two milliseconds of work. */
export const THROTTLED_CHUNK_BYTES = 64 * 1024;

/** The transfer stays throttled for this long after the last client call. */
export const QUIET_MS = 1_000;
/** The typical encoded size of a finished request. */
const FINISHED_REQUEST_BYTES = 100;

/** Whether `event` is a call that throttling protects. An operator who waits for the new member makes none. */
export function isClientCall(event: Event): boolean {
  if (event.type !== 'call' && event.type !== 'forwarded') return false;
  return event.call.type !== 'changeMembers' && event.call.type !== 'getStatus';
}

/** The throttling of the next chunk. */
export interface Throttle {
  /** The delay before the next chunk is read. */
  readonly delayMs: number;
  /** The maximum size of the next chunk. */
  readonly chunkBytes: number;
}

/**
 * Computes the throttling after a chunk of `records`, limited to `chunkBytes`, that took `tookMs` to read and send. A busy
 * leader, a slow link or large records can put the transfer behind its rate. It then uses larger chunks and no delay,
 * because the leader keeps only a limited amount of log for it.
 */
export function throttleAfter(records: readonly EncodedRecord[], chunkBytes: number, tookMs: number): Throttle {
  const items = records.reduce(
    (sum, { key, value }) => sum + (hasType(key, 'finished') ? value.length / FINISHED_REQUEST_BYTES : 1),
    0,
  );
  const delayMs = (1_000 * items) / THROTTLED_ITEMS_PER_SECOND - tookMs;
  return delayMs > 0 ? { delayMs, chunkBytes: Math.max(THROTTLED_CHUNK_BYTES, chunkBytes / 2) } : speedUp(chunkBytes);
}

/** The throttling of a transfer that need not wait, after a chunk that was limited to `chunkBytes`. */
export function speedUp(chunkBytes: number): Throttle {
  return { delayMs: 0, chunkBytes: Math.min(SNAPSHOT_CHUNK_BYTES, chunkBytes * 2) };
}
