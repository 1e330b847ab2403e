import { assert, violation } from '../../base/assert.js';
import type { Entry, Position } from './types.js';

/** The in-memory log after the compaction point. Only compaction after a snapshot limits its size. */
export interface Log {
  /** The position just before the first retained entry. It is always committed. */
  compactionPoint: Position;
  /** Consecutive entries, from `compactionPoint.index + 1`. */
  entries: Entry[];
}

/** Returns the index of the last entry, or of the compaction point if the log is empty. */
export function lastIndexOf(log: Log): number {
  return log.compactionPoint.index + log.entries.length;
}

/** Returns the index and term of the last entry, or the compaction point if the log is empty. */
export function lastPosition(log: Log): Position {
  const last = log.entries.at(-1);
  return last === undefined ? log.compactionPoint : { index: last.index, term: last.term };
}

/** Returns the entry at `index`, or undefined if it is compacted or beyond the end. */
export function entryAt(log: Log, index: number): Entry | undefined {
  const at = index - log.compactionPoint.index - 1;
  return at < 0 ? undefined : log.entries[at];
}

/**
 * Returns the term at `index`, which may be the compaction point. An index that is compacted or beyond the end gives
 * undefined, never 0, so a caller cannot mistake it for a real term.
 */
export function termAt(log: Log, index: number): number | undefined {
  return index === log.compactionPoint.index ? log.compactionPoint.term : entryAt(log, index)?.term;
}

/** Whether a log that ends at `other` is at least as up to date as one that ends at `own` (Raft paper §5.4.1). */
export function isUpToDate(other: Position, own: Position): boolean {
  return other.term > own.term || (other.term === own.term && other.index >= own.index);
}

/** Adds one entry at the end. */
export function appendEntry(log: Log, entry: Entry): void {
  const last: Position = log.entries.at(-1) ?? log.compactionPoint;
  if (entry.index !== last.index + 1)
    throw violation`entry ${entry.index} does not follow the last entry ${last.index}`;
  if (entry.term < last.term) throw violation`entry ${entry.index} has term ${entry.term} after term ${last.term}`;
  log.entries.push(entry);
}

/** Removes the entries at and after `from`. Removing a committed entry would lose a write, so it fails an assertion. */
export function truncateEntries(log: Log, from: number, commit: number): void {
  assert(from > commit, () => `cannot truncate the log at ${from}, at or below the commit index ${commit}`);
  assert(
    from > log.compactionPoint.index,
    () => `cannot truncate the log at ${from}, at or below the compaction point ${log.compactionPoint.index}`,
  );
  log.entries.length = Math.max(0, from - log.compactionPoint.index - 1);
}

/** Returns the entries after `after`, up to and including `to`. */
export function entriesIn(log: Log, after: number, to: number): readonly Entry[] {
  assert(
    after >= log.compactionPoint.index,
    () => `entries after ${after} were requested, but the log begins after ${log.compactionPoint.index}`,
  );
  assert(to <= lastIndexOf(log), () => `entries up to ${to} were requested, but the log ends at ${lastIndexOf(log)}`);
  return log.entries.slice(after - log.compactionPoint.index, Math.max(after, to) - log.compactionPoint.index);
}

/** Returns the entries from `first` that fit into `maxBytes` of payload. The first entry is always included. */
export function entriesWithin(log: Log, first: number, maxBytes: number): readonly Entry[] {
  assert(
    first > log.compactionPoint.index,
    () => `entry ${first} was requested, but the log begins after ${log.compactionPoint.index}`,
  );
  const begin = first - log.compactionPoint.index - 1;
  let end = begin;
  let bytes = 0;
  for (let entry = log.entries[end]; entry !== undefined; entry = log.entries[end]) {
    bytes += entry.payload.length;
    if (bytes > maxBytes && end > begin) break;
    end++;
  }
  return log.entries.slice(begin, end);
}

/** Sums the payload sizes. Windows and quotas charge and release this same measure, so they cannot leak. */
export function payloadBytes(entries: readonly Entry[]): number {
  return entries.reduce((sum, entry) => sum + entry.payload.length, 0);
}

/** Returns the highest index up to `index` whose term is at most `term`. The search stops at the compaction point. */
export function lastAtOrBelow(log: Log, index: number, term: number): number {
  let at = Math.min(index, lastIndexOf(log));
  while (at > log.compactionPoint.index && (termAt(log, at) ?? 0) > term) at--;
  return at;
}

/** Whether the entries follow `prev` without a gap, with terms that never fall and never exceed `term`. */
export function areConsecutive(prev: Position, entries: readonly Entry[], term: number): boolean {
  let last = prev;
  for (const entry of entries) {
    if (entry.index !== last.index + 1 || entry.term < last.term) return false;
    last = entry;
  }
  return last.term <= term;
}

/** Returns the index of the first entry that the log lacks or has with another term, or the index after `entries`. */
export function firstUnknown(log: Log, prev: Position, entries: readonly Entry[]): number {
  const known = entries.find(
    (entry) => entry.index > log.compactionPoint.index && termAt(log, entry.index) !== entry.term,
  );
  return known?.index ?? prev.index + entries.length + 1;
}

/** Discards the entries up to and including `index`, which becomes the compaction point. */
export function compactLog(log: Log, index: number): void {
  if (index <= log.compactionPoint.index) return;
  const term = termAt(log, index);
  assert(term !== undefined, () => `cannot compact the log to ${index}: it ends at ${lastIndexOf(log)}`);
  log.entries.splice(0, index - log.compactionPoint.index);
  log.compactionPoint = { index, term };
}

/** Discards all entries and restarts the log after a snapshot's position. */
export function resetLog(log: Log, compactionPoint: Position): void {
  assert(
    compactionPoint.index > log.compactionPoint.index,
    () => `the snapshot at ${compactionPoint.index} is not after the compaction point ${log.compactionPoint.index}`,
  );
  log.entries = [];
  log.compactionPoint = { index: compactionPoint.index, term: compactionPoint.term };
}
