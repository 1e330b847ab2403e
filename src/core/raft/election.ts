import { assert } from '../../base/assert.js';
import { backoff } from './backoff.js';
import { configurationFor, currentConfiguration, isListed, isVoter, openConfigurations } from './configuration.js';
import { isShunned } from './fitness.js';
import { becomeLeader } from './leader.js';
import { isUpToDate, lastPosition } from './log.js';
import { keyOf, type ConfiguredMember, sameMember } from './member.js';
import { isInstalling, sendWhenDurable, sendWhenTermDurable, setHard } from './persist.js';
import { countVotes } from './quorum.js';
import { becomeFollower, isSticky, restartTimer } from './role.js';
import { emit, type Raft, send } from './state.js';
import type { Member, NotMember, PreVote, PreVoteReply, TimeoutNow, Vote, VoteReply } from './types.js';

/** The minimum gap between early campaigns, in maximum election timeouts. It limits the harm of false alarms. */
const EARLY_CAMPAIGN_GAP = 10;

/** An older grant has been held up, as by a partition. It could depose a leader that was elected meanwhile. */
const MAX_LATE_ATTEMPTS = 4;

/** Advances the timers of a follower or candidate. Campaigns when the election timeout or an early campaign is due. */
export function tickElection(raft: Raft): void {
  const { timer, early } = raft;
  assert(raft.role.type !== 'leader', 'a leader ticked its election timer');
  timer.elapsed++;
  // A leader whose process has exited is not pausing.
  const leaderMayPause = raft.leader !== undefined && timer.heardAt !== undefined;
  if (timer.elapsed >= timer.timeout * backoff(raft) + (leaderMayPause ? timer.pauseTicks : 0)) {
    if (mayCampaign(raft)) startPreVote(raft, false);
    else {
      // The leader has timed out even though this node cannot campaign. A voter tries again on the next tick.
      becomeFollower(raft, raft.hard.term, undefined);
      if (!raft.removed && !mayBeNeeded(raft)) askWhetherListed(raft);
    }
  } else if (early.dueAt !== undefined && raft.ticks >= early.dueAt) {
    early.dueAt = undefined;
    if (raft.role.type !== 'follower' || !mayCampaign(raft)) return;
    early.term = raft.hard.term;
    early.lastAt = raft.ticks;
    startPreVote(raft, true);
  }
}

/**
 * Whether this node may start an election. It must be a voter; outgoing voters of a joint configuration count, and so
 * does a node whose removal is not yet committed. It must not campaign after the leader has reported its removal, while
 * its disk is stalled, while a committed configuration is unapplied, or while it installs a snapshot.
 */
export function mayCampaign(raft: Raft): boolean {
  if (raft.role.type === 'leader' || raft.removed || raft.stalled || isInstalling(raft)) return false;
  if (!mayBeNeeded(raft)) return false;
  return raft.applied >= configurationFor(raft.configurations, raft.commit).index;
}

/**
 * A node whose removal is uncommitted may have the most up-to-date log and be the only electable candidate, so it must
 * still campaign (Raft thesis §4.2.2).
 */
function mayBeNeeded(raft: Raft): boolean {
  return openConfigurations(raft.configurations, raft.commit).some((each) => isVoter(each, raft.key));
}

/** Starts a pre-vote. An early campaign leaves the election timer running, so losing it delays no regular election. */
function startPreVote(raft: Raft, early: boolean): void {
  if (!early) restartTimer(raft);
  const { term, attempt } = sendPreVotes(raft);
  const { role } = raft;
  const firstAttempt = role.type === 'candidate' && role.stage === 'pre' ? role.firstAttempt : attempt;
  raft.role = { type: 'candidate', stage: 'pre', term, attempt, firstAttempt, votes: new Map([[raft.key, true]]) };
  raft.leader = undefined;
  tallyVotes(raft);
}

/**
 * A non-voter that hears from no leader may have been removed without learning of it. It sends pre-votes but counts no
 * replies. A leader that does not list the node responds with `notMember`.
 */
function askWhetherListed(raft: Raft): void {
  restartTimer(raft);
  sendPreVotes(raft);
}

/** Asks the other voters for a pre-vote, as a new attempt. */
export function sendPreVotes(raft: Raft): { readonly term: number; readonly attempt: number } {
  const term = raft.hard.term + 1;
  const attempt = ++raft.attempt;
  const last = lastPosition(raft.log);
  for (const { member } of otherVoters(raft)) {
    send(raft, { type: 'preVote', from: raft.options.self, to: member, term, last, attempt });
  }
  return { term, attempt };
}

/**
 * Starts an election in the next term. The requests are sent, and this node's own vote is counted, only once that vote
 * is durable. Otherwise the node could crash and vote a second time in the same term.
 */
