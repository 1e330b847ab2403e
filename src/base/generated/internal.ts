// Generated from the .proto files by `npm run generate`. Do not edit.
import type * as ids from '../ids.js';
import type { Revision } from '../revision.js';

/**
 * The only calls that a node may forward. Internal commands such as Expire are absent on purpose: only the leader's own
 * clock may end a lease by time.
 */
export type ForwardedMethod =
  | 'acquire'
  | 'renew'
  | 'release'
  | 'withdraw'
  | 'verify'
  | 'get'
  | 'forceRelease'
  | 'transferLeadership'
  | 'list'
  | 'changeLimits'
  | 'changeMembers'
  | 'changeSemaphore'
  | 'listSemaphores'
  | 'lifeline'
  | 'changeSchedule'
  | 'listSchedules';

/** The calls that a node makes for one stream of LeaseService.Lifeline. */
export type LifelineStep = 'opened' | 'witness' | 'closed';

/** Whether a failed call may have taken effect. */
export type FailureOutcome = 'not-done' | 'unknown';

/** The type of a log entry's payload. */
export type EntryKind = 'noop' | 'command' | 'configuration';

/** What an operator does to a schedule; see ScheduleAction in the public API. */
export type ScheduleChange = 'trigger' | 'skip' | 'skip_all' | 'delete';

/** The reason why a request ended. */
export type FinishReason = 'expired' | 'released' | 'withdrawn' | 'force_released' | 'earlier_history' | 'left_queue';

/** The request of GetMemberStatus. */
export interface GetMemberStatusRequest {
  /** The caller's identity. */
  readonly hello: Hello;
}

/** The response of GetMemberStatus. */
export interface GetMemberStatusResponse {
  /** The responder's identity. */
  readonly hello: Hello;
  /** An encoded fencepost.v1.GetStatusResponse. */
  readonly status: Uint8Array;
  /** Names the responder's hash function. Only hashes of equal schemes can be compared. */
  readonly hashScheme: string;
  /** Shows a caller that it has been replaced. */
  readonly committed: CommittedMembers | undefined;
}

/** The membership at a committed log entry. */
export interface CommittedMembers {
  /** The Raft index of the entry. */
  readonly index: number;
  /** All voters and learners of the configuration that applies there. */
  readonly members: readonly Member[];
}

/** The request of HashState. */
export interface HashStateRequest {
  /** The caller's identity. */
  readonly hello: Hello;
  /** The Raft index of the last entry that the hashed state includes. */
  readonly index: number;
  /** The caller's hash scheme. A responder with another scheme rejects the call. */
  readonly hashScheme: string;
}

/** The response of HashState. */
export interface HashStateResponse {
  /** The responder's identity. */
  readonly hello: Hello;
  /** The revision of the hashed state. */
  readonly revision: Revision;
  /** The hash, as 16 hex digits. */
  readonly hash: string;
}

/** The hash of one member's state. */
export interface MemberHash {
  /** The member's node id. */
  readonly node: ids.NodeId;
  /** The id of the member's data directory. */
  readonly directory: ids.DirectoryId;
  /** The hash, as 16 hex digits. */
  readonly hash: string;
}

/** The request of ReportDivergence. */
export interface ReportDivergenceRequest {
  /** The caller's identity. */
  readonly hello: Hello;
  /** The Raft index at which all hashes were taken. */
  readonly index: number;
  /** The hashes of all compared members, including the caller and the responder. */
  readonly hashes: readonly MemberHash[];
}

/** The response of ReportDivergence. */
export interface ReportDivergenceResponse {
  /** The responder's identity. */
  readonly hello: Hello;
}

/** The request of ReadHistory. */
export interface ReadHistoryRequest {
  /** The caller's identity. */
  readonly hello: Hello;
  /** An encoded fencepost.v1.GetHistoryRequest. Its page token says where to start. */
  readonly query: Uint8Array;
  /** The read stops before this revision. */
  readonly floor: number;
}

/** The response of ReadHistory. */
export interface ReadHistoryResponse {
  /** The responder's identity. */
  readonly hello: Hello;
  /** An encoded fencepost.v1.GetHistoryResponse. It always has a page token, and at most one gap, which spans the page. */
  readonly page: Uint8Array;
}

/** The request of ReadHistoryBlock. */
export interface ReadHistoryBlockRequest {
  /** The caller's identity. */
  readonly hello: Hello;
  /** The caller wants the newest block that begins before this revision. */
  readonly revision: number;
}

/** The response of ReadHistoryBlock. */
export interface ReadHistoryBlockResponse {
  /** The responder's identity. */
  readonly hello: Hello;
  /** The block in its stored format. It is empty if there is none. */
  readonly block: Uint8Array;
}

/**
 * The handshake that identifies a node. A mismatch closes the connection with FAILED_PRECONDITION and names the field.
 * Outside bootstrap, an empty incarnation gets advice for the operator instead of a mismatch error.
 */
export interface Hello {
  /** The cluster's name. */
  readonly cluster: string;
  /** The cluster's incarnation. Empty during bootstrap. */
  readonly incarnation: ids.Incarnation | '';
  /** The sender's node id. */
  readonly node: ids.NodeId;
  /** The id of the sender's data directory. */
  readonly directory: ids.DirectoryId;
  /** A random id that changes at every start of the process. */
  readonly boot: ids.BootId;
  /** The highest cluster version that the sender allows. In a Form message, the highest that it supports. */
  readonly format: number;
  /** The bytes of leases and waiters that the sender's heap can hold, or 0 if not reported. */
  readonly memoryQuotaBytes?: number | undefined;
  /** Always true. A node of 0.8.0 forwards a change of one prefix quota only to a leader that says so. */
  readonly editsQuotas?: boolean | undefined;
  /** The end of the sender's log when it dialled. It helps to choose between two directories of one node. */
  readonly last?: Position | undefined;
  /** Always true outside a Form message. Only the releases before 0.8.0 leave it unset, and their nodes are rejected. */
  readonly echoes?: boolean | undefined;
  /** Whether the sender has the setting autoRepair. */
  readonly repairs?: boolean | undefined;
}

/**
 * The layout that the messages of all streams share, with their parts still encoded. A sender encodes each part once
 * and concatenates frames, which yields one frame with all of their parts.
 */
export interface Frame {
  /** A Hello. */
  readonly hello: Uint8Array | undefined;
  /** CoreMessages, ForwardedCalls, ForwardedResults or a chunk. */
  readonly parts: readonly Uint8Array[];
  /** The ids of cancelled calls. */
  readonly numbers: readonly number[];
}

