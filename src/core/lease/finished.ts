/** The finished requests in the order of their end, with indexes by request id and by lease. */
import { Hasher } from '../../base/collections/hash.js';
import { RowQueue } from '../../base/collections/row-queue.js';
import type { Domain, RequestId } from '../../base/ids.js';
import { type Revision, ZERO_REVISION } from '../../base/revision.js';
import type { FinishedRequest } from './types.js';

/** The number columns. `token` is 0 without a grant. Each index has a hash, and the previous row of the same bucket. */
const NUMBER = {
  finishedAt: 0,
  token: 1,
  ttlMs: 2,
  coolDownMs: 3,
  slots: 4,
  idHash: 5,
  previousById: 6,
  leaseHash: 7,
  previousByLease: 8,
} as const;
/** The value columns. `holder` is undefined for a request without terms. */
const VALUE = { requestId: 0, domain: 1, reason: 2, by: 3, note: 4, owner: 5, holder: 6 } as const;
/** Lower than every row, so it ends a chain. */
const NO_ROW = -1;

/**
 * A FIFO queue of finished requests. A lookup returns a new object with the fields that were pushed.
 *
 * Each index bucket names its newest row, and each row names the previous row of its bucket. A lookup follows that
 * chain until it reaches a removed row. Removing the oldest request therefore needs no change to the indexes.
 */
export class FinishedRequests {
  readonly #rows = new RowQueue(Object.keys(NUMBER).length, Object.keys(VALUE).length);
  readonly #hasher = new Hasher();
  /** Both have one bucket for each row that `#rows` can hold. */
  #idBuckets = emptyBuckets(this.#rows.capacity);
  #leaseBuckets = emptyBuckets(this.#rows.capacity);
  /** The highest token that was ever pushed. Every new grant is above it, so its lookup reads no bucket. */
  #highestToken = ZERO_REVISION;

  /** The number of requests. */
  get length(): number {
    return this.#rows.end - this.#rows.first;
  }

