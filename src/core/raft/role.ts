import { assert } from '../../base/assert.js';
import { nextInt, type Random } from '../../base/random.js';
import { doubtsLeader } from './fitness.js';
import { sameMember } from './member.js';
import { setHard } from './persist.js';
import type { Raft } from './state.js';
import type { Member, RaftOptions } from './types.js';

/** Draws an election timeout in ticks. Each attempt draws again, because equal timeouts would keep splitting votes. */
export function drawTimeout(random: Random, options: RaftOptions): number {
  return nextInt(random, options.electionMinTicks, options.electionMaxTicks);
}

/** Restarts the election timer with a new random timeout. */
export function restartTimer(raft: Raft): void {
  raft.timer.elapsed = 0;
  raft.timer.timeout = drawTimeout(raft.random, raft.options);
}

/**
 * Becomes a follower in `term`. A vote in the current term is kept. Only a former leader restarts its election timer,
 * so a candidate that cannot win does not delay a candidate that can.
 */
export function becomeFollower(raft: Raft, term: number, leader: Member | undefined): void {
  assert(term >= raft.hard.term, () => `cannot become a follower of term ${term} in term ${raft.hard.term}`);
  if (term > raft.hard.term) {
    setHard(raft, { term, vote: undefined });
    raft.timer.terms++;
    raft.challenge.isLeaderStuck = false;
    raft.timer.heardAt = undefined;
    raft.early.dueAt = undefined;
  }
  if (raft.role.type === 'leader') {
    raft.timer.heardAt = undefined;
    restartTimer(raft);
  }
  raft.role = { type: 'follower' };
  raft.leader = leader;
}

/** Records a message from the leader of the current term. */
export function hearLeader(raft: Raft, leader: Member): void {
  const { term } = raft.hard;
  assert(
    raft.leader === undefined || sameMember(raft.leader, leader),
    () =>
      `${leader.node} leads term ${term}, which ${raft.leader?.node ?? 'nobody'} leads: a member that was started from a copy may have voted twice (see docs/operations/recovery.md#old-copies-of-the-data-directories)`,
  );
  becomeFollower(raft, term, leader);
  raft.timer.elapsed = 0;
  raft.timer.heardAt = raft.ticks;
  raft.early.dueAt = undefined;
  raft.removed = false;
}

/**
 * Leader stickiness: true if this node is the leader, or has heard from one within the minimum election timeout and does
 * not doubt it. The tolerated pause lengthens that timeout. Otherwise the follower with the fewest clients, whose tolerance is
 * the shortest, could replace the leader early.
 */
export function isSticky(raft: Raft): boolean {
  if (raft.role.type === 'leader') return true;
  const { heardAt, pauseTicks } = raft.timer;
  const { isLeaderStuck, doubtedAt = raft.ticks } = raft.challenge;
  // A pause also makes the leader's large messages late.
  const mayBePause = !isLeaderStuck && raft.ticks - doubtedAt < pauseTicks;
  if (doubtsLeader(raft) && !mayBePause) return false;
  return heardAt !== undefined && raft.ticks - heardAt < raft.options.electionMinTicks + pauseTicks;
}
