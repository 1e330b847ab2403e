/**
 * The public API of `proto/fencepost/v1` as validated plain data. The server, the replica and the client use these
 * types, and `wire/public` converts them to and from bytes. The comments in the proto files are the reference.
 *
 * Tokens and revisions are safe integers here. The public TypeScript client exposes them as `bigint`.
 */
import type { GetHistoryAnswer, GetHistoryCall } from './history.js';
import type { Domain, DirectoryId, Incarnation, NodeId, RequestId } from './ids.js';
import type { LeaseOptions } from './lease-options.js';
import type { LifelineAnswer, LifelineCall, LifelineStatus } from './lifeline.js';
import type { DomainDetails, ListQuery, ListScan } from './list-query.js';
import type { LimitCheckView } from './missed-work.js';
import type { Revision } from './revision.js';
import type {
  ChangeScheduleAnswer,
  ChangeScheduleCall,
  ListSchedulesAnswer,
  ListSchedulesCall,
  RunView,
} from './schedules.js';
import type {
  ChangeSemaphoreAnswer,
  ChangeSemaphoreCall,
  ListSemaphoresAnswer,
  ListSemaphoresCall,
} from './semaphores.js';
import type { LimitsChange, SharedLimits } from './shared-limits.js';
import type { WorkEnd } from './work-outcome.js';
import type { Verdict } from './verdict.js';

/** Identifies one lease. No other lease ever has the same domain and token. */
export interface LeaseRef {
  readonly domain: Domain;
  readonly token: Revision;
}

/** Key-value pairs with unique keys, sorted by key so that every replica has the same order. */
export type Metadata = readonly (readonly [key: string, value: string])[];

/** A lease as clients see it. */
export interface LeaseView extends LeaseOptions {
  readonly domain: Domain;
  readonly token: Revision;
  readonly holder: string;
  readonly metadata: Metadata;
  readonly ttlMs: number;
  readonly grantedAtUnixMs: number;
  /** In the grant of a shared lease: what the reader renews and releases. */
  readonly share?: LeaseRef;
  /** In the grant of a scheduled acquire. */
  readonly run?: RunView;
  /** In a read or a denial, if the lease has a crash grace. */
  readonly lifeline?: LifelineStatus;
}

/**
 * The reason why a lease or a request ended.
 *
 * - `unspecified`: the cluster no longer has a record of the reason.
 * - `expired`: the lease was not renewed within its TTL.
 * - `released`: the holder released the lease.
 * - `withdrawn`: the client withdrew the request.
 * - `force_released`: an operator ended the lease.
 * - `earlier_history`: the token is older than this incarnation of the cluster.
 * - `never_granted`: the token was never granted for this domain.
 * - `left_queue`: the request was removed from the queue because its client stopped polling or its wait ran out.
 */
export type EndReason =
  | 'unspecified'
  | 'expired'
  | 'released'
  | 'withdrawn'
  | 'force_released'
  | 'earlier_history'
  | 'never_granted'
  | 'left_queue';

/** How a lease ended. */
export interface EndedView {
  /** Undefined if the request was withdrawn before a grant. */
  readonly lease: LeaseRef | undefined;
  readonly reason: EndReason;
  /** For `force_released`: the principal that ended the lease. For `expired`: `lifeline` after a crash grace. */
  readonly by: string;
  /** For `force_released`: the operator's note. */
  readonly note: string;
  /** The token of the domain's live lease, or 0 if the domain is free. */
  readonly currentToken: Revision;
}

/**
 * The consistency of a read. A `linearizable` read includes every change that was acknowledged before the call. A
 * `local` read returns the applied state of the responding node, which may be stale.
 */
export type Freshness = 'linearizable' | 'local';

