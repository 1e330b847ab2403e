/**
 * Decides when to save a snapshot and how much of the log to keep before it. A snapshot is the state at one applied
 * index. It is queued only after the log entries up to that index; otherwise a crash could leave it ahead of the log.
 * Entries truncated after a conflict do not count as queued, even if a write in flight still contains them.
 */
import { assert } from '../../base/assert.js';
import { LOG_KEEP_HEAP_BYTES } from '../../base/limits.js';
import { changedBytes, takeChanges } from '../../lease/records.js';
import { entryAt } from '../../raft/log.js';
import { step } from '../../raft/raft.js';
import type { Entry, SnapshotMeta } from '../../raft/types.js';
import { configurationAt, handedIndex } from '../../raft/view.js';
import { type Context, type CutState, log } from '../state.js';

/** The bytes counted for an entry in addition to its payload. */
const ENTRY_OVERHEAD = 32;
/** The heap that an entry takes beyond that: its object and the view of its payload. */
const ENTRY_HEAP_BYTES = 170;

/** Returns the snapshot state after startup or after an installed snapshot. */
export function createCuts(snapshotIndex: number, anchorIndex: number): CutState {
  return {
    durable: snapshotIndex,
    underWay: undefined,
    dirtySince: undefined,
    keepFrom: anchorIndex + 1,
    keptBytes: 0,
  };
}

/** Accounts for an applied entry. */
export function entryApplied(context: Context, entry: Entry): void {
  const { cuts } = context;
  cuts.dirtySince ??= context.time.nowMs;
  cuts.keptBytes += entry.payload.length + ENTRY_OVERHEAD;
}

/** Saves a snapshot if one is due. Must be called after this step's log writes are submitted. */
export function cutIfDue(context: Context): void {
  const { cuts, applied, options } = context;
  if (cuts.underWay !== undefined || cuts.dirtySince === undefined || applied > handedIndex(context.raft)) return;
  const aged = context.time.nowMs - cuts.dirtySince >= options.cutMs;
  if (!aged && changedBytes(context.lease) < options.cutBytes) return;
  const { configuration, index } = configurationAt(context.raft, applied);
  const meta: SnapshotMeta = { index: applied, term: context.appliedTerm, configuration, configurationIndex: index };
  advanceKeepFrom(context);
  cuts.dirtySince = undefined;
  cuts.underWay = { meta, keepFrom: cuts.keepFrom };
  context.out.push({ type: 'cut', cut: { meta, changes: takeChanges(context.lease), keepFrom: cuts.keepFrom } });
}

/** Handles a snapshot that became durable. Only now may it be sent to followers, and the log before it be compacted. */
export function cutWritten(context: Context, index: number): void {
  const { cuts, raft } = context;
  const { underWay } = cuts;
  // A snapshot from the leader may have replaced the state in the meantime. The completed write is then obsolete.
  if (underWay?.meta.index !== index) return;
  cuts.underWay = undefined;
  assert(index >= cuts.durable, () => `snapshot at ${index} is older than the durable one at ${cuts.durable}`);
  cuts.durable = index;
  step(raft, { type: 'snapshotTaken', meta: underWay.meta });
  if (underWay.keepFrom > raft.log.anchor.index + 1) step(raft, { type: 'compact', index: underWay.keepFrom - 1 });
}

/** Resets the snapshot state after a received snapshot replaced the state and the log. */
export function resetCuts(context: Context, meta: SnapshotMeta): void {
  Object.assign(context.cuts, createCuts(meta.index, meta.index));
}

/**
 * Advances the first kept index while the log from there to `applied` exceeds its limit. Entries after a snapshot that
 * is being sent, or was just sent, are kept; the follower would otherwise need one snapshot after another. If those
 * entries exceed a separate limit, the transfer is aborted instead.
 */
function advanceKeepFrom(context: Context): void {
  const { cuts, options, outgoing, applied } = context;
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
    cuts.keepFrom <= applied &&
    cuts.keepFrom < needed
  ) {
    const entry = entryAt(context.raft.log, cuts.keepFrom);
    assert(entry !== undefined, () => `kept entry ${cuts.keepFrom} is missing from the log`);
    cuts.keptBytes -= entry.payload.length + ENTRY_OVERHEAD;
    cuts.keepFrom = entry.index + 1;
  }
}

/** Whether the kept log exceeds `maxBytes` on disk or `maxHeapBytes` in memory. */
function keepsMoreThan({ cuts, applied }: Context, maxBytes: number, maxHeapBytes: number): boolean {
  const entries = applied - cuts.keepFrom + 1;
  return cuts.keptBytes > maxBytes || cuts.keptBytes + entries * ENTRY_HEAP_BYTES > maxHeapBytes;
}
