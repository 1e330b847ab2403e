/**
 * Delivers events to watchers, once each and in order. A partly delivered revision is never reported as complete. A
 * watcher that is up to date costs only a prefix lookup. A lagging watcher reads a bounded part of the ring in each
 * turn, so it does not delay the others. If the ring has dropped events that it needs, it gets `compacted`.
 */
import type { Header } from '../../../base/api.js';
import { assert } from '../../../base/assert.js';
import { WATCH_HISTORY_HEAP_BYTES } from '../../../base/limits.js';
import type { Revision } from '../../../base/revision.js';
import type { ChangeView, WatchUpdate } from '../../../base/watch.js';
import type { Command } from '../../lease/commands.js';
import type { Applied } from '../../lease/types.js';
import { type Context, headerAt } from '../state.js';
import { changesOf } from './changes.js';
import type { ChangeRing } from './ring.js';
import { next, type Watcher, type WatchState } from './state.js';
import { sendMessage } from './subscriptions.js';

/** The revisions that one watcher reads in a turn, and that all watchers together read in a step. */
const READ_A_TURN = 2_000;
const READ_A_STEP = 20_000;
/** The number of gaps that a node remembers. Each leader change leaves one. */
const MAX_GAPS = 100;

/** The result of one watcher's turn. */
interface Turn {
  /** The watcher, at its new position. */
  readonly watcher: Watcher;
  /** The number of revisions read. */
  readonly cost: number;
  readonly header: Header;
  /** Undefined if no event matched. */
  readonly update: WatchUpdate | undefined;
}

/** Adds the events of the entry at `revision` to the ring, and wakes the watchers whose prefixes match. */
export function noteChanges(
  context: Context,
  revision: Revision,
  command: Command | undefined,
  applied: Applied,
): void {
  const { watch, lease, options } = context;
  const changes = changesOf(lease, command, applied);
  if (changes.length === 0) return;
  const maxFootprint = Math.min(WATCH_HISTORY_HEAP_BYTES, options.memoryQuotaBytes);
  watch.ring.append(revision, changes, options.watch.ringBytes, maxFootprint);
  if (watch.watchers.size === 0) return;
  for (const { domain } of changes) {
    for (const length of watch.prefixLengths.keys()) {
      if (length > domain.length) continue;
      for (const watcher of watch.byPrefix.get(domain.slice(0, length)) ?? []) wake(watch, watcher, revision);
    }
  }
}

/** Handles an installed snapshot at `revision`. The events up to it are unknown, so watchers that need them end. */
export function changesLost({ watch }: Context, revision: Revision): void {
  watch.ring.clear(next(revision));
  for (const watcher of watch.watchers.values()) {
    // A watcher that starts after the snapshot has missed nothing.
    if (!watcher.behind && watcher.from <= revision) setBehind(watch, watcher);
  }
}

/** Handles an Advance that skipped the revisions from `first` up to the applied one, exclusive. */
export function revisionsSkipped(context: Context, first: Revision): void {
  const { watch } = context;
  watch.gaps.push({ first, last: (context.lease.revision - 1) as Revision });
  const dropped = watch.gaps.length > MAX_GAPS ? watch.gaps.shift() : undefined;
  // The oldest gap grows to cover the dropped one, so a watcher that resumes from there must still start over.
  const [oldest] = watch.gaps;
  if (dropped !== undefined && oldest !== undefined) watch.gaps[0] = { first: dropped.first, last: oldest.last };
  for (const watcher of watch.watchers.values()) {
    if (!watcher.behind && watcher.from > first && watcher.from < context.lease.revision) setBehind(watch, watcher);
  }
}

/**
 * Returns the lowest revision from which the watcher can continue. A watcher whose last revision lies in a gap has seen
 * entries that a rollback erased. Its view is wrong, so it must start over like one whose events were dropped.
 */
function oldestFor({ ring, gaps }: WatchState, { from }: Watcher): Revision {
  const gap = gaps.find(({ first, last }) => from > first && from <= last);
  return gap !== undefined && gap.last >= ring.oldest ? next(gap.last) : ring.oldest;
}

