/** Derives a node's memory quota from the size of its heap. */
import { getHeapStatistics } from 'node:v8';
import { MIN_MEMORY_QUOTA_BYTES } from '../base/limits.js';

/** For the code, V8's young generation, the finished requests, the watch history and the log. */
const RESERVED_BYTES = 256 * 1024 * 1024;

/**
 * The bytes that leases and waiters may take: `configured`, or for 0 a third of the unreserved heap. A follower holds two
 * states while it installs a snapshot, and open calls take the last third. A tiny heap still gets a sixteenth.
 */
export function memoryQuota(configured: number, heapBytes: number = getHeapStatistics().heap_size_limit): number {
  const bytes = configured > 0 ? configured : Math.max((heapBytes - RESERVED_BYTES) / 3, heapBytes / 16);
  return Math.max(MIN_MEMORY_QUOTA_BYTES, Math.floor(bytes));
}
