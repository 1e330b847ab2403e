/** Applies committed entries. A leader then responds to the requests for which it proposed them in its current term. */
import { assert, violation } from '../../base/assert.js';
import { apply } from '../lease/apply.js';
import type { Applied } from '../lease/types.js';
import { entriesBetween, step } from '../raft/raft.js';
import type { Entry, SnapshotMeta } from '../raft/types.js';
import { followClusterRules } from './access/enforce.js';
import { audit } from './audit.js';
import { forgetCheckpoints, settleTimers, trackDeadlines } from './expiry/tracking.js';
import { settleCoolDowns } from './holds/cool-down.js';
import { trackHolds } from './holds/elapsed.js';
import { respondToEntry } from './leader/dispatch.js';
import { takePending } from './leader/propose.js';
import type { PendingEntry } from './leader/state.js';
import { becomeReady } from './leadership.js';
import { warnIfLimitsDiffer } from './limits.js';
import { newLeaderApplied } from './membership/leader-transfer.js';
import { revisionOf } from './revisions/mapping.js';
import { settleSchedules } from './schedules/tick.js';
import { entryApplied, resetSnapshotState } from './snapshot/save.js';
import { takeStaged } from './snapshot/transfer.js';
import { type Context, type Leadership, log } from './state.js';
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
  const { state, records } = takeStaged(context, meta);
  assert(meta.index > context.applied, () => `snapshot at ${meta.index} is not after applied index ${context.applied}`);
  const before = context.lease.limits;
  context.lease = state.lease;
  context.holds = state.holds;
  followClusterRules(context);
  forgetCheckpoints(context);
  warnIfLimitsDiffer(context, before);
  context.applied = meta.index;
  context.appliedTerm = meta.term;
  resetSnapshotState(context, meta);
  changesLost(context, context.lease.revision);
  step(context.raft, { type: 'applied', index: meta.index });
  log(context, 'info', 'installed a snapshot', { index: meta.index, records });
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
  context.meter?.applied(entry.index, applied, command);
  entryApplied(context, entry);
  if (command?.type === 'adoptAccess') followClusterRules(context);
  trackDeadlines(context, command, applied);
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
  if (pending !== undefined) {
    // Only the proposer measures an entry, so the cluster counts it once.
    context.meter?.committed(context.time.nowMs - pending.at, applied);
    countFreeing(leadership, pending.frees, -1);
  }
  const released = settleTimers(context, leadership, applied, pending);
  settleCoolDowns(context, leadership, applied);
  settleSchedules(context, leadership, applied, pending?.command);
  settleWaits(context, leadership, applied, index);
  if (pending !== undefined) {
    respondToEntry(context, leadership, pending, applied);
    pending.resume?.();
  }
  for (const resume of released) resume();
}
