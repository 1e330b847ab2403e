/**
 * The inputs, effects, messages and log entries of the Raft core. The core knows nothing of leases, sockets, clocks or
 * disks. Terms and indexes are non-negative safe integers; index 0 and term 0 mean "none".
 */
import type { AccessReport, AccessResponse, DiskResult } from '../../base/generated/internal.js';
import type { Brand, DirectoryId, NodeId } from '../../base/ids.js';

/**
 * A voter or learner. Its identity is the pair, never the node id alone. A node with a new directory has lost its votes
 * and its log, so counting it as the old member could elect a leader that lacks committed entries.
 */
export interface Member {
  readonly node: NodeId;
  readonly directory: DirectoryId;
}

/** {@link Member} as one string, for maps and tallies: `node/directory`. */
export type MemberKey = Brand<string, 'MemberKey'>;

/** A node's address. It is not part of the member's identity, so it may change. */
export interface MemberAddress {
  readonly node: NodeId;
  /** The `host:port` of the node's peer listener. It is resolved on every connection. */
  readonly peerAddress: string;
}

/** The members and their addresses: the target of a membership change. */
export interface Roster {
  readonly voters: readonly Member[];
  readonly learners: readonly Member[];
  /**
   * One address for each node, sorted by node id. The core only stores them. The list is empty until the first
   * membership change, because the members of a new cluster take the addresses from their configuration files.
   */
  readonly addresses: readonly MemberAddress[];
}

/** A Raft configuration. It is joint if `outgoing` is not empty; a quorum then needs a majority of both voter sets. */
export interface Configuration extends Roster {
  readonly outgoing: readonly Member[];
}

/** A `noop` starts a term. A `command` is for the state machine. A `configuration` carries a {@link Configuration}. */
export type EntryKind = 'noop' | 'command' | 'configuration';

/** A log entry. The payload is opaque to the core and is encoded only once. */
export interface Entry {
  readonly index: number;
  readonly term: number;
  readonly kind: EntryKind;
  readonly payload: Uint8Array;
  /** Set exactly when `kind` is `configuration`. */
  readonly configuration?: Configuration;
}

/** The state that must be durable before a node replies to a vote request or an append. */
export interface HardState {
  readonly term: number;
  readonly vote: Member | undefined;
}

/** A position in the log. */
export interface Position {
  readonly index: number;
  readonly term: number;
}

/** The log position and configuration of a snapshot. */
export interface SnapshotMeta extends Position {
  /** The configuration at `index`, not the latest one. It includes outgoing voters and learners. */
  readonly configuration: Configuration;
  /** The index of the configuration entry. The initial configuration has the incarnation's start index. */
  readonly configurationIndex: number;
}

interface Envelope {
  readonly from: Member;
  readonly to: Member;
  /** The sender's term. For a pre-vote, the term in which the sender would campaign. */
  readonly term: number;
}