/** Sends pending events to the watchers that are ready. Called at the end of each step. */
export function deliverChanges(context: Context): void {
  const { due } = context.watch;
  if (due.size === 0) return;
  let left = READ_A_STEP;
  const turns = new Map<string, Turn>();
  for (const watcher of [...due]) {
    if (left <= 0) return;
    due.delete(watcher);
    left -= deliver(context, watcher, turns);
    // A watcher that is still behind goes to the back of the line.
    if (watcher.behind && watcher.ready && context.watch.watchers.has(watcher.id)) due.add(watcher);
  }
}

/** Marks an up-to-date watcher as behind, because an event at `revision` matches its prefix. */
function wake(watch: WatchState, watcher: Watcher, revision: Revision): void {
  if (watcher.behind || watcher.from > revision) return;
  watcher.from = revision;
  setBehind(watch, watcher);
}

function setBehind(watch: WatchState, watcher: Watcher): void {
  watcher.behind = true;
  if (watcher.ready) watch.due.add(watcher);
}

/**
 * Sends a watcher its next events, and returns the cost. Watchers with the same prefix and position share one of the
 * step's `turns`, and so one message.
 */
function deliver(context: Context, watcher: Watcher, turns: Map<string, Turn>): number {
  assert(watcher.behind && watcher.ready, () => `watch ${watcher.id} is not due for delivery`);
  const key = `${watcher.from} ${watcher.skip} ${watcher.prefix}`;
  const turn = turns.get(key) ?? readEvents(context, watcher);
  turns.set(key, turn);
  watcher.from = turn.watcher.from;
  watcher.skip = turn.watcher.skip;
  watcher.behind = turn.watcher.behind;
  if (turn.update !== undefined) sendMessage(context, watcher, turn.header, turn.update);
  return turn.cost;
}

/** Reads the matching events from the watcher's position, and advances it. */
function readEvents(context: Context, watcher: Watcher): Turn {
  const { watch, options } = context;
  const { ring } = watch;
  const oldest = oldestFor(watch, watcher);
  if (watcher.from < oldest) {
    return {
      watcher,
      cost: 1,
      header: headerAt(context, context.lease.revision),
      update: { type: 'compacted', oldest },
    };
  }
  const { batchBytes, messageBytes } = options.watch;
  let events: ChangeView[] = [];
  let bytes = 0;
  let read = 0;
  for (let start = ring.positionOf(watcher.from); read < READ_A_TURN; read++) {
    if (start === ring.end) {
      watcher.behind = false;
      break;
    }
    const revision = ring.revisionAt(start);
    const end = ring.endOfRevision(start);
    const found = matching(ring, revision === watcher.from ? start + watcher.skip : start, end, watcher.prefix);
    if (bytes > 0 && bytes + found.bytes > batchBytes) break;
    if (found.bytes > messageBytes) {
      events = readPart(context, watcher, start, found.positions);
      break;
    }
    for (const position of found.positions) events.push(ring.viewAt(position));
    bytes += found.bytes;
    watcher.from = next(revision);
    watcher.skip = 0;
    start = end;
  }
  const complete = watcher.behind ? ((watcher.from - 1) as Revision) : context.lease.revision;
  return {
    watcher,
    cost: read + 1,
    header: headerAt(context, complete),
    update: events.length > 0 ? { type: 'events', events } : undefined,
  };
}

/**
 * Reads the first of `positions`, which belong to the revision that begins at `start` and exceed one message. The watcher
 * stays at this revision, so the header names the previous one.
 */
function readPart(context: Context, watcher: Watcher, start: number, positions: readonly number[]): ChangeView[] {
  const { ring } = context.watch;
  const revision = ring.revisionAt(start);
  const events: ChangeView[] = [];
  let bytes = 0;
  for (const position of positions) {
    bytes += ring.bytesAt(position);
    if (events.length > 0 && bytes > context.options.watch.messageBytes) break;
    events.push(ring.viewAt(position));
  }
  const unsent = positions[events.length];
  assert(unsent !== undefined, () => `revision ${revision} was split although it fits into one message`);
  watcher.from = revision;
  watcher.skip = unsent - start;
  return events;
}

/** Returns the positions from `start` to `end - 1` whose changes match `prefix`, and their size in bytes. */
function matching(
  ring: ChangeRing,
  start: number,
  end: number,
  prefix: string,
): { positions: number[]; bytes: number } {
  const positions: number[] = [];
  let bytes = 0;
  for (let position = start; position < end; position++) {
    if (!ring.domainAt(position).startsWith(prefix)) continue;
    positions.push(position);
    bytes += ring.bytesAt(position);
  }
  return { positions, bytes };
}
