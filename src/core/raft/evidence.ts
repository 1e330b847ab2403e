/**
 * What a leader knows of its members. A reply is no proof of progress, so each question has its own evidence:
 *
 * - **Contact:** the member replies. Check-quorum needs no more, because a leader that hears nobody cannot be told to go.
 * - **Progress:** the member stores the entries that it lacks, and the leader commits them.
 *
 * `fitness.ts` has the third question, whether a member should lead.
 */
import { currentConfiguration } from './configuration.js';
import { lastIndexOf } from './log.js';
import type { Peer } from './progress.js';
import { quorumValue } from './quorum.js';
import type { LeaderState, Raft } from './state.js';

/** One or two gaps are a hiccup or a restart. This many can show a pattern. */
export const KEPT_GAPS = 3;

/** A new leader waits for the first write of a slow voter for this many maximum election timeouts. */
const SLOW_VOTER_TIMEOUTS = 10;

/** Replies to appends count as contact for this many maximum election timeouts after the last reply to a heartbeat. */
const WITHOUT_HEARTBEATS_TIMEOUTS = 2;

/** Records the reply to a heartbeat. */
export function noteHeartbeatReply(raft: Raft, peer: Peer): void {
  peer.heartbeatRepliedAt = raft.ticks;
  noteReply(raft, peer);
}

/**
 * Records the reply to an append. Heartbeats have a connection of their own, and every renewal needs one. A leader whose
 * heartbeats are lost must therefore step down, although its entries commit.
 */
export function noteAppendReply(raft: Raft, peer: Peer): void {
  const withoutHeartbeatsTicks = raft.ticks - peer.heartbeatRepliedAt;
  if (withoutHeartbeatsTicks < WITHOUT_HEARTBEATS_TIMEOUTS * raft.options.electionMaxTicks) noteReply(raft, peer);
}

function noteReply(raft: Raft, peer: Peer): void {
  const { ticks } = raft;
  if (!isInContact(raft, peer)) {
    peer.gaps = [...peer.gaps, { from: peer.repliedAt, to: ticks }].slice(-KEPT_GAPS);
    peer.contactSince = ticks;
  }
  peer.repliedAt = ticks;
  // A member that lacks nothing owes no progress. A snapshot has a timeout of its own.
  if (peer.match >= lastIndexOf(raft.log) || peer.flow.type === 'snapshot') peer.progressedAt = ticks;
  if (peer.flow.type === 'snapshot' || ticks - peer.progressedAt >= raft.options.electionMaxTicks)
    peer.laggedAt = ticks;
}

/** Whether the member has replied within the minimum election timeout. */
export function isInContact(raft: Raft, peer: Peer): boolean {
  return raft.ticks - peer.repliedAt < raft.options.electionMinTicks;
}

/** Returns the last tick at or after which a quorum has replied to the leader. */
export function quorumRepliedAt(raft: Raft, leader: LeaderState): number {
  return quorumValue(currentConfiguration(raft.configurations).voterSets, (voter) =>
    voter === raft.key ? raft.ticks : (leader.peers.get(voter)?.repliedAt ?? 0),
  );
}

/**
 * Whether a new leader would have its quorum with the voters that are still storing its term. They reply only after that write,
 * and their steady paths show that they are alive. A further election would need their slow disks too.
 */
export function awaitsSlowVoters(raft: Raft, leader: LeaderState): boolean {
  if (raft.ticks - leader.electedAt >= SLOW_VOTER_TIMEOUTS * raft.options.electionMaxTicks) return false;
  const isStoringTerm = (peer: Peer): boolean => peer.match === 0 && raft.paths.get(peer.member.node) === 'steady';
  const counts = (peer: Peer | undefined): boolean =>
    peer !== undefined && (isInContact(raft, peer) || isStoringTerm(peer));
  const { voterSets } = currentConfiguration(raft.configurations);
  return quorumValue(voterSets, (voter) => Number(voter === raft.key || counts(leader.peers.get(voter)))) === 1;
}

/**
 * Decides at each tick whether the leader is stuck: it has entries to commit, but has committed none for `timeouts`
 * maximum election timeouts. A wait for a snapshot does not count, because another leader would have to start it again.
 */
export function judgeCommits(raft: Raft, leader: LeaderState, timeouts: number): void {
  const { commits } = leader;
  if (raft.commit > commits.index || raft.commit === lastIndexOf(raft.log)) {
    commits.index = raft.commit;
    commits.progressedAt = raft.ticks;
  }
  const isOverdue = raft.ticks - commits.progressedAt >= timeouts * raft.options.electionMaxTicks;
  commits.isStuck =
    isOverdue && ![...leader.peers.values()].some(({ voter, flow }) => voter && flow.type === 'snapshot');
}