/** Requests a lease. Every field has been validated, and defaults have been filled in. */
export interface AcquireCall extends LeaseOptions {
  readonly type: 'acquire';
  readonly domain: Domain;
  readonly requestId: RequestId;
  readonly holder: string;
  readonly ttlMs: number;
  /** The total time that the request may spend in the queue. With 0 the request is never queued. */
  readonly waitMs: number;
  /** Keeps a queued request beyond `waitMs`. It is not replicated: each leader learns it from the long polls. */
  readonly waitForever?: boolean;
  readonly metadata: Metadata;
  /** How long the domain stays closed if this lease expires. */
  readonly coolDownMs: number;
  /** 1 for an exclusive lease; n > 1 for one slot of a semaphore with n slots. */
  readonly slots: number;
  /** The highest revision that the client knew when it created the id. If it is 0, the receiving node fills it in. */
  readonly seenRevision: Revision;
}
/** Renews 1–1 000 leases. */
export interface RenewCall {
  readonly type: 'renew';
  readonly leases: readonly LeaseRef[];
}
/** Ends a lease. */
export interface ReleaseCall extends WorkEnd {
  readonly type: 'release';
  readonly lease: LeaseRef;
}
/** Undoes an Acquire whose outcome is unknown. */
export interface WithdrawCall {
  readonly type: 'withdraw';
  readonly domain: Domain;
  readonly requestId: RequestId;
}
/** Checks whether a token is current. The check is not a guard: the lease may end right after it. */
export interface VerifyCall {
  readonly type: 'verify';
  readonly lease: LeaseRef;
  readonly freshness: Freshness;
}
/** Reads one domain. */
export interface GetCall {
  readonly type: 'get';
  readonly domain: Domain;
  readonly freshness: Freshness;
}
/** Reads a page of domains. */
export interface ListCall {
  readonly type: 'list';
  /** A byte prefix of the domain names; '' matches every domain. */
  readonly prefix: string;
  /** 1–1 000. */
  readonly pageSize: number;
  /** The last name of the previous page; '' for the first page. */
  readonly after: string;
  readonly freshness: Freshness;
  readonly query?: ListQuery;
}
/** Ends a lease, regardless of its holder. */
export interface ForceReleaseCall {
  readonly type: 'forceRelease';
  readonly domain: Domain;
  readonly token: Revision;
  /** 1–500 bytes. */
  readonly note: string;
  /** Ends a cool-down instead, if it began at or before the revision `token`. */
  readonly coolDown?: true;
}
/** Sets one or more replicated limits. Each value has been checked against its range. */
export interface ChangeLimitsCall {
  readonly type: 'changeLimits';
  readonly change: LimitsChange;
}
/** A membership change. `peerAddress` is `host:port`. */
export type MemberChange =
  /** Adds a learner. */
  | { readonly type: 'add'; readonly node: NodeId; readonly peerAddress: string }
  /** Promotes a learner to a voter. */
  | { readonly type: 'promote'; readonly node: NodeId }
  | { readonly type: 'remove'; readonly node: NodeId }
  /** Replaces a member's lost data directory with a new one. Without an address the member keeps its current one. */
  | { readonly type: 'replace'; readonly node: NodeId; readonly peerAddress: string | undefined }
  | { readonly type: 'setAddress'; readonly node: NodeId; readonly peerAddress: string };
/** Advances a membership change as far as is possible now. The call is safe to repeat. */
export interface ChangeMembersCall {
  readonly type: 'changeMembers';
  readonly change: MemberChange;
  /** Applies the change even if the cluster may lose quorum. */
  readonly force: boolean;
}
/** Transfers leadership to `to`, or to the most up-to-date voter if `to` is undefined. */
export interface TransferLeadershipCall {
  readonly type: 'transferLeadership';
  readonly to: NodeId | undefined;
}
/** Reads this node's status. The call is never forwarded and needs no leader. */
export interface GetStatusCall {
  readonly type: 'getStatus';
  /** Also asks the other members for their status. */
  readonly allMembers?: boolean;
}
/** Reads a digest of this node's state. The call is never forwarded and needs no leader. */
export interface GetStateHashCall {
  readonly type: 'getStateHash';
}

/**
 * The calls that a node may forward to the leader. The leader builds each log command itself, so a peer cannot submit
 * an internal command such as Expire.
 */
export type ForwardableCall =
  | AcquireCall
  | RenewCall
  | ReleaseCall
  | WithdrawCall
  | LifelineCall
  | VerifyCall
  | GetCall
  | ListCall
  | ForceReleaseCall
  | TransferLeadershipCall
  | ChangeLimitsCall
  | ChangeSemaphoreCall
  | ListSemaphoresCall
  | ChangeScheduleCall
  | ListSchedulesCall
  | ChangeMembersCall;
/** Every call that a node accepts. */
export type Call = ForwardableCall | GetStatusCall | GetStateHashCall | GetHistoryCall;

/** The response to an Acquire. */
export interface AcquireAnswer {
  readonly type: 'acquire';
  readonly requestId: RequestId;
  readonly outcome:
    | { readonly type: 'granted'; readonly lease: LeaseView }
    /** `position` 1 is the head of the queue. `current` is undefined during a cool-down. */
    | {
        readonly type: 'queued';
        readonly position: number;
        readonly current: LeaseView | undefined;
        /** The extra time for the next poll and for a reconnection, in milliseconds. Absent among few waiters. */
        readonly slackMs?: number;
      }
    | NotGranted
    | { readonly type: 'ended'; readonly ended: EndedView };
}
/**
 * The reason why a lease was not granted.
 *
 * - `held`: another holder has the domain, and the request did not ask to wait.
 * - `wait_over`: the wait time ran out.
 * - `queue_full`: the domain's queue has reached its limit.
 * - `cool_down`: the domain is in the cool-down that follows an expiry.
 * - `slots_differ`: the name is already in use with a different number of slots.
 * - `recovering`: the cluster has frozen grants after its bootstrap (`--grant-freeze`).
 */
