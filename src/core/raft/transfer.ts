import { assert } from '../../base/assert.js';
import { currentConfiguration } from './configuration.js';
import { lastIndexOf } from './log.js';
import { keyOf } from './member.js';
import type { Peer } from './progress.js';
import { emit, type LeaderState, type Raft, send } from './state.js';
import type { Member } from './types.js';

/**
 * Starts a leadership transfer to `to`, or to the most up-to-date voter (Raft thesis §3.10). Proposals are rejected
 * until the transfer ends, so that the target can catch up.
 */
export function startTransfer(raft: Raft, to: Member | undefined): void {
  const { role } = raft;
  if (role.type !== 'leader') {
    emit(raft, { type: 'rejected', reason: 'notLeader' });
    return;
  }
  if (role.transfer !== undefined) {
    emit(raft, { type: 'rejected', reason: 'transferring' });
    return;
  }
  if (to !== undefined && keyOf(to) === raft.key) {
    // The target is already the leader.
    emit(raft, { type: 'transferAborted' });
    return;
  }
  const target = to === undefined ? furthestVoter(raft, role) : role.peers.get(keyOf(to));
  if (target === undefined || !mayLead(raft, target)) {
    emit(raft, { type: 'rejected', reason: 'notVoter' });
    return;
  }
  const deadline = raft.ticks + raft.options.electionMinTicks;
  role.transfer = { to: target.member, key: target.key, deadline, sent: false };
}

/** Sends `timeoutNow` once the target has acknowledged the whole log. */
export function flushTransfer(raft: Raft, leader: LeaderState): void {
  const { transfer } = leader;
  if (transfer === undefined || transfer.sent) return;
  const target = leader.peers.get(transfer.key);
  assert(target !== undefined, () => `the target ${transfer.key} of a leadership transfer is not listed`);
  if (target.match < lastIndexOf(raft.log)) return;
  transfer.sent = true;
  send(raft, { type: 'timeoutNow', from: raft.options.self, to: transfer.to, term: raft.hard.term });
}

/** Aborts a transfer after the minimum election timeout. The leader then accepts proposals again. */
export function tickTransfer(raft: Raft, leader: LeaderState): void {
  if (leader.transfer === undefined || raft.ticks < leader.transfer.deadline) return;
  leader.transfer = undefined;
  emit(raft, { type: 'transferAborted' });
}

function mayLead(raft: Raft, peer: Peer): boolean {
  return currentConfiguration(raft.configurations).configuration.voters.some((voter) => keyOf(voter) === peer.key);
}

/**
 * Returns the voter with the highest match index. Ties go to the voter that replied last, then to the first by key. A voter
 * that gets no large messages is chosen only if all are like that.
 */
function furthestVoter(raft: Raft, leader: LeaderState): Peer | undefined {
  const voters = [...leader.peers.values()].filter((peer) => mayLead(raft, peer));
  const fit = voters.filter(({ member }) => raft.paths.get(member.node) !== 'late');
  const [best] = (fit.length > 0 ? fit : voters).sort((a, b) => b.match - a.match || b.repliedAt - a.repliedAt);
  return best;
}