  /** Appends a request. */
  push({ requestId, domain, finishedAt, token, reason, by, note, owner, asked }: FinishedRequest): void {
    const rows = this.#rows;
    const row = rows.push();
    rows.setNumber(row, NUMBER.finishedAt, finishedAt);
    rows.setNumber(row, NUMBER.token, token ?? ZERO_REVISION);
    rows.setNumber(row, NUMBER.ttlMs, asked?.ttlMs ?? 0);
    rows.setNumber(row, NUMBER.coolDownMs, asked?.coolDownMs ?? 0);
    rows.setNumber(row, NUMBER.slots, asked?.slots ?? 0);
    rows.setNumber(row, NUMBER.idHash, this.#hasher.ofString(requestId));
    rows.setNumber(row, NUMBER.leaseHash, this.#leaseHash(domain, token ?? ZERO_REVISION));
    rows.setValue(row, VALUE.requestId, requestId);
    rows.setValue(row, VALUE.domain, domain);
    rows.setValue(row, VALUE.reason, reason);
    rows.setValue(row, VALUE.by, by);
    rows.setValue(row, VALUE.note, note);
    rows.setValue(row, VALUE.owner, owner);
    rows.setValue(row, VALUE.holder, asked?.holder);
    if (token !== undefined && token > this.#highestToken) this.#highestToken = token;
    if (rows.capacity === this.#idBuckets.length) this.#index(row);
    else this.#indexAll();
  }

  /** Removes the oldest request. The queue must not be empty. */
  shift(): void {
    this.#rows.shift();
  }

  /** The revision at which the request at `position` finished, 0 being the oldest; undefined outside the queue. */
  finishedAt(position: number): Revision | undefined {
    if (position < 0 || position >= this.length) return undefined;
    return this.#rows.number(this.#rows.first + position, NUMBER.finishedAt) as Revision;
  }

  /** The requests from position `start` to `end - 1`, oldest first. Both must be from 0 to the length. */
  slice(start: number, end = this.length): FinishedRequest[] {
    const requests: FinishedRequest[] = [];
    for (let position = start; position < end; position++) requests.push(this.#read(this.#rows.first + position));
    return requests;
  }

  /** The request with this id. */
  byId(id: RequestId): FinishedRequest | undefined {
    const rows = this.#rows;
    const hash = this.#hasher.ofString(id);
    for (let row = newest(this.#idBuckets, hash); row >= rows.first; row = rows.number(row, NUMBER.previousById)) {
      if (rows.number(row, NUMBER.idHash) === hash && rows.value(row, VALUE.requestId) === id) return this.#read(row);
    }
    return undefined;
  }

  /** The request that held the lease (domain, token). */
  byLease(domain: Domain, token: Revision): FinishedRequest | undefined {
    const row = this.#rowOfLease(domain, token);
    return row === NO_ROW ? undefined : this.#read(row);
  }

  /** The revision at which the lease (domain, token) ended. */
  leaseEndedAt(domain: Domain, token: Revision): Revision | undefined {
    const row = this.#rowOfLease(domain, token);
    return row === NO_ROW ? undefined : (this.#rows.number(row, NUMBER.finishedAt) as Revision);
  }

  #rowOfLease(domain: Domain, token: Revision): number {
    if (token > this.#highestToken) return NO_ROW;
    const rows = this.#rows;
    const start = newest(this.#leaseBuckets, this.#leaseHash(domain, token));
    for (let row = start; row >= rows.first; row = rows.number(row, NUMBER.previousByLease)) {
      if (rows.number(row, NUMBER.token) === token && rows.value(row, VALUE.domain) === domain) return row;
    }
    return NO_ROW;
  }

  /** One entry can grant many domains, so the token alone would put many rows into one bucket. */
  #leaseHash(domain: Domain, token: Revision): number {
    return this.#hasher.ofString(domain) ^ token;
  }

  #index(row: number): void {
    const rows = this.#rows;
    rows.setNumber(row, NUMBER.previousById, replaceNewest(this.#idBuckets, rows.number(row, NUMBER.idHash), row));
    if (rows.number(row, NUMBER.token) === ZERO_REVISION) return;
    const previous = replaceNewest(this.#leaseBuckets, rows.number(row, NUMBER.leaseHash), row);
    rows.setNumber(row, NUMBER.previousByLease, previous);
  }

  #indexAll(): void {
    const { first, end, capacity } = this.#rows;
    this.#idBuckets = emptyBuckets(capacity);
    this.#leaseBuckets = emptyBuckets(capacity);
    for (let row = first; row < end; row++) this.#index(row);
  }

  #read(row: number): FinishedRequest {
    const rows = this.#rows;
    const token = rows.number(row, NUMBER.token) as Revision;
    const holder = rows.value(row, VALUE.holder) as string | undefined;
    return {
      requestId: rows.value(row, VALUE.requestId) as RequestId,
      domain: rows.value(row, VALUE.domain) as Domain,
      finishedAt: rows.number(row, NUMBER.finishedAt) as Revision,
      token: token === ZERO_REVISION ? undefined : token,
      reason: rows.value(row, VALUE.reason) as FinishedRequest['reason'],
      by: rows.value(row, VALUE.by) as string,
      note: rows.value(row, VALUE.note) as string,
      owner: rows.value(row, VALUE.owner) as string,
      asked:
        holder === undefined
          ? undefined
          : {
              ttlMs: rows.number(row, NUMBER.ttlMs),
              holder,
              coolDownMs: rows.number(row, NUMBER.coolDownMs),
              slots: rows.number(row, NUMBER.slots),
            },
    };
  }
}

function emptyBuckets(count: number): Float64Array {
  return new Float64Array(count).fill(NO_ROW);
}

function newest(buckets: Float64Array, hash: number): number {
  return buckets[hash & (buckets.length - 1)] ?? NO_ROW;
}

/** Makes `row` the newest of its bucket, and returns the previous one. */
function replaceNewest(buckets: Float64Array, hash: number, row: number): number {
  const previous = newest(buckets, hash);
  buckets[hash & (buckets.length - 1)] = row;
  return previous;
}
