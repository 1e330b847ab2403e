/** Derives watch events from applied entries, and estimates their sizes. */
import type { EndedView, LeaseView } from '../../../base/api.js';
import { assert } from '../../../base/assert.js';
import { appended, NO_ITEMS } from '../../../base/collections/short-list.js';
import { nameOf } from '../../../base/domain.js';
import type { Domain } from '../../../base/ids.js';
import { CRASH_END } from '../../../base/lifeline.js';
import { type Revision, ZERO_REVISION } from '../../../base/revision.js';
import { utf8Length } from '../../../base/utf8.js';
import type { ChangeView } from '../../../base/watch.js';
import type { Command, Timestamped } from '../../lease/commands.js';
import { metadataFootprint } from '../../lease/footprint.js';
import { currentToken, finishedLease, queueOf } from '../../lease/lookup.js';
import { asPresented } from '../../lease/shares.js';
import { slotDomain } from '../../lease/slots.js';
import type { State } from '../../lease/state.js';
import type { Applied, Lease } from '../../lease/types.js';
import { leaseBytes, RECORD_BYTES } from '../reads/sizes.js';
import { leaseView } from '../reads/views.js';

/** The memory of one buffered change without its characters, in bytes: its row, an unused row, and string headers. */
const CHANGE_HEAP_BYTES = 240;

const NO_OPERATOR = { by: '', note: '' };

/** A change that is reported to watchers. */
export type Change =
  | { readonly type: 'granted'; readonly domain: Domain; readonly lease: LeaseView }
  | ({ readonly type: 'ended'; readonly domain: Domain; readonly token: Revision } & Omit<EndedView, 'lease'> &
      Timestamped)
  | { readonly type: 'queueChanged'; readonly domain: Domain; readonly queueLength: number };

/**
 * Returns the changes of the entry that was just applied: ended leases, then grants, then queue lengths. A shared
 * domain is granted before its first share and ends after its last, so a watcher of the domain alone sees one lease.
 */
export function changesOf(state: State, command: Command | undefined, applied: Applied): readonly Change[] {
  let changes: readonly Change[] = NO_ITEMS;
  let unshared: Map<Domain, Change> | undefined;
  const cause = command?.type === 'expire' && command.crashed ? CRASH_END : NO_OPERATOR;
  for (const { lease, reason } of applied.ended) {
    const { domain, token } = lease;
    const { by, note } = reason === 'force_released' ? operatorOf(state, lease) : cause;
    // Only this entry can have granted it again.
    const current = applied.granted.length === 0 ? ZERO_REVISION : currentToken(state, domain);
    const atUnixMs = command !== undefined && 'atUnixMs' in command ? command.atUnixMs : 0;
    const change = { type: 'ended', domain, token, reason, by, note, currentToken: current, atUnixMs } as const;
    changes = appended(changes, change);
    if (lease.sharedToken === undefined) continue;
    const name = nameOf(domain);
    const next = currentToken(state, name);
    if (next !== lease.sharedToken)
      (unshared ??= new Map()).set(name, { ...change, domain: name, token: lease.sharedToken, currentToken: next });
  }
  if (unshared !== undefined) changes = [...changes, ...unshared.values()];
  for (const lease of applied.granted) {
    if (lease.sharedToken === lease.token && lease.domain === slotDomain(nameOf(lease.domain), 0))
      changes = appended(changes, {
        type: 'granted',
        domain: nameOf(lease.domain),
        lease: leaseView(asPresented(lease)),
      });
    changes = appended(changes, { type: 'granted', domain: lease.domain, lease: leaseView(lease) });
  }
  if (applied.left.length === 0 && applied.queued === undefined) return changes;
  const names = new Set(applied.left.map(({ domain }) => domain));
  if (applied.queued !== undefined) names.add(applied.queued.domain);
  for (const domain of names) {
    changes = appended(changes, { type: 'queueChanged', domain, queueLength: queueOf(state, domain).length });
  }
  return changes;
}

function operatorOf(state: State, lease: Lease): Pick<EndedView, 'by' | 'note'> {
  const request = finishedLease(state, lease);
  assert(request !== undefined, () => `ended lease ${lease.token} of ${lease.domain} has no finished request`);
  return request;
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
      return { revision, type: 'granted', lease: change.lease };
    case 'ended': {
      const { type, domain, token, reason, by, note, currentToken: current, atUnixMs } = change;
      return { revision, type, ended: { lease: { domain, token }, reason, by, note, currentToken: current }, atUnixMs };
    }
    case 'queueChanged': {
      const { type, domain, queueLength } = change;
      return { revision, type, domain, queueLength };
    }
  }
}

/** The memory that a buffered change takes, in bytes. It may hold the last reference to a string, so strings count. */
export function footprintOf(change: Change): number {
  const bytes = CHANGE_HEAP_BYTES + change.domain.length;
  if (change.type === 'granted')
    return bytes + 2 * change.lease.holder.length + metadataFootprint(change.lease.metadata);
  return change.type === 'ended' ? bytes + 2 * (change.by.length + change.note.length) : bytes;
}
