import { assert } from '../../base/assert.js';
import { adopt, currentConfiguration } from './configuration.js';
import { endDeferrals } from './deferral.js';
import { awaitsSlowVoters, judgeCommits, quorumRepliedAt } from './evidence.js';
import { appendEntry, entriesIn, lastIndexOf, payloadBytes } from './log.js';
import { sameMember } from './member.js';
import { createPeer } from './progress.js';
import { sendHeartbeats } from './read-index.js';
import { becomeFollower } from './role.js';
import { emit, type LeaderState, type Raft } from './state.js';
import { tickTransfer } from './transfer.js';
import type { Entry, Input } from './types.js';

const EMPTY = new Uint8Array(0);

/** Becomes leader and appends a no-op, because only an entry of the current term can commit by counting replicas. */
export function becomeLeader(raft: Raft): void {
  const { role, log, options } = raft;
  assert(role.type === 'candidate' && role.stage === 'real', () => `a ${role.type} became leader without an election`);
  assert(
    sameMember(raft.hard.vote, options.self),
    () => `the leader of term ${raft.hard.term} has not voted for itself`,
  );
  const next = lastIndexOf(log) + 1;
  const others = currentConfiguration(raft.configurations).members.filter((listed) => listed.key !== raft.key);
  const leader: LeaderState = {
    type: 'leader',
    peers: new Map(others.map((listed) => [listed.key, createPeer(listed, next, raft.ticks)])),
    termStart: next,
    electedAt: raft.ticks,
    // The first replies take as long as the votes did.
    awaitsRepliesUntil: raft.ticks + 2 * (raft.ticks - raft.timer.electionAt),
    uncommittedBytes: payloadBytes(entriesIn(log, raft.commit, next - 1)),
    lastIndexAtTick: next,
    heartbeatElapsed: 0,
    commits: { index: raft.commit, progressedAt: raft.ticks, isStuck: false },
    rounds: { issued: 0, confirmed: 0, wanted: false },
    transfer: undefined,
  };
  raft.role = leader;
  raft.leader = options.self;
  appendOwn(raft, leader, { kind: 'noop', payload: EMPTY });
}

/**
 * Advances the leader's timers and sends heartbeats. Check-quorum: the leader steps down if it has not heard from a
 * quorum within `quorumTimeouts` minimum election timeouts. A leader that can send but not receive would otherwise
 * block elections.
 */
export function tickLeader(raft: Raft, leader: LeaderState, quorumTimeouts: number): void {
  const { electionMinTicks, heartbeatTicks } = raft.options;
  const heard = quorumRepliedAt(raft, leader);
  assert(heard <= raft.ticks, () => `a quorum was heard at tick ${heard}, after the current tick ${raft.ticks}`);
  const isOverdue = raft.ticks - heard >= quorumTimeouts * electionMinTicks && raft.ticks >= leader.awaitsRepliesUntil;
  if (isOverdue && !awaitsSlowVoters(raft, leader)) {
    becomeFollower(raft, raft.hard.term, undefined);
    return;
  }
  judgeCommits(raft, leader, quorumTimeouts);
  endDeferrals(raft, leader);
  tickTransfer(raft, leader);
  leader.heartbeatElapsed++;
  if (leader.heartbeatElapsed >= heartbeatTicks) sendHeartbeats(raft, leader);
}

/** Appends a command if this member is the leader and is within its limits. Emits `proposed` or `rejected`. */
export function propose(raft: Raft, input: Extract<Input, { type: 'propose' }>): void {
  const { role, options } = raft;
  const bytes = input.payload.length;
  if (role.type !== 'leader') {
    emit(raft, { type: 'rejected', reason: 'notLeader' });
  } else if (input.onlyInTerm !== undefined && input.onlyInTerm !== raft.hard.term) {
    emit(raft, { type: 'rejected', reason: 'termChanged' });
  } else if (role.transfer !== undefined) {
    emit(raft, { type: 'rejected', reason: 'transferring' });
  } else if (
    input.exempt !== true &&
    role.uncommittedBytes > 0 &&
    role.uncommittedBytes + bytes > options.maxUncommittedBytes
  ) {
    emit(raft, { type: 'rejected', reason: 'uncommittedLimit' });
  } else if (input.exempt !== true && raft.commit - raft.applied > options.maxUnappliedEntries) {
    emit(raft, { type: 'rejected', reason: 'unappliedLimit' });
  } else {
    const index = appendOwn(raft, role, { kind: 'command', payload: input.payload });
    emit(raft, { type: 'proposed', index, term: raft.hard.term });
  }
}

/** Appends an entry of the current term and returns its index. The limits of {@link propose} do not apply. */
export function appendOwn(raft: Raft, leader: LeaderState, body: Omit<Entry, 'index' | 'term'>): number {
  const { kind, payload, configuration } = body;
  // Spreading `body` into every entry would allocate several times the entry's size.
  const plain = { index: lastIndexOf(raft.log) + 1, term: raft.hard.term, kind, payload };
  const entry = configuration === undefined ? plain : { ...plain, configuration };
  appendEntry(raft.log, entry);
  adopt(raft.configurations, entry);
  leader.uncommittedBytes += entry.payload.length;
  return entry.index;
}
