/**
 * Changes of the members by joint consensus (paper 6, thesis 4.3). A joint configuration is in force when appended; the
 * leader leaves it by itself once it is committed, and a leader that no longer counts then hands over.
 */
import { inForce, type InForce, isVoter } from './configuration.js';
import { appendOwn } from './leader.js';
import { lastIndexOf } from './log.js';
import { keyOf } from './member.js';
import { createPeer } from './progress.js';
import { confirmRounds } from './read-index.js';
import { emit, type Leading, type Raft } from './state.js';
import { startHandover } from './transfer.js';
import type { Configuration, Member, Rejection, Roster } from './types.js';

/** Appends the first entry of a change, if one may begin. Answers with `proposed` or `rejected`. */
export function reconfigure(raft: Raft, to: Roster): void {
  const { role } = raft;
  if (role.type !== 'leader') {
    emit(raft, { type: 'rejected', reason: 'notLeader' });
    return;
  }
  const reason = reasonAgainst(raft, role);
  if (reason !== undefined) {
    emit(raft, { type: 'rejected', reason });
    return;
  }
  const { voters } = inForce(raft.configurations).configuration;
  const index = append(raft, role, { ...to, outgoing: sameVoters(voters, to.voters) ? [] : voters });
  emit(raft, { type: 'proposed', index, term: raft.hard.term });
}

/**
 * Leaves a joint configuration that is committed (M4: not before, and not before an entry of the own term), and hands
 * over once this member does not count any more (M7: not before the change has ended).
 */
export function settleMembership(raft: Raft, leading: Leading): void {
  const current = inForce(raft.configurations);
  if (current.index > raft.commit || raft.commit < leading.termStart || leading.handover !== undefined) return;
  if (isJoint(current)) {
    append(raft, leading, { ...current.configuration, outgoing: [] });
    // The only answer that a round waited for may have been that of a member that has gone.
    confirmRounds(raft, leading);
  } else if (!isVoter(current, raft.key)) startHandover(raft, undefined);
}

function reasonAgainst(raft: Raft, leading: Leading): Rejection | undefined {
  const current = inForce(raft.configurations);
  if (leading.handover !== undefined) return 'transferring';
  // Otherwise two leaders could each have begun a change whose quorums do not meet (M1).
  if (raft.commit < leading.termStart) return 'ownTermNotCommitted';
  return current.index > raft.commit || isJoint(current) ? 'reconfiguring' : undefined;
}

function append(raft: Raft, leading: Leading, configuration: Configuration): number {
  const payload = raft.options.encodeConfiguration(configuration);
  const index = appendOwn(raft, leading, { kind: 'configuration', payload, configuration });
  const next = lastIndexOf(raft.log);
  const others = inForce(raft.configurations).members.filter((listed) => listed.key !== raft.key);
  leading.peers = new Map(
    others.map((listed) => {
      const known = leading.peers.get(listed.key);
      if (known === undefined) return [listed.key, createPeer(listed, next, raft.ticks)];
      known.voter = listed.voter;
      return [listed.key, known];
    }),
  );
  return index;
}

function isJoint({ configuration }: InForce): boolean {
  return configuration.outgoing.length > 0;
}

function sameVoters(left: readonly Member[], right: readonly Member[]): boolean {
  const keys = new Set(left.map(keyOf));
  return left.length === right.length && right.every((voter) => keys.has(keyOf(voter)));
}