/** A frame of the Control stream. */
export interface ControlRequest {
  /** Set only in the first message of the stream. */
  readonly hello: Hello | undefined;
  /** Raft messages, in sending order. */
  readonly messages: readonly CoreMessage[];
}

/** Carries the responder's Hello, and then its Raft replies if it has no stream of its own to the caller. */
export interface ControlResponse {
  /** Set only in the first message of the stream. */
  readonly hello: Hello | undefined;
  /** Raft messages, in sending order. */
  readonly messages: readonly CoreMessage[];
}

/** A frame of the Append stream. */
export interface AppendRequest {
  /** Set only in the first message of the stream. */
  readonly hello: Hello | undefined;
  /** Raft messages, in sending order. */
  readonly messages: readonly CoreMessage[];
}

/** Carries the responder's Hello. */
export interface AppendResponse {
  /** Set only in the first message of the stream. */
  readonly hello: Hello | undefined;
}

/** A frame of the Echo stream. */
export interface EchoRequest {
  /** Set only in the first message of the stream. */
  readonly hello: Hello | undefined;
  /** Bytes without a meaning. */
  readonly padding: readonly Uint8Array[];
}

/** Carries the responder's Hello, and then the padding of each request. */
export interface EchoResponse {
  /** Set only in the first message of the stream. */
  readonly hello: Hello | undefined;
  /** The bytes of the request. */
  readonly padding: readonly Uint8Array[];
}

/** A frame of the InstallSnapshot stream. */
export interface InstallSnapshotRequest {
  /** Set only in the first message of the stream. */
  readonly hello: Hello | undefined;
  /** An encoded SnapshotChunk, preceded by its CRC-32C (4 bytes, big-endian). */
  readonly chunk: Uint8Array;
}

/** Carries the responder's Hello, acknowledges a chunk, or ends a transfer. */
export interface InstallSnapshotResponse {
  /** Set only in the first message of the stream. */
  readonly hello: Hello | undefined;
  /** The request number of the transfer that is now fully staged and decided. */
  readonly doneRequest: number | undefined;
  /** Set in one response for each chunk that has arrived. */
  readonly hasChunk?: boolean | undefined;
}

/** A position in the log. */
export interface Position {
  /** The log index. */
  readonly index: number;
  /** The term of the entry at `index`. */
  readonly term: number;
}

/** The log position and configuration of a snapshot. */
export interface SnapshotMeta {
  /** The last applied index that the snapshot includes. */
  readonly index: number;
  /** The term of the entry at `index`. */
  readonly term: number;
  /** The configuration in effect at `index`. */
  readonly configuration: Configuration;
  /** The index of the entry that set `configuration`. */
  readonly configurationIndex: number;
}

/** One Raft message. */
export interface CoreMessage {
  /** The sender. */
  readonly from: Member;
  /** The receiver. */
  readonly to: Member;
  /** The sender's term. In a pre-vote, it is the term in which the sender would campaign. */
  readonly term: number;
  /** Exactly one field is set. */
  readonly body:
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
}

/** Asks whether the receiver would grant a vote. */
export interface PreVote {
  readonly type: 'preVote';
  /** The last position in the sender's log. */
  readonly last: Position;
  /** A counter that increases with every campaign. */
  readonly attempt: number;
}

/** The reply to a PreVote. */
export interface PreVoteReply {
  readonly type: 'preVoteReply';
  /** Whether the sender would grant its vote. */
  readonly granted: boolean;
  /** The `attempt` of the request. */
  readonly attempt: number;
}

/** Asks for a vote. */
export interface Vote {
  readonly type: 'vote';
  /** The last position in the sender's log. */
  readonly last: Position;
  /** A counter that increases with every campaign. */
  readonly attempt: number;
  /** Set during a leadership transfer. The receiver may then vote although its leader is still alive. */
  readonly transfer: boolean;
}

/** The reply to a Vote. */
export interface VoteReply {
  readonly type: 'voteReply';
  /** Whether the sender granted its vote. */
  readonly granted: boolean;
  /** The `attempt` of the request. */
  readonly attempt: number;
}

/** Entries for a follower. */
export interface Append {
  readonly type: 'append';
  /** The position before the first entry. */
  readonly prev: Position;
  /** Consecutive from prev.index + 1; empty for a probe. */
  readonly entries: readonly Entry[];
  /** The leader's commit index. */
  readonly commit: number;
  /** A request number, which the reply echoes. */
  readonly request: number;
  /** The number of the leader's latest test of the disks, until the receiver has passed it by syncing a write. */
  readonly diskTest?: number | undefined;
}

/** Reports how far a follower's log matches the leader's. */
export interface AppendReply {
  readonly type: 'appendReply';
  /** The `request` of the Append. */
  readonly request: number;
  /** The last index that the Append showed to match the leader's log. */
  readonly matched: number | undefined;
  /** The previous entry does not match. The leader should retry at or below this position. */
  readonly conflict: Position | undefined;
  /** The last durable index of the follower's log. */
  readonly durable: number;
  /** Whether the free space on the follower's disk is below its configured minimum. */
  readonly diskLow: boolean;
}

/** Maintains leadership and carries a ReadIndex round. */
export interface Heartbeat {
  readonly type: 'heartbeat';
  /** The commit index, capped at the last index that the follower is known to have. */
  readonly commit: number;
  /** The leader's latest ReadIndex round. */
  readonly round: number;
  /** Set while the leader has entries that it cannot commit, or its quorum needs a late path. */
  readonly stuck?: boolean | undefined;
  /** Set if the receiver has reported a damaged disk, and a majority works without it. */
  readonly spared?: boolean | undefined;
  /** The response to the receiver's latest AccessReport. */
  readonly access?: AccessResponse | undefined;
}

/** What a follower tells its leader about its disk. */
export interface DiskResult {
  /** The number of the latest test for which the follower has synced a write. Unset if there is none. */
  readonly passed: number | undefined;
  /** The duration of the follower's last write, or the age of its oldest write in flight if that is more, in milliseconds. */
  readonly writeMs: number;
  /** Whether the follower is about to stop. */
  readonly isDraining: boolean;
}

