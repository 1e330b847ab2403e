/**
 * The events and effects of one member. The replica uses no promises, system timers or I/O. Its driver, which is
 * `node/executor.ts` or a test, passes it batches of events with the time and performs the returned effects in order.
 */
import type { Answer, Call, ForwardableCall, Header } from '../../base/api.js';
import type { DenialReason, Failure } from '../../base/errors.js';
import type * as stored from '../../base/generated/internal.js';
import type { DirectoryId, Incarnation, NodeId } from '../../base/ids.js';
import type { Repair, RepairNeed } from './repair/types.js';
import type { Numbering, Revision } from '../../base/revision.js';
import type { WatchCall, WatchUpdate } from '../../base/watch.js';
import type { StateChanges, StateLimits, StateRecord, StateSummary } from '../lease/types.js';
import type {
  Entry,
  HardState,
  LogWrite,
  Member,
  MemberAddress,
  Message,
  PathState,
  Position,
  SnapshotMeta,
} from '../raft/types.js';
import type { Action, Policy } from './access/policy.js';

/** The clocks at the moment a batch of events is handled. */
export interface Time {
  /** Monotonic milliseconds, possibly fractional. All timers use this clock. */
  readonly nowMs: number;
  /** The wall clock in whole Unix milliseconds. No timer uses it, and no order of tokens depends on it. */
  readonly unixMs: number;
}

/**
 * The bootstrap record, which starts an incarnation and serves as the snapshot at `numbering.start`. A data directory
 * accepts only one Genesis.
 */
export interface Genesis extends Omit<stored.Genesis, keyof Numbering> {
  readonly numbering: Numbering;
}

/** A node's identity. It is part of every bootstrap message, and is the first frame of every peer stream. */
export type Hello = stored.Hello;

/**
 * A bootstrap message. It asks for the peer's state, and offers the sender's Genesis if it has one. A recipient that is
 * not a member in Genesis accepts the record only if `listedDirectory` names its directory.
 */
export interface FormRequest extends Omit<stored.FormRequest, 'genesis'> {
  readonly genesis: Genesis | undefined;
}

/** The recipient's state, in response to a bootstrap message. */
export interface FormResponse extends FormRequest {
  /** True if the node has `--form` or a permit, has no Genesis and knows of no existing incarnation. */
  readonly bootstrapping: boolean;
  /** Set while the node waits to replace itself. It is a `RepairCause`, or one that only a newer release knows. */
  readonly repairCause?: string | undefined;
}

/** A member of the current configuration, with its peer address. */
export interface ListedMember extends Member, MemberAddress {}

/** The identity that the process at an address reported. */
export type Identity =
  | {
      readonly type: 'answered';
      readonly cluster: string;
      /** '' for a directory that has no Genesis yet. */
      readonly incarnation: Incarnation | '';
      readonly node: NodeId;
      readonly directory: DirectoryId;
      /** The highest cluster version that the process supports. */
      readonly format: number;
      /** Set if the process waits to replace itself. */
      readonly repairCause?: string;
    }
  /** The process could not be identified. `reason` is for the operator. */
  | { readonly type: 'failed'; readonly reason: string };

/** Identifies a client's call at the node that accepted it. */
export type CallId = number;

/** Identifies a watch at the node that serves it. */
export type WatchId = number;

/**
 * The result of a call. `revision` is the revision of the state that produced the result. The node that accepted the
 * call adds the rest of the header.
 */
export type CallResult =
  | { readonly type: 'answer'; readonly answer: Answer; readonly revision: Header['revision'] }
  | { readonly type: 'failure'; readonly failure: Failure }
  /** The node is not the leader, so the call must be routed again. Clients never see this result. */
  | { readonly type: 'notLeader'; readonly outcome: Failure['outcome'] };

