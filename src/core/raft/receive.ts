import { assert } from '../../base/assert.js';
import { onPollReply } from './challenge.js';
import { onNotMember, onPreVote, onPreVoteReply, onTimeoutNow, onVote, onVoteReply } from './election.js';
import { replyToStaleLeader, onAppend, onHeartbeat, onInstallSnapshot } from './follower.js';
import { sameMember } from './member.js';
import { onAppendReply, onHeartbeatReply } from './replication.js';
import { becomeFollower } from './role.js';
import type { Raft } from './state.js';
import type { AppendReply, HeartbeatReply, Message, VoteReply } from './types.js';

/** Applies the term rules (Raft paper §5.1) to a message from another member, then dispatches the message. */
export function receive(raft: Raft, message: Message): void {
  // The message is for a directory that this node no longer has. This node must not act for that lost member.
  if (!sameMember(message.to, raft.options.self)) return;
  assert(!sameMember(message.from, raft.options.self), () => `a ${message.type} came from this member itself`);
  switch (message.type) {
    // These messages handle terms themselves: their term may be hypothetical, or must not be adopted unconditionally.
    case 'preVote':
      onPreVote(raft, message);
      return;
    case 'preVoteReply':
      if (raft.role.type === 'follower') onPollReply(raft, message);
      else onPreVoteReply(raft, message);
      return;
    case 'vote':
      onVote(raft, message);
      return;
    case 'timeoutNow':
      onTimeoutNow(raft, message);
      return;
    case 'notMember':
      onNotMember(raft, message);
      return;
    case 'append':
    case 'heartbeat':
    case 'installSnapshot':
      if (message.term < raft.hard.term) {
        replyToStaleLeader(raft, message);
        return;
      }
      if (message.term > raft.hard.term) becomeFollower(raft, message.term, message.from);
      if (message.type === 'append') onAppend(raft, message);
      else if (message.type === 'heartbeat') onHeartbeat(raft, message);
      else onInstallSnapshot(raft, message);
      return;
    case 'voteReply':
    case 'appendReply':
    case 'heartbeatReply':
      receiveReply(raft, message);
  }
}

function receiveReply(raft: Raft, message: VoteReply | AppendReply | HeartbeatReply): void {
  if (message.term > raft.hard.term) becomeFollower(raft, message.term, undefined);
  const { role } = raft;
  // A reply from an older term belongs to a campaign or leadership that has ended.
  if (message.term < raft.hard.term) return;
  if (message.type === 'voteReply') onVoteReply(raft, message);
  else if (role.type !== 'leader') return;
  else if (message.type === 'appendReply') onAppendReply(raft, role, message);
  else onHeartbeatReply(raft, role, message);
}
