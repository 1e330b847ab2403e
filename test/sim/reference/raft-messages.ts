/** The Raft model's rules for incoming messages, which it handles one at a time as in the paper. */
import { nextInt } from '../../../src/base/random.js';
import type { Append, InstallSnapshot, Message } from '../../../src/raft/types.js';
import { electorate, keyOf, nodeOf, reached } from './members.js';
import {
  append,
  askVotes,
  countVote,
  follow,
  hear,
  installing,
  mayCampaign,
  hasRecentLeader,
  upToDate,
} from './raft-roles.js';
import { currentElectorate, isMember, type RaftModel } from './raft-state.js';

/** Applies one message to the model. `installed` is called with the index of an accepted snapshot. */
export function receive(model: RaftModel, message: Message, installed: (index: number) => void): void {
  // Ignore a message for a directory that this node no longer has. A member is a (node, directory) pair.
  if (keyOf(message.to) !== model.key) return;
  const from = keyOf(message.from);
  switch (message.type) {
    case 'preVote':
      if (model.role === 'leader' && !isMember(model, from)) return;
      if (message.term > model.term && !hasRecentLeader(model) && upToDate(model, message.last)) {
        model.facts.preVotes.add(`${from} ${message.term} ${message.attempt}`);
      }
      return;
    case 'preVoteReply': {
      const { campaign } = model;
      if (campaign === undefined) return;
      // A rejection with a higher term moves the candidate to that term.
      if (!message.granted && message.term > model.term) follow(model, message.term, undefined);
      else if (campaign.stage !== 'pre' || campaign.attempt !== message.attempt) return;
      else if (!message.granted || message.term === campaign.term) countVote(model, from, message.granted);
      return;
    }
    case 'vote':
      if (model.role === 'leader' && !isMember(model, from)) return;
      if (message.term > model.term) {
        // A member that hears from a leader ignores vote requests, except in a leadership transfer (thesis §4.2.3).
        if (!message.transfer && hasRecentLeader(model)) return;
        follow(model, message.term, undefined);
      }
      if (message.term < model.term || model.leader !== undefined) return;
      if ((model.vote ?? from) !== from || !upToDate(model, message.last)) return;
      follow(model, model.term, undefined);
      if (model.vote === undefined) model.hardStateDirty = true;
      model.vote = from;
      model.elapsed = 0;
      return;
    case 'voteReply': {
      if (message.term > model.term) follow(model, message.term, undefined);
      const { campaign } = model;
      if (campaign?.stage !== 'real' || message.term !== campaign.term || message.attempt !== campaign.attempt) return;
      countVote(model, from, message.granted);
      return;
    }
    case 'timeoutNow':
      if (message.term !== model.term || model.role !== 'follower' || model.leader !== from) return;
      if (mayCampaign(model)) askVotes(model, true);
      return;
    case 'notMember':
      if (message.term < model.term || model.leader !== undefined) return;
      model.removed = true;
      if (model.role !== 'follower') follow(model, model.term, undefined);
      return;
    case 'append':
    case 'heartbeat':
    case 'installSnapshot':
      if (message.term < model.term) return;
      if (message.term > model.term) follow(model, message.term, from);
      hear(model, from);
      if (message.type === 'append') takeEntries(model, message);
      else if (message.type === 'installSnapshot') takeSnapshot(model, message, installed);
      else takeHeartbeat(model, message.commit, message.round);
      return;
    case 'appendReply':
    case 'heartbeatReply':
      if (message.term > model.term) follow(model, message.term, undefined);
      if (message.term === model.term) takeReply(model, from, message);
  }
}

function takeHeartbeat(model: RaftModel, commit: number, round: number): void {
  model.rounds.set(model.term, Math.max(model.rounds.get(model.term) ?? 0, round));
  if (model.facts.lostAt !== undefined) model.facts.unsure = true;
  if (commit <= model.log.last) model.commit = Math.max(model.commit, commit);
}

function takeEntries(model: RaftModel, { prev, entries, commit, request, term }: Append): void {
  const { log } = model;
  if (model.facts.lostAt !== undefined) model.facts.unsure = true;
  // Ignore an append with non-consecutive entries, which no correct leader sends.
  let before = prev;
  for (const entry of entries) {
    if (entry.index !== before.index + 1 || entry.term < before.term) return;
    before = entry;
  }
  if (before.term > term) return;
  if (prev.index >= log.compactionPoint.index && log.termAt(prev.index) !== prev.term) return;
  for (const entry of entries) {
    if (entry.index <= log.compactionPoint.index) continue;
    const own = log.at(entry.index);
    if (own?.term === entry.term) continue;
    if (own !== undefined) truncateAt(model, entry.index);
    append(model, entry);
  }
  const matched = prev.index + entries.length;
  recordMatch(model, request, matched);
  model.commit = Math.max(model.commit, Math.min(commit, matched));
}