export type NotGrantedReason = 'held' | 'wait_over' | 'queue_full' | 'cool_down' | 'slots_differ' | 'recovering';
/** The request was neither granted nor queued. */
export interface NotGranted {
  readonly type: 'notGranted';
  readonly reason: NotGrantedReason;
  /** A lease that blocks the request. */
  readonly current: LeaseView | undefined;
  readonly queueLength: number;
  /** The remaining cool-down on the leader's clock, or 0 if there is none. */
  readonly coolDownLeftMs: number;
}
/** The result for one lease of a Renew or a Verify. */
export type LeaseState =
  | { readonly type: 'live'; readonly ttlMs: number }
  | { readonly type: 'ended'; readonly ended: EndedView };
/** The response to a Renew: one result for each lease, in the order of the request. */
export interface RenewAnswer {
  readonly type: 'renew';
  readonly results: readonly LeaseState[];
}
/** The response to a Release. If `released` is false, `ended` says how the lease had already ended. */
export interface ReleaseAnswer {
  readonly type: 'release';
  readonly released: boolean;
  readonly ended: EndedView | undefined;
}
/** The response to a Withdraw. The request now has no lease and is not queued. */
export interface WithdrawAnswer {
  readonly type: 'withdraw';
}
/** The response to a Verify. */
export interface VerifyAnswer {
  readonly type: 'verify';
  readonly outcome: LeaseState;
}
/** The state of one domain, slot or semaphore. */
export interface DomainView {
  readonly domain: Domain;
  readonly lease: LeaseView | undefined;
  /** The time until expiry without a renewal, on the leader's clock. Other nodes report 0. */
  readonly leftMs: number;
  readonly queueLength: number;
  /**
   * The remaining cool-down on the leader's clock. Other nodes report 0. For a semaphore without a free slot, this is
   * the time until the first slot opens.
   */
  readonly coolDownLeftMs: number;
  /** Present only in the response to a query. */
  readonly details?: DomainDetails;
}
/** The response to a Get: one domain and its waiters. */
export interface GetAnswer extends DomainView {
  readonly type: 'get';
  /** The first {@link SHOWN_WAITERS} waiters. */
  readonly waiters: readonly WaiterView[];
}
/** The response to a List: domains in the byte order of their names, unless its query sorts them. */
export interface ListAnswer {
  readonly type: 'list';
  readonly domains: readonly DomainView[];
  /** The `after` value for the next page; '' on the last page. */
  readonly next: string;
  /** Absent without a query. */
  readonly scan?: ListScan;
}
/** The maximum number of waiters that a Get returns. */
export const SHOWN_WAITERS = 100;
/** A queued request. Its id is left out, because any caller that knows the id could claim or withdraw the request. */
export interface WaiterView {
  readonly holder: string;
  readonly metadata: Metadata;
  readonly queuedAtUnixMs: number;
}
/** The response to a ForceRelease. `released` is false if the lease was not live. */
export interface ForceReleaseAnswer {
  readonly type: 'forceRelease';
  readonly released: boolean;
  readonly currentToken: Revision;
}
/** The limits before and after the change. */
export interface ChangeLimitsAnswer {
  readonly type: 'changeLimits';
  readonly before: SharedLimits;
  readonly after: SharedLimits;
}
/** The progress of a membership change. */
export interface ChangeMembersAnswer {
  readonly type: 'changeMembers';
  /** If false, the caller repeats the call to continue the change. */
  readonly done: boolean;
  /** One human-readable line. */
  readonly progress: string;
  /** The members as the leader sees them. */
  readonly members: readonly MemberView[];
}
/** The response to a completed leadership transfer. */
export interface TransferLeadershipAnswer {
  readonly type: 'transferLeadership';
  readonly leader: NodeId;
}
/** A node's Raft role, or `stopped` if the node takes no part in consensus. */
export type RoleView = 'follower' | 'candidate' | 'leader' | 'stopped';
/** A member as the responding node sees it. */
export interface MemberView {
  readonly node: NodeId;
  readonly directory: DirectoryId | undefined;
  readonly peerAddress: string;
  readonly voter: boolean;
  /** Only the leader reports this. */
  readonly reachable: boolean;
  /** The number of log entries that the member lacks. Only the leader reports this. */
  readonly lag: number;
  /** Present if the node has one. A follower reports only a member that it cannot reach. */
  readonly verdict?: Verdict | undefined;
  /** The leader has seen the member sync a write within this many milliseconds. Absent for a member of 0.8.0. */
  readonly evidenceAgeMs?: number | undefined;
}
/** One node's view of the cluster. */
export interface GetStatusAnswer {
  readonly type: 'getStatus';
  readonly node: NodeId;
  readonly leader: NodeId | undefined;
  readonly role: RoleView;
  readonly term: number;
  readonly base: Revision;
  readonly lastRevision: Revision;
  readonly durableRevision: Revision;
  readonly committedRevision: Revision;
  readonly appliedRevision: Revision;
  readonly members: readonly MemberView[];
  /** One line for each current problem, with the next step. */
  readonly alarms: readonly string[];
  /** The node's warnings. Absent or empty if there are none. */
  readonly warnings?: readonly NodeWarning[];
  /** The limits of the monitored domains that the caller may read. */
  readonly limitChecks?: readonly LimitCheckView[];
  /** The limits at `appliedRevision`. Undefined before the node has bootstrapped or joined a cluster. */
  readonly limits: SharedLimits | undefined;
  /** The cluster version, and the highest one that this node allows. Absent whenever `limits` may be. */
  readonly clusterVersion?: { readonly current: number; readonly max: number };
  /** The other members' status, if `allMembers` was set. Absent if there are none. */
  readonly peers?: readonly PeerStatus[];
  /** A digest of the access rules in use, or `none` without an access file. */
  readonly accessDigest?: string;
  /** The run of `fencepost deploy` that wrote the node's folder, or `none`. Absent without a settings file. */
  readonly initRun?: string | undefined;
  /** True while the node is shutting down. */
  readonly stopping?: boolean;
  /** The rest of the grant freeze by this node's count, at least 1. Absent without a freeze. */
  readonly grantFreezeLeftMs?: number;
  /** The time for which this node has sent no backup, if it has missed two scheduled ones. */
  readonly withoutBackupMs?: number;
  /** The sender of the call. Absent within `peers`, and without an access file. */
  readonly caller?: {
    readonly principal: string;
    /** The prefixes that it may list and watch, sorted. None starts with another. */
    readonly readablePrefixes: readonly string[];
    /** One line for each of its bearer tokens that expires soon or has expired. An operator gets everyone's. */
    readonly warnings: readonly string[];
  };
}
/** A risk that needs an operator's attention. Unlike an alarm, it leaves the node healthy. */
export interface NodeWarning {
  /** One line, with the next step. */
  readonly message: string;
  /** The principal that the warning concerns. If it is not empty, only that principal and the operators get the warning. */
  readonly principal?: string;
}
/** The status of another member, as the responding node obtained it. */
export type PeerStatus =
  | { readonly type: 'answered'; readonly node: NodeId; readonly status: GetStatusAnswer; readonly version: string }
  | { readonly type: 'failed'; readonly node: NodeId; readonly error: string };
