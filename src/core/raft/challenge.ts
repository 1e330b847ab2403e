/**
 * A follower that doubts its leader asks for pre-votes, but stays a follower meanwhile. The leader keeps serving until a
 * quorum has agreed, so a challenge that fails costs nothing. Raft's rules for terms, logs and votes are unchanged.
 */
import { currentConfiguration } from './configuration.js';
import { mayCampaign, sendPreVotes, staggerTicks, startElection } from './election.js';
import { doubtsLeader } from './fitness.js';
import { keyOf } from './member.js';
import { countVotes } from './quorum.js';
import type { Raft } from './state.js';
import type { PreVoteReply } from './types.js';

/** Starts a poll of the voters when one is due, for as long as this follower doubts its leader. */
export function tickChallenge(raft: Raft, slowTicks: number): void {
  const { challenge, leader, options, ticks } = raft;
  const hasDoubts = doubtsLeader(raft);
  if (leader !== undefined) {
    challenge.ledAt = ticks;
    challenge.doubted = hasDoubts ? leader.node : undefined;
  }
  if (leader === undefined || !hasDoubts) {
    challenge.doubtedAt = challenge.dueAt = challenge.poll = undefined;
    return;
  }
  challenge.doubtedAt ??= ticks;
  // A leader reports that it is stuck only after its own longer wait, so its followers add just one pause.
  const waitTicks = raft.paths.get(leader.node) === 'late' ? slowTicks : raft.timer.pauseTicks;
  challenge.dueAt ??= ticks + staggerTicks(raft, leader) + waitTicks;
  if (ticks < challenge.dueAt || !mayCampaign(raft)) return;
  // The other followers may come to doubt the leader a little later.
  challenge.dueAt = ticks + Math.ceil(options.electionMinTicks / 2);
  challenge.poll = { attempt: sendPreVotes(raft).attempt, votes: new Map([[raft.key, true]]) };
}

/** Counts a reply to the latest poll, and starts the election once a quorum has granted its pre-vote. */
export function onPollReply(raft: Raft, { from, term, attempt, granted }: PreVoteReply): void {
  const { poll } = raft.challenge;
  if (poll?.attempt !== attempt || !granted || term !== raft.hard.term + 1) return;
  poll.votes.set(keyOf(from), true);
  const hasWon = countVotes(currentConfiguration(raft.configurations).voterSets, poll.votes) === 'won';
  if (hasWon && doubtsLeader(raft) && mayCampaign(raft)) startElection(raft, false);
}
