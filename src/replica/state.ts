/**
 * The in-memory state of one member, shared by the files of this module. `create-context.ts` creates it. Times are
 * monotonic milliseconds unless a name says otherwise.
 */
import type { ChangeMembersCall, ForwardableCall } from '../base/api.js';
import type { IntegerMap } from '../base/collections/integer-map.js';
import type { StringMap } from '../base/collections/string-map.js';
import type { Failure } from '../base/errors.js';
import type { BootId, DirectoryId, Domain, NodeId, RequestId } from '../base/ids.js';
import type { Revision } from '../base/revision.js';
import type { Command } from '../lease/commands.js';
import type { Queue } from '../lease/queue.js';
import type { State } from '../lease/state.js';
import type { CoolDown, Lease, StateRecord, StateSummary, Waiter } from '../lease/types.js';
import type { Raft } from '../raft/raft.js';
import type { Configuration, Member, SnapshotMeta } from '../raft/types.js';
import type { ExpiryClock, LeaseTimer } from './expiry/clock.js';
import type { Meter } from './metrics.js';
import type { EntryCodec } from './ports.js';
import type { OpenRequests, Origin } from './requests/open-requests.js';
import type { PacedQueue } from './requests/pacing.js';
import type { RevisionState } from './revisions/state.js';
import type { Scheduled, TimerWheel } from './timer-wheel.js';
import type {
  CallId,
  CallResult,
  Effect,
  Genesis,
  Identity,
  LogFields,
  Principal,
  ReplicaOptions,
  Time,
} from './types.js';
import type { WatchState } from './watch/state.js';

/** A call that this node accepted from a client and has not responded to yet. This node need not be the leader. */
export interface ClientRequest extends Scheduled {
  readonly id: CallId;
  readonly principal: Principal;
  readonly call: ForwardableCall;
  /** The client gives up `timeoutMs` after this time. `requests/deadlines.ts` derives the call's timeouts from both. */
  readonly acceptedAt: number;
  readonly timeoutMs: number;
  /** The heap that the call takes, in bytes. */
  readonly footprint: number;
  /** True once an earlier attempt may have reached a log. Every later failure then has the outcome `unknown`. */
  attempted: boolean;
  /** Where the call is. It is `new` only until it is first routed, in the step that accepts it. */
  at:
    | { readonly type: 'new' }
    | {
        readonly type: 'parked';
        readonly since: number;
        /** The earliest time at which it may be forwarded again. */
        readonly notBefore: number;
      }
    | { readonly type: 'forwarded'; readonly to: NodeId }
    | { readonly type: 'served'; readonly request: LeaderRequest };
}

/** A call that this node handles as leader. It exists until the call is completed or the node steps down. */
export interface LeaderRequest {
  readonly origin: Origin;
  readonly principal: Principal;
  readonly call: ForwardableCall;
  /** The time at which it reached this leader. A renewal counts from it. */
  readonly arrivedAt: number;
  /** The last log index at its arrival. An entry with a higher index was appended after the call arrived. */
  readonly lastIndexAtArrival: number;
  /** The end of the long poll, when a waiting acquire gets `queued`. */
  readonly holdUntil: number;
  /** True once an entry was appended for it. */
  proposed: boolean;
  /** True once it is completed, cancelled or returned for rerouting. It then gets no further result. */
  done: boolean;
}

/** A callback that waits for a ReadIndex round. */
export interface RoundWaiter {
  readonly round: number;
  readonly resume: () => void;
}

/** An entry that this leader proposed and has not applied yet. */
export interface PendingEntry {
  readonly term: number;
  readonly command: Command;
  /** The time at which it was appended. */
  readonly at: number;
  /** The request that gets its result; undefined for an internal command. */
  readonly request: LeaderRequest | undefined;
  /** Runs after an internal command is applied. */
  readonly resume: (() => void) | undefined;
  /** One name for each domain or slot that the entry may free; see `waiters/skip.ts`. */
  readonly frees: readonly Domain[];
  /** Its part of `Leadership.proposedFootprint`. */
  readonly footprint: number;
}

