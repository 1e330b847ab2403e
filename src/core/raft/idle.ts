import { quorumRepliedAt } from './evidence.js';
import { lacksOnlyCommit } from './replication.js';
import type { Raft } from './state.js';

/**
 * Returns how many of the next ticks will only advance counters, unless another input arrives first. The caller may
 * deliver those ticks late, provided that they precede the next input.
 */
export function idleTicks(raft: Raft): number {
  const { role, timer, options } = raft;
  if (role.type !== 'leader') {
    // A doubt can begin at any tick, once the follower's disk has been idle for long enough.
    const mayDoubt = raft.challenge.isLeaderStuck || (raft.leader && raft.paths.get(raft.leader.node)) === 'late';
    return raft.early.dueAt === undefined && !mayDoubt ? Math.max(0, timer.timeout - timer.elapsed - 1) : 0;
  }
  if (role.transfer !== undefined) return 0;
  // Only a delivered tick knows how long the leader may wait for a commit.
  if (raft.ticks - role.commits.progressedAt >= options.electionMinTicks) return 0;
  for (const peer of role.peers.values()) if (peer.deferred || lacksOnlyCommit(raft, peer)) return 0;
  const untilHeartbeat = options.heartbeatTicks - role.heartbeatElapsed;
  const untilStepDown = quorumRepliedAt(raft, role) + options.electionMinTicks - raft.ticks;
  return Math.max(0, Math.min(untilHeartbeat, untilStepDown) - 1);
}
