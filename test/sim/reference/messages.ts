/** Checks outgoing Raft messages. Each must match the sender's state, and may only promise durable state. */
import type { Append, AppendReply, Message } from '../../../src/raft/types.js';
import { sameEntry } from './log.js';
import { keyOf } from './members.js';
import { isMember, type Leading, type RaftModel } from './raft-state.js';

/** Checks one message that is sent at the end of a step. */
export function checkSent(model: RaftModel, message: Message, fail: (text: string) => void): void {
  const to = keyOf(message.to);
  if (keyOf(message.from) !== model.key || to === model.key) fail(`sends a ${message.type} as ${message.from.node}`);
  // A message carries its sender's current term, as in Ongaro's TLA+ specification. A message that was waiting for the
  // disk when the term changed must be dropped.
  if (message.term < model.facts.termBefore) {
    fail(`sends a ${message.type} of term ${message.term}, which it has left for term ${model.facts.termBefore}`);
  }
  switch (message.type) {
    case 'preVote':
    case 'vote': {
      const stage = message.type === 'vote' ? 'real' : 'pre';
      const campaign =
        stage === 'real'
          ? model.campaigns.get(message.term)
          : model.facts.campaigns.find((each) => each.attempt === message.attempt);
      if (
        campaign?.stage !== stage ||
        campaign.term !== message.term ||
        campaign.attempt !== message.attempt ||
        campaign.last.index !== message.last.index ||
        campaign.last.term !== message.last.term
      ) {
        fail(`requests votes in term ${message.term}, attempt ${message.attempt}, without a matching campaign`);
      }
      if (message.type === 'preVote') return;
      if (message.transfer !== campaign?.transfer) fail(`sends a vote request with the wrong transfer flag`);
      if (model.votes.get(message.term) !== model.key) {
        fail(`requests votes in term ${message.term} before its own vote is durable`);
      }
      return;
    }
    case 'preVoteReply':
      if (!message.granted) checkTerm(model, message, fail);
      else if (!model.facts.preVotes.has(`${to} ${message.term} ${message.attempt}`)) {
        fail(`grants a pre-vote to ${message.to.node} in term ${message.term} against the rules`);
      }
      return;
    case 'voteReply':
      if (!message.granted) checkTerm(model, message, fail);
      else if (model.votes.get(message.term) !== to) {
        fail(`says that it votes for ${message.to.node} in term ${message.term}, but no such vote is durable`);
      }
      return;
    case 'append':
      checkAppend(model, message, fail);
      return;
    case 'appendReply':
      checkTerm(model, message, fail);
      checkAcknowledgement(model, message, fail);
      return;
    case 'heartbeat': {
      const leading = leadingOf(model, message, fail);
      if (leading === undefined) return;
      const commit = Math.min(leading.match.get(to) ?? 0, model.commit);
      if (message.commit > commit) fail(`sends ${message.to.node} the commit index ${message.commit}, above ${commit}`);
      if (message.round > leading.issued) fail(`sends round ${message.round}, but the newest is ${leading.issued}`);
      return;
    }
    case 'heartbeatReply': {
      checkTerm(model, message, fail);
      if (message.round > (model.rounds.get(message.term) ?? 0)) {
        fail(`responds to round ${message.round} of term ${message.term}, which it has not received`);
      }
      return;
    }
    case 'timeoutNow': {
      const leading = leadingOf(model, message, fail);
      const match = leading?.match.get(to) ?? 0;
      if (match < model.log.last)
        fail(`transfers leadership to ${message.to.node}, which has only ${match} of ${model.log.last} entries`);
      return;
    }
    case 'notMember': {
      const leading = leadingOf(model, message, fail);
      // A node that this step adds may have sent its request earlier in the step, so use the previous configuration.
      if (isMember(model, to, leading?.electorate.index))
        fail(`sends notMember to ${message.to.node}, which is a member`);
      return;
    }
    case 'installSnapshot':
      fail('sends an installSnapshot, which is internal to a member');
  }
}

/** Returns the leader state for the message's term. Only that term's leader may send the message. */
function leadingOf(model: RaftModel, message: Message, fail: (text: string) => void): Leading | undefined {
  const leading = model.facts.led.get(message.term);
  if (leading === undefined) fail(`sends a ${message.type} of term ${message.term}, in which it is not the leader`);
  return leading;
}

/** The term in a rejection, an acknowledgement or a heartbeat reply must be durable. */
function checkTerm(model: RaftModel, message: Message, fail: (text: string) => void): void {
  if (message.term > model.durable.term) {
    fail(`sends a ${message.type} of term ${message.term}, but its durable term is ${model.durable.term}`);
  }
}

function checkAppend(model: RaftModel, message: Append, fail: (text: string) => void): void {
  const leading = leadingOf(model, message, fail);
  if (leading === undefined) return;
  const to = keyOf(message.to);
  const before = leading.request.get(to) ?? 0;
  if (message.request <= before) fail(`repeats request ${message.request} to ${message.to.node}, after ${before}`);
  leading.request.set(to, message.request);
  if (message.commit > model.commit)
    fail(`sends an append with commit ${message.commit}, above its own ${model.commit}`);
  // The member stepped down later in this step, so another leader may have overwritten its log.
  if (model.leading !== leading) return;
  const { log } = model;
  const { prev, entries } = message;
  if (prev.index >= log.compactionPoint.index && log.termAt(prev.index) !== prev.term) {
    fail(
      `sends entries after ${prev.index} of term ${prev.term}, but its own log has term ${log.termAt(prev.index) ?? 'none'}`,
    );
  }
  for (const [at, entry] of entries.entries()) {
    const own = log.at(entry.index);
    if (entry.index !== prev.index + 1 + at || (own !== undefined && !sameEntry(own, entry))) {
      fail(`sends an entry ${entry.index} that does not match its log`);
      return;
    }
  }
}

/** An acknowledgement may only cover entries that its own request matched and that are durable. */
function checkAcknowledgement(model: RaftModel, message: AppendReply, fail: (text: string) => void): void {
  const { result, request, durable } = message;
  if (durable > model.facts.stable) fail(`says that index ${durable} is durable, but only ${model.facts.stable} is`);
  if (result.type === 'conflict') return;
  const matched = model.matches.get(message.term)?.get(request);
  if (matched === undefined || result.index > matched) {
    fail(`acknowledges index ${result.index} for request ${request}, which matched ${matched ?? 'nothing'}`);
  }
  if (result.index > model.facts.stable) {
    fail(`acknowledges index ${result.index}, but only ${model.facts.stable} is durable`);
  }
  if (model.leaders.get(message.term) !== keyOf(message.to))
    fail(`acknowledges entries to ${message.to.node}, which is not the leader`);
}
