import { assert } from '../../base/assert.js';
import { raiseCommit } from './commit.js';
import { adopt } from './configuration.js';
import { appendEntry, areConsecutive, firstUnknown, lastAtOrBelow, lastIndexOf, termAt } from './log.js';
import { truncateLog, installSnapshot, isInstalling, sendWhenDurable, sendWhenTermDurable } from './persist.js';
import { hearLeader } from './role.js';
import { checkAcknowledged, checkCommitted } from './rollback.js';
import { emit, type Raft } from './state.js';
import type { Append, AppendReply, Heartbeat, HeartbeatReply, InstallSnapshot, Position } from './types.js';

/**
 * Appends the entries if the log contains `prev` (Raft paper §5.3). The follower acknowledges and commits only up to
 * the last index that this message matched, because later entries may come from another leader.
 */
export function onAppend(raft: Raft, message: Append): void {
  hearLeader(raft, message.from);
  const { prev, entries } = message;
  if (!areConsecutive(prev, entries, message.term)) return;
  // Two logs that agree at one index agree up to it, so the last committed position in the message is enough.
  const committed = Math.min(entries.length, raft.commit - prev.index);
  checkCommitted(raft, message.from, (committed > 0 ? entries[committed - 1] : undefined) ?? prev);
  const hint = conflictHint(raft, prev);
  if (hint !== undefined) {
    // A conflict waits for the disk like an acknowledgement. Otherwise the leader could see `durable` fall.
    sendWhenDurable(raft, appendReply(raft, message, { type: 'conflict', hint }));
    return;
  }
  raft.matched = true;
  const first = firstUnknown(raft.log, prev, entries);
  const newEntries = entries.slice(first - prev.index - 1);
  // Only a real conflict truncates the log. A late duplicate must not remove entries that were acknowledged since.
  if (newEntries.length > 0 && first <= lastIndexOf(raft.log)) truncateLog(raft, first);
  for (const entry of newEntries) {
    appendEntry(raft.log, entry);
    adopt(raft.configurations, entry);
  }
  const matched = prev.index + entries.length;
  raiseCommit(raft, Math.min(message.commit, matched));
  sendWhenDurable(raft, appendReply(raft, message, { type: 'matched', index: matched }));
}

/**
 * Returns the position at which the leader should retry, or undefined if the log contains `prev`. Entries before the
 * compaction point are committed, so they always match.
 */
function conflictHint(raft: Raft, prev: Position): Position | undefined {
  const { log, commit } = raft;
  if (prev.index < log.compactionPoint.index || termAt(log, prev.index) === prev.term) return undefined;
  const index = Math.max(commit, lastAtOrBelow(log, prev.index, prev.term));
  return { index, term: termAt(log, index) ?? 0 };
}

/**
 * Handles a heartbeat. The leader caps `commit` at this follower's match index. The reply waits only for the term to be
 * durable, so ReadIndex rounds do not wait for log writes.
 */
export function onHeartbeat(raft: Raft, message: Heartbeat): void {
  hearLeader(raft, message.from);
  raft.challenge.isLeaderStuck = message.stuck === true;
  checkAcknowledged(raft, message);
  raiseCommit(raft, message.commit);
  sendWhenTermDurable(raft, heartbeatReply(raft, message, message.round));
}

/**
 * Installs or rejects a fully staged snapshot. A snapshot that the log already covers is not installed, because that
 * would discard later entries that this node has acknowledged.
 */
export function onInstallSnapshot(raft: Raft, message: InstallSnapshot): void {
  hearLeader(raft, message.from);
  const { meta } = message;
  checkCommitted(raft, message.from, meta);
  if (meta.index > raft.commit && isInstalling(raft)) {
    emit(raft, { type: 'snapshotRejected', meta });
    return;
  }
  raft.matched = true;
  if (meta.index <= raft.commit || termAt(raft.log, meta.index) === meta.term) {
    raiseCommit(raft, meta.index);
    emit(raft, { type: 'snapshotRejected', meta });
    sendWhenDurable(raft, appendReply(raft, message, { type: 'matched', index: raft.commit }));
    return;
  }
  installSnapshot(raft, meta);
  raft.commit = meta.index;
  raft.applied = meta.index;
  emit(raft, { type: 'restored', meta });
  sendWhenDurable(raft, appendReply(raft, message, { type: 'matched', index: meta.index }));
}

/**
 * Replies to a leader of an older term with the current term, which makes it step down. Without this reply, a member
 * with a higher term could never rejoin, because leader stickiness rejects its pre-votes.
 */
export function replyToStaleLeader(raft: Raft, message: Append | Heartbeat | InstallSnapshot): void {
  assert(message.term < raft.hard.term, () => `a message of term ${message.term} is not from an older term`);
  if (message.type === 'heartbeat') {
    sendWhenTermDurable(raft, heartbeatReply(raft, message, 0));
    return;
  }
  if (message.type === 'installSnapshot') emit(raft, { type: 'snapshotRejected', meta: message.meta });
  const hint = { index: raft.commit, term: termAt(raft.log, raft.commit) ?? 0 };
  sendWhenTermDurable(raft, appendReply(raft, message, { type: 'conflict', hint }));
}

function appendReply(raft: Raft, to: Append | InstallSnapshot, result: AppendReply['result']): AppendReply {
  return {
    type: 'appendReply',
    from: raft.options.self,
    to: to.from,
    term: raft.hard.term,
    request: to.request,
    result,
    durable: raft.persistence.stable,
    diskLow: raft.diskLow,
  };
}

function heartbeatReply(raft: Raft, { from: to }: Heartbeat, round: number): HeartbeatReply {
  return { type: 'heartbeatReply', from: raft.options.self, to, term: raft.hard.term, round, diskLow: raft.diskLow };
}