function recordMatch(model: RaftModel, request: number, index: number): void {
  let proofs = model.matches.get(model.term);
  if (proofs === undefined) model.matches.set(model.term, (proofs = new Map<number, number>()));
  proofs.set(request, Math.max(proofs.get(request) ?? 0, index));
}

/** Truncates the log from `from` on. Copies of those entries on disk or in flight no longer count as durable. */
function truncateAt(model: RaftModel, from: number): void {
  model.log.truncate(from);
  model.electorates = model.electorates.filter((each, at) => at === 0 || each.index < from);
  model.stable = Math.min(model.stable, from - 1);
  if (model.write !== undefined) model.write.end = Math.min(model.write.end, from - 1);
  if (from > model.submitted) return;
  model.submitted = from - 1;
  model.truncateFrom = Math.min(model.truncateFrom ?? from, from);
}

function takeSnapshot(model: RaftModel, { meta, request }: InstallSnapshot, installed: (index: number) => void): void {
  if (model.facts.lostAt !== undefined) model.facts.unsure = true;
  if (meta.index > model.commit && installing(model)) return;
  if (meta.index <= model.commit || model.log.termAt(meta.index) === meta.term) {
    model.commit = Math.max(model.commit, meta.index);
    recordMatch(model, request, model.commit);
    return;
  }
  model.log.reset(meta);
  model.electorates = [electorate(meta.configurationIndex, meta.configuration)];
  model.stable = Math.min(model.stable, meta.index - 1);
  if (model.write !== undefined) model.write.end = Math.min(model.write.end, meta.index - 1);
  model.submitted = meta.index;
  model.truncateFrom = undefined;
  model.install = meta;
  model.commit = meta.index;
  recordMatch(model, request, meta.index);
  installed(meta.index);
}

function takeReply(
  model: RaftModel,
  from: string,
  message: Extract<Message, { readonly type: 'appendReply' | 'heartbeatReply' }>,
): void {
  const { leading } = model;
  if (leading?.others.has(from) !== true) return;
  if (message.type === 'heartbeatReply') {
    leading.heardAt.set(from, model.ticks);
    if (message.round > leading.issued) return;
    leading.round.set(from, Math.max(leading.round.get(from) ?? 0, message.round));
    confirm(model);
    return;
  }
  if (message.request > (leading.request.get(from) ?? 0)) return;
  leading.heardAt.set(from, model.ticks);
  if (message.result.type !== 'matched') return;
  leading.match.set(from, Math.max(leading.match.get(from) ?? 0, message.result.index));
  advance(model);
}

/** Confirms the ReadIndex rounds that a quorum acknowledged in this term. The leader counts only if it is a voter. */
export function confirm(model: RaftModel, who = currentElectorate(model)): void {
  const { leading } = model;
  if (leading === undefined || leading.confirmed === leading.issued) return;
  const confirmed = reached(who, (voter) => (voter === model.key ? leading.issued : (leading.round.get(voter) ?? 0)));
  // A confirmed round stays confirmed when the configuration changes.
  leading.confirmed = Math.max(leading.confirmed, confirmed);
}

/** Commits the highest index that is durable on a quorum, if its entry is from the current term (paper §5.4.2). */
export function advance(model: RaftModel): void {
  const { leading } = model;
  if (leading === undefined || model.commit === model.log.last) return;
  const index = reached(currentElectorate(model), (voter) =>
    voter === model.key ? model.stable : (leading.match.get(voter) ?? 0),
  );
  if (index > model.commit && model.log.termAt(index) === model.term) model.commit = index;
}

/** Schedules an early election, because this member has direct evidence that the leader's process is gone. */
export function leaderDown(model: RaftModel, node: string): void {
  const { leader, early } = model;
  if (leader === undefined || nodeOf(leader) !== node || model.role !== 'follower') return;
  model.heardAt = undefined;
  const rested = early.lastAt === undefined || model.ticks - early.lastAt >= 10 * model.maxTicks;
  if (early.term === model.term || early.dueAt !== undefined || !rested) return;
  early.dueAt = model.ticks + nextInt(model.random, 0, Math.floor(model.minTicks / 4));
}
