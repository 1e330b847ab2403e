/**
 * Shrinks `all` to the items that `fails` needs to stay true. `fails(all)` must be true. The search stops early when
 * `mayTry` returns false. It removes halves first, then ever smaller parts, and finally single items (delta debugging,
 * Zeller and Hildebrandt 2002).
 */
export async function reduce<T>(
  all: readonly T[],
  fails: (kept: readonly T[]) => Promise<boolean>,
  mayTry: () => boolean,
): Promise<readonly T[]> {
  let kept = all;
  if (kept.length > 0 && mayTry() && (await fails([]))) return [];
  for (let parts = 2; kept.length > 1 && mayTry();) {
    const size = Math.ceil(kept.length / parts);
    let shorter: readonly T[] | undefined;
    for (let from = 0; from < kept.length && shorter === undefined && mayTry(); from += size) {
      const rest = [...kept.slice(0, from), ...kept.slice(from + size)];
      if (await fails(rest)) shorter = rest;
    }
    if (shorter !== undefined) {
      kept = shorter;
      parts = Math.max(2, parts - 1);
    } else if (size === 1) break;
    else parts = Math.min(kept.length, parts * 2);
  }
  return kept;
}
