import { assert } from '../../base/assert.js';
import { endBackoff } from './backoff.js';
import { tickChallenge } from './challenge.js';
import { advanceCommit } from './commit.js';
import { trimConfigurations } from './configuration.js';
import { onPeerDown, onStalled, onVoteReply, tickElection } from './election.js';
import { propose, tickLeader } from './leader.js';
import { compactLog } from './log.js';
import { sameMember } from './member.js';
import { reconfigure } from './membership.js';
import { completeWrite } from './persist.js';
import { requestRound } from './read-index.js';
import { receive } from './receive.js';
import { onSnapshotSent, onUnreachable, repeatCommit } from './replication.js';
import { type Raft, send } from './state.js';
import { startTransfer } from './transfer.js';
import type { Effect, Input, SnapshotMeta } from './types.js';

/**
 * Handles one input synchronously and returns its immediate effects. Every input is accepted in every role. Writes and
 * appends are batched, and come from `flush`.
 */
export function step(raft: Raft, input: Input): Effect[] {
  assert(raft.effects.length === 0, 'effects of an earlier step were not collected');
  const { role, hard, leader } = raft;
  dispatch(raft, input);
  const { effects } = raft;
  raft.effects = [];
  const changed = role.type !== raft.role.type || hard.term !== raft.hard.term || !sameMember(leader, raft.leader);
  // `roleChanged` comes first, so the caller ends the old role's pending work before it sees effects of the new role.
  return changed ? [{ type: 'roleChanged' }, ...effects] : effects;
}

function dispatch(raft: Raft, input: Input): void {
  switch (input.type) {
    case 'tick':
      raft.ticks++;
      if (input.pauseTicks !== undefined) raft.timer.pauseTicks = input.pauseTicks;
      if (raft.role.type === 'leader') tickLeader(raft, raft.role, input.quorumTimeouts ?? 1);
      else tickElection(raft);
      tickChallenge(raft, input.slowTicks ?? 0);
      return;
    case 'message':
      receive(raft, input.message);
      return;
    case 'propose':
      propose(raft, input);
      return;
    case 'reconfigure':
      reconfigure(raft, input.to);
      return;
    case 'confirm':
      requestRound(raft);
      return;
    case 'transfer':
      startTransfer(raft, input.to);
      return;
    case 'written':
      onWritten(raft, input.seq);
      return;
    case 'applied':
      assert(
        input.index <= raft.commit,
        () => `entry ${input.index} was applied, but the commit index is ${raft.commit}`,
      );
      // A late report may arrive after an installed snapshot has raised the applied index.
      raft.applied = Math.max(raft.applied, input.index);
      return;
    case 'snapshotTaken':
      onSnapshotTaken(raft, input.meta);
      return;
    case 'compact':
      assert(
        input.index <= raft.snapshot.index,
        () => `cannot compact the log to ${input.index}, past the latest snapshot ${raft.snapshot.index}`,
      );
      compactLog(raft.log, input.index);
      return;
    case 'snapshotSent':
      onSnapshotSent(raft, input.to, input.index, input.ok);
      return;
    case 'unreachable':
      onUnreachable(raft, input.to);
      return;
    case 'peerDown':
      onPeerDown(raft, input.leader, input.term);
      return;
    case 'path':
      raft.paths.set(input.node, input.state);
      return;
    case 'stalled':
      onStalled(raft, input.stalled);
      return;
    case 'sync':
      raft.persistence.hardChanged = true;
      if (raft.role.type === 'leader') repeatCommit(raft.role);
      return;
    case 'diskLow':
      raft.diskLow = input.low;
  }
}

/** Releases the messages that waited for a write. A candidate's vote for itself is one of them, and counts only now. */
function onWritten(raft: Raft, seq: number): void {
  endBackoff(raft);
  for (const message of completeWrite(raft, seq)) {
    if (!sameMember(message.to, raft.options.self)) {
      send(raft, message);
    } else {
      assert(message.type === 'voteReply', () => `a ${message.type} was addressed to this member itself`);
      onVoteReply(raft, message);
    }
  }
  if (raft.role.type === 'leader') advanceCommit(raft, raft.role);
}

function onSnapshotTaken(raft: Raft, meta: SnapshotMeta): void {
  if (meta.index <= raft.snapshot.index) return;
  assert(meta.index <= raft.applied, () => `the snapshot at ${meta.index} is above the applied index ${raft.applied}`);
  const { stable } = raft.persistence;
  // Otherwise a crash could leave a snapshot that is ahead of the log, and the member could not start.
  assert(
    meta.index <= stable,
    () => `the snapshot at ${meta.index} became durable before the log, which is durable up to ${stable}`,
  );
  raft.snapshot = meta;
  trimConfigurations(raft.configurations, meta.index);
}
