/**
 * The recent changes of the state, once for all watchers of a node: which entries changed what that can be seen, newest
 * last, as many as fit. Everybody applies the same entries, so every node has the same changes in the same order.
 */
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

/** What an entry changed that a watcher is told. */
export type Change =
  | { readonly type: 'granted'; readonly domain: Domain; readonly lease: Lease }
  | ({ readonly type: 'ended'; readonly domain: Domain; readonly token: Revision } & Omit<EndedView, 'lease'>)
  | { readonly type: 'queueChanged'; readonly domain: Domain; readonly queueLength: number };

/** All changes of one entry; at least one. */
export interface RevisionChanges {
  readonly revision: Revision;
  readonly changes: readonly Change[];
}

/** See the head of the file. */
export interface ChangeRing {
  /** By revision; entries that changed nothing are left out. */
  readonly recent: Fifo<RevisionChanges>;
  /** From this revision on nothing is missing. */
  oldest: Revision;
  /** The encoded size of `recent`, and the heap that it keeps alive, in bytes. */
  bytes: number;
  footprint: number;
}

/** Nothing is known of what was before `oldest`. */
export function createRing(oldest: Revision): ChangeRing {
  return { recent: createFifo(), oldest, bytes: 0, footprint: 0 };
}

/** Everything before `oldest` is unknown: the state was replaced. */
export function clearRing(ring: ChangeRing, oldest: Revision): void {
  while (shift(ring.recent) !== undefined);
  ring.oldest = oldest;
  ring.bytes = 0;
  ring.footprint = 0;
}

/** What the entry that was just applied to `state` changed: ends first, then grants, then queues. */
export function changesOf(state: State, applied: Applied): Change[] {
  const changes: Change[] = [];
  for (const { lease, reason } of applied.ended) {
    const { domain, token } = lease;
    const request = finishedLease(state, lease);
    assert(request !== undefined, () => `the end of lease ${token} of ${domain} is not remembered`);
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

/** Adds the changes of the newest revision and drops the oldest ones for it; the newest are kept whatever they take. */
export function remember(ring: ChangeRing, of: RevisionChanges, maxBytes: number, maxFootprint: number): void {
  const { recent } = ring;
  assert(of.revision >= ring.oldest, () => `changes of ${of.revision} are older than the kept ${ring.oldest}`);
  push(recent, of);
  ring.bytes += sizeOf(of);
  ring.footprint += footprintOf(of);
  while ((ring.bytes > maxBytes || ring.footprint > maxFootprint) && recent.length > 1) {
    const dropped = shift(recent);
    assert(dropped !== undefined, 'a ring of several has an oldest');
    ring.bytes -= sizeOf(dropped);
    ring.footprint -= footprintOf(dropped);
    ring.oldest = (dropped.revision + 1) as Revision;
  }
}

/** Where the first revision at or behind `revision` is in `recent`; its length when there is none. */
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

/** How many bytes a change takes: no fewer than on the wire, where a message must stay below what a client accepts. */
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

/** The history may be the last owner of a lease or a string, so it counts them in full. */
function footprintOf({ changes }: RevisionChanges): number {
  let bytes = REVISION_HEAP_BYTES;
  for (const change of changes) {
    bytes += CHANGE_HEAP_BYTES + change.domain.length;
    if (change.type === 'granted') bytes += bareFootprint(change.lease);
    else if (change.type === 'ended') bytes += 2 * (change.by.length + change.note.length);
  }
  return bytes;
}