export function startElection(raft: Raft, transfer: boolean): void {
  assert(mayCampaign(raft), 'a member that may not campaign requested votes');
  const { self } = raft.options;
  const term = raft.hard.term + 1;
  becomeFollower(raft, term, undefined);
  setHard(raft, { term, vote: self });
  restartTimer(raft);
  raft.timer.electionAt = raft.ticks;
  const attempt = ++raft.attempt;
  raft.role = { type: 'candidate', stage: 'real', term, attempt, firstAttempt: attempt, votes: new Map() };
  const last = lastPosition(raft.log);
  for (const { member } of otherVoters(raft)) {
    sendWhenDurable(raft, { type: 'vote', from: self, to: member, term, last, attempt, transfer });
  }
  sendWhenDurable(raft, { type: 'voteReply', from: self, to: self, term, granted: true, attempt });
}

/** Tallies the votes. A won campaign moves to its next stage, and a lost one returns to follower. */
function tallyVotes(raft: Raft): void {
  const { role } = raft;
  assert(role.type === 'candidate', 'only a candidate counts votes');
  const result = countVotes(currentConfiguration(raft.configurations).voterSets, role.votes);
  if (result === 'lost') becomeFollower(raft, raft.hard.term, undefined);
  if (result !== 'won') return;
  if (role.stage === 'real') becomeLeader(raft);
  else if (mayCampaign(raft)) startElection(raft, false);
}

function otherVoters(raft: Raft): readonly ConfiguredMember[] {
  return currentConfiguration(raft.configurations).members.filter((listed) => listed.voter && listed.key !== raft.key);
}

/**
 * On a leader, sends `notMember` to an unlisted sender and returns true. Only the leader may do this, because only its
 * configuration is known to be the newest. A follower with an outdated configuration could turn away the only electable
 * candidate. For the same reason the leader waits until the removal is committed.
 */
function rejectUnlisted(raft: Raft, from: Member): boolean {
  if (raft.role.type !== 'leader') return false;
  if (openConfigurations(raft.configurations, raft.commit).some((each) => isListed(each, keyOf(from)))) return false;
  send(raft, { type: 'notMember', from: raft.options.self, to: from, term: raft.hard.term });
  return true;
}

/** Replies whether this member would grant its vote, without changing its term or its vote (Raft thesis §9.6). */
export function onPreVote(raft: Raft, message: PreVote): void {
  if (rejectUnlisted(raft, message.from)) return;
  raft.challenge.heardAt = raft.ticks;
  const { term } = raft.hard;
  // A leader that campaigns has stepped down, so it is no use to wait for the end of its pause.
  if (message.term > term && sameMember(raft.leader, message.from)) raft.timer.heardAt = undefined;
  const wantsLeader = !isSticky(raft) && !isShunned(raft, message.from.node);
  const granted = message.term > term && wantsLeader && isUpToDate(message.last, lastPosition(raft.log));
  const { from: to, attempt } = message;
  const reply = { type: 'preVoteReply', from: raft.options.self, to, granted, attempt } as const;
  if (granted) send(raft, { ...reply, term: message.term });
  else sendWhenTermDurable(raft, { ...reply, term });
}

/**
 * Counts a reply to the current pre-vote. A rejection with a higher term moves this node to that term. Otherwise the node
 * could ask for an outdated term forever.
 *
 * On a slow link, every reply arrives after the next attempt has begun. A grant therefore also counts for the next few attempts
 * of the same candidacy, and the election then gets as much more time.
 */
export function onPreVoteReply(raft: Raft, message: PreVoteReply): void {
  const { role } = raft;
  if (role.type !== 'candidate') return;
  if (!message.granted && message.term > raft.hard.term) {
    becomeFollower(raft, message.term, undefined);
    return;
  }
  const oldest = message.granted ? Math.max(role.firstAttempt, role.attempt - MAX_LATE_ATTEMPTS) : role.attempt;
  if (role.stage !== 'pre' || message.attempt < oldest || message.attempt > role.attempt) return;
  if (message.granted && role.term !== message.term) return;
  count(raft, role.votes, message);
  const lateAttempts = role.attempt - message.attempt;
  if (raft.hard.term === role.term && lateAttempts > 0)
    raft.timer.timeout += (lateAttempts + 1) * raft.options.electionMaxTicks;
}

/**
 * Grants at most one vote per term, and only to a candidate whose log is at least as up to date (Raft paper §5.2,
 * §5.4.1). A node that has recently heard from a leader ignores a higher term, except in a leadership transfer.
 */