/** What a follower tells its leader about access rules. A member that knows no rules sends none. */
export interface AccessReport {
  /** The digest of the follower's access file. It is empty if the follower has none. */
  readonly digest: string;
  /** The revision at which the cluster's rules, as the follower has applied them, took effect; 0 if there are none. */
  readonly since: Revision;
  /** The follower's monotonic clock, in milliseconds. */
  readonly sentAt: number;
  /** The contents of the file, if the leader has asked for them. */
  readonly rules: AccessRules | undefined;
  /** Whether the file has changed since the rules of `since` took effect, while the follower was running. */
  readonly isEdited: boolean;
}

/** Tells a follower whether its access rules are current. */
export interface AccessResponse {
  /** The revision at which the cluster's rules took effect; 0 if there are none. */
  readonly since: Revision;
  /** A time on the follower's clock at which no newer rules were in force. Unset if the leader knows none. */
  readonly currentAt: number | undefined;
  /** Whether the next report should include the contents of the file. */
  readonly wantsRules: boolean;
}

/** Acknowledges a ReadIndex round. */
export interface HeartbeatReply {
  readonly type: 'heartbeatReply';
  /** The `round` of the Heartbeat. */
  readonly round: number;
  /** Whether the free space on the follower's disk is below its configured minimum. */
  readonly diskLow: boolean;
  /** The follower's wall clock, in milliseconds since 1970, or 0 if not reported. */
  readonly unixMs?: number | undefined;
  /** "slow_disk", "damaged_disk" or "no_descriptors" if the follower has that problem. */
  readonly ailment?: string | undefined;
  /** The follower's access file. */
  readonly access?: AccessReport | undefined;
  /** The follower's disk. Set once the leader has asked for a test. */
  readonly disk?: DiskResult | undefined;
}

/** Asks the receiver to install the snapshot that it has staged. */
export interface InstallSnapshot {
  readonly type: 'installSnapshot';
  /** The snapshot's position and configuration. */
  readonly meta: SnapshotMeta;
  /** A request number, which the reply echoes. */
  readonly request: number;
}

/** Tells the target of a leadership transfer to campaign immediately. */
export interface TimeoutNow {
  readonly type: 'timeoutNow';
}

/** Tells the receiver that it is not a member of the cluster. */
export interface NotMember {
  readonly type: 'notMember';
}

/** A record of the state table. */
export interface KeyValue {
  /** The record's key; see record.proto. */
  readonly key: Uint8Array;
  /** The record's encoded value. */
  readonly value: Uint8Array;
}

/** The totals with which the receiver verifies a complete snapshot. */
export interface SnapshotTotal {
  /** The number of records. */
  readonly count: number;
  /** The sum of all record digests, as 16 hex digits. */
  readonly digest: string;
}

/** A chunk of a snapshot. */
export interface SnapshotChunk {
  /** The sender's term. */
  readonly term: number;
  /** The request number. Together with `term`, it identifies the transfer. */
  readonly request: number;
  /** The chunk's position in the transfer, counted from 0. */
  readonly sequence: number;
  /** The snapshot's position and configuration. */
  readonly meta: SnapshotMeta;
  /** The state that is not stored in records. */
  readonly summary: StateSummary;
  /** The records, in key order. */
  readonly records: readonly KeyValue[];
  /** Set only in the last chunk. */
  readonly total: SnapshotTotal | undefined;
}

/** A batch of forwarded client calls. */
export interface ForwardRequest {
  /** Set only in the first message of the stream. */
  readonly hello: Hello | undefined;
  /** New calls. */
  readonly calls: readonly ForwardedCall[];
  /** The ids of calls whose client has cancelled or disconnected. */
  readonly cancelled: readonly number[];
}

/** One client call. The leader authorizes it again and builds the log command itself. */
export interface ForwardedCall {
  /** An id that the forwarding node chooses. It is unique on the stream. */
  readonly id: number;
  /**
   * The client's identity as the forwarding node established it: the certificate's subject, or else "addr:" and the
   * address without its port.
   */
  readonly principal: string;
  /** Whether the principal is an authenticated subject. */
  readonly authenticated: boolean;
  /** The time until the client's deadline, in milliseconds. */
  readonly timeoutMs: number;
  /** The method that the client called. */
  readonly method: ForwardedMethod;
  /** The encoded public request, with its request_id and seen_revision filled in. */
  readonly request: Uint8Array;
  /** The remaining long-poll time if the call is queued, in milliseconds. */
  readonly longPollMs: number;
  /** The term of the leader that the call is addressed to. A leader of another term does not serve it. */
  readonly term: number;
  /** For a lifeline, what has happened to its stream. */
  readonly lifelineStep: LifelineStep | undefined;
  /** The hash of the bearer token, or the identity provider, that has proved the principal. A token is never forwarded. */
  readonly credential: string | undefined;
}

/** A batch of results of forwarded calls. */
export interface ForwardResponse {
  /** Set only in the first message of the stream. */
  readonly hello: Hello | undefined;
  /** The results, in any order. */
  readonly results: readonly ForwardedResult[];
}

/** The result of one forwarded call. */
export interface ForwardedResult {
  /** The call's id. */
  readonly id: number;
  /** Exactly one field is set. */
  readonly result: ForwardedAnswer | ForwardedFailure | ForwardedNotLeader;
}

/** The response to a successful call. */
export interface ForwardedAnswer {
  readonly type: 'answer';
  /** The method that the client called. */
  readonly method: ForwardedMethod;
  /** The revision of the state that produced the response. */
  readonly revision: Revision;
  /** The encoded public response without its header. */
  readonly response: Uint8Array;
}

/** The error of a failed call. */
export interface ForwardedFailure {
  readonly type: 'failure';
  /** The error's stable name; see docs/errors.md. */
  readonly reason: string;
  /** A human-readable message. */
  readonly message: string;
  /** Whether the call may have taken effect. */
  readonly outcome: FailureOutcome;
  /** A revision to use as the seen_revision of a new request id. */
  readonly revision: number | undefined;
  /** Whether the error lasts until an operator acts. An older member drops this field, and its client then retries. */
  readonly permanent: boolean | undefined;
}

/** Reports that the receiver is not the leader. */
export interface ForwardedNotLeader {
  readonly type: 'notLeader';
  /** Whether the call may have taken effect. */
  readonly outcome: FailureOutcome;
}

