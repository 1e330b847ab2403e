/**
 * Decides when to save a snapshot and how much of the log to keep before it. A snapshot is the state at one applied
 * index. It is queued only after the log entries up to that index; otherwise a crash could leave it ahead of the log.
 * Entries truncated after a conflict do not count as queued, even if a write in flight still contains them.
 */
import { assert } from '../../../base/assert.js';
import { LOG_KEEP_HEAP_BYTES } from '../../../base/limits.js';
import { changedBytes, takeChanges } from '../../lease/records.js';
import { entryAt } from '../../raft/log.js';
import { step } from '../../raft/raft.js';
import type { Entry, SnapshotMeta } from '../../raft/types.js';
import { configurationAt, submittedIndex } from '../../raft/view.js';
import { writesSlowly } from '../health/watchdog.js';
import { type Context, log } from '../state.js';
import { createState, keptBytesOf } from './state.js';

/** The heap that an entry takes beyond its kept bytes: its object and the view of its payload. */
const ENTRY_HEAP_BYTES = 170;

/** A slow disk saves this many times less often. Otherwise every write of the log would wait for a snapshot's sync. */
const SLOW_DISK_FACTOR = 30;

/** Returns for how long a change may stay in the log alone. */
export function maxUnsavedMs(context: Context): number {
  const { options } = context;
  const isSlow = writesSlowly(context);
  return options.snapshotAfterMs * (isSlow ? SLOW_DISK_FACTOR : 1);
}

/** Accounts for an applied entry. */
export function entryApplied(context: Context, entry: Entry): void {
  const { snapshot } = context;
  snapshot.dirtySince ??= context.time.nowMs;
  snapshot.keptBytes += keptBytesOf(entry);
}

/** Saves a snapshot if one is due. Must be called after this step's log writes are submitted. */
export function saveSnapshotIfDue(context: Context): void {
  const { snapshot, options } = context;
  if (snapshot.dirtySince === undefined || !canSave(context)) return;
  const aged = context.time.nowMs - snapshot.dirtySince >= maxUnsavedMs(context);
  if (aged || changedBytes(context.lease) >= options.snapshotAfterBytes) save(context);
}

/** Makes any unsaved changes due now. */
export function hastenSnapshot({ snapshot }: Context): void {
  if (snapshot.dirtySince !== undefined && snapshot.inFlight === undefined) snapshot.dirtySince = -Infinity;
}

/** Saves a snapshot even if nothing has changed. Returns false if it cannot, or if the leader is sending one. */
export function saveSnapshotNow(context: Context): boolean {
  if (!canSave(context) || context.snapshot.incoming !== undefined) return false;
  save(context);
  return true;
}

/** Returns the size of the applied entries that the log keeps, in bytes. */
export function keptLogBytes({ snapshot }: Context): number {
  return snapshot.keptBytes;
}

function canSave({ snapshot, applied, raft }: Context): boolean {
  return snapshot.inFlight === undefined && applied <= submittedIndex(raft);
}

function save(context: Context): void {
  const { snapshot, applied } = context;
  const { configuration, index } = configurationAt(context.raft, applied);
  const meta: SnapshotMeta = { index: applied, term: context.appliedTerm, configuration, configurationIndex: index };
  advanceKeepFrom(context);
  snapshot.dirtySince = undefined;
  snapshot.inFlight = { meta, keepFrom: snapshot.keepFrom };
  context.out.push({
    type: 'saveSnapshot',
    snapshot: { meta, changes: takeChanges(context.lease), keepFrom: snapshot.keepFrom },
  });
}

/** Whether a snapshot is being written. */
export function isSaving({ snapshot }: Context): boolean {
  return snapshot.inFlight !== undefined;
}

/** Handles a snapshot that became durable. Only now may it be sent to followers, and the log before it be compacted. */
export function snapshotWritten(context: Context, index: number): void {
  const { snapshot, raft } = context;
  const { inFlight } = snapshot;
  // A snapshot from the leader may have replaced the state in the meantime. The completed write is then obsolete.
  if (inFlight?.meta.index !== index) return;
  snapshot.inFlight = undefined;
  assert(index >= snapshot.durable, () => `snapshot at ${index} is older than the durable one at ${snapshot.durable}`);
  snapshot.durable = index;
  step(raft, { type: 'snapshotTaken', meta: inFlight.meta });
  if (inFlight.keepFrom > raft.log.compactionPoint.index + 1)
    step(raft, { type: 'compact', index: inFlight.keepFrom - 1 });
}

/** Resets the snapshot state after a received snapshot replaced the state and the log. */
export function resetSnapshotState(context: Context, meta: SnapshotMeta): void {
  Object.assign(context.snapshot, createState(meta.index, meta.index, []), { outgoing: context.snapshot.outgoing });
}

/**
 * Advances the first kept index while the log from there to `applied` exceeds its limit. Entries after a snapshot that
 * is being sent, or was just sent, are kept; the follower would otherwise need one snapshot after another. If those
 * entries exceed a separate limit, the transfer is aborted instead.
 */
function advanceKeepFrom(context: Context): void {
  const { snapshot, options, applied } = context;
  const { outgoing } = snapshot;
  let needed = Infinity;
  for (const [key, { index, keepUntil }] of outgoing) {
    if (keepUntil !== undefined && keepUntil <= context.time.nowMs) outgoing.delete(key);
    else needed = Math.min(needed, index + 1);
  }
  if (needed <= applied && keepsMoreThan(context, options.logKeepTransferBytes, options.memoryQuotaBytes)) {
    for (const { to, index, keepUntil } of outgoing.values()) {
      if (keepUntil !== undefined) continue;
      log(context, 'warn', 'ended a snapshot transfer that kept too much log', {
        to: to.node,
        limit: Math.min(options.logKeepTransferBytes, options.memoryQuotaBytes),
      });
      context.out.push({ type: 'abortSnapshot', to });
      // The transport does not report an aborted transfer. The Raft core retries when the follower next responds.
      step(context.raft, { type: 'snapshotSent', to, index, ok: false });
    }
    outgoing.clear();
    needed = Infinity;
  }
  const maxHeapBytes = Math.min(LOG_KEEP_HEAP_BYTES, options.memoryQuotaBytes);
  while (
    keepsMoreThan(context, options.logKeepBytes, maxHeapBytes) &&
    snapshot.keepFrom <= applied &&
    snapshot.keepFrom < needed
  ) {
    const entry = entryAt(context.raft.log, snapshot.keepFrom);
    assert(entry !== undefined, () => `kept entry ${snapshot.keepFrom} is missing from the log`);
    snapshot.keptBytes -= keptBytesOf(entry);
    snapshot.keepFrom = entry.index + 1;
  }
}

/** Whether the kept log exceeds `maxBytes` on disk or `maxHeapBytes` in memory. */
function keepsMoreThan({ snapshot, applied }: Context, maxBytes: number, maxHeapBytes: number): boolean {
  const entries = applied - snapshot.keepFrom + 1;
  return snapshot.keptBytes > maxBytes || snapshot.keptBytes + entries * ENTRY_HEAP_BYTES > maxHeapBytes;
}
