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
import { violation } from '../../base/assert.js';
import { StringMap } from '../../base/collections/string-map.js';
import type { Domain, RequestId } from '../../base/ids.js';
import type { Revision } from '../../base/revision.js';
import { FinishedRequests } from './finished.js';
import type { FinishedRequest, Waiter } from './types.js';

/** Only the functions of this file modify the table. */
export interface RequestTable {
  /** Maps each id that has not finished to the domain that it holds, or to its waiter. */
  readonly open: StringMap<RequestId, Domain | Waiter>;
  /** Ascending by `finishedAt`. */
  readonly finished: FinishedRequests;
  /** The highest `finishedAt` that was evicted. */
  forgotten: Revision;
}

/** Returns an empty table in which all requests up to revision `forgotten` count as evicted. */
export function createRequests(forgotten: Revision): RequestTable {
  return { open: new StringMap(), finished: new FinishedRequests(), forgotten };
}

/** Whether the id holds a lease, waits, or has finished and is not evicted. */
export function isKnown(table: RequestTable, requestId: RequestId): boolean {
  return table.open.has(requestId) || table.finished.byId(requestId) !== undefined;
}

/** Records that `requestId` holds `domain`. The id must be unknown or waiting. */
export function markHolding(table: RequestTable, requestId: RequestId, domain: Domain): void {
  if (typeof table.open.get(requestId) === 'string' || table.finished.byId(requestId) !== undefined) {
    throw violation`request ${requestId} is granted a second time, in ${domain}`;
  }
  table.open.set(requestId, domain);
}

/** Records that `waiter` waits. Its id must be unknown. */
export function markWaiting(table: RequestTable, waiter: Waiter): void {
  if (isKnown(table, waiter.requestId)) {
    throw violation`request ${waiter.requestId} is already known but is queued for ${waiter.domain}`;
  }
  table.open.set(waiter.requestId, waiter);
}

/**
 * Records a finished request. It must not have finished before, and must not be older than any request in the table.
 */
export function markFinished({ open, finished }: RequestTable, request: FinishedRequest): void {
  const { requestId, finishedAt } = request;
  const newest = finished.finishedAt(finished.length - 1);
  if (newest !== undefined && newest > finishedAt) {
    throw violation`request ${requestId} finished at ${finishedAt}, before the newest at ${newest}`;
  }
  if (finished.byId(requestId) !== undefined) {
    throw violation`request ${requestId} finishes a second time at ${finishedAt}`;
  }
  open.delete(requestId);
  finished.push(request);
}

/**
 * Evicts the oldest requests, one whole revision at a time, as long as at least `keep` (1 or more) remain. Returns the
 * evicted requests that finished above `reportAbove`. Takes amortised constant time.
 */
export function evict(table: RequestTable, keep: number, reportAbove: Revision): FinishedRequest[] {
  const { finished } = table;
  const reported: FinishedRequest[] = [];
  // The oldest request that must stay. Only earlier revisions than its own can be evicted.
  const keptAt = finished.finishedAt(finished.length - keep) ?? 0;
  for (let oldest = finished.finishedAt(0); oldest !== undefined && oldest < keptAt; oldest = finished.finishedAt(0)) {
    if (oldest > reportAbove) reported.push(...finished.slice(0, 1));
    finished.shift();
    table.forgotten = oldest;
  }
  return reported;
}