/** A bootstrap probe, which may offer Genesis. It also gives Genesis to members that are added later. */
export interface FormRequest {
  /** The sender's identity. */
  readonly hello: Hello;
  /** A digest of the configured initial members, as 16 hex digits. */
  readonly initialMembersDigest: string;
  /** The sender's wall clock, in microseconds since 1970. */
  readonly unixUs: number;
  /** The SHA-256 of the sender's restored state, or empty if it starts from an empty state. */
  readonly stateDigest: string;
  /** The Genesis record, if the sender offers one. */
  readonly genesis: Genesis | undefined;
  /**
   * The directory id that the sender's configuration lists for the receiving node, or empty if it lists none. If it
   * lists several, the receiver's actual directory is preferred.
   */
  readonly listedDirectory: ids.DirectoryId | '';
  /** The sender's floor, or 0 for none. Genesis gets the highest of all initial members. */
  readonly floor?: Revision | undefined;
  /** The sender's grant freeze in milliseconds. Genesis gets the longest of all initial members. */
  readonly freezeMs?: number | undefined;
  /** Set while the sender does not know the entry that lists `listed_directory` to be committed. */
  readonly listingIsTentative?: boolean | undefined;
  /** Set if the sender's configuration lists a second directory for the receiving node at its old address, which is a repair. */
  readonly listsAnother?: boolean | undefined;
}

/** The responder's identity and bootstrap state. */
export interface FormResponse {
  /** The sender's identity. */
  readonly hello: Hello;
  /** A digest of the configured initial members, as 16 hex digits. */
  readonly initialMembersDigest: string;
  /** The sender's wall clock, in microseconds since 1970. */
  readonly unixUs: number;
  /** The SHA-256 of the sender's restored state, or empty if it starts from an empty state. */
  readonly stateDigest: string;
  /** The Genesis record that the sender has accepted, if any. A data directory only ever accepts one. */
  readonly genesis: Genesis | undefined;
  /** Whether the sender was started with --form and has not yet accepted a Genesis record. */
  readonly bootstrapping: boolean;
  /**
   * The directory id that the sender's configuration lists for the receiving node, or empty if it lists none. If it
   * lists several, the receiver's actual directory is preferred.
   */
  readonly listedDirectory: ids.DirectoryId | '';
  /** The sender's floor, or 0 for none. Genesis gets the highest of all initial members. */
  readonly floor?: Revision | undefined;
  /** The sender's grant freeze in milliseconds. Genesis gets the longest of all initial members. */
  readonly freezeMs?: number | undefined;
  /** Set while the sender does not know the entry that lists `listed_directory` to be committed. */
  readonly listingIsTentative?: boolean | undefined;
  /** Set if the sender's configuration lists a second directory for the receiving node at its old address, which is a repair. */
  readonly listsAnother?: boolean | undefined;
  /** "empty", "damaged", "rolled_back" or "diverged" while the sender asks to replace the member with its node id. */
  readonly repairCause?: string | undefined;
}

/** A cluster member. Quorums count the pair of ids, so a node with a new disk is a different member. */
export interface Member {
  /** The configured node id. */
  readonly node: ids.NodeId;
  /** The id of the node's data directory, as 32 hex digits. */
  readonly directory: ids.DirectoryId;
}

/** The cluster's membership. It is the payload of a configuration entry and part of a snapshot's metadata. */
export interface Configuration {
  /** The voters. In a joint configuration they are C_new, and a quorum also needs a majority of `outgoing`. */
  readonly voters: readonly Member[];
  /** The previous voters (C_old) in a joint configuration, and otherwise empty. */
  readonly outgoing: readonly Member[];
  /** The members that receive the log but do not count towards a quorum. */
  readonly learners: readonly Member[];
  /** The peer addresses, sorted by node id. The list is empty until the first membership change. */
  readonly addresses: readonly MemberAddress[];
}

/** The peer address of a node. */
export interface MemberAddress {
  /** The node id. */
  readonly node: ids.NodeId;
  /** The host:port of the node's peer listener. */
  readonly peerAddress: string;
}

/** One log entry. Its index follows from its position in the enclosing message. */
export interface Entry {
  /** The term in which the entry was proposed. */
  readonly term: number;
  /** The type of the payload. */
  readonly kind: EntryKind;
  /** The payload, which the proposer encodes once. */
  readonly payload: Uint8Array;
}

/** One pair of a lease's metadata. A list of pairs is sorted by key and has no duplicate keys. */
export interface MetadataPair {
  /** The key, which the client chooses. */
  readonly key: string;
  /** The value, which the client chooses. */
  readonly value: string;
}

/**
 * A state machine command. It holds one client operation, or one batch of the leader's timeouts or checkpoints.
 * The leader's own commands are never forwarded. They carry its term if a decision from an earlier term could do harm.
 */
export interface Command {
  /** The cluster version that introduced the command, so that an older release rejects it by name. */
  readonly format: number;
  /** Exactly one field is set. */
  readonly command:
    | AcquireCommand
    | WithdrawCommand
    | ReleaseCommand
    | ForceReleaseCommand
    | ExpireCommand
    | CheckpointCommand
    | ClearCheckpointCommand
    | EndFreezeCommand
    | EndWaitCommand
    | EndCoolDownCommand
    | LimitsCommand
    | RaiseVersionCommand
    | AdvanceCommand
    | ChangeSemaphoreCommand
    | CheckpointHoldsCommand
    | AdoptAccessCommand
    | StepSchedulesCommand
    | ChangeScheduleCommand;
}

/**
 * When a job is due; see ScheduleSpec in the public API. Only a leader interprets it, because time zone rules differ
 * between members.
 */
export interface ScheduleTerms {
  /** The cron expression, or empty. */
  readonly cron: string;
  /** Its time zone. */
  readonly timeZone: string;
  /** The interval in milliseconds, or 0. */
  readonly everyMs: number;
  /** Whether only the latest missed run is granted. */
  readonly latestOnly: boolean;
}

/** The leader's decision about one schedule. Either `due_at_unix_ms` or `terms` is set. */
export interface ScheduleStep {
  /** The schedule's domain. */
  readonly domain: ids.Domain;
  /** The schedule's `version`, as the proposer saw it. */
  readonly version: Revision;
  /** The run to open. */
  readonly dueAtUnixMs: number | undefined;
  /** The terms for all later due times. */
  readonly terms: ScheduleTerms | undefined;
  /** The request ids of disconnected waiters, which the handoff skips. */
  readonly skippedWaiters: readonly ids.RequestId[];
}

/** Takes each step whose schedule is unchanged. */
export interface StepSchedulesCommand {
  readonly type: 'stepSchedules';
  /** The steps. */
  readonly steps: readonly ScheduleStep[];
  /** The leader's time for schedules, in milliseconds since 1970. */
  readonly atUnixMs: number;
}

