/**
 * The FIFO queue of one domain or semaphore. Waiters are ordered by the revision that queued them. That revision is
 * stored in the record, so a member that loads its state from disk gets the same order as its peers.
 */
import { violation } from '../../base/assert.js';
import type { RequestId } from '../../base/ids.js';
import type { Waiter } from './types.js';

/**
 * Ascending by `queuedAt`. A queue typically has at most a few thousand waiters, so removal from the middle is cheap.
 */
export type Queue = Waiter[];

/** Appends `waiter`, which must be newer than all others. */
export function enqueue(queue: Queue, waiter: Waiter): void {
  const last = queue.at(-1);
  if (last !== undefined && last.queuedAt >= waiter.queuedAt) {
    throw violation`request ${waiter.requestId} is queued at ${waiter.queuedAt}, not after ${last.queuedAt}`;
  }
  queue.push(waiter);
}

/** Removes `waiter`, which must be in the queue. */
export function dequeue(queue: Queue, waiter: Waiter): void {
  queue.splice(indexOfWaiter(queue, waiter), 1);
}

/** Returns the index of `waiter`, which must be in the queue. */
export function indexOfWaiter(queue: Queue, waiter: Waiter): number {
  let low = 0;
  let high = queue.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((queue[middle]?.queuedAt ?? Infinity) < waiter.queuedAt) low = middle + 1;
    else high = middle;
  }
  if (queue[low] !== waiter) throw violation`request ${waiter.requestId} is missing from the queue of ${waiter.domain}`;
  return low;
}

/** Returns the first waiter that is not in `skipped`. */
export function firstNotSkipped(queue: Queue, skipped: ReadonlySet<RequestId>): Waiter | undefined {
  return queue.find(({ requestId }) => !skipped.has(requestId));
}