/** The leader's state for one term. It is discarded at step-down, so a re-elected node cannot use outdated timers. */
export interface Leadership {
  readonly term: number;
  /** Set when the leader's no-op is applied. No request starts before that. */
  ready: { readonly since: number } | undefined;
  readonly revisions: RevisionState;
  /** The open requests, by origin. */
  readonly requests: OpenRequests<LeaderRequest>;
  /** The proposed entries that are not applied yet, by log index. */
  readonly pending: IntegerMap<PendingEntry>;
  /** The callbacks that wait for a ReadIndex round, in round order. */
  readonly rounds: RoundWaiter[];
  readonly clock: ExpiryClock;
  /** The number of leases in this leader's Expire and Checkpoint entries that are not applied yet. */
  leasesInFlight: number;
  /** The leases whose renewals wait for a ClearCheckpoint that is not appended yet. */
  readonly clearsWanted: LeaseTimer[];
  /** Set while leases are checkpointed before a leadership transfer; see `expiry/before-transfer.ts`. */
  beforeTransfer:
    | {
        readonly leases: Iterator<Lease>;
        readonly holds: Iterator<Domain>;
        readonly until: number;
        readonly transfers: (() => void)[];
      }
    | undefined;
  /** The requests that arrived before `ready`, or that wait for the first Advance or a leadership transfer. */
  readonly waiting: LeaderRequest[];
  /** Calls deferred to a later step. Renewals and releases have their own queues, so other calls cannot delay them. */
  readonly holderCalls: PacedQueue;
  readonly largeRenewals: PacedQueue;
  readonly otherCalls: PacedQueue;
  /** The heap that the acquires in `pending` may add to the state, in bytes. */
  proposedFootprint: number;
  readonly waits: Waits;
  /** The cool-down timers, by domain or slot. */
  readonly coolDownTimers: StringMap<Domain, CoolDownTimer>;
  readonly coolDownsDue: TimerWheel<CoolDownTimer>;
  /** The inherited cool-downs that have no timer yet; undefined once all have one. */
  inheritedCoolDowns: Iterator<CoolDown> | undefined;
  /** The scan for holds that need a checkpoint: its start, and the domains that it has not visited yet. */
  readonly holdScan: { dueAt: number; domains: Iterator<Domain> | undefined };
  /** True once this leader has proposed its EndHold. */
  endHoldProposed: boolean;
  /** Keys of the members that were sent a snapshot. */
  readonly sentSnapshot: Set<string>;
  /** The open membership calls; see `membership/change.ts`. */
  memberWork: MemberWork[];
  /** The audit fields of the membership change in progress. */
  memberChange: { readonly by: string; readonly change: string } | undefined;
}

/** An open membership call. */
export interface MemberWork {
  readonly request: LeaderRequest;
  readonly call: ChangeMembersCall;
  /** The peer address that the leader asked for its identity. `found` is the result. */
  asked: string | undefined;
  found: Identity | undefined;
}

/** The leader's record of one waiter. `dueAt` is the next end of a long poll, of its wait or of its grace period. */
export interface TrackedWaiter extends Scheduled {
  readonly waiter: Waiter;
  /** Its open long polls. Retries through different nodes can overlap, so there may be several. */
  readonly calls: Set<LeaderRequest>;
  /** The start of its grace period. It is meaningful only while `calls` is empty. */
  silentSince: number;
  /** False for an inherited waiter until one of its calls ends at this leader. */
  seen: boolean;
  /** The time at which its `waitMs` runs out. */
  readonly waitUntil: number;
  /** The long poll that was proposed as an Acquire because the domain is free. */
  offered: LeaderRequest | undefined;
  /** Set while its EndWait is in flight. `timedOut` says that `waitMs` ran out; `waiting` holds the deferred calls. */
  ending: { readonly timedOut: boolean; readonly waiting: (() => void)[] } | undefined;
}

