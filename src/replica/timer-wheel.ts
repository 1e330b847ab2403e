/**
 * A timer wheel with buckets of 20 ms. Adding, moving and removing an item take constant time, and a removed item
 * leaves nothing behind.
 */

/** An item of a timer wheel. Only the functions of this file modify `dueAt`. */
export interface Due {
  /** Monotonic milliseconds; Infinity while the item is not scheduled. */
  dueAt: number;
}

/** Items grouped by due time. An item is in at most one wheel. */
export interface DueList<T extends Due> {
  /** The non-empty buckets, by number. */
  readonly steps: Map<number, Set<T>>;
  /** All buckets below this number are empty. */
  first: number;
}

/** The width of a bucket in milliseconds, which is also the most that an item is delayed by rounding. */
const STEP_MS = 20;
/** The items that one tick takes. Tens of thousands that are due together finish in a second, with calls in between. */
export const MAX_DUE_A_TICK = 2_000;

/** Returns an empty wheel. */
export function createDueList<T extends Due>(): DueList<T> {
  return { steps: new Map(), first: 0 };
}

/** Schedules or reschedules `item`. Infinity removes it. */
export function setDue<T extends Due>(list: DueList<T>, item: T, at: number): void {
  const step = stepOf(at);
  if (stepOf(item.dueAt) === step) {
    item.dueAt = at;
    return;
  }
  dropDue(list, item);
  item.dueAt = at;
  if (step === Infinity) return;
  list.first = list.steps.size === 0 ? step : Math.min(list.first, step);
  const items = list.steps.get(step);
  if (items === undefined) list.steps.set(step, new Set([item]));
  else items.add(item);
}

/** Removes `item` if it is scheduled. */
export function dropDue<T extends Due>(list: DueList<T>, item: T): void {
  const step = stepOf(item.dueAt);
  const items = list.steps.get(step);
  if (items?.delete(item) === true && items.size === 0) list.steps.delete(step);
  item.dueAt = Infinity;
}

/** Removes and returns at most `limit` items that are due at `now`, oldest bucket first. */
export function takeDue<T extends Due>(list: DueList<T>, now: number, limit = MAX_DUE_A_TICK): T[] {
  const taken: T[] = [];
  const last = Math.floor(now / STEP_MS);
  for (; list.steps.size > 0 && list.first <= last; list.first++) {
    for (const item of list.steps.get(list.first) ?? []) {
      if (taken.length === limit) return taken;
      dropDue(list, item);
      taken.push(item);
    }
  }
  return taken;
}

/** Returns the first bucket that starts at or after `at`, so an item is never taken early. */
function stepOf(at: number): number {
  return Math.ceil(at / STEP_MS);
}
