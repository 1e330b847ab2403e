/** The Raft model's rules for roles, terms and campaigns (Raft paper §5.1 and §5.2, thesis §9.6). */
import { nextInt } from '../../../src/base/random.js';
import type { Entry } from '../../../src/raft/types.js';
import { electorate, majority } from './members.js';
import { type Campaign, currentElectorate, openElectorates, type RaftModel } from './raft-state.js';

/** Becomes a follower in `term`. A higher term starts without a vote and without contact from a leader. */
export function follow(model: RaftModel, term: number, leader: string | undefined): void {
  if (term > model.term) {
    model.term = term;
    model.terms++;
    model.vote = undefined;
    model.hardStateDirty = true;
    model.heardAt = undefined;
    model.early.dueAt = undefined;
  }
  if (model.role === 'leader') {
    if (model.ready) model.facts.lostAt = model.commit;
    model.heardAt = undefined;
    restartTimer(model);
  }
  model.role = 'follower';
  model.leader = leader;
  model.campaign = undefined;
  model.leading = undefined;
  model.ready = false;
}

/** Records a message that only the leader of the current term sends. */
export function hear(model: RaftModel, leader: string): void {
  follow(model, model.term, leader);
  model.leaders.set(model.term, leader);
  model.facts.leaders.add(leader);
  model.elapsed = 0;
  model.heardAt = model.ticks;
  model.early.dueAt = undefined;
  model.removed = false;
}

/** Whether this member is the leader, or heard from a leader within the minimum election timeout. */
export function hasRecentLeader(model: RaftModel): boolean {
  return model.role === 'leader' || (model.heardAt !== undefined && model.ticks - model.heardAt < model.minTicks);
}

/** Whether a log that ends at `last` is at least as up to date as this member's (Raft paper §5.4.1). */
export function upToDate(model: RaftModel, last: { readonly index: number; readonly term: number }): boolean {
  if (model.facts.lostAt !== undefined) model.facts.unsure = true;
  const { log } = model;
  return last.term > log.lastTerm || (last.term === log.lastTerm && last.index >= log.last);
}

/** Whether a snapshot has been accepted and the write that installs it has not completed. */
export function installing(model: RaftModel): boolean {
  return model.install !== undefined || model.write?.install === true;
}

/** Whether the member may campaign. It must be a voter that is not removed, stalled or installing a snapshot. */
export function mayCampaign(model: RaftModel): boolean {
  if (model.role === 'leader' || model.removed || model.stalled || installing(model)) return false;
  return isVoter(model);
}

/** Whether the member is a voter, or was one and its removal is not yet committed. */
function isVoter(model: RaftModel): boolean {
  return openElectorates(model).some(({ voterSets }) => voterSets.some((voterSet) => voterSet.includes(model.key)));
}

/** Draws a new election timeout for each attempt, so that split votes do not repeat. */
function restartTimer(model: RaftModel): void {
  model.elapsed = 0;
  model.timeout = nextInt(model.random, model.minTicks, model.maxTicks);
}

function ask(model: RaftModel, stage: 'pre' | 'real', term: number, transfer: boolean): Campaign {
  model.attempt++;
  const last = { index: model.log.last, term: model.log.lastTerm };
  const campaign: Campaign = { stage, term, attempt: model.attempt, last, transfer, votes: new Map() };
  model.facts.campaigns.push(campaign);
  return campaign;
}

function begin(model: RaftModel, stage: 'pre' | 'real', term: number, transfer: boolean): Campaign {
  const campaign = ask(model, stage, term, transfer);
  model.role = stage;
  model.campaign = campaign;
  model.leader = undefined;
  return campaign;
}

/** A non-voter sends pre-vote requests without campaigning, only so that the leader can report its removal. */
export function askWhetherListed(model: RaftModel): void {
  if (model.removed || isVoter(model)) return;
  restartTimer(model);
  ask(model, 'pre', model.term + 1, false);
}

/** Starts a pre-vote. An `early` one leaves the election timer running. */
export function askPreVotes(model: RaftModel, early: boolean): void {
  if (!early) {
    restartTimer(model);
  }
  begin(model, 'pre', model.term + 1, false).votes.set(model.key, true);
  decide(model);
}

/** Becomes a candidate in the next term. Its own vote counts once it is durable. */
export function askVotes(model: RaftModel, transfer: boolean): void {
  follow(model, model.term + 1, undefined);
  model.vote = model.key;
  restartTimer(model);
  model.campaigns.set(model.term, begin(model, 'real', model.term, transfer));
}

/** Counts a voter's first response to the current campaign. */
export function countVote(model: RaftModel, voter: string, granted: boolean): void {
  const { campaign } = model;
  if (campaign === undefined || campaign.votes.has(voter)) return;
  campaign.votes.set(voter, granted);
  decide(model);
}

function decide(model: RaftModel): void {
  const { campaign } = model;
  if (campaign === undefined) return;
  const who = currentElectorate(model);
  if (majority(who, (voter) => campaign.votes.get(voter) === true)) {
    if (campaign.stage === 'real') lead(model);
    else if (mayCampaign(model)) askVotes(model, false);
    // Otherwise the campaign ends as soon as the outstanding votes can no longer win it.
  } else if (!majority(who, (voter) => campaign.votes.get(voter) !== false)) follow(model, model.term, undefined);
}

function lead(model: RaftModel): void {
  const { log, term } = model;
  const who = currentElectorate(model);
  const others = new Set([...who.listed].filter((each) => each !== model.key));
  model.role = 'leader';
  model.leader = model.key;
  model.campaign = undefined;
  model.ready = false;
  model.leading = {
    term,
    termStart: log.last + 1,
    electorate: who,
    others,
    match: new Map(),
    round: new Map(),
    heardAt: new Map([...others].map((each) => [each, model.ticks])),
    request: new Map(),
    issued: 0,
    confirmed: 0,
  };
  model.leaders.set(term, model.key);
  model.facts.led.set(term, model.leading);
  append(model, { index: log.last + 1, term, kind: 'noop', payload: new Uint8Array(0) });
}

/** Appends an entry. A configuration takes effect at once, before it is committed. */
export function append(model: RaftModel, entry: Entry): void {
  model.log.push(entry);
  if (entry.configuration !== undefined) model.electorates.push(electorate(entry.index, entry.configuration));
}