/** Changes a schedule at an operator's request. */
export interface ChangeScheduleCommand {
  readonly type: 'changeSchedule';
  /** The schedule's domain. */
  readonly domain: ids.Domain;
  /** The kind of change. */
  readonly action: ScheduleChange;
  /** The oldest unfinished run, as the proposer saw it, or 0 if it saw none. */
  readonly dueAtUnixMs: number;
  /** The operator's principal. */
  readonly by: string;
  /** The operator's note. */
  readonly note: string;
  /** The request ids of disconnected waiters, which the handoff skips. */
  readonly skippedWaiters: readonly ids.RequestId[];
  /** The leader's time for schedules, in milliseconds since 1970. */
  readonly atUnixMs: number;
}

/** Sets the cluster's access rules to those in the access files of a majority of the voters. */
export interface AdoptAccessCommand {
  readonly type: 'adoptAccess';
  /** The rules. Unset if that majority has no access file. */
  readonly rules: AccessRules | undefined;
  /** The data directories of the members whose files have had these rules. */
  readonly sources: readonly ids.DirectoryId[];
}

/** The cluster's access rules, with what tells an edit of them from an outdated file. */
export interface AccessState {
  /** The rules in force. */
  readonly rules: AccessRules;
  /** The revision at which they took effect. */
  readonly since: Revision;
  /** The data directories of the members whose files have had these rules. */
  readonly sources: readonly ids.DirectoryId[];
}

/** The validated contents of an access file. They include no secret. */
export interface AccessRules {
  /** Identifies the rights that the rules grant. The file's format, order and comments do not change it. */
  readonly digest: string;
  /** The principals. */
  readonly entries: readonly AccessEntry[];
  /** The bearer tokens. */
  readonly tokens: readonly AccessToken[];
  /** The identity providers. */
  readonly issuers: readonly AccessIssuer[];
}

/** The roles of one principal, or of all principals with a common start. */
export interface AccessEntry {
  /** The principal's name, or the start of the names. */
  readonly name: string;
  /** Whether `name` is only the start. */
  readonly isPrefix: boolean;
  /** Whether it has the role `operator`. */
  readonly operator: boolean;
  /** Whether it has the role `backup`. */
  readonly backup: boolean;
  /** The prefixes of the role `holder`. */
  readonly holder: readonly string[];
  /** The prefixes of the role `reader`. */
  readonly reader: readonly string[];
}

/** A bearer token that the rules list. */
export interface AccessToken {
  /** "sha256:" and the token's hash. */
  readonly hash: string;
  /** The principal that the token proves. */
  readonly principal: string;
  /** The Unix time in milliseconds from which the token is denied. Unset if it never expires. */
  readonly expiresAt?: number | undefined;
}

/** An issuer of JSON Web Tokens. A node whose own access file lists the issuer gets the keys as that file says. */
export interface AccessIssuer {
  /** A part of its principals' names. */
  readonly name: string;
  /** The `iss` claim of its tokens. */
  readonly issuer: string;
  /** The `aud` claim of the tokens for this cluster. */
  readonly audience: string;
  /** The path of its key set. Either this or `jwks_url` is set. */
  readonly jwksFile?: string | undefined;
  /** The address of its key set. */
  readonly jwksUrl?: string | undefined;
  /** The path of the CAs of `jwks_url`, in place of the public ones. */
  readonly caFile?: string | undefined;
  /** The path of the bearer token with which a node reads `jwks_url`. */
  readonly tokenFile?: string | undefined;
}

/** Resizes or deletes a semaphore at an operator's request. */
export interface ChangeSemaphoreCommand {
  readonly type: 'changeSemaphore';
  /** The semaphore's name. */
  readonly name: ids.Domain;
  /** The new number of slots, from 2 to 1 000, or 0 to delete the semaphore. */
  readonly slots: number;
  /** True if the command may only add slots, and false if it may only drop them. */
  readonly grow: boolean;
  /** The operator's principal. */
  readonly by: string;
  /** The request ids of the disconnected waiters that the handoff of the new slots skips. */
  readonly skippedWaiters: readonly ids.RequestId[];
  /** The leader's wall clock at the proposal, in Unix milliseconds. */
  readonly atUnixMs: number;
}

/** Raises the cluster version. The command's format is that version. */
export interface RaiseVersionCommand {
  readonly type: 'raiseVersion';
  /** The new version. Every member has reported that it supports it. */
  readonly version: number;
}

/** Gives this entry the revision `to`, unless it already has a higher one. */
export interface AdvanceCommand {
  readonly type: 'advance';
  /** The highest wall clock that a majority of the voters has reached, in microseconds since 1970, or 0 if unknown. */
  readonly to: Revision;
}

/** Grants the domain if it is free. Otherwise it queues the request, if the request may wait. */
export interface AcquireCommand {
  readonly type: 'acquire';
  /** The domain or semaphore to acquire. */
  readonly domain: ids.Domain;
  /** The request id, a lower-case UUID. */
  readonly requestId: ids.RequestId;
  /** The name that the client gave itself. It is not verified. */
  readonly holder: string;
  /** The TTL in milliseconds. */
  readonly ttlMs: number;
  /** The client's metadata, which is shown to operators. */
  readonly metadata: readonly (readonly [key: string, value: string])[];
  /** The highest revision that was known when the request id was created. */
  readonly seenRevision: Revision;
  /** The leader's wall clock, in milliseconds since 1970. A new schedule begins after this time. */
  readonly atUnixMs: number;
  /** The authenticated subject that may use the request id. Empty if the id is not bound to a subject. */
  readonly owner: string;
  /** The maximum time in the queue, in milliseconds. With 0, the request does not queue. */
  readonly waitMs: number;
  /** The time for which the domain stays unavailable if the lease expires, in milliseconds. */
  readonly coolDownMs: number;
  /** The number of semaphore slots, or 1 for an exclusive lease. */
  readonly slots: number;
  /** The principal whose quota this counts against. */
  readonly principal: string;
  /** The minimum hold in milliseconds. */
  readonly minHoldMs?: number | undefined;
  /** Whether the request is for a shared lease. */
  readonly shared?: boolean | undefined;
  /** The crash grace in milliseconds. */
  readonly crashGraceMs?: number | undefined;
  /** The id of the lifeline whose close starts that grace. */
  readonly lifelineId?: ids.RequestId | undefined;
  /** The schedule whose run the request is for. */
  readonly schedule?: ScheduleTerms | undefined;
}

