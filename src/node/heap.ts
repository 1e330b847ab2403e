/** Derives a node's memory quota from the size of its heap. */
import { getHeapStatistics } from 'node:v8';
import { MIN_MEMORY_QUOTA_BYTES } from '../base/limits.js';

/** For the code, V8's young generation, the finished requests, the watch history and the log. */
const RESERVED_BYTES = 256 * 1024 * 1024;

/**
 * Returns the bytes that leases and waiters may use: `configured`, or a third of the unreserved heap if that is 0. A
 * follower holds two states while it installs a snapshot, and open calls use the last third. A tiny heap still gets a
 * sixteenth.
 */
export function memoryQuota(configured: number, heapBytes: number = getHeapStatistics().heap_size_limit): number {
  const bytes = configured > 0 ? configured : Math.max((heapBytes - RESERVED_BYTES) / 3, heapBytes / 16);
  return Math.max(MIN_MEMORY_QUOTA_BYTES, Math.floor(bytes));
}