/** The digest of a node's state at `revision`. */
export interface GetStateHashAnswer {
  readonly type: 'getStateHash';
  readonly node: NodeId;
  readonly revision: Revision;
  /** 16 hex digits. */
  readonly hash: string;
}
/** Every response. Its `type` equals the `type` of its call. */
export type Answer =
  | AcquireAnswer
  | RenewAnswer
  | ReleaseAnswer
  | WithdrawAnswer
  | LifelineAnswer
  | VerifyAnswer
  | GetAnswer
  | ListAnswer
  | ForceReleaseAnswer
  | ChangeLimitsAnswer
  | ChangeSemaphoreAnswer
  | ListSemaphoresAnswer
  | ChangeScheduleAnswer
  | ListSchedulesAnswer
  | ChangeMembersAnswer
  | TransferLeadershipAnswer
  | GetStatusAnswer
  | GetStateHashAnswer
  | GetHistoryAnswer;

/** Accompanies every response. */
export interface Header {
  readonly cluster: string;
  /** Empty before the node has bootstrapped or joined a cluster. */
  readonly incarnation: Incarnation | '';
  /** The applied revision of the state that produced the response. */
  readonly revision: Revision;
  /** The node that received the call from the client. */
  readonly node: NodeId;
  /** The leader, as far as the responding node knows. */
  readonly leader: NodeId | undefined;
  /** The shortest interval between a client's liveness checks, in milliseconds. Absent while the node has few clients. */
  readonly paceMs?: number;
}