/** Asks whether `to` would grant its vote. It changes no durable state on either side. */
export interface PreVote extends Envelope {
  readonly type: 'preVote';
  readonly last: Position;
  /** Rises with each of the sender's campaigns. The reply echoes it, so late replies are not counted. */
  readonly attempt: number;
}
/** If the pre-vote is granted, `term` is the requested term. Otherwise it is the replying node's term. */
export interface PreVoteReply extends Envelope {
  readonly type: 'preVoteReply';
  readonly granted: boolean;
  readonly attempt: number;
}
/** Requests a vote. */
export interface Vote extends Envelope {
  readonly type: 'vote';
  readonly last: Position;
  readonly attempt: number;
  /** True in a leadership transfer, which overrides leader stickiness. */
  readonly transfer: boolean;
}
/** The reply to a vote request. A granted vote is sent only after it is durable. */
export interface VoteReply extends Envelope {
  readonly type: 'voteReply';
  readonly granted: boolean;
  readonly attempt: number;
}
/** Consecutive entries for a follower, starting at `prev.index + 1`. The list may be empty. */
export interface Append extends Envelope {
  readonly type: 'append';
  readonly prev: Position;
  readonly entries: readonly Entry[];
  readonly commit: number;
  /** Rises with each append to this follower in this term. The reply echoes it. */
  readonly request: number;
  /** The core neither sets nor reads it. */
  readonly diskTest?: number | undefined;
}
/** The reply to an append or a snapshot. It is sent only after the state that it reports is durable. */
export interface AppendReply extends Envelope {
  readonly type: 'appendReply';
  readonly request: number;
  readonly result:
    | {
        readonly type: 'matched';
        /** The last index that the request matched. The follower's log may be longer. */
        readonly index: number;
      }
    | {
        readonly type: 'conflict';
        /** The leader should retry with a previous entry at or before this position. It is not a match. */
        readonly hint: Position;
      };
  /** The end of the follower's durable log. The leader uses it to detect a rolled-back member. */
  readonly durable: number;
  /** Whether the follower's free disk space is below the minimum. */
  readonly diskLow: boolean;
}
/** Maintains leadership, and carries the commit index and a ReadIndex round. `commit` ≤ the follower's match index. */
export interface Heartbeat extends Envelope {
  readonly type: 'heartbeat';
  readonly commit: number;
  /** The leader's latest ReadIndex round, a counter within its term. */
  readonly round: number;
  /** Set while the leader cannot commit in time; see `evidence.ts` and `fitness.ts`. Releases before 0.8.0 neither send nor read it. */
  readonly stuck?: boolean | undefined;
  /** Set if the receiver has a bad disk, and the cluster can do without it. The core neither sets nor reads it. */
  readonly spared?: boolean | undefined;
  /** The core neither sets nor reads it. */
  readonly access?: AccessResponse | undefined;
}
/** Acknowledges a heartbeat and its round. It does not wait for log writes. */
export interface HeartbeatReply extends Envelope {
  readonly type: 'heartbeatReply';
  readonly round: number;
  readonly diskLow: boolean;
  /** The sender's wall clock in Unix milliseconds. The core neither sets nor reads it, and the first release sends none. */
  readonly unixMs?: number | undefined;
  /** The sender's own problem, if it has one. The core neither sets nor reads it. */
  readonly ailment?: string | undefined;
  /** The core neither sets nor reads it. */
  readonly access?: AccessReport | undefined;
  /** The core neither sets nor reads it. */
  readonly disk?: DiskResult | undefined;
}
/**
 * Asks the core to install a snapshot from `from` that is fully staged. The receiving node creates this message itself
 * after the last chunk. The reply is an {@link AppendReply}.
 */
export interface InstallSnapshot extends Envelope {
  readonly type: 'installSnapshot';
  readonly meta: SnapshotMeta;
  readonly request: number;
}
/** Tells the target of a leadership transfer to campaign at once, without a pre-vote. */
export interface TimeoutNow extends Envelope {
  readonly type: 'timeoutNow';
}
/** A leader's report that its configuration does not list the receiver. The receiver stops campaigning. */
export interface NotMember extends Envelope {
  readonly type: 'notMember';
}

/** Every message between members. Messages are immutable, and tests freeze them. */
export type Message =
  | PreVote
  | PreVoteReply
  | Vote
  | VoteReply
  | Append
  | AppendReply
  | Heartbeat
  | HeartbeatReply
  | InstallSnapshot
  | TimeoutNow
  | NotMember;

