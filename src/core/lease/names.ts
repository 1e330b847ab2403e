/**
 * The sorted set of names that List returns: all domains, slots and semaphores with a lease, cool-down or queue. It is
 * stored in blocks of at most 512 names, so an insert, a removal or a page takes microseconds among a million names.
 * Names are ASCII, so string order equals byte order.
 */
import type { Domain } from '../../base/ids.js';

/** Sorted blocks of sorted names. No block is empty. */
export type Names<Name extends string = Domain> = Name[][];

const BLOCK = 512;

/** Adds `name` unless it is present. */
export function addName<Name extends string>(names: Names<Name>, name: Name): void {
  const last = names.at(-1);
  // A stored table lists its names in order, so most loaded names need no search.
  if (last === undefined || (last.at(-1) ?? '') < name) {
    if (last !== undefined && last.length < BLOCK) last.push(name);
    else names.push([name]);
    return;
  }
  const at = blockOf(names, name);
  const block = names[at] ?? last;
  const index = indexIn(block, name);
  if (block[index] === name) return;
  block.splice(index, 0, name);
  if (block.length > BLOCK) names.splice(at + 1, 0, block.splice(BLOCK / 2));
}

/** Removes `name` if it is present. */
export function removeName<Name extends string>(names: Names<Name>, name: Name): void {
  const at = blockOf(names, name);
  const block = names[at];
  if (block === undefined) return;
  const index = indexIn(block, name);
  if (block[index] !== name) return;
  block.splice(index, 1);
  if (block.length === 0) names.splice(at, 1);
}

/**
 * Returns at most `limit` names that start with `prefix` and sort after `after`. Pass '' to start at the first name.
 */
export function namesFrom(names: Names, prefix: string, after: string, limit: number): Domain[] {
  const found: Domain[] = [];
  const start = after > prefix ? after : prefix;
  for (let at = blockOf(names, start); at < names.length; at++) {
    const block = names[at] ?? [];
    for (let index = indexIn(block, start); index < block.length; index++) {
      const name = block[index];
      if (name === undefined || name === after) continue;
      if (!name.startsWith(prefix) || found.length === limit) return found;
      found.push(name);
    }
  }
  return found;
}

/** How many names begin with `prefix`. The cost depends on the number of blocks, not of names. */
export function countNames(names: Names, prefix: string): number {
  // No name has a character above ASCII.
  return rankOf(names, `${prefix}\u0080`) - rankOf(names, prefix);
}

/** How many names sort before `name`. */
function rankOf(names: Names, name: string): number {
  const last = blockOf(names, name);
  let rank = indexIn(names[last] ?? [], name);
  for (let at = 0; at < last; at++) rank += names[at]?.length ?? 0;
  return rank;
}

/** Returns the first block whose last name is at or after `name`, or else the last block. */
function blockOf(names: Names<string>, name: string): number {
  let low = 0;
  let high = names.length - 1;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((names[middle]?.at(-1) ?? '') < name) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Returns the index of `name` in `block`, or its insertion point. */
function indexIn(block: readonly string[], name: string): number {
  let low = 0;
  let high = block.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((block[middle] ?? '') < name) low = middle + 1;
    else high = middle;
  }
  return low;
}
