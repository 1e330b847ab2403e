import { assert } from '../../base/assert.js';
import { currentConfiguration } from './configuration.js';
import { needsLatePath } from './fitness.js';
import type { Peer } from './progress.js';
import { quorumValue } from './quorum.js';
import { emit, type LeaderState, type Raft, send } from './state.js';
import type { HeartbeatReply } from './types.js';

/**
 * Joins the next ReadIndex round (Raft thesis §6.4). A request never joins the round in flight: that round was sent
 * before the request arrived, so its replies cannot show that this node still led afterwards. A leader rejects the
 * request until it has committed an entry of its own term, because until then its commit index may be stale.
 */
export function requestRound(raft: Raft): void {
  const { role } = raft;
  if (role.type !== 'leader') {
    emit(raft, { type: 'rejected', reason: 'notLeader' });
  } else if (raft.commit < role.termStart) {
    emit(raft, { type: 'rejected', reason: 'ownTermNotCommitted' });
  } else {
    role.rounds.wanted = true;
    emit(raft, { type: 'pendingRound', round: role.rounds.issued + 1 });
  }
}

/** Starts the next round if a request is waiting for it and no round is in flight. */
export function flushRounds(raft: Raft, leader: LeaderState): void {
  const { rounds } = leader;
  if (!rounds.wanted || rounds.confirmed < rounds.issued) return;
  rounds.wanted = false;
  rounds.issued++;
  sendHeartbeats(raft, leader);
  confirmRounds(raft, leader);
}

/** Counts one member's heartbeat reply. The caller has checked that the reply belongs to the current term. */
export function countRound(raft: Raft, leader: LeaderState, peer: Peer, message: HeartbeatReply): void {
  assert(
    message.term === raft.hard.term,
    () => `a reply of term ${message.term} cannot confirm a round of term ${raft.hard.term}`,
  );
  if (message.round > leader.rounds.issued) return;
  peer.round = Math.max(peer.round, message.round);
  confirmRounds(raft, leader);
}

/**
 * Confirms the rounds that a quorum has acknowledged. It runs after each reply and when the voters change. A leader
 * that is a voter counts itself at once, because it knows that it has not voted in a higher term.
 */
export function confirmRounds(raft: Raft, leader: LeaderState): void {
  const { rounds } = leader;
  const acknowledged = quorumValue(currentConfiguration(raft.configurations).voterSets, (voter) =>
    voter === raft.key ? rounds.issued : (leader.peers.get(voter)?.round ?? 0),
  );
  assert(
    acknowledged <= rounds.issued,
    () => `round ${acknowledged} was acknowledged, but the latest is ${rounds.issued}`,
  );
  if (acknowledged <= rounds.confirmed) return;
  rounds.confirmed = acknowledged;
  emit(raft, { type: 'confirmed', round: acknowledged });
}

/** Sends a heartbeat to every member. Each carries the latest round, so a round whose messages were lost is retried. */
export function sendHeartbeats(raft: Raft, leader: LeaderState): void {
  leader.heartbeatElapsed = 0;
  const { self: from } = raft.options;
  const isStuck = leader.commits.isStuck || needsLatePath(raft);
  for (const { member: to, match } of leader.peers.values()) {
    const commit = Math.min(match, raft.commit);
    const heartbeat = {
      type: 'heartbeat',
      from,
      to,
      term: raft.hard.term,
      commit,
      round: leader.rounds.issued,
    } as const;
    send(raft, isStuck ? { ...heartbeat, stuck: true } : heartbeat);
  }
}
