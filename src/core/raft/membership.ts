/**
 * Membership changes by joint consensus (Raft paper §6, thesis §4.3). A joint configuration takes effect when it is
 * appended. The leader leaves it automatically once it is committed. A leader that is no longer a voter then transfers
 * its leadership.
 */
import { currentConfiguration, type ConfigurationRecord, isVoter } from './configuration.js';
import { appendOwn } from './leader.js';
import { lastIndexOf } from './log.js';
import { keyOf } from './member.js';
import { createPeer } from './progress.js';
import { confirmRounds } from './read-index.js';
import { emit, type LeaderState, type Raft } from './state.js';
import { startTransfer } from './transfer.js';
import type { Configuration, Member, Rejection, Roster } from './types.js';

/** Appends the first entry of a membership change, if a change may start. Emits `proposed` or `rejected`. */
export function reconfigure(raft: Raft, to: Roster): void {
  const { role } = raft;
  if (role.type !== 'leader') {
    emit(raft, { type: 'rejected', reason: 'notLeader' });
    return;
  }
  const reason = rejectionReason(raft, role);
  if (reason !== undefined) {
    emit(raft, { type: 'rejected', reason });
    return;
  }
  const { voters } = currentConfiguration(raft.configurations).configuration;
  const index = append(raft, role, { ...to, outgoing: sameVoters(voters, to.voters) ? [] : voters });
  emit(raft, { type: 'proposed', index, term: raft.hard.term });
}

/**
 * Advances a membership change once its configuration and an entry of the current term are committed. Leaving a joint
 * configuration earlier would let the old and the new voters elect separate leaders. A leader that is no longer a voter
 * transfers leadership only after the final configuration has committed, so that the change is not left unfinished.
 */
export function advanceMembership(raft: Raft, leader: LeaderState): void {
  const current = currentConfiguration(raft.configurations);
  if (current.index > raft.commit || raft.commit < leader.termStart || leader.transfer !== undefined) return;
  if (isJoint(current)) {
    append(raft, leader, { ...current.configuration, outgoing: [] });
    // A pending ReadIndex round may have been waiting only for a voter that has just been removed.
    confirmRounds(raft, leader);
  } else if (!isVoter(current, raft.key)) startTransfer(raft, undefined);
}

function rejectionReason(raft: Raft, leader: LeaderState): Rejection | undefined {
  const current = currentConfiguration(raft.configurations);
  if (leader.transfer !== undefined) return 'transferring';
  // Otherwise two leaders could each start a change, and the quorums of the two changes might not overlap.
  if (raft.commit < leader.termStart) return 'ownTermNotCommitted';
  return current.index > raft.commit || isJoint(current) ? 'reconfiguring' : undefined;
}

function append(raft: Raft, leader: LeaderState, configuration: Configuration): number {
  const payload = raft.options.encodeConfiguration(configuration);
  const index = appendOwn(raft, leader, { kind: 'configuration', payload, configuration });
  const next = lastIndexOf(raft.log);
  const others = currentConfiguration(raft.configurations).members.filter((listed) => listed.key !== raft.key);
  leader.peers = new Map(
    others.map((listed) => {
      const known = leader.peers.get(listed.key);
      if (known === undefined) return [listed.key, createPeer(listed, next, raft.ticks)];
      known.voter = listed.voter;
      return [listed.key, known];
    }),
  );
  return index;
}

function isJoint({ configuration }: ConfigurationRecord): boolean {
  return configuration.outgoing.length > 0;
}

function sameVoters(left: readonly Member[], right: readonly Member[]): boolean {
  const keys = new Set(left.map(keyOf));
  return left.length === right.length && right.every((voter) => keys.has(keyOf(voter)));
}
