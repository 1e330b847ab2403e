import { assert } from '../../base/assert.js';
import { advanceCommit } from './commit.js';
import { noteAppendReply, noteHeartbeatReply } from './evidence.js';
import { entriesWithin, entryAt, lastAtOrBelow, lastIndexOf, payloadBytes, termAt } from './log.js';
import { keyOf } from './member.js';
import { becomeProbe, becomeReplicate, becomeSnapshot, type Peer, raiseMatch, windowLeft } from './progress.js';
import { countRound } from './read-index.js';
import { emit, type LeaderState, type Raft, send } from './state.js';
import type { AppendReply, HeartbeatReply, Member, Position } from './types.js';

/** Sends each follower the appends that its replication state allows. */
export function flushAppends(raft: Raft, leader: LeaderState): void {
  for (const peer of leader.peers.values()) replicateTo(raft, peer);
}

/** Makes sure that each follower soon gets an append, even if it lacks nothing. */
export function repeatCommit(leader: LeaderState): void {
  for (const peer of leader.peers.values()) peer.sentCommit = -1;
}

function replicateTo(raft: Raft, peer: Peer): void {
  const { flow } = peer;
  const last = lastIndexOf(raft.log);
  switch (flow.type) {
    case 'snapshot':
      return;
    case 'probe':
      // The first copy of the entries may still be on its way, and further ones would flood a slow link.
      if (!flow.waiting) sendAppend(raft, peer, flow.request === 0 ? raft.options.maxAppendBytes : 0);
      return;
    case 'replicate':
      if (peer.deferred) return;
      for (let left = windowLeft(flow, raft.options); left > 0 && peer.next <= last;) {
        // An append always carries at least one entry. An entry that exceeds the window waits until it is empty.
        const bytes = entryAt(raft.log, peer.next)?.payload.length ?? 0;
        if (flow.inflight.length > 0 && bytes > left) break;
        sendAppend(raft, peer, Math.min(left, raft.options.maxAppendBytes));
        left = peer.flow === flow ? windowLeft(flow, raft.options) : 0;
      }
      if (peer.flow !== flow || !lacksOnlyCommit(raft, peer)) return;
      // The next entries usually follow at once and carry the commit index, so an empty append waits for a tick.
      if (peer.sentAt < raft.ticks || raft.options.immediateCommit === true) sendAppend(raft, peer, 0);
  }
}

/** Whether the follower has been sent every entry, but not the latest commit index. */
export function lacksOnlyCommit(raft: Raft, peer: Peer): boolean {
  return peer.flow.type === 'replicate' && peer.next > lastIndexOf(raft.log) && peer.sentCommit < raft.commit;
}

/** Sends entries from `next`, or none if `maxBytes` is 0. Sends a snapshot if the previous entry is compacted. */
function sendAppend(raft: Raft, peer: Peer, maxBytes: number): void {
  const { log, commit } = raft;
  const last = lastIndexOf(log);
  assert(peer.next <= last + 1, () => `next ${peer.next} of ${peer.key} is beyond the end of the log ${last}`);
  const prev = peer.next - 1;
  const prevTerm = termAt(log, prev);
  if (prevTerm === undefined) {
    sendSnapshot(raft, peer);
    return;
  }
  const entries = maxBytes > 0 && peer.next <= last ? entriesWithin(log, peer.next, maxBytes) : [];
  const request = ++peer.request;
  peer.sentCommit = commit;
  peer.sentAt = raft.ticks;
  if (peer.flow.type === 'probe') {
    peer.flow = { type: 'probe', request, waiting: true, sentAt: raft.ticks };
  } else if (peer.flow.type === 'replicate' && entries.length > 0) {
    const bytes = payloadBytes(entries);
    peer.flow.inflight.push({ end: prev + entries.length, bytes });
    peer.flow.bytes += bytes;
    peer.next += entries.length;
  }
  send(raft, {
    type: 'append',
    from: raft.options.self,
    to: peer.member,
    term: raft.hard.term,
    prev: { index: prev, term: prevTerm },
    entries,
    commit,
    request,
  });
}

function sendSnapshot(raft: Raft, peer: Peer): void {
  const { snapshot: meta, log } = raft;
  assert(
    meta.index >= log.compactionPoint.index,
    () => `the latest snapshot ${meta.index} is before the compaction point ${log.compactionPoint.index}`,
  );
  becomeSnapshot(peer, meta.index);
  emit(raft, { type: 'sendSnapshot', to: peer.member, meta, request: peer.request });
}