/** The queues that a new leader inherited. */
export interface InheritedWaiters {
  /** A live iterator, so it may also return queues created since. */
  readonly queues: Iterator<readonly [Domain, Readonly<Queue>]>;
  /** The time at which the leader became ready. Inherited waits and grace periods count from it. */
  readonly from: number;
}

/** The leader's state for all waiters. */
export interface Waits {
  readonly tracked: StringMap<RequestId, TrackedWaiter>;
  /** The inherited waiters that are not tracked yet; undefined once all are. */
  found: InheritedWaiters | undefined;
  readonly due: TimerWheel<TrackedWaiter>;
  /** By name, the maximum number of domains or slots that the entries in flight may free. */
  readonly freeing: StringMap<Domain, number>;
  /** The domains and semaphores for which `offer` in `waiters/queue.ts` has to run again. */
  readonly unoffered: Set<Domain>;
  offeredAgainAt: number;
}

/** The leader's timer for one cool-down. It leaves the timer wheel when its EndCoolDown is proposed. */
export interface CoolDownTimer extends Scheduled {
  readonly coolDown: CoolDown;
  readonly until: number;
}

/** A leadership transfer request. It outlives the leadership in which it started. */
export interface TransferWaiter {
  readonly request: LeaderRequest;
  readonly term: number;
  readonly until: number;
}

/** A snapshot that is being received. */
export interface IncomingSnapshot {
  readonly from: Member;
  readonly term: number;
  readonly request: number;
  readonly meta: SnapshotMeta;
  readonly summary: StateSummary;
  readonly records: StateRecord[];
  /** The sequence number of the next expected chunk. */
  next: number;
  /** The sequence number of the final chunk, once it has arrived. */
  last: number | undefined;
  /** Builds the state in steps, once the last chunk is staged. */
  loading: Iterator<number, State> | undefined;
  /** The result of `loading`. */
  state: State | undefined;
}

/** A snapshot that is being sent, or was just sent. */
export interface OutgoingSnapshot {
  readonly to: Member;
  /** The snapshot is at this index or a later one. */
  readonly index: number;
  /** The time at which the transfer started. */
  readonly since: number;
  /** Set once the snapshot has arrived. The log after it is kept until this time, or the member would need another. */
  readonly keepUntil: number | undefined;
}

/** The last known facts about another member's process. */
export interface PeerView {
  boot: BootId | undefined;
  directory: DirectoryId | undefined;
  memoryQuotaBytes: number | undefined;
  maxClusterVersion: number | undefined;
  /** Set when its incoming stream ends, and cleared by its next message. */
  silentSince: number | undefined;
  probesLeft: number;
  nextProbeAt: number;
}

/** The local reads of one node. */
export interface LocalReads {
  /** The calls that have no response yet and are not cancelled. */
  readonly open: Set<CallId>;
  /** The hash being computed, and the calls that arrived at its revision. */
  hash: { readonly revision: Revision; readonly steps: Iterator<number, string>; readonly calls: CallId[] } | undefined;
  /** The calls that arrived later. They share the next hash. */
  readonly nextHash: CallId[];
  /** The budget that hashing may still spend before the next tick. */
  hashBudget: number;
}

/** The memory quota of one member. */
export interface MemoryQuota {
  readonly node: NodeId;
  readonly bytes: number;
}

