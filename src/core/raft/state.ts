import type { NodeId } from '../../base/ids.js';
import type { Random } from '../../base/random.js';
import type { Configurations } from './configuration.js';
import type { Log } from './log.js';
import type { Peer } from './progress.js';
import type { Effect, HardState, Member, MemberKey, Message, PathState, RaftOptions, SnapshotMeta } from './types.js';

/** A follower, whether or not it knows a leader. */
export interface FollowerState {
  readonly type: 'follower';
}

/** A candidate. The `pre` stage changes no durable state. In the `real` stage it has voted for itself in `term`. */
export interface CandidateState {
  readonly type: 'candidate';
  readonly stage: 'pre' | 'real';
  /** The term that the candidate wants to lead. */
  readonly term: number;
  readonly attempt: number;
  /** The first attempt of an unbroken series of pre-votes. */
  readonly firstAttempt: number;
  /** The first reply of each member. Only listed voters are counted. */
  readonly votes: Map<MemberKey, boolean>;
}

/** The ReadIndex rounds of one term. A round is in flight while `confirmed < issued`. */
export interface Rounds {
  issued: number;
  confirmed: number;
  /** Whether a request is waiting for round `issued + 1`. */
  wanted: boolean;
}

/** A leadership transfer in progress. */
export interface LeadershipTransfer {
  readonly to: Member;
  readonly key: MemberKey;
  /** The tick at which the transfer is aborted. */
  readonly deadline: number;
  /** Whether `timeoutNow` has been sent. */
  sent: boolean;
}

/** The leader of the current term. */
export interface LeaderState {
  readonly type: 'leader';
  /** All other listed members, in key order. */
  peers: ReadonlyMap<MemberKey, Peer>;
  /** The index of the term's no-op. */
  readonly termStart: number;
  /** The tick before which check-quorum does not apply. */
  readonly awaitsRepliesUntil: number;
  /** The tick at which this member became the leader. */
  readonly electedAt: number;
  /** The payload size of all entries after the commit index. */
  uncommittedBytes: number;
  /** The end of the log at the latest tick; see `deferral.ts`. */
  lastIndexAtTick: number;
  heartbeatElapsed: number;
  /** The commit index at the latest tick, and the last tick at which it rose or had reached the end of the log. */
  readonly commits: { index: number; progressedAt: number; isStuck: boolean };
  readonly rounds: Rounds;
  transfer: LeadershipTransfer | undefined;
}

/** A member's current role, with the state of that role. */
export type Role = FollowerState | CandidateState | LeaderState;

/** A message that waits until a write is durable. */
export interface HeldMessage {
  /** The sequence number of that write. */
  readonly needs: number;
  /** The term in which the message was created. A term change drops it, because the log may have been truncated. */
  readonly term: number;
  readonly message: Message;
}

/** The write pipeline. At most one write is in flight, and later changes accumulate for the next write. */
export interface Persistence {
  /** The sequence number of the latest write. */
  seq: number;
  /** The tick at which the latest write was submitted. */
  submittedAt: number;
  /** The tick at which the latest completed write became durable. */
  completedAt: number;
  /** The same for the latest write with entries. */
  storedAt: number;
  inFlight: { readonly seq: number; readonly term: number; readonly install: boolean; end: number } | undefined;
  /** Entries up to this index are durable or in the write in flight. Later entries wait for the next write. */
  submittedTo: number;
  /** Entries up to this index are durable. */
  stable: number;
  /** The term in the latest completed write. */
  durableTerm: number;
  /** This field and the next two describe changes that wait for the next write. */
  hardChanged: boolean;
  truncateFrom: number | undefined;
  install: SnapshotMeta | undefined;
  readonly held: HeldMessage[];
}

/** The election timer, in ticks. */
export interface Timer {
  /** The tick at which this member last began an election. */
  electionAt: number;
  elapsed: number;
  timeout: number;
  /** The number of terms that this member has entered since its backoff last ended; see `backoff.ts`. */
  terms: number;
  /** The tick of the current leader's last message. Undefined if there was none, or if it has exited or stepped down. */
  heardAt: number | undefined;
  /** A healthy leader may pause for this long. */
  pauseTicks: number;
}

/** Schedules and rate-limits the early campaigns that follow `peerDown`. */
export interface EarlyCampaign {
  /** The tick at which the next early campaign is due. */
  dueAt: number | undefined;
  /** The dead leader's term at the last early campaign. Each term allows only one. */
  term: number | undefined;
  /** The tick of the last early campaign. */
  lastAt: number | undefined;
}

/** A follower's attempt to replace a leader that fails halfway; see `challenge.ts`. */
export interface Challenge {
  /** Whether the latest heartbeat of this term said that the leader cannot commit. */
  isLeaderStuck: boolean;
  /** The last tick at which another member asked for a pre-vote. */
  heardAt: number;
  /** The tick at which the current doubt began. */
  doubtedAt: number | undefined;
  /** The tick at which the next poll is due. */
  dueAt: number | undefined;
  /** The latest pre-vote. */
  poll: { readonly attempt: number; readonly votes: Map<MemberKey, boolean> } | undefined;
  /** The last tick at which this member knew a leader. */
  ledAt: number;
  /** That leader, if this member doubted it then. */
  doubted: NodeId | undefined;
}

/** The whole state of one member's Raft core, as plain data. Only `step` and `flush` change it. */
export interface Raft {
  readonly options: RaftOptions;
  readonly key: MemberKey;
  readonly random: Random;
  /** The effects of the current step. Empty between steps. */
  effects: Effect[];
  ticks: number;
  hard: HardState;
  role: Role;
  /** The leader of the current term, if known. */
  leader: Member | undefined;
  readonly log: Log;
  configurations: Configurations;
  commit: number;
  applied: number;
  /** The latest durable snapshot, or the snapshot that is being installed. */
  snapshot: SnapshotMeta;
  readonly persistence: Persistence;
  readonly timer: Timer;
  readonly early: EarlyCampaign;
  readonly challenge: Challenge;
  readonly paths: Map<NodeId, PathState>;
  /** The number of the latest campaign. */
  attempt: number;
  /** A leader has reported that this member is unlisted. The member does not campaign until a leader contacts it. */
  removed: boolean;
  /** A leader's append or snapshot has matched the log since the start. Until then, the directory may be an old copy. */
  matched: boolean;
  stalled: boolean;
  diskLow: boolean;
}

/** Adds an effect to the current step. */
export function emit(raft: Raft, effect: Effect): void {
  raft.effects.push(effect);
}

/** Sends a message at once. The message must not vouch for state that a crash could lose. */
export function send(raft: Raft, message: Message): void {
  raft.effects.push({ type: 'send', message });
}