/** Handles an append reply of the current term. Replies from unlisted members are ignored. */
export function onAppendReply(raft: Raft, leader: LeaderState, message: AppendReply): void {
  const peer = leader.peers.get(keyOf(message.from));
  if (peer === undefined || message.request > peer.request) return;
  noteAppendReply(raft, peer);
  peer.diskLow = message.diskLow;
  detectRollback(raft, peer, message);
  if (message.result.type === 'conflict') onConflict(raft, peer, message.request, message.result.hint);
  else onMatched(raft, leader, peer, message.request, message.result.index);
}

/**
 * Emits `logShrank` if a member reports a shorter log than it had acknowledged before this request was sent. Such a
 * member was rolled back to a copy of its directory. Replies to earlier requests may be reordered, so they are skipped.
 */
function detectRollback(raft: Raft, peer: Peer, message: AppendReply): void {
  if (message.request <= peer.acknowledged.request) return;
  const { match: acknowledged } = peer.acknowledged;
  const { durable } = message;
  if (durable < acknowledged && !peer.shrunk) {
    peer.shrunk = true;
    emit(raft, { type: 'logShrank', member: peer.member, acknowledged, durable });
  }
  peer.acknowledged = { match: peer.match, request: peer.request };
}

function onMatched(raft: Raft, leader: LeaderState, peer: Peer, request: number, index: number): void {
  assert(
    index <= lastIndexOf(raft.log),
    () => `${peer.key} acknowledged entry ${index}, but the leader's log ends at ${lastIndexOf(raft.log)}`,
  );
  if (index > peer.match) peer.progressedAt = raft.ticks;
  raiseMatch(peer, index);
  const { flow } = peer;
  const found = flow.type === 'probe' && request >= peer.since;
  const restored = flow.type === 'snapshot' && peer.match >= flow.index;
  if (found || restored) becomeReplicate(peer);
  // This acknowledgement makes conflict replies to earlier requests stale.
  else if (flow.type === 'replicate') peer.since = Math.max(peer.since, request + 1);
  advanceCommit(raft, leader);
}

/** Probes from the last index at which the logs may agree. A hint never raises `match`. Stale replies are ignored. */
function onConflict(raft: Raft, peer: Peer, request: number, hint: Position): void {
  const { flow, next } = peer;
  if (flow.type === 'snapshot' || request < peer.since) return;
  const agreed = lastAtOrBelow(raft.log, hint.index, hint.term);
  const lower = Math.max(peer.match + 1, Math.min(agreed + 1, next - 1));
  // If `next` cannot go lower, the member denies an acknowledged entry. The probe is paused to avoid a busy loop.
  becomeProbe(peer, lower, raft.ticks, lower >= next);
}

/** Counts a heartbeat reply for check-quorum and ReadIndex, and restarts replication if messages may have been lost. */
export function onHeartbeatReply(raft: Raft, leader: LeaderState, message: HeartbeatReply): void {
  const peer = leader.peers.get(keyOf(message.from));
  if (peer === undefined) return;
  noteHeartbeatReply(raft, peer);
  peer.diskLow = message.diskLow;
  countRound(raft, leader, peer, message);
  const { flow } = peer;
  const { heartbeatTicks, electionMinTicks } = raft.options;
  if (flow.type === 'probe') {
    if (raft.ticks - flow.sentAt >= heartbeatTicks) peer.flow = { ...flow, waiting: false };
  } else if (flow.type === 'replicate') {
    // If appends were lost, an empty append after them reveals the gap.
    const quiet = raft.ticks - peer.sentAt >= heartbeatTicks;
    if (quiet && peer.match < lastIndexOf(raft.log)) sendAppend(raft, peer, 0);
  } else if (flow.sentAt !== undefined && raft.ticks - flow.sentAt >= electionMinTicks) {
    becomeProbe(peer, flow.index + 1, raft.ticks, false);
  }
}

/**
 * Handles the end of a snapshot transfer. After a success, the follower's append reply follows. After a failure, the
 * leader retries on the next heartbeat reply. `index` is then ignored, because it is 0 if the transfer never connected.
 */
export function onSnapshotSent(raft: Raft, to: Member, index: number, ok: boolean): void {
  if (raft.role.type !== 'leader') return;
  const peer = raft.role.peers.get(keyOf(to));
  if (peer?.flow.type !== 'snapshot' || (ok && index < peer.flow.index)) return;
  if (ok) peer.flow = { ...peer.flow, sentAt: raft.ticks };
  else becomeProbe(peer, peer.match + 1, raft.ticks, true);
}

/** Falls back to probing after the match index, because the appends in flight to this member may have been lost. */
export function onUnreachable(raft: Raft, to: Member): void {
  if (raft.role.type !== 'leader') return;
  const peer = raft.role.peers.get(keyOf(to));
  if (peer?.flow.type === 'replicate') becomeProbe(peer, peer.match + 1, raft.ticks, false);
}