/** A state record as the state table stores it. */
export interface EncodedRecord {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** One part of a snapshot that is sent to a follower. */
export interface SnapshotChunk {
  /** The sender's term. Together with the request number of its `sendSnapshot`, it identifies the transfer. */
  readonly term: number;
  readonly request: number;
  /** 0, 1, 2 …; an unexpected number ends the transfer. */
  readonly sequence: number;
  readonly meta: SnapshotMeta;
  readonly summary: StateSummary;
  readonly records: readonly StateRecord[];
  /** The bytes from which `records` were decoded, if known. The store writes them instead of encoding the records. */
  readonly encoded?: readonly EncodedRecord[];
  /** Set on the last chunk: the number of records and the sum of their checksums in the sender's table. */
  readonly total: { readonly count: number; readonly digest: string } | undefined;
}

/** A result of the store's background work. An `error` ended the work early, and says nothing about the stored data. */
export type StoreReport =
  /** The store has reread `bytes`, and found no damage. */
  | { readonly type: 'scrubbed'; readonly bytes: number; readonly error: string | undefined }
  /** The next start would refuse the stored data. `detail` names the file and the problem. */
  | { readonly type: 'damaged'; readonly detail: string }
  | { readonly type: 'rewritten'; readonly error: string | undefined };

/** An input to the replica. */
export type Event =
  | StoreReport
  /** `clients` estimates how many clients this node has now. */
  | { readonly type: 'tick'; readonly clients?: number }
  /** A Raft message. The transport has checked the cluster name, the incarnation and the sender's node id. */
  | { readonly type: 'message'; readonly message: Message }
  /** A client's call. `timeoutMs` is the time until its deadline. It gets one `answer` effect. */
  | {
      readonly type: 'call';
      readonly id: CallId;
      readonly principal: Principal;
      readonly timeoutMs: number;
      readonly call: Call;
      /** Set for a waiter's call on a stream, at a node with many clients. See `routing/extended-poll.ts`. */
      readonly fromFleet?: boolean;
    }
  /** The client cancelled the call, which then gets no response. */
  | { readonly type: 'cancel'; readonly id: CallId }
  /** A client opened a watch. Its stream is ready for one message. */
  | { readonly type: 'watch'; readonly id: WatchId; readonly principal: Principal; readonly call: WatchCall }
  /** The last message to this watch has been sent, so the stream is ready for the next. */
  | { readonly type: 'watchReady'; readonly id: WatchId }
  /** Either side closed the stream of a watch. It occurs exactly once for each `watch`. */
  | { readonly type: 'watchClosed'; readonly id: WatchId }
  /** A call that a peer forwards to the leader of `term`. It gets one `forwardResult` effect. */
  | {
      readonly type: 'forwarded';
      readonly from: NodeId;
      readonly id: CallId;
      readonly term: number;
      readonly principal: Principal;
      readonly timeoutMs: number;
      /** The remaining time of the call's long poll. */
      readonly longPollMs: number;
      readonly call: ForwardableCall;
    }
  | { readonly type: 'forwardCancelled'; readonly from: NodeId; readonly id: CallId }
  /** The response to a `forward` effect. */
  | { readonly type: 'forwardResult'; readonly from: NodeId; readonly id: CallId; readonly result: CallResult }
  /** The forwarding stream to `node` ended. The calls in flight on it have an unknown outcome. */
  | { readonly type: 'forwardLost'; readonly node: NodeId }
  /** The forwarding stream from `node` ended, which cancels its calls. */
  | { readonly type: 'forwarderLost'; readonly node: NodeId }
  /** A stream on which `node`'s messages arrive ended. */
  | { readonly type: 'streamEnded'; readonly node: NodeId }
  /** A stream that carries messages to `node` ended. */
  | { readonly type: 'unreachable'; readonly node: NodeId }
  /**
   * The outcome of a `probe`: ECONNREFUSED or anything else. A restarted process is detected by its `hello` instead.
   */
  | { readonly type: 'probed'; readonly node: NodeId; readonly outcome: 'refused' | 'other' }
  /** The result of the `identify` effect with the same node and address. */
  | { readonly type: 'identified'; readonly node: NodeId; readonly peerAddress: string; readonly outcome: Identity }
  /** The handshake of a new stream from `node`. */
  | ({ readonly type: 'hello' } & Omit<Hello, 'cluster' | 'incarnation' | 'last' | 'echoes' | 'editsQuotas'>)
  /** The path to `node` has a new state. */
  | { readonly type: 'path'; readonly node: NodeId; readonly state: PathState }
  /** The log write with this number is durable. */
  | { readonly type: 'written'; readonly seq: number }
  /** The snapshot at this applied index is durable. */
  | { readonly type: 'snapshotWritten'; readonly index: number }
  /** A chunk arrived over the snapshot connection. */
  | { readonly type: 'chunk'; readonly from: Member; readonly chunk: SnapshotChunk }
  /** The snapshot connection from `from` ended before its last chunk. */
  | { readonly type: 'chunksEnded'; readonly from: Member }
  /** The staged chunk is durable. */
  | { readonly type: 'staged'; readonly request: number; readonly sequence: number }
  /** A transfer to a follower ended. `ok` means that the follower has staged all chunks. */
  | { readonly type: 'snapshotSent'; readonly to: Member; readonly index: number; readonly ok: boolean }
  /** This node's access file has new valid contents. */
  | { readonly type: 'accessFile'; readonly rules: stored.AccessRules }
  /** Free bytes on the file system of the data directory. */
  | { readonly type: 'diskFree'; readonly bytes: number }
  /** A backup needs a snapshot of the present state. */
  | { readonly type: 'backupWaits' }
  /** A probe needs a write that is newer than its question. */
  | { readonly type: 'sync' }
  /** The process has run out of file descriptors, or has some again. */
  | { readonly type: 'descriptors'; readonly areExhausted: boolean }
  /** The process has been told to stop, and serves for a little longer. */
  | { readonly type: 'draining' }
  /** The process will soon shut down. The replica transfers leadership, and keeps forwarding calls. */
  | { readonly type: 'resign' }
  /** The process is shutting down. The replica transfers leadership, rejects new calls and then emits `stopped`. */
  | { readonly type: 'stop' };

/** The identity of a client. */
export interface Principal {
  /** The certificate subject, or else `addr:` and the address without its port. Quotas and the audit log use it. */
  readonly name: string;
  /** True if `name` is an authenticated subject. Only then are request ids bound to it. */
  readonly authenticated: boolean;
  /** The hash of the bearer token that proved the name, or the `issuerCredential` of a JSON Web Token. */
  readonly credential?: string;
}

/** One denied call, for the audit log. It contains no secret. */
export interface Denial {
  readonly reason: DenialReason;
  readonly principal: string;
  /** The client's IP address, or `node:` and the id of the member that forwarded the call. */
  readonly from: string;
  readonly call: Action['type'];
  /** The message that the client gets. */
  readonly why: string;
}

/** The structured fields of a log line. */
export type LogFields = Readonly<Record<string, string | number>>;

/** An output of the replica. The driver performs effects in order. */
export type Effect =
  | { readonly type: 'send'; readonly message: Message }
  | { readonly type: 'persist'; readonly write: LogWrite }
  | { readonly type: 'saveSnapshot'; readonly snapshot: SnapshotWrite }
  | { readonly type: 'answer'; readonly id: CallId; readonly header: Header; readonly result: CallResult }
  /** The next message of a watch. No other follows before `watchReady`, and none follows `compacted`. */
  | { readonly type: 'watchUpdate'; readonly id: WatchId; readonly header: Header; readonly update: WatchUpdate }
  /** A watch ends with an error. */
  | { readonly type: 'watchFailed'; readonly id: WatchId; readonly failure: Failure }
  | {
      readonly type: 'forward';
      readonly to: NodeId;
      readonly id: CallId;
      /**
       * The term in which this node believes `to` to be the leader. The recipient rejects the call in any other term.
       */
      readonly term: number;
      readonly principal: Principal;
      readonly timeoutMs: number;
      readonly longPollMs: number;
      readonly call: ForwardableCall;
    }
  | { readonly type: 'forwardCancel'; readonly to: NodeId; readonly id: CallId }
  | { readonly type: 'forwardResult'; readonly to: NodeId; readonly id: CallId; readonly result: CallResult }
  /** Open a new connection to `node`'s peer address, and report `probed`. */
  | { readonly type: 'probe'; readonly node: NodeId }
  /**
   * The other nodes to keep streams to, each listed once. It is emitted at startup and after each configuration change.
   * Calls in flight to a node that is no longer listed are reported as lost.
   */
  | { readonly type: 'peers'; readonly peers: readonly MemberAddress[] }
  /**
   * Ask the process at this address, expected to be `node`, for its identity; report `identified`. It may be a
   * non-member.
   */
  | { readonly type: 'identify'; readonly node: NodeId; readonly peerAddress: string }
  /** Send the newest durable snapshot to this follower, and report `snapshotSent`. */
  | {
      readonly type: 'sendSnapshot';
      readonly to: Member;
      readonly term: number;
      readonly request: number;
      /** True for a learner's first snapshot, which is throttled to leave capacity for clients. */
      readonly throttled: boolean;
    }
  | { readonly type: 'abortSnapshot'; readonly to: Member }
  /** Write and sync this chunk under the staging prefix, and report `staged`. Sequence 0 clears the prefix first. */
  | { readonly type: 'stage'; readonly chunk: SnapshotChunk }
  /** Reread the stored data; see `Store.scrub`. */
  | { readonly type: 'scrub' }
  /** Write the stored data again; see `Store.rewrite`. */
  | { readonly type: 'rewrite'; readonly contents: StoreContents }
  /** The disk is failing, and the other members can do without this one. The process must retire its directory and exit. */
  | { readonly type: 'retire'; readonly need: RepairNeed }
  /** Close the stream on which an unwanted chunk arrived, such as one with a wrong sequence number or an old term. */
  | { readonly type: 'rejectChunks'; readonly from: Member; readonly reason: string }
  /** Tell the sender, over its snapshot connection, that all chunks are staged and loaded. */
  | { readonly type: 'chunksDone'; readonly from: Member; readonly request: number }
  /** Whether this node can serve calls, for health checks. */
  | { readonly type: 'serving'; readonly serving: boolean; readonly leader: NodeId | undefined }
  /** All members of the current configuration, for the bootstrap machine. Emitted at startup and after each change. */
  | { readonly type: 'configured'; readonly members: readonly ListedMember[] }
  /** The cluster's access rules have changed. Without a policy it has none, and each node uses its own access file. */
  | { readonly type: 'accessRules'; readonly policy: Policy | undefined }
  /** The leader has denied a call that another check had admitted. */
  | { readonly type: 'denied'; readonly denial: Denial }
  /** A log line. See `audit.ts` for the `audit` level. */
  | {
      readonly type: 'log';
      readonly level: 'info' | 'warn' | 'error' | 'audit';
      readonly message: string;
      readonly fields: LogFields;
      /** Marks an optional audit line. These are dropped first if the reader of the log falls behind. */
      readonly detail: boolean;
    }
  /** The response to `stop`: the open calls and the leadership transfer have ended, or the wait for them timed out. */
  | { readonly type: 'stopped' };

/** A snapshot to save: the changes that bring the state table to exactly `meta.index`. */
export interface SnapshotWrite {
  readonly meta: SnapshotMeta;
  readonly changes: StateChanges;
  /** The first log index to keep. Whole blocks below it may be deleted in the same batch. */
  readonly keepFrom: number;
}

/** What a store should hold after the writes that it has got so far. The last of them is a snapshot. */
export interface StoreContents {
  readonly summary: StateSummary;
  /** May be iterated more than once. If there are finished requests, their oldest batch is the first record. */
  readonly records: Iterable<StateRecord>;
  /** The index before the first of `entries`. */
  readonly compactionIndex: number;
  readonly entries: readonly Entry[];
  /** The recent repairs, including the one that writes these contents. */
  readonly repairs: readonly Repair[];
}

/** The contents of a member's disk at startup. */
export interface Loaded {
  readonly genesis: Genesis;
  readonly hard: HardState;
  readonly compactionPoint: Position;
  readonly entries: readonly Entry[];
  readonly snapshot: SnapshotMeta;
  readonly summary: StateSummary;
  readonly records: readonly StateRecord[];
  /** The directory's repairs, oldest first, if it has had any. */
  readonly repairs?: readonly Repair[];
}

/** The settings of a replica, fixed at its creation. */
export interface ReplicaOptions {
  readonly self: Member;
  /** The members' peer addresses from the configuration file. */
  readonly addresses: readonly MemberAddress[];
  readonly heartbeatMs: number;
  readonly electionMinMs: number;
  readonly electionMaxMs: number;
  readonly tickMs: number;
  /** The highest cluster version that this member allows. It is at least the baseline. */
  readonly maxClusterVersion: number;
  /** The contents of this node's access file, if it has one. */
  readonly accessFile?: stored.AccessRules | undefined;
  /** The `floor` setting, which acknowledges the alarm of `revisions/headroom.ts`. */
  readonly floor?: Revision;
  /** The setting `autoRepair`. */
  readonly autoRepair?: boolean;
  /** The time between two tests of the members' disks, in milliseconds. Without it, a leader makes none. */
  readonly diskTestMs?: number;
  /** The shortest pause between two scrubs, in milliseconds. Without it, the node does not scrub. */
  readonly scrubPauseMs?: number;
  /** See the Raft option of this name. */
  readonly immediateCommit?: boolean;
  /** The heap that leases and waiters may take on this node, in bytes. See `memory/quota.ts`. */
  readonly memoryQuotaBytes: number;
  /** `base/limits.ts` describes this setting and the following ones, and has their defaults. */
  readonly diskFloorBytes: number;
  readonly maxAppendBytes: number;
  readonly maxInflightAppends: number;
  readonly maxInflightBytes: number;
  readonly maxUncommittedBytes: number;
  readonly maxUnappliedEntries: number;
  readonly maxPageBytes: number;
  readonly stepBudget: number;
  readonly timersPerTick: number;
  readonly snapshotAfterBytes: number;
  readonly snapshotAfterMs: number;
  readonly logKeepBytes: number;
  readonly logKeepTransferBytes: number;
  readonly maxHeldCalls: number;
  readonly waiterGraceMs: number;
  readonly pollsPerSecond: number;
  /** The configured limits. They are only compared with the replicated limits, which take precedence. */
  readonly limits: StateLimits;
  /** Whether to audit grants, and releases and withdrawals. Expiries and force-releases are always audited. */
  readonly auditGrants: boolean;
  readonly auditReleases: boolean;
  readonly watch: WatchLimits;
  readonly seed: number;
}

/** The limits on one node's watchers. `WATCH_LIMITS` in `base/limits.ts` describes each. */
export interface WatchLimits {
  readonly ringBytes: number;
  readonly batchBytes: number;
  readonly messageBytes: number;
  readonly watchers: number;
  readonly watchersPerPrincipal: number;
}
