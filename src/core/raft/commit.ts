import { assert } from '../../base/assert.js';
import { currentConfiguration } from './configuration.js';
import { deferSlowFollowers } from './deferral.js';
import { entriesIn, lastIndexOf, payloadBytes, termAt } from './log.js';
import { quorumValue } from './quorum.js';
import { emit, type LeaderState, type Raft } from './state.js';

/** Raises the commit index, and never lowers it. A leader also releases the committed bytes from its quota. */
export function raiseCommit(raft: Raft, index: number): void {
  if (index <= raft.commit) return;
  const last = lastIndexOf(raft.log);
  assert(index <= last, () => `cannot commit entry ${index}: the log ends at ${last}`);
  const { role } = raft;
  if (role.type === 'leader') {
    role.uncommittedBytes -= payloadBytes(entriesIn(raft.log, raft.commit, index));
    assert(
      index < last ? role.uncommittedBytes >= 0 : role.uncommittedBytes === 0,
      () => `${role.uncommittedBytes} uncommitted bytes are left after the commit of ${index}`,
    );
  }
  raft.commit = index;
  emit(raft, { type: 'committed', index });
}

/**
 * Commits the entries that are durable on a majority of every voter set. The leader counts itself only up to its last
 * completed write. Only an entry of the current term commits by counting replicas; earlier entries commit with it
 * (Raft paper §5.4.2).
 */
export function advanceCommit(raft: Raft, leader: LeaderState): void {
  const index = quorumValue(currentConfiguration(raft.configurations).voterSets, (voter) =>
    voter === raft.key ? raft.persistence.stable : (leader.peers.get(voter)?.match ?? 0),
  );
  if (index > raft.commit && termAt(raft.log, index) === raft.hard.term) raiseCommit(raft, index);
  deferSlowFollowers(raft, leader);
}
