/** Applies committed entries. A leader then responds to the requests for which it proposed them in its current term. */
import { assert, violation } from '../base/assert.js';
import { StringMap } from '../base/collections/string-map.js';
import { apply } from '../lease/apply.js';
import type { Applied } from '../lease/types.js';
import { entriesBetween, step } from '../raft/raft.js';
import type { Entry, SnapshotMeta } from '../raft/types.js';
import { audit } from './audit.js';
import { trackCheckpoints } from './expiry/checkpoint-deadlines.js';
import { deadlineOf, leaderTtl, startTimer, stopTimer } from './expiry/clock.js';
import { settleCoolDowns } from './expiry/cool-down.js';
import { trackHolds } from './expiry/holds.js';
import { becomeReady } from './leadership.js';
import { warnIfLimitsDiffer } from './limits.js';
import { newLeaderApplied } from './membership/leader-transfer.js';
import { respondToEntry } from './requests/dispatch.js';
import { revisionOf } from './revisions/mapping.js';
import { entryApplied, resetSnapshotState } from './snapshot/save.js';
import { type Context, type Leadership, log, type PendingEntry } from './state.js';
import { settleWaits } from './waiters/queue.js';
import { countFreeing } from './waiters/skip.js';
import { changesLost, noteChanges, revisionsSkipped } from './watch/delivery.js';

/** Applies all entries up to the commit index `index`. */
export function applyUpTo(context: Context, index: number): void {
  for (const entry of entriesBetween(context.raft, context.applied, index)) applyEntry(context, entry);
  assert(context.applied === index, () => `applied index ${context.applied} is not the commit index ${index}`);
  step(context.raft, { type: 'applied', index });
}

/** Replaces the state with the received snapshot. */
export function restore(context: Context, meta: SnapshotMeta): void {
  const { incoming } = context;
  assert(
    incoming?.state !== undefined && incoming.meta.index === meta.index && incoming.meta.term === meta.term,
    () => `no staged snapshot at ${meta.index}`,
  );
  assert(meta.index > context.applied, () => `snapshot at ${meta.index} is not after applied index ${context.applied}`);
  context.incoming = undefined;
  const before = context.lease.limits;
  context.lease = incoming.state;
  // The skipped entries may have cleared any of the checkpoints.
  context.checkpointDeadlines = new StringMap();
  context.holdStarts = undefined;
  warnIfLimitsDiffer(context, before);
  context.applied = meta.index;
  context.appliedTerm = meta.term;
  resetSnapshotState(context, meta);
  changesLost(context, context.lease.revision);
  step(context.raft, { type: 'applied', index: meta.index });
  log(context, 'info', 'installed a snapshot', { index: meta.index, records: incoming.records.length });
}

function applyEntry(context: Context, entry: Entry): void {
  if (entry.index !== context.applied + 1) throw violation`entry ${entry.index} follows applied ${context.applied}`;
  const { leadership } = context;
  const pending = takePending(leadership, entry);
  const command = entry.kind === 'command' ? (pending?.command ?? context.codec.decode(entry.payload)) : undefined;
  const revision = revisionOf(context, entry.index);
  const applied = apply(context.lease, { revision, term: entry.term }, command);
  context.applied = entry.index;
  context.appliedTerm = entry.term;
  context.meter?.applied(entry.index, applied);
  entryApplied(context, entry);
  trackCheckpoints(context, command, applied);
  trackHolds(context, command, applied);
  noteChanges(context, revision, command, applied);
  if (context.lease.revision > revision) revisionsSkipped(context, revision);
  if (applied.result.type === 'limitsChanged') warnIfLimitsDiffer(context, applied.result.before);
  newLeaderApplied(context, entry.term);
  if (leadership === undefined) return;
  if (leadership.ready !== undefined) afterApply(context, leadership, applied, pending, entry.index);
  else if (entry.term === leadership.term) {
    if (entry.kind !== 'noop') throw violation`the first entry of term ${entry.term} is a ${entry.kind}`;
    becomeReady(context, leadership);
  }
  audit(context, command, applied, revision);
}

function takePending(leadership: Leadership | undefined, entry: Entry): PendingEntry | undefined {
  const pending = leadership?.pending.get(entry.index);
  if (leadership === undefined || pending === undefined) return undefined;
  if (pending.term !== entry.term)
    throw violation`entry ${entry.index} of term ${entry.term} was proposed in term ${pending.term}`;
  leadership.pending.delete(entry.index);
  leadership.proposedFootprint -= pending.footprint;
  return pending;
}

/**
 * Updates the leader after an entry. The timers come first, so that responses see them. The entry's own request is
 * next, followed by the requests that waited for the outcome of an ended lease.
 */
function afterApply(
  context: Context,
  leadership: Leadership,
  applied: Applied,
  pending: PendingEntry | undefined,
  index: number,
): void {
  if (pending !== undefined) measure(context, leadership, applied, pending);
  if (pending !== undefined) countFreeing(leadership, pending.frees, -1);
  const released: (() => void)[] = [];
  for (const { lease } of applied.ended) {
    for (const resume of stopTimer(leadership.clock, lease.domain, lease.token)) released.push(resume);
  }
  // A waiter's TTL starts at the grant, because its call may have arrived long before.
  const { nowMs } = context.time;
  const from = applied.left.length > 0 ? nowMs : (pending?.request?.arrivedAt ?? nowMs);
  for (const lease of applied.granted) startTimer(leadership.clock, lease, from, leaderTtl(lease.ttlMs));
  settleCoolDowns(context, leadership, applied);
  settleWaits(context, leadership, applied, index);
  if (pending !== undefined) {
    const { command } = pending;
    if (command.type === 'expire' || command.type === 'checkpoint') leadership.leasesInFlight -= command.leases.length;
    if (leadership.leasesInFlight < 0) throw violation`the count of leases in flight is ${leadership.leasesInFlight}`;
    respondToEntry(context, leadership, pending, applied);
    pending.resume?.();
  }
  for (const resume of released) resume();
}

/** Only the proposer measures an entry, so the cluster counts it once. Must run before the ended timers are removed. */
function measure({ meter, time }: Context, { clock }: Leadership, applied: Applied, pending: PendingEntry): void {
  if (meter === undefined) return;
  meter.committed(time.nowMs - pending.at, applied);
  for (const { lease, reason } of applied.ended) {
    const deadline = reason === 'expired' ? deadlineOf(clock, lease) : undefined;
    if (deadline !== undefined) meter.expired(time.nowMs - deadline);
  }
}