/** The core's fixed settings. The core measures time only in ticks. */
export interface RaftOptions {
  readonly self: Member;
  /** The interval between a leader's heartbeats. */
  readonly heartbeatTicks: number;
  /**
   * The minimum election timeout. It is also the shortest window of check-quorum and of leader stickiness. Too low a value
   * causes elections under load.
   */
  readonly electionMinTicks: number;
  /** The maximum election timeout. A value too close to the minimum causes split votes. */
  readonly electionMaxTicks: number;
  /** The maximum payload of one append. A single larger entry is still sent. */
  readonly maxAppendBytes: number;
  /** The maximum number of appends in flight to one follower. With 1, the leader waits for each reply. */
  readonly maxInflightAppends: number;
  /** The maximum payload in flight to one follower. */
  readonly maxInflightBytes: number;
  /** Proposals that are not exempt are rejected above this much uncommitted payload. */
  readonly maxUncommittedBytes: number;
  /** Proposals that are not exempt are rejected above this many committed but unapplied entries. */
  readonly maxUnappliedEntries: number;
  /** Makes no entry and no commit index wait for a tick. Scenarios set it, because they tick only on command. */
  readonly immediateCommit?: boolean | undefined;
  /** The seed of the core's random number generator. */
  readonly seed: number;
  /** Encodes the payload of a configuration entry. It must be a pure function. */
  readonly encodeConfiguration: (configuration: Configuration) => Uint8Array;
}

/** The core's initial state, read from disk or derived from the Genesis record. */
export interface Restored {
  readonly hard: HardState;
  /** The latest durable snapshot. `snapshot.index ≥ compactionPoint.index`. */
  readonly snapshot: SnapshotMeta;
  /** The position just before the first retained entry. */
  readonly compactionPoint: Position;
  /** Consecutive durable entries, from `compactionPoint.index + 1`. */
  readonly entries: readonly Entry[];
}

/** The reason why a proposal, membership change, ReadIndex request or transfer was rejected. */
export type Rejection =
  | 'notLeader'
  | 'termChanged'
  | 'transferring'
  | 'uncommittedLimit'
  | 'unappliedLimit'
  | 'ownTermNotCommitted'
  | 'notVoter'
  | 'reconfiguring';

/**
 * Whether full-size messages pass between this node and another. A path is `late` from an overdue echo until a prompt one,
 * and then `recovering` for a few seconds. It is `unknown` before the first echo, and if the other node is older than 0.8.0.
 */
export type PathState = 'unknown' | 'steady' | 'late' | 'recovering';

/** The inputs of the core. */
export type Input =
  | {
      readonly type: 'tick';
      /** A leader waits for its quorum for this many minimum election timeouts, by default for one. */
      readonly quorumTimeouts?: number;
      /** A healthy leader may pause for this many ticks, so its followers wait longer. The default is the last value. */
      readonly pauseTicks?: number;
      /** The large messages of a healthy leader may be late for this many ticks. The default is 0. */
      readonly slowTicks?: number;
    }
  | { readonly type: 'message'; readonly message: Message }
  | {
      readonly type: 'propose';
      readonly payload: Uint8Array;
      /** Rejects the proposal unless this node leads exactly this term. Internal commands use it. */
      readonly onlyInTerm?: number;
      /** Bypasses the load limits. Expire, ClearCheckpoint and similar commands must not fail under overload. */
      readonly exempt?: boolean;
    }
  /**
   * Starts a membership change, with the same effects as `propose`. Voters change through a joint configuration, which
   * the leader leaves automatically. One change runs at a time, and only after an entry of the current term commits.
   */
  | { readonly type: 'reconfigure'; readonly to: Roster }
  /** Joins the next ReadIndex round. */
  | { readonly type: 'confirm' }
  /** Transfers leadership to `to`, or to the most up-to-date voter. */
  | { readonly type: 'transfer'; readonly to: Member | undefined }
  /** The write with this sequence number is durable, and so are all earlier writes. */
  | { readonly type: 'written'; readonly seq: number }
  /** The state machine has applied up to `index`. */
  | { readonly type: 'applied'; readonly index: number }
  /** The snapshot at `meta` is durable and may be sent to followers. */
  | { readonly type: 'snapshotTaken'; readonly meta: SnapshotMeta }
  /** Discards the entries up to and including `index`. */
  | { readonly type: 'compact'; readonly index: number }
  /** A snapshot transfer ended. `ok` is true only if the follower has reported that it staged every chunk. */
  | { readonly type: 'snapshotSent'; readonly to: Member; readonly index: number; readonly ok: boolean }
  /** A stream to `to` ended, so the messages in flight may be lost. */
  | { readonly type: 'unreachable'; readonly to: Member }
  /** This node has observed that the leader's process exited. See `replica/peers/failure-detector.ts`. */
  | { readonly type: 'peerDown'; readonly leader: Member; readonly term: number }
  /** The path to `node` has a new state. */
  | { readonly type: 'path'; readonly node: NodeId; readonly state: PathState }
  /** The disk or the event loop has stalled beyond the election timeout, or the stall has ended. */
  | { readonly type: 'stalled'; readonly stalled: boolean }
  /** Makes a write, even if nothing has changed. A leader also sends each follower an append. */
  | { readonly type: 'sync' }
  /** Whether this node's free disk space is below the minimum. */
  | { readonly type: 'diskLow'; readonly low: boolean };