export function onVote(raft: Raft, message: Vote): void {
  if (rejectUnlisted(raft, message.from)) return;
  if (message.term > raft.hard.term) {
    if (!message.transfer && isSticky(raft)) return;
    becomeFollower(raft, message.term, undefined);
  }
  const { hard } = raft;
  const { from: to, attempt } = message;
  const reply = { type: 'voteReply', from: raft.options.self, to, term: hard.term, attempt } as const;
  if (message.term === hard.term && mayVoteFor(raft, to) && isUpToDate(message.last, lastPosition(raft.log))) {
    becomeFollower(raft, hard.term, undefined);
    if (hard.vote === undefined) setHard(raft, { term: hard.term, vote: to });
    // Granting a vote postpones this node's own campaign, which would disrupt the candidate. A pre-vote does not.
    raft.timer.elapsed = 0;
    sendWhenDurable(raft, { ...reply, granted: true });
  } else sendWhenTermDurable(raft, { ...reply, granted: false });
}

function mayVoteFor(raft: Raft, candidate: Member): boolean {
  const { vote } = raft.hard;
  if (raft.leader !== undefined) return false;
  return vote === undefined || sameMember(vote, candidate);
}

/** Counts a reply to the current election. Replies from other terms or attempts are ignored. */
export function onVoteReply(raft: Raft, message: VoteReply): void {
  const { role } = raft;
  if (role.type !== 'candidate' || role.stage !== 'real') return;
  assert(role.term === raft.hard.term, () => `a candidate of term ${role.term} is in term ${raft.hard.term}`);
  if (message.term !== role.term || message.attempt !== role.attempt) return;
  // The further time for a slow link has served its purpose, and must not prolong a split vote.
  if (!message.granted && raft.timer.timeout > raft.options.electionMaxTicks) restartTimer(raft);
  count(raft, role.votes, message);
}

function count(raft: Raft, votes: Map<string, boolean>, { from, granted }: PreVoteReply | VoteReply): void {
  const key = keyOf(from);
  if (votes.has(key)) return;
  votes.set(key, granted);
  tallyVotes(raft);
}

/** Campaigns at once, without a pre-vote, for a leadership transfer. A late message from an older term is ignored. */
export function onTimeoutNow(raft: Raft, message: TimeoutNow): void {
  if (message.term !== raft.hard.term || raft.role.type !== 'follower') return;
  if (!sameMember(raft.leader, message.from) || !mayCampaign(raft)) return;
  startElection(raft, true);
}

/** Handles a leader's report that this member is unlisted. The member stops campaigning until a leader contacts it. */
export function onNotMember(raft: Raft, message: NotMember): void {
  // A leader of an older term may have an outdated configuration. A node that follows a leader is a member again.
  if (message.term < raft.hard.term || raft.leader !== undefined) return;
  raft.removed = true;
  if (raft.role.type === 'candidate') becomeFollower(raft, raft.hard.term, undefined);
  emit(raft, { type: 'notMember', leader: message.from });
}

/**
 * Handles this member's own observation that the leader's process has exited. Leader stickiness ends for both pre-votes
 * and votes, as after a timeout. All followers see the exit at about the same moment, so their early campaigns start
 * one after the other, in the order of the configuration. Random delays could coincide and split the vote.
 */
export function onPeerDown(raft: Raft, leader: Member, term: number): void {
  if (raft.role.type !== 'follower' || term !== raft.hard.term || raft.leader === undefined) return;
  if (!sameMember(raft.leader, leader)) return;
  const { early, options } = raft;
  raft.timer.heardAt = undefined;
  const rested =
    early.lastAt === undefined || raft.ticks - early.lastAt >= EARLY_CAMPAIGN_GAP * options.electionMaxTicks;
  if (early.term === term || early.dueAt !== undefined || !rested) return;
  early.dueAt = raft.ticks + staggerTicks(raft, leader);
}

/** Returns how long this follower waits before it campaigns against `leader`. Each further voter waits longer. */
export function staggerTicks(raft: Raft, leader: Member): number {
  const survivors = currentConfiguration(raft.configurations).members.filter(
    ({ voter, key }) => voter && key !== keyOf(leader),
  );
  const rank = Math.max(
    0,
    survivors.findIndex(({ key }) => key === raft.key),
  );
  // Even the first waits, because a follower that has not seen the failure yet would reject its pre-vote.
  return Math.floor((raft.options.electionMinTicks * (1 + 2 * rank)) / 8);
}

/**
 * A node whose disk or event loop is stalled steps down, and does not campaign until the stall ends. A leader with a
 * hung disk could otherwise stay in office through its heartbeats.
 */
export function onStalled(raft: Raft, stalled: boolean): void {
  raft.stalled = stalled;
  if (stalled && raft.role.type !== 'follower') becomeFollower(raft, raft.hard.term, undefined);
}