/** The whole in-memory state of one member. */
export interface Context {
  readonly options: ReplicaOptions;
  readonly codec: EntryCodec;
  readonly meter: Meter | undefined;
  readonly genesis: Genesis;
  readonly raft: Raft;
  /** Replaced as a whole when a snapshot is installed. */
  lease: State;
  /** The deadline of each lease whose Checkpoint this process applied; see `expiry/checkpoint-deadlines.ts`. */
  checkpointDeadlines: StringMap<Domain, number>;
  /** The start of each minimum hold and cool-down; see `expiry/holds.ts`. Undefined until an entry follows the snapshot. */
  holdStarts: StringMap<Domain, number> | undefined;
  /** When this process applied its first entry. The grant freeze counts from it. */
  firstAppliedAt: number | undefined;
  /** The Raft index up to which `lease` is applied. It equals the commit index after every step. */
  applied: number;
  appliedTerm: number;
  time: Time;
  /** The effects of the current step. */
  out: Effect[];
  readonly calls: IntegerMap<ClientRequest>;
  readonly callsDue: TimerWheel<ClientRequest>;
  /** The number of `calls` that are parked until a leader is known. */
  parked: number;
  /** The heap that `calls` take, and the most that they may take, in bytes. */
  callFootprint: number;
  callLimitBytes: number;
  /** The total number of leases in large Renew calls, and of metadata pairs in large Acquire calls, in `calls`. */
  readonly bulkElements: Record<'renew' | 'acquire', number>;
  /** The smallest quota among the members. */
  memoryQuota: MemoryQuota;
  /** Get and List calls whose responses wait for a later step. */
  readonly reads: PacedQueue;
  readonly localReads: LocalReads;
  leadership: Leadership | undefined;
  /** The results of leader requests that have not been returned to their origins yet. */
  readonly completed: { readonly request: LeaderRequest; readonly result: CallResult }[];
  transfers: TransferWaiter[];
  readonly peers: Map<NodeId, PeerView>;
  incoming: IncomingSnapshot | undefined;
  /** The snapshots that are being sent or were just sent, by member key. The log after them is kept. */
  readonly outgoing: Map<string, OutgoingSnapshot>;
  readonly snapshots: SnapshotState;
  readonly watchdog: WatchdogState;
  readonly watching: WatchState;
  /** Free bytes; undefined until first reported. */
  diskFree: number | undefined;
  /** Alarms by name, one line each. */
  readonly alarms: Map<string, string>;
  /** The members that reported a shorter log than they had acknowledged, with the alarm. See `health/alarms.ts`. */
  readonly rolledBack: Map<NodeId, { readonly member: Member; readonly text: string }>;
  /** The alarm about the last client that had seen a higher revision than this node. */
  revisionAhead: { readonly alarm: string | undefined; readonly untilMs: number } | undefined;
  /** The configuration that the last `peers` and `configured` effects described. */
  reportedMembers: Configuration | undefined;
  serving: { readonly serving: boolean; readonly leader: NodeId | undefined } | undefined;
  stopping:
    | { readonly since: number; /** True until the leadership transfer ends. */ transferring: boolean; done: boolean }
    | undefined;
  lastTickAt: number | undefined;
}

/** The state of snapshot saving and log retention. */
export interface SnapshotState {
  /** The index of the newest durable snapshot. */
  durable: number;
  /** The snapshot that is being written. */
  inFlight: { readonly meta: SnapshotMeta; readonly keepFrom: number } | undefined;
  /** The time at which the first entry after the last snapshot was applied. */
  dirtySince: number | undefined;
  /** The first log index to keep, and the size of the entries from there to `applied`, in bytes. */
  keepFrom: number;
  keptBytes: number;
}

/** The start times of the writes in flight, by name, and whether the Raft core was told of a disk stall. */
export interface WatchdogState {
  /** Set if the last write was slow: the number of such writes in a row, and the last one's duration and end. */
  slow: { readonly count: number; readonly ms: number; readonly at: number } | undefined;
  readonly writes: Map<string, number>;
  lastStepAt: number | undefined;
  stalled: boolean;
}

/** Wraps a failure as the result of a call. */
export function failed(failure: Failure): { readonly type: 'failure'; readonly failure: Failure } {
  return { type: 'failure', failure };
}

/** Emits a log line. */
export function log(context: Context, level: 'info' | 'warn' | 'error', message: string, fields: LogFields = {}): void {
  context.out.push({ type: 'log', level, message, fields, detail: false });
}
