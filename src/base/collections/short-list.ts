/**
 * Builds lists that usually have no item or one, such as the effects of one log entry. The first `push` to an empty
 * array makes V8 allocate room for 17 items. These lists share one empty array, and allocate room for one item first.
 */

/** The empty list. */
export const NO_ITEMS: readonly never[] = [];

/** Returns `list` with `item` at its end. `list` must be {@link NO_ITEMS} or an earlier result, which is modified. */
export function appended<T>(list: readonly T[], item: T): readonly T[] {
  if (list.length === 0) return [item];
  (list as T[]).push(item);
  return list;
}