/** Removes the request's waiter or ends its lease. A later copy of the request then has no effect. */
export interface WithdrawCommand {
  readonly type: 'withdraw';
  /** The domain of the Acquire. */
  readonly domain: ids.Domain;
  /** The request id of the Acquire. */
  readonly requestId: ids.RequestId;
  /** The caller's authenticated subject, or empty if it has none. */
  readonly owner: string;
  /** The request ids of disconnected waiters, which the handoff skips. */
  readonly skippedWaiters: readonly ids.RequestId[];
  /** The leader's wall clock, in milliseconds since 1970. It is informational only. */
  readonly atUnixMs: number;
}

/** Ends the lease if it is live. */
export interface ReleaseCommand {
  readonly type: 'release';
  /** The leased domain or slot. */
  readonly domain: ids.Domain;
  /** The lease's token. */
  readonly token: Revision;
  /** The caller's authenticated subject, or empty if it has none. */
  readonly owner: string;
  /** The request ids of disconnected waiters, which the handoff skips. */
  readonly skippedWaiters: readonly ids.RequestId[];
  /** The leader's wall clock, in milliseconds since 1970. It is informational only. */
  readonly atUnixMs: number;
  /** For a lease with a minimum hold: the time since its grant, in milliseconds. */
  readonly heldMs?: number | undefined;
  /** What went wrong with the holder's work. */
  readonly note?: string | undefined;
  /** Whether the holder has completed its scheduled run. */
  readonly succeeded?: boolean | undefined;
}

/** Ends the lease if it is live, regardless of its owner. */
export interface ForceReleaseCommand {
  readonly type: 'forceRelease';
  /** The leased domain or slot. */
  readonly domain: ids.Domain;
  /** The lease's token. */
  readonly token: Revision;
  /** The operator's note, for the audit log and the holder. */
  readonly note: string;
  /** The operator's principal. */
  readonly by: string;
  /** The request ids of disconnected waiters, which the handoff skips. */
  readonly skippedWaiters: readonly ids.RequestId[];
  /** The leader's wall clock, in milliseconds since 1970. It is informational only. */
  readonly atUnixMs: number;
  /** Ends a cool-down that began at or before the revision `token`, and no lease. */
  readonly coolDown?: boolean | undefined;
}

/** Changes the given limits. A concurrent change of other limits is not undone. Existing leases and waiters are kept. */
export interface LimitsCommand {
  readonly type: 'limits';
  /** The limits to change. */
  readonly change: LimitsChange;
  /** The operator's principal. */
  readonly by: string;
}

/** A lease to expire, as the proposer saw it. */
export interface LeaseEnd {
  /** The leased domain or slot. */
  readonly domain: ids.Domain;
  /** The lease's token. */
  readonly token: Revision;
  /** The number of CheckpointCommands and ClearCheckpointCommands applied to this lease. */
  readonly version: number;
  /** The request ids of disconnected waiters, which the handoff skips. */
  readonly skippedWaiters: readonly ids.RequestId[];
  /** For a lease with a minimum hold: the time since its grant, in milliseconds. */
  readonly heldMs?: number | undefined;
}

/** Expires each lease whose version is unchanged. It has no effect unless the entry's term is `term`. */
export interface ExpireCommand {
  readonly type: 'expire';
  /** The proposer's term. */
  readonly term: number;
  /** The leases to expire. */
  readonly leases: readonly LeaseEnd[];
  /** The leader's wall clock, in milliseconds since 1970. It is informational only. */
  readonly atUnixMs: number;
  /** Whether the crash grace of these leases has passed, instead of their TTL. */
  readonly crashed?: boolean | undefined;
}

/** A waiter that its client has abandoned, or whose wait has timed out. */
export interface WaitEnd {
  /** The waiter's request id. */
  readonly requestId: ids.RequestId;
  /** The request ids of disconnected waiters, which the handoff skips. */
  readonly skippedWaiters: readonly ids.RequestId[];
}

/**
 * Removes these waiters, and ends any lease that they were granted since the proposal. It has no effect unless the
 * entry's term is `term`.
 */
export interface EndWaitCommand {
  readonly type: 'endWait';
  /** The proposer's term. */
  readonly term: number;
  /** The waiters to remove. */
  readonly waits: readonly WaitEnd[];
  /** The leader's wall clock, in milliseconds since 1970. It is informational only. */
  readonly atUnixMs: number;
}

/** A cool-down to end, as the proposer saw it. */
export interface CoolDownEnd {
  /** The domain or slot that is cooling down. */
  readonly domain: ids.Domain;
  /** The revision of the expiry. */
  readonly since: Revision;
  /** The request ids of disconnected waiters, which the handoff skips. */
  readonly skippedWaiters: readonly ids.RequestId[];
}

/** Ends these cool-downs. It has no effect unless the entry's term is `term`. */
export interface EndCoolDownCommand {
  readonly type: 'endCoolDown';
  /** The proposer's term. */
  readonly term: number;
  /** The cool-downs to end. */
  readonly domains: readonly CoolDownEnd[];
  /** The leader's wall clock, in milliseconds since 1970. It is informational only. */
  readonly atUnixMs: number;
}

/** The remaining TTL of a lease. */
export interface LeaseLeft {
  /** The leased domain or slot. */
  readonly domain: ids.Domain;
  /** The lease's token. */
  readonly token: Revision;
  /** The remaining TTL in milliseconds, rounded up. */
  readonly leftMs: number;
}

/** Records the remaining TTL of leases that were not renewed for half their TTL. */
export interface CheckpointCommand {
  readonly type: 'checkpoint';
  /** The leases to checkpoint. */
  readonly leases: readonly LeaseLeft[];
}

/** The elapsed time of a minimum hold or a cool-down. */
export interface HoldCheckpoint {
  /** The domain or slot. */
  readonly domain: ids.Domain;
  /** The lease's token, or the revision at which the cool-down began. */
  readonly since: Revision;
  /** The elapsed time in milliseconds, rounded down. */
  readonly heldMs: number;
}

/** Records the elapsed time of holds, so that a restart does not begin them again. */
export interface CheckpointHoldsCommand {
  readonly type: 'checkpointHolds';
  /** The holds to checkpoint. */
  readonly holds: readonly HoldCheckpoint[];
}