/**
 * The outputs of the core. The caller performs them in order, under these rules:
 *
 * 1. The caller performs `persist` writes one at a time and in order, and syncs each before it reports `written`.
 * 2. The caller may perform `send` at once. The core holds back each message until the state it reports is durable.
 * 3. A failed write ends the process.
 * 4. The caller may apply `committed` entries before they are durable on this node.
 */
export type Effect =
  | { readonly type: 'send'; readonly message: Message }
  | {
      readonly type: 'persist';
      readonly write: LogWrite;
    }
  /** Entries up to `index` are committed; read them with `entriesBetween`. */
  | { readonly type: 'committed'; readonly index: number }
  /** The result of `propose` or `reconfigure`, from the same step. */
  | { readonly type: 'proposed'; readonly index: number; readonly term: number }
  /** The result of `confirm`, from the same step. The caller waits for `confirmed` with this round or a later one. */
  | { readonly type: 'pendingRound'; readonly round: number }
  /** The result of a failed `propose`, `reconfigure`, `confirm` or `transfer`, from the same step. */
  | { readonly type: 'rejected'; readonly reason: Rejection }
  /** A quorum has acknowledged `round` in this term. It was sent after every request that waits for up to `round`. */
  | { readonly type: 'confirmed'; readonly round: number }
  /** The role, term or leader changed. A former leader must not rely on its pending rounds and proposals any more. */
  | { readonly type: 'roleChanged' }
  /** Send the latest snapshot to this follower over a snapshot connection. */
  | { readonly type: 'sendSnapshot'; readonly to: Member; readonly meta: SnapshotMeta; readonly request: number }
  /** The staged snapshot was accepted, so the state machine is now at `meta`. The next `persist` has the switch. */
  | { readonly type: 'restored'; readonly meta: SnapshotMeta }
  /** The staged snapshot will not be installed. */
  | { readonly type: 'snapshotRejected'; readonly meta: SnapshotMeta }
  /** A leadership transfer ended without a new leader. This leader accepts proposals again. */
  | { readonly type: 'transferAborted' }
  /** The leader has reported that this (node, directory) pair is not a member. */
  | { readonly type: 'notMember'; readonly leader: Member }
  /** The log of `member` is shorter than it acknowledged in this term. An operator must stop and replace it. */
  | { readonly type: 'logShrank'; readonly member: Member; readonly acknowledged: number; readonly durable: number };

/** One atomic write to the log. At most one is in flight, and the core batches later changes into the next one. */
export interface LogWrite {
  /** The sequence number, starting at 1. */
  readonly seq: number;
  /** Every write includes the hard state. */
  readonly hard: HardState;
  /** Entries at and after this index are removed first. Undefined if the write only appends. */
  readonly truncateFrom: number | undefined;
  /** Consecutive entries that start at `truncateFrom`, or at the end of the log. */
  readonly entries: readonly Entry[];
  /** The staged snapshot to switch to before `entries` are appended. The switch discards the whole previous log. */
  readonly install: SnapshotMeta | undefined;
}
