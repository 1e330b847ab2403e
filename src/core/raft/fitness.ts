/**
 * Whether a member is fit to lead. A leader can fail halfway: with a wrong MTU, its heartbeats arrive, but its entries do
 * not. Each follower judges that for itself, and only if it knows a quorum that would do better. If all paths or all disks
 * are bad, nobody knows one, and these rules change nothing.
 */
import type { NodeId } from '../../base/ids.js';
import { currentConfiguration } from './configuration.js';
import { lastIndexOf } from './log.js';
import { quorumValue } from './quorum.js';
import type { Raft } from './state.js';

/** An unfit candidate is shunned for this many maximum election timeouts, which leaves time for a split vote. */
const SHUNNED_TIMEOUTS = 3;

/** Whether this follower wants another leader. It then supports a challenger, although it still hears the leader. */
export function doubtsLeader(raft: Raft): boolean {
  const { leader } = raft;
  // A member whose disk hangs could not store its vote.
  if (leader === undefined || raft.role.type !== 'follower' || raft.stalled) return false;
  const getsNoEntries = raft.challenge.isLeaderStuck && (isDiskIdle(raft) || joinsChallenge(raft));
  const getsNoLargeMessages = raft.paths.get(leader.node) === 'late';
  return (getsNoEntries || getsNoLargeMessages) && hasQuorumWithout(raft, leader.node);
}

/**
 * Whether `node` gets no pre-vote, because it would be doubted as a leader. A deposed leader has the longest log, so it could
 * otherwise win again at once. If no better leader emerges in time, a bad one is better than none.
 */
export function isShunned(raft: Raft, node: NodeId): boolean {
  const { challenge, options } = raft;
  const isUnfit = challenge.doubted === node || raft.paths.get(node) === 'late';
  const canWait = raft.ticks - challenge.ledAt < SHUNNED_TIMEOUTS * options.electionMaxTicks;
  return isUnfit && canWait && hasQuorumWithout(raft, node);
}

/**
 * Whether this leader's quorum needs a late path. It may still commit, but ever later. The followers at the end of those
 * paths doubt it, and may need the support of one whose own path is good.
 */
export function needsLatePath(raft: Raft): boolean {
  const { members, voterSets } = currentConfiguration(raft.configurations);
  const late = members.filter(({ member }) => raft.paths.get(member.node) === 'late').map(({ key }) => key);
  return late.length > 0 && quorumValue(voterSets, (voter) => (late.includes(voter) ? 0 : 1)) === 0;
}

/** A follower that has just stored entries may itself be what the leader waits for. The test writes of probes do not count. */
function isDiskIdle({ persistence, log, ticks, options }: Raft): boolean {
  return persistence.stable === lastIndexOf(log) && ticks - persistence.storedAt >= options.electionMinTicks;
}

/**
 * A follower that does get entries starts no challenge, because all links may be equally slow. It joins that of another
 * follower, who may need its vote or its longer log, unless its own disk is what the leader waits for.
 */
function joinsChallenge({ challenge, persistence, ticks, options }: Raft): boolean {
  const writeTicks = (persistence.inFlight === undefined ? persistence.completedAt : ticks) - persistence.submittedAt;
  return ticks - challenge.heardAt < options.electionMinTicks && 2 * writeTicks < options.electionMinTicks;
}

/** Whether this member and those with a steady path to it form a quorum that does not need `node`. */
function hasQuorumWithout(raft: Raft, node: NodeId): boolean {
  const { members, voterSets } = currentConfiguration(raft.configurations);
  const able = members
    .filter(({ key, member }) => key === raft.key || (member.node !== node && raft.paths.get(member.node) === 'steady'))
    .map(({ key }) => key);
  return quorumValue(voterSets, (voter) => (able.includes(voter) ? 1 : 0)) === 1;
}
