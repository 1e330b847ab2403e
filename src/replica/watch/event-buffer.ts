/** Derives watch events from applied entries and buffers the recent ones. */
import type { EndedView } from '../../base/api.js';
import { assert } from '../../base/assert.js';
import type { Domain } from '../../base/ids.js';
import { type Revision, ZERO_REVISION } from '../../base/revision.js';
import { utf8Length } from '../../base/utf8.js';
import type { ChangeView } from '../../base/watch.js';
import { at, createFifo, type Fifo, push, shift } from '../../lease/fifo.js';
import { bareFootprint } from '../../lease/footprint.js';
import { currentToken, finishedLease, queueOf } from '../../lease/lookup.js';
import type { State } from '../../lease/state.js';
import type { Applied, Lease } from '../../lease/types.js';
import { leaseBytes, RECORD_BYTES } from '../requests/sizes.js';
import { leaseView } from '../requests/views.js';

/** The heap of one revision's list of changes, and of one change without its strings, in bytes. */
const REVISION_HEAP_BYTES = 220;
const CHANGE_HEAP_BYTES = 160;

/** A change that is reported to watchers. */
export type Change =
  | { readonly type: 'granted'; readonly domain: Domain; readonly lease: Lease }
  | ({ readonly type: 'ended'; readonly domain: Domain; readonly token: Revision } & Omit<EndedView, 'lease'>)
  | { readonly type: 'queueChanged'; readonly domain: Domain; readonly queueLength: number };

/** All changes of one entry; at least one. */
export interface RevisionChanges {
  readonly revision: Revision;
  readonly changes: readonly Change[];
}

/**
 * A bounded buffer of recent changes, shared by all watchers of a node. All members apply the same entries, so every
 * node has the same changes in the same order, and a watch can resume at any node.
 */
export interface ChangeRing {
  /** Ascending by revision. Entries without visible changes are omitted. */
  readonly recent: Fifo<RevisionChanges>;
  /** The buffer is complete from this revision on. */
  oldest: Revision;
  /** The encoded size of `recent`, and the heap that it keeps alive, in bytes. */
  bytes: number;
  footprint: number;
}

/** Returns an empty ring that is complete from `oldest` on. */
export function createRing(oldest: Revision): ChangeRing {
  return { recent: createFifo(), oldest, bytes: 0, footprint: 0 };
}

/** Empties the ring after a snapshot replaced the state. It is then complete from `oldest` on. */
export function clearRing(ring: ChangeRing, oldest: Revision): void {
  while (shift(ring.recent) !== undefined);
  ring.oldest = oldest;
  ring.bytes = 0;
  ring.footprint = 0;
}

/** Returns the changes of the entry that was just applied: ended leases, then grants, then queue lengths. */
export function changesOf(state: State, applied: Applied): Change[] {
  const changes: Change[] = [];
  for (const { lease, reason } of applied.ended) {
    const { domain, token } = lease;
    const request = finishedLease(state, lease);
    assert(request !== undefined, () => `ended lease ${token} of ${domain} has no finished request`);
    const { by, note } = request;
    // Only this entry can have granted it again.
    const current = applied.granted.length === 0 ? ZERO_REVISION : currentToken(state, domain);
    changes.push({ type: 'ended', domain, token, reason, by, note, currentToken: current });
  }
  for (const lease of applied.granted) changes.push({ type: 'granted', domain: lease.domain, lease });
  if (applied.left.length === 0 && applied.queued === undefined) return changes;
  const names = new Set(applied.left.map(({ domain }) => domain));
  if (applied.queued !== undefined) names.add(applied.queued.domain);
  for (const domain of names) {
    changes.push({ type: 'queueChanged', domain, queueLength: queueOf(state, domain).length });
  }
  return changes;
}

/** Appends one revision and drops the oldest ones above the limits. The newest revision is kept, whatever its size. */
export function remember(ring: ChangeRing, of: RevisionChanges, maxBytes: number, maxFootprint: number): void {
  const { recent } = ring;
  assert(
    of.revision >= ring.oldest,
    () => `revision ${of.revision} is below the ring's oldest revision ${ring.oldest}`,
  );
  push(recent, of);
  ring.bytes += sizeOf(of);
  ring.footprint += footprintOf(of);
  while ((ring.bytes > maxBytes || ring.footprint > maxFootprint) && recent.length > 1) {
    const dropped = shift(recent);
    assert(dropped !== undefined, 'the ring is unexpectedly empty');
    ring.bytes -= sizeOf(dropped);
    ring.footprint -= footprintOf(dropped);
    ring.oldest = (dropped.revision + 1) as Revision;
  }
}

/** Returns the index in `recent` of the first revision at or after `revision`, or the length if there is none. */
export function positionOf({ recent }: ChangeRing, revision: Revision): number {
  let low = 0;
  let high = recent.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((at(recent, middle)?.revision ?? Infinity) < revision) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Returns an upper bound of a change's encoded size, so that messages stay below the size that clients accept. */
export function bytesOf(change: Change): number {
  switch (change.type) {
    case 'granted':
      return leaseBytes(change.lease);
    case 'ended':
      return RECORD_BYTES + change.domain.length + utf8Length(change.by) + utf8Length(change.note);
    case 'queueChanged':
      return RECORD_BYTES + change.domain.length;
  }
}

/** A change as clients see it. */
export function changeView(revision: Revision, change: Change): ChangeView {
  switch (change.type) {
    case 'granted':
      return { revision, type: 'granted', lease: leaseView(change.lease) };
    case 'ended': {
      const { type, domain, token, reason, by, note, currentToken: current } = change;
      return { revision, type, ended: { lease: { domain, token }, reason, by, note, currentToken: current } };
    }
    case 'queueChanged': {
      const { type, domain, queueLength } = change;
      return { revision, type, domain, queueLength };
    }
  }
}

function sizeOf({ changes }: RevisionChanges): number {
  return changes.reduce((sum, change) => sum + bytesOf(change), 0);
}

/** The ring may hold the last reference to a lease or a string, so it counts them in full. */
function footprintOf({ changes }: RevisionChanges): number {
  let bytes = REVISION_HEAP_BYTES;
  for (const change of changes) {
    bytes += CHANGE_HEAP_BYTES + change.domain.length;
    if (change.type === 'granted') bytes += bareFootprint(change.lease);
    else if (change.type === 'ended') bytes += 2 * (change.by.length + change.note.length);
  }
  return bytes;
}