/** Identifies a lease. */
export interface LeaseKey {
  /** The leased domain or slot. */
  readonly domain: ids.Domain;
  /** The lease's token. */
  readonly token: Revision;
}

/** Clears the checkpoints of these leases. */
export interface ClearCheckpointCommand {
  readonly type: 'clearCheckpoint';
  /** The leases whose checkpoints to clear. */
  readonly leases: readonly LeaseKey[];
}

/** Ends the grant freeze. It has no effect unless the entry's term is `term`. */
export interface EndFreezeCommand {
  readonly type: 'endFreeze';
  /** The proposer's term. */
  readonly term: number;
}

/** The state record of a live lease. Its key is the byte 0x64 followed by the domain. */
export interface DomainRecord {
  /** The revision of the grant. */
  readonly token: Revision;
  /** The request id of the Acquire. */
  readonly requestId: ids.RequestId;
  /** The name that the client gave itself. It is not verified. */
  readonly holder: string;
  /** The client's metadata, which is shown to operators. */
  readonly metadata: readonly (readonly [key: string, value: string])[];
  /** The TTL in milliseconds. */
  readonly ttlMs: number;
  /** The leader's wall clock at the proposal, in milliseconds since 1970. */
  readonly grantedAtUnixMs: number;
  /** The authenticated subject that may use the request id. Empty if the id is not bound to a subject. */
  readonly owner: string;
  /** The number of CheckpointCommands and ClearCheckpointCommands applied to this lease. An ExpireCommand compares it. */
  readonly version: number;
  /** The remaining TTL from which a new leader resumes. Set only while the lease is checkpointed. */
  readonly checkpointLeftMs: number | undefined;
  /** The time for which the domain stays unavailable if the lease expires, in milliseconds. */
  readonly coolDownMs: number;
  /** The principal whose quota this counts against. */
  readonly principal: string;
  /** The minimum hold in milliseconds. */
  readonly minHoldMs?: number | undefined;
  /** The elapsed part of the minimum hold at its last checkpoint, in milliseconds. */
  readonly heldMs?: number | undefined;
  /** Whether this lease of `name#k` is one reader's share of `name`. */
  readonly shared?: boolean | undefined;
  /** For a share, the fencing token of `name`. */
  readonly sharedToken?: Revision | undefined;
  /** The crash grace in milliseconds. */
  readonly crashGraceMs?: number | undefined;
  /** The id of the lifeline whose close starts that grace. */
  readonly lifelineId?: ids.RequestId | undefined;
  /** The schedule whose run the request is for. */
  readonly schedule?: ScheduleTerms | undefined;
}

/** The state record of a waiter. Its key is the byte 0x77 followed by the revision that queued it (8 bytes, big-endian). */
export interface WaiterRecord {
  /** The domain or semaphore that the waiter wants. */
  readonly domain: ids.Domain;
  /** The request id of the Acquire. */
  readonly requestId: ids.RequestId;
  /** The name that the client gave itself. It is not verified. */
  readonly holder: string;
  /** The client's metadata, which is shown to operators. */
  readonly metadata: readonly (readonly [key: string, value: string])[];
  /** The TTL in milliseconds. */
  readonly ttlMs: number;
  /** The leader's wall clock at the proposal, in milliseconds since 1970. */
  readonly queuedAtUnixMs: number;
  /** The authenticated subject that may use the request id. Empty if the id is not bound to a subject. */
  readonly owner: string;
  /** The maximum time in the queue, in milliseconds. It counts from the queueing entry, or from a new leader's no-op. */
  readonly waitMs: number;
  /** The time for which the domain stays unavailable if the lease expires, in milliseconds. */
  readonly coolDownMs: number;
  /** The number of semaphore slots, or 1 for an exclusive lease. */
  readonly slots: number;
  /** The principal whose quota this counts against. */
  readonly principal: string;
  /** The minimum hold in milliseconds. */
  readonly minHoldMs?: number | undefined;
  /** Whether the request is for a shared lease. */
  readonly shared?: boolean | undefined;
  /** The crash grace in milliseconds. */
  readonly crashGraceMs?: number | undefined;
  /** The id of the lifeline whose close starts that grace. */
  readonly lifelineId?: ids.RequestId | undefined;
  /** The schedule whose run the request is for. */
  readonly schedule?: ScheduleTerms | undefined;
}

/** The state record of a domain or slot that is cooling down. Its key is the byte 0x63 followed by the domain. */
export interface CoolDownRecord {
  /** The revision that ended the lease. An EndCoolDownCommand compares it. */
  readonly since: Revision;
  /** The length of the cool-down in milliseconds, measured on the leader's clock. */
  readonly ms: number;
  /** The elapsed part of `ms` at the last checkpoint. */
  readonly heldMs?: number | undefined;
  /** The principal whose quota this counts against. No quota counts a cool-down from before cluster version 4. */
  readonly principal?: string | undefined;
}

/** The state record of a semaphore. Its key is the byte 0x6e followed by the name. */
export interface SemaphoreRecord {
  /** The number of slots, from 2 to 1 000. */
  readonly slots: number;
  /** The principal that created the semaphore. It counts against that principal's share. */
  readonly principal: string;
  /** The lowest number of slots that the semaphore ever had. Set only if it is below slots. An acquire may still name it. */
  readonly minSlots?: number | undefined;
  /**
   * The revision at which the semaphore last became idle, or else that of its creation. A semaphore without it is never
   * forgotten: an operator has resized it, or may have done so before cluster version 8.
   */
  readonly usedAt?: Revision | undefined;
}

/** How an attempt at a run ended, or who skipped a run. */
export interface RunRecord {
  /** The run's due time, in milliseconds since 1970. */
  readonly dueAtUnixMs: number;
  /** The leader's wall clock at the end. */
  readonly atUnixMs: number;
  /** The holder, or the operator's principal. */
  readonly by: string;
  /** What went wrong, or the operator's note. */
  readonly note: string;
}

/** The terms that a schedule had before its last change. Their due times up to that change still run. */
export interface EarlierTerms {
  /** The replaced terms. */
  readonly terms: ScheduleTerms;
  /** The time of the change, in milliseconds since 1970. */
  readonly untilUnixMs: number;
}

