/**
 * A timer wheel with buckets of 20 ms. Adding, moving and removing an item take constant time, and a removed item
 * leaves nothing behind.
 */
import { LinkedList, type ListEntry } from '../../base/collections/linked-list.js';

/** An item of a timer wheel. Only the functions of this file modify these fields. */
export interface Scheduled {
  /** Monotonic milliseconds; Infinity while the item is not scheduled. */
  dueAt: number;
  /** Its entry in a bucket; undefined while the item is not scheduled. */
  bucketEntry: ListEntry | undefined;
}

/** Items grouped by due time. An item is in at most one wheel. */
export interface TimerWheel<T extends Scheduled> {
  /** The non-empty buckets, by number. */
  readonly buckets: Map<number, LinkedList<T>>;
  /** All buckets below this number are empty. */
  first: number;
}

/** The width of a bucket in milliseconds, which is also the most that an item is delayed by rounding. */
const BUCKET_MS = 20;
/** The items that one tick takes. Tens of thousands that are due together finish in a second, with calls in between. */
export const MAX_DUE_PER_TICK = 2_000;

/** Returns an empty wheel. */
export function createTimerWheel<T extends Scheduled>(): TimerWheel<T> {
  return { buckets: new Map(), first: 0 };
}

/** Schedules or reschedules `item`. Infinity removes it. */
export function setDue<T extends Scheduled>(wheel: TimerWheel<T>, item: T, at: number): void {
  const bucket = bucketOf(at);
  if (bucketOf(item.dueAt) === bucket) {
    item.dueAt = at;
    return;
  }
  dropDue(wheel, item);
  item.dueAt = at;
  if (bucket === Infinity) return;
  wheel.first = wheel.buckets.size === 0 ? bucket : Math.min(wheel.first, bucket);
  let items = wheel.buckets.get(bucket);
  if (items === undefined) {
    items = new LinkedList();
    wheel.buckets.set(bucket, items);
  }
  item.bucketEntry = items.add(item);
}

/** Removes `item` if it is scheduled. */
export function dropDue<T extends Scheduled>(wheel: TimerWheel<T>, item: T): void {
  if (item.bucketEntry === undefined) return;
  item.bucketEntry.remove();
  item.bucketEntry = undefined;
  const bucket = bucketOf(item.dueAt);
  if (wheel.buckets.get(bucket)?.empty === true) wheel.buckets.delete(bucket);
  item.dueAt = Infinity;
}

/** Removes and returns at most `limit` items that are due at `now`, oldest bucket first. */
export function takeDue<T extends Scheduled>(wheel: TimerWheel<T>, now: number, limit = MAX_DUE_PER_TICK): T[] {
  const taken: T[] = [];
  const last = Math.floor(now / BUCKET_MS);
  for (; wheel.buckets.size > 0 && wheel.first <= last; wheel.first++) {
    const items = wheel.buckets.get(wheel.first);
    for (let item = items?.first; item !== undefined; item = items?.first) {
      if (taken.length === limit) return taken;
      dropDue(wheel, item);
      taken.push(item);
    }
  }
  return taken;
}

/** Returns the first time at which {@link takeDue} returns an item, or `horizon` if that is earlier. */
export function nextDueAt<T extends Scheduled>(wheel: TimerWheel<T>, horizon: number): number {
  if (wheel.buckets.size === 0) return horizon;
  for (let bucket = wheel.first; bucket * BUCKET_MS < horizon; bucket++)
    if (wheel.buckets.has(bucket)) return bucket * BUCKET_MS;
  return horizon;
}

/** Returns the first bucket that starts at or after `at`, so an item is never taken early. */
function bucketOf(at: number): number {
  return Math.ceil(at / BUCKET_MS);
}
