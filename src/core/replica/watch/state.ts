/** The state of a node's watchers. Events are stored once, in the ring, so a slow watcher needs no extra memory. */
import { assert } from '../../../base/assert.js';
import type { Revision } from '../../../base/revision.js';
import type { WatchId, WatchLimits } from '../types.js';
import { ChangeRing } from './ring.js';

/** One active watch. */
export interface Watcher {
  readonly id: WatchId;
  readonly prefix: string;
  /** The first revision that may have undelivered events. It may be above the applied revision. */
  from: Revision;
  /** The number of changes of revision `from` that were already processed. */
  skip: number;
  /** True if the ring may have events for it from `from` on. Otherwise it has all events up to the applied revision. */
  behind: boolean;
  /** The next message may be sent. */
  ready: boolean;
  /** The time at which the last message was sent; -Infinity before the first. */
  sentAt: number;
  readonly since: number;
}

/** The watches of one node. */
export interface WatchState {
  readonly ring: ChangeRing;
  /** The ranges of revisions that the most recent Advances skipped, oldest first. */
  readonly gaps: { readonly first: Revision; readonly last: Revision }[];
  readonly watchers: Map<WatchId, Watcher>;
  /**
   * The principal of each accepted stream that is still open. A watch that has ended counts until its stream closes.
   */
  readonly streams: Map<WatchId, string>;
  readonly principals: Map<string, number>;
  readonly byPrefix: Map<string, Set<Watcher>>;
  /** The number of watched prefixes of each length. */
  readonly prefixLengths: Map<number, number>;
  /** The watchers that are behind and ready, in round-robin order. */
  readonly due: Set<Watcher>;
  /** The time since which this node has known no leader. */
  leaderlessSince: number | undefined;
}

/** Returns the state without watchers. The ring starts at the revision after `applied`. */
export function createState(applied: Revision, { batchBytes, messageBytes }: WatchLimits): WatchState {
  // A split revision is sent in messages of its own. This limit ensures that the current batch is empty at that point.
  assert(
    batchBytes <= messageBytes,
    () => `a batch of ${batchBytes} bytes does not fit into a message of ${messageBytes}`,
  );
  return {
    ring: new ChangeRing(next(applied)),
    gaps: [],
    watchers: new Map(),
    streams: new Map(),
    principals: new Map(),
    byPrefix: new Map(),
    prefixLengths: new Map(),
    due: new Set(),
    leaderlessSince: undefined,
  };
}

/** Returns the revision after `revision`. */
export function next(revision: Revision): Revision {
  return (revision + 1) as Revision;
}

/** Ends a watch. Its stream counts against the quota until it is closed. */
export function dropWatcher(watch: WatchState, watcher: Watcher): void {
  const { id, prefix } = watcher;
  watch.watchers.delete(id);
  watch.due.delete(watcher);
  const same = watch.byPrefix.get(prefix);
  same?.delete(watcher);
  if (same?.size !== 0) return;
  watch.byPrefix.delete(prefix);
  const lengths = (watch.prefixLengths.get(prefix.length) ?? 0) - 1;
  if (lengths > 0) watch.prefixLengths.set(prefix.length, lengths);
  else watch.prefixLengths.delete(prefix.length);
}

/** Registers a watcher for delivery. */
export function addWatcher({ watchers, due, byPrefix, prefixLengths }: WatchState, watcher: Watcher): void {
  const { id, prefix } = watcher;
  watchers.set(id, watcher);
  if (watcher.behind) due.add(watcher);
  const same = byPrefix.get(prefix);
  if (same !== undefined) {
    same.add(watcher);
    return;
  }
  byPrefix.set(prefix, new Set([watcher]));
  prefixLengths.set(prefix.length, (prefixLengths.get(prefix.length) ?? 0) + 1);
}