/** The state record of a schedule. Its key is the byte 0x73 followed by the domain. Times are milliseconds since 1970. */
export interface ScheduleRecord {
  /** The current terms. */
  readonly terms: ScheduleTerms;
  /** The principal whose quota this counts against. */
  readonly principal: string;
  /** The revision of the last change. A ScheduleStep compares it. */
  readonly version: Revision;
  /** All runs that were due up to this time have succeeded or were skipped. */
  readonly doneUntilUnixMs: number;
  /** The run that was opened and is not finished, or 0. */
  readonly dueAtUnixMs: number;
  /** Whether that run may be granted. A failure closes it until its delay has passed. */
  readonly isOpen: boolean;
  /** The failed attempts since a run last succeeded or was skipped. */
  readonly failures: number;
  /** The leader's time when it created the schedule or last opened a run. A later leader sees a wrong clock by it. */
  readonly steppedAtUnixMs: number;
  /** The time of the last trigger, or 0. Runs that were due by then open however old they are. */
  readonly triggeredAtUnixMs: number;
  /** The terms before the last change. */
  readonly earlier: EarlierTerms | undefined;
  /** The last run that succeeded. */
  readonly lastSuccess: RunRecord | undefined;
  /** The last attempt that failed. */
  readonly lastError: RunRecord | undefined;
  /** The last run that an operator skipped. */
  readonly lastSkip: RunRecord | undefined;
}

/** The parameters of an Acquire that a retry must repeat, apart from the domain. */
export interface Asked {
  /** The TTL in milliseconds. */
  readonly ttlMs: number;
  /** The name that the client gave itself. It is not verified. */
  readonly holder: string;
  /** The time for which the domain stays unavailable if the lease expires, in milliseconds. */
  readonly coolDownMs: number;
  /** The number of semaphore slots, or 1 for an exclusive lease. */
  readonly slots: number;
}

/** A request that has ended. It is kept so that a retry gets the same outcome. */
export interface FinishedRequest {
  /** The request id, a lower-case UUID. */
  readonly requestId: ids.RequestId;
  /** The granted domain or slot, or the requested name if there was no grant. */
  readonly domain: ids.Domain;
  /** The revision of the entry that ended it. Requests are evicted in this order. */
  readonly finishedAt: Revision;
  /** The token that the request was granted. Unset if it was never granted. */
  readonly token: Revision | undefined;
  /** The reason why the request ended. */
  readonly reason: FinishReason;
  /** The operator's principal, for a forced release. */
  readonly by: string;
  /** The operator's note, for a forced release. */
  readonly note: string;
  /** The authenticated subject that may use the request id. Empty if the id is not bound to a subject. */
  readonly owner: string;
  /** The parameters of the Acquire. Unset if the request id was unknown when it was withdrawn. */
  readonly asked: Asked | undefined;
}

/**
 * The state record of the requests that finished between two snapshots. Its key is the byte 0x66 followed by the
 * revision at which the last one finished (8 bytes, big-endian).
 */
export interface FinishedRecord {
  /** The requests, ordered by `finished_at`. */
  readonly requests: readonly FinishedRequest[];
}

/** The limits that the state machine uses. */
export interface StateLimits {
  /** The minimum number of finished requests to remember. */
  readonly finishedRequests: number;
  /** The maximum number of waiters for one domain or semaphore. */
  readonly queue: number;
  /**
   * The maximum number of leases and waiters of one principal, counted together. A grant to a waiter is never
   * rejected, so queueing would otherwise bypass the limit.
   */
  readonly leasesPerPrincipal: number;
  /** The maximum number of waiters of one principal. */
  readonly waitersPerPrincipal: number;
  /**
   * The maximum number of semaphores. A principal may create another one only while it has fewer than remain
   * available, so the first principal can take at most half.
   */
  readonly semaphores: number;
  /** The quotas for domain prefixes. */
  readonly prefixes: readonly PrefixQuota[];
}

/** The quota that all principals share under a domain prefix. */
export interface PrefixQuota {
  /** The prefix, which is compared bytewise. */
  readonly prefix: string;
  /** The maximum number of leases. */
  readonly leases: number;
  /** The maximum number of waiters. */
  readonly waiters: number;
}

/** The limits of StateLimits that an operator can change. An unset field keeps its value. */
export interface LimitsChange {
  /** The maximum number of waiters for one domain or semaphore. */
  readonly queue: number | undefined;
  /** The maximum number of leases and waiters of one principal, counted together. */
  readonly leasesPerPrincipal: number | undefined;
  /** The maximum number of waiters of one principal. */
  readonly waitersPerPrincipal: number | undefined;
  /** Replaces all prefix quotas. */
  readonly prefixes: PrefixQuotas | undefined;
}

/** A list of prefix quotas. An empty list removes all of them. */
export interface PrefixQuotas {
  /** The quotas, one for each prefix. */
  readonly prefixes: readonly PrefixQuota[];
}

/** The global state that every snapshot includes. */
export interface StateSummary {
  /** The cluster version. An older release therefore rejects the state of a cluster that has raised it. */
  readonly format: number;
  /** The highest `finished_at` of any evicted request. */
  readonly forgotten: Revision;
  /** Whether grants are frozen until an EndFreezeCommand. */
  readonly grantsFrozen: boolean;
  /** The current limits. */
  readonly limits: StateLimits;
  /** The number of revisions that the AdvanceCommands of this incarnation have skipped. Unset at version 1. */
  readonly skipped: number | undefined;
  /** The cluster's access rules, if it has any. A backup has none. */
  readonly access?: AccessState | undefined;
}

/** The bootstrap record, which starts a cluster incarnation. */
export interface Genesis {
  /** The incarnation, as 32 hex digits. */
  readonly incarnation: ids.Incarnation;
  /** The cluster's name. */
  readonly cluster: string;
  /** The base revision. The first entry has revision base + 1. */
  readonly base: Revision;
  /** The log index at which the incarnation starts. The first entry has index start + 1. */
  readonly start: number;
  /** The term at `start`. */
  readonly startTerm: number;
  /** The length of the initial grant freeze, in milliseconds. */
  readonly freezeMs: number;
  /** The state machine's initial limits. */
  readonly limits: StateLimits;
  /** The initial voters, sorted by node id. */
  readonly members: readonly Member[];
  /**
   * The SHA-256 of the restored state, or empty if the incarnation starts from an empty state. A version that reads
   * only format 1 would ignore it, start from an empty state and diverge.
   */
  readonly stateDigest: string;
  /**
   * The microseconds by which the base was ahead of the clock. Every Advance keeps this lead. A version that reads only
   * format 2 would ignore it, and could repeat tokens after a rollback.
   */
  readonly leadUs?: number | undefined;
}
