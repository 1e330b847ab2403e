/**
 * The request table, which makes each request id take effect at most once. An id stays in the table while it holds a
 * lease or waits. After it finishes, it stays until at least `limits.finishedRequests` newer ids have finished.
 *
 * `forgotten` is the highest finish revision that was evicted. An id takes effect above its `seenRevision`, the
 * revision that the client knew when it created the id, so it also finishes above it. If `seenRevision >= forgotten`,
 * its record therefore cannot have been evicted. Any other unknown id is rejected as too old.
 *
 * Eviction follows the stored field `finishedAt`, so a member that loaded its records in key order evicts the same ids
 * as its peers. Requests that finished at one revision are evicted together, because `forgotten` cannot separate them.
 */
import { AssertionFailed } from '../base/assert.js';
import { BigMap } from '../base/big-map.js';
import type { Domain, RequestId } from '../base/ids.js';
import type { Revision } from '../base/revision.js';
import { addByLease, type ByLease, findByLease, removeByLease } from './by-lease.js';
import { at, createFifo, type Fifo, push, shift } from './fifo.js';
import type { FinishedRequest, Waiter } from './types.js';

/** Only the functions of this file modify the table. */
export interface RequestTable {
  /**
   * Maps an id to the domain that it holds, its waiter or its finished request. One map means one lookup per Acquire.
   */
  readonly known: BigMap<RequestId, Domain | Waiter | FinishedRequest>;
  /** The finished requests, ascending by `finishedAt`. */
  readonly order: Fifo<FinishedRequest>;
  /** The finished requests that had a lease. */
  readonly byLease: ByLease;
  /** The highest `finishedAt` that was evicted. */
  forgotten: Revision;
}

/** Returns an empty table in which all requests up to revision `forgotten` count as evicted. */
export function createRequests(forgotten: Revision): RequestTable {
  return { known: new BigMap(), order: createFifo(), byLease: new Map(), forgotten };
}

/** Whether an entry of `known` is a finished request. */
export function isFinished(known: Domain | Waiter | FinishedRequest | undefined): known is FinishedRequest {
  return typeof known === 'object' && 'finishedAt' in known;
}

/** Returns the finished request that held the lease (domain, token), unless it was evicted. */
export function finishedByLease(table: RequestTable, domain: Domain, token: Revision): FinishedRequest | undefined {
  return findByLease(table.byLease, domain, token);
}

/** Records that `requestId` holds `domain`. The id must be unknown or waiting. */
export function markHolding(table: RequestTable, requestId: RequestId, domain: Domain): void {
  const known = table.known.get(requestId);
  if (typeof known === 'string' || isFinished(known)) {
    throw new AssertionFailed(`request ${requestId} is granted a second time, in ${domain}`);
  }
  table.known.set(requestId, domain);
}

/** Records that `waiter` waits. Its id must be unknown. */
export function markWaiting(table: RequestTable, waiter: Waiter): void {
  if (table.known.has(waiter.requestId)) {
    throw new AssertionFailed(`request ${waiter.requestId} is already known but is queued for ${waiter.domain}`);
  }
  table.known.set(waiter.requestId, waiter);
}

/**
 * Records a finished request. It must not have finished before, and must not be older than any request in the table.
 */
export function markFinished(table: RequestTable, request: FinishedRequest): void {
  const { requestId, finishedAt, token } = request;
  const newest = at(table.order, table.order.length - 1);
  if (newest !== undefined && newest.finishedAt > finishedAt) {
    throw new AssertionFailed(
      `request ${requestId} finished at ${finishedAt}, before the newest at ${newest.finishedAt}`,
    );
  }
  if (isFinished(table.known.get(requestId))) {
    throw new AssertionFailed(`request ${requestId} finishes a second time at ${finishedAt}`);
  }
  if (token !== undefined) addByLease(table.byLease, token, request);
  table.known.set(requestId, request);
  push(table.order, request);
}

/**
 * Evicts the oldest requests, one whole revision at a time, as long as at least `keep` (1 or more) remain. Calls
 * `evicted` for each. Takes amortised constant time.
 */
export function evict(table: RequestTable, keep: number, evicted: (request: FinishedRequest) => void): void {
  for (;;) {
    const oldest = at(table.order, 0);
    // `behind` is the oldest request that must stay. The oldest revision can be evicted only if `behind` is newer.
    const behind = at(table.order, table.order.length - keep);
    if (oldest === undefined || behind === undefined || behind.finishedAt === oldest.finishedAt) return;
    for (
      let next: FinishedRequest | undefined = oldest;
      next?.finishedAt === oldest.finishedAt;
      next = at(table.order, 0)
    ) {
      shift(table.order);
      table.known.delete(next.requestId);
      if (next.token !== undefined) removeByLease(table.byLease, next.domain, next.token);
      evicted(next);
    }
    table.forgotten = oldest.finishedAt;
  }
}
