// Generated from the .proto files by `npm run generate`. Do not edit.
export type Role = 'ROLE_UNSPECIFIED' | 'ROLE_FOLLOWER' | 'ROLE_CANDIDATE' | 'ROLE_LEADER' | 'ROLE_STOPPED';

export type SemaphoreAction =
  | 'SEMAPHORE_ACTION_UNSPECIFIED'
  | 'SEMAPHORE_ACTION_GROW'
  | 'SEMAPHORE_ACTION_SHRINK'
  | 'SEMAPHORE_ACTION_DELETE';

export type SemaphoreOutcome =
  | 'SEMAPHORE_OUTCOME_UNSPECIFIED'
  | 'SEMAPHORE_OUTCOME_DONE'
  | 'SEMAPHORE_OUTCOME_NOT_FOUND'
  | 'SEMAPHORE_OUTCOME_IN_USE'
  | 'SEMAPHORE_OUTCOME_WRONG_DIRECTION';

export type ScheduleAction =
  | 'SCHEDULE_ACTION_UNSPECIFIED'
  | 'SCHEDULE_ACTION_TRIGGER'
  | 'SCHEDULE_ACTION_SKIP'
  | 'SCHEDULE_ACTION_SKIP_ALL'
  | 'SCHEDULE_ACTION_DELETE';

export type ScheduleOutcome =
  | 'SCHEDULE_OUTCOME_UNSPECIFIED'
  | 'SCHEDULE_OUTCOME_DONE'
  | 'SCHEDULE_OUTCOME_NOT_FOUND'
  | 'SCHEDULE_OUTCOME_IN_USE'
  | 'SCHEDULE_OUTCOME_OTHER_RUN';

export type LifelineState =
  | 'LIFELINE_STATE_UNSPECIFIED'
  | 'LIFELINE_STATE_OPEN'
  | 'LIFELINE_STATE_MISSING'
  | 'LIFELINE_STATE_PARDONED'
  | 'LIFELINE_STATE_UNWITNESSED'
  | 'LIFELINE_STATE_EXPIRING';

export type NotGrantedReason =
  | 'NOT_GRANTED_REASON_UNSPECIFIED'
  | 'NOT_GRANTED_REASON_HELD'
  | 'NOT_GRANTED_REASON_WAIT_OVER'
  | 'NOT_GRANTED_REASON_QUEUE_FULL'
  | 'NOT_GRANTED_REASON_COOL_DOWN'
  | 'NOT_GRANTED_REASON_SLOTS_DIFFER'
  | 'NOT_GRANTED_REASON_RECOVERING';

export type EndReason =
  | 'END_REASON_UNSPECIFIED'
  | 'END_REASON_EXPIRED'
  | 'END_REASON_RELEASED'
  | 'END_REASON_WITHDRAWN'
  | 'END_REASON_FORCE_RELEASED'
  | 'END_REASON_EARLIER_HISTORY'
  | 'END_REASON_NEVER_GRANTED'
  | 'END_REASON_LEFT_QUEUE';

export type WorkOutcome =
  | 'WORK_OUTCOME_UNSPECIFIED'
  | 'WORK_OUTCOME_FAILED'
  | 'WORK_OUTCOME_NO_PROGRESS'
  | 'WORK_OUTCOME_TIME_LIMIT'
  | 'WORK_OUTCOME_ABANDONED'
  | 'WORK_OUTCOME_SUCCEEDED';

export type Freshness = 'FRESHNESS_UNSPECIFIED' | 'FRESHNESS_LINEARIZABLE' | 'FRESHNESS_LOCAL';

export type ListSort = 'LIST_SORT_UNSPECIFIED' | 'LIST_SORT_AGE' | 'LIST_SORT_WAIT' | 'LIST_SORT_QUEUE';

export type ScheduleState =
  | 'SCHEDULE_STATE_UNSPECIFIED'
  | 'SCHEDULE_STATE_IDLE'
  | 'SCHEDULE_STATE_DUE'
  | 'SCHEDULE_STATE_RUNNING'
  | 'SCHEDULE_STATE_RETRYING'
  | 'SCHEDULE_STATE_SUSPENDED';

export interface SaveSnapshotRequest {
  readonly local?: boolean;
}

export interface SaveSnapshotResponse {
  readonly data?: string;
  readonly records?: number;
  readonly estimatedRecords?: number;
}

export interface GetStatusRequest {
  readonly allMembers?: boolean;
  readonly includeWarnings?: boolean;
  readonly includeInitRun?: boolean;
  readonly includeLimitChecks?: boolean;
  readonly includeStopping?: boolean;
  readonly includeGrantFreeze?: boolean;
  readonly includeVerdicts?: boolean;
  readonly includeBackups?: boolean;
}

export interface GetStatusResponse {
  readonly cluster?: string;
  readonly incarnation?: string;
  readonly nodeId?: string;
  readonly leaderId?: string;
  readonly role?: Role;
  readonly term?: string;
  readonly base?: string;
  readonly lastRevision?: string;
  readonly durableRevision?: string;
  readonly committedRevision?: string;
  readonly appliedRevision?: string;
  readonly members?: readonly Member[];
  readonly alarms?: readonly string[];
  readonly version?: string;
  readonly limits?: Limits;
  readonly peers?: readonly PeerStatus[];
  readonly clusterVersion?: number;
  readonly maxClusterVersion?: number;
  readonly accessDigest?: string;
  readonly caller?: Caller;
  readonly warnings?: readonly Warning[];
  readonly initRun?: string;
  readonly limitChecks?: readonly LimitCheck[];
  readonly stopping?: boolean;
  readonly grantFreezeLeftMs?: string;
  readonly withoutBackupMs?: string;
}

export interface LimitCheck {
  readonly domain?: string;
  readonly limit?: string;
  readonly limitMs?: string;
  readonly ageMs?: string;
  readonly verdict?: string;
}

export interface Warning {
  readonly message?: string;
  readonly principal?: string;
}

export interface Caller {
  readonly principal?: string;
  readonly readablePrefixes?: readonly string[];
  readonly warnings?: readonly string[];
}

export interface PeerStatus {
  readonly nodeId?: string;
  readonly status?: GetStatusResponse;
  readonly error?: string;
  readonly unsupported?: boolean;
}

export interface Member {
  readonly nodeId?: string;
  readonly peerAddress?: string;
  readonly voter?: boolean;
  readonly reachable?: boolean;
  readonly lag?: string;
  readonly directoryId?: string;
  readonly condition?: string;
  readonly reason?: string;
  readonly evidenceAgeMs?: number;
}

export interface TransferLeadershipRequest {
  readonly toNodeId?: string;
}

export interface TransferLeadershipResponse {
  readonly leaderId?: string;
}

export interface ForceReleaseRequest {
  readonly domain?: string;
  readonly token?: string;
  readonly note?: string;
  readonly coolDown?: boolean;
}

export interface ForceReleaseResponse {
  readonly released?: boolean;
  readonly currentToken?: string;
}

export interface ChangeLimitsRequest {
  readonly queueLimit?: number;
  readonly leasesPerPrincipal?: number;
  readonly waitersPerPrincipal?: number;
  readonly prefixQuotas?: PrefixQuotas;
  readonly setQuota?: PrefixQuota;
  readonly removeQuota?: string;
}

export interface PrefixQuotas {
  readonly quotas?: readonly PrefixQuota[];
}

export interface PrefixQuota {
  readonly prefix?: string;
  readonly leases?: number;
  readonly waiters?: number;
}

export interface Limits {
  readonly queueLimit?: number;
  readonly leasesPerPrincipal?: number;
  readonly waitersPerPrincipal?: number;
  readonly prefixQuotas?: readonly PrefixQuota[];
}

export interface ChangeLimitsResponse {
  readonly before?: Limits;
  readonly after?: Limits;
}

export interface ChangeSemaphoreRequest {
  readonly name?: string;
  readonly action?: SemaphoreAction;
  readonly slots?: number;
}

export interface ChangeSemaphoreResponse {
  readonly outcome?: SemaphoreOutcome;
  readonly before?: Semaphore;
}

export interface Semaphore {
  readonly name?: string;
  readonly slots?: number;
  readonly minSlots?: number;
  readonly taken?: number;
  readonly queueLength?: number;
}

export interface ListSemaphoresRequest {
  readonly prefix?: string;
  readonly pageToken?: string;
}

export interface ListSemaphoresResponse {
  readonly semaphores?: readonly Semaphore[];
  readonly nextPageToken?: string;
}

export interface ChangeScheduleRequest {
  readonly domain?: string;
  readonly action?: ScheduleAction;
  readonly note?: string;
  readonly dueAtUnixMs?: string;
}

export interface ChangeScheduleResponse {
  readonly outcome?: ScheduleOutcome;
  readonly dueAtUnixMs?: string;
}

export interface ChangeMembersRequest {
  readonly add?: AddMember;
  readonly promote?: PromoteMember;
  readonly remove?: RemoveMember;
  readonly replace?: ReplaceMember;
  readonly setAddress?: SetMemberAddress;
  readonly force?: boolean;
}

export interface AddMember {
  readonly nodeId?: string;
  readonly peerAddress?: string;
}

export interface PromoteMember {
  readonly nodeId?: string;
}

export interface RemoveMember {
  readonly nodeId?: string;
}

export interface ReplaceMember {
  readonly nodeId?: string;
  readonly peerAddress?: string;
}

export interface SetMemberAddress {
  readonly nodeId?: string;
  readonly peerAddress?: string;
}

export interface ChangeMembersResponse {
  readonly done?: boolean;
  readonly progress?: string;
  readonly members?: readonly Member[];
}

export interface GetStateHashRequest {}

export interface GetStateHashResponse {
  readonly nodeId?: string;
  readonly revision?: string;
  readonly hash?: string;
}

export interface GetHistoryRequest {
  readonly domain?: string;
  readonly prefix?: string;
  readonly sinceUnixMs?: string;
  readonly untilUnixMs?: string;
  readonly token?: string;
  readonly pageSize?: number;
  readonly pageToken?: string;
}

export interface GetHistoryResponse {
  readonly tenures?: readonly Tenure[];
  readonly gaps?: readonly HistoryGap[];
  readonly nextPageToken?: string;
}

export interface Tenure {
  readonly domain?: string;
  readonly token?: string;
  readonly sharedToken?: string;
  readonly holder?: string;
  readonly principal?: string;
  readonly grantedAtUnixMs?: string;
  readonly endedAtUnixMs?: string;
  readonly endedRevision?: string;
  readonly reason?: string;
  readonly by?: string;
  readonly note?: string;
}

export interface HistoryGap {
  readonly fromUnixMs?: string;
  readonly toUnixMs?: string;
  readonly reason?: string;
}

export interface ResponseHeader {
  readonly cluster?: string;
  readonly incarnation?: string;
  readonly revision?: string;
  readonly nodeId?: string;
  readonly leaderId?: string;
  readonly paceMs?: number;
}

export interface LeaseRef {
  readonly domain?: string;
  readonly token?: string;
}

export interface Lease {
  readonly domain?: string;
  readonly token?: string;
  readonly holder?: string;
  readonly metadata?: Readonly<Record<string, string>>;
  readonly ttlMs?: number;
  readonly grantedAtUnixMs?: string;
  readonly minHoldMs?: number;
  readonly shared?: boolean;
  readonly share?: LeaseRef;
  readonly crashGraceMs?: number;
  readonly lifeline?: LifelineStatus;
  readonly run?: Run;
}

export interface LifelineStatus {
  readonly state?: LifelineState;
  readonly crashGraceMs?: number;
  readonly closedAtUnixMs?: string;
  readonly explanation?: string;
}

export interface AcquireRequest {
  readonly domain?: string;
  readonly requestId?: string;
  readonly holder?: string;
  readonly ttlMs?: number;
  readonly waitMs?: number;
  readonly metadata?: Readonly<Record<string, string>>;
  readonly coolDownMs?: number;
  readonly slots?: number;
  readonly seenRevision?: string;
  readonly minHoldMs?: number;
  readonly shared?: boolean;
  readonly waitForever?: boolean;
  readonly crashGraceMs?: number;
  readonly lifelineId?: string;
  readonly schedule?: ScheduleSpec;
}

export interface ScheduleSpec {
  readonly cron?: string;
  readonly timeZone?: string;
  readonly everyMs?: number;
  readonly latestOnly?: boolean;
}

export interface Run {
  readonly dueAtUnixMs?: string;
  readonly attempt?: number;
}

export interface LifelineRequest {
  readonly id?: string;
  readonly number?: number;
  readonly route?: string;
  readonly resumed?: boolean;
}

export interface LifelineResponse {
  readonly header?: ResponseHeader;
}

export interface AcquireResponse {
  readonly header?: ResponseHeader;
  readonly requestId?: string;
  readonly granted?: Lease;
  readonly queued?: Queued;
  readonly notGranted?: NotGranted;
  readonly ended?: Ended;
}

export interface Queued {
  readonly position?: number;
  readonly current?: Lease;
  readonly slackMs?: number;
}

export interface NotGranted {
  readonly reason?: NotGrantedReason;
  readonly current?: Lease;
  readonly queueLength?: number;
  readonly coolDownLeftMs?: number;
}

export interface Ended {
  readonly lease?: LeaseRef;
  readonly reason?: EndReason;
  readonly by?: string;
  readonly note?: string;
  readonly currentToken?: string;
}

export interface RenewRequest {
  readonly leases?: readonly LeaseRef[];
}

export interface RenewResponse {
  readonly header?: ResponseHeader;
  readonly results?: readonly RenewResult[];
}

export interface RenewResult {
  readonly live?: Live;
  readonly ended?: Ended;
}

export interface Live {
  readonly ttlMs?: number;
}

export interface ReleaseRequest {
  readonly lease?: LeaseRef;
  readonly outcome?: WorkOutcome;
  readonly exitCode?: number;
  readonly signal?: string;
}

export interface ReleaseResponse {
  readonly header?: ResponseHeader;
  readonly released?: boolean;
  readonly ended?: Ended;
}

export interface WithdrawRequest {
  readonly domain?: string;
  readonly requestId?: string;
}

export interface WithdrawResponse {
  readonly header?: ResponseHeader;
}

export interface VerifyRequest {
  readonly lease?: LeaseRef;
  readonly freshness?: Freshness;
}

export interface VerifyResponse {
  readonly header?: ResponseHeader;
  readonly current?: Live;
  readonly ended?: Ended;
}

export interface GetRequest {
  readonly domain?: string;
  readonly freshness?: Freshness;
}

export interface GetResponse {
  readonly header?: ResponseHeader;
  readonly domain?: Domain;
}

export interface Domain {
  readonly name?: string;
  readonly lease?: Lease;
  readonly leftMs?: number;
  readonly queueLength?: number;
  readonly waiters?: readonly Waiter[];
  readonly coolDownLeftMs?: number;
  readonly details?: DomainDetails;
}

export interface DomainDetails {
  readonly principal?: string;
  readonly waitingSinceUnixMs?: string;
  readonly possibleDeadlock?: boolean;
  readonly holderWaitsFor?: string;
}

export interface Waiter {
  readonly holder?: string;
  readonly metadata?: Readonly<Record<string, string>>;
  readonly queuedAtUnixMs?: string;
}

export interface ListRequest {
  readonly prefix?: string;
  readonly pageSize?: number;
  readonly pageToken?: string;
  readonly freshness?: Freshness;
  readonly query?: ListQuery;
}

export interface ListQuery {
  readonly sort?: ListSort;
  readonly waiting?: boolean;
  readonly possibleDeadlock?: boolean;
  readonly principal?: string;
}

export interface ListScan {
  readonly nowUnixMs?: string;
  readonly truncated?: boolean;
}

export interface ListResponse {
  readonly header?: ResponseHeader;
  readonly domains?: readonly Domain[];
  readonly nextPageToken?: string;
  readonly scan?: ListScan;
}

export interface RunEnd {
  readonly dueAtUnixMs?: string;
  readonly atUnixMs?: string;
  readonly by?: string;
  readonly note?: string;
}

export interface Schedule {
  readonly domain?: string;
  readonly spec?: ScheduleSpec;
  readonly state?: ScheduleState;
  readonly explanation?: string;
  readonly run?: Run;
  readonly nextDueAtUnixMs?: string;
  readonly late?: boolean;
  readonly replicas?: number;
  readonly lastSuccess?: RunEnd;
  readonly lastError?: RunEnd;
  readonly lastSkip?: RunEnd;
}

export interface ListSchedulesRequest {
  readonly prefix?: string;
  readonly pageToken?: string;
  readonly exact?: boolean;
}

export interface ListSchedulesResponse {
  readonly schedules?: readonly Schedule[];
  readonly nextPageToken?: string;
}

export interface WatchRequest {
  readonly prefix?: string;
  readonly startRevision?: string;
}

export interface WatchResponse {
  readonly header?: ResponseHeader;
  readonly events?: WatchEvents;
  readonly progress?: WatchProgress;
  readonly compacted?: WatchCompacted;
}

export interface WatchEvents {
  readonly events?: readonly Event[];
}

export interface WatchProgress {}

export interface WatchCompacted {
  readonly oldestRevision?: string;
}

export interface Event {
  readonly revision?: string;
  readonly granted?: Lease;
  readonly ended?: Ended;
  readonly queueChanged?: QueueChanged;
  readonly endedAtUnixMs?: string;
}

export interface QueueChanged {
  readonly domain?: string;
  readonly queueLength?: number;
}

export interface PipelineRequest {
  readonly operations?: readonly Operation[];
}

export interface Operation {
  readonly id?: number;
  readonly timeoutMs?: number;
  readonly acquire?: AcquireRequest;
  readonly renew?: RenewRequest;
  readonly release?: ReleaseRequest;
  readonly withdraw?: WithdrawRequest;
  readonly unordered?: boolean;
}

export interface PipelineResponse {
  readonly header?: ResponseHeader;
  readonly results?: readonly OperationResult[];
}

export interface OperationResult {
  readonly id?: number;
  readonly acquire?: AcquireResponse;
  readonly renew?: RenewResponse;
  readonly release?: ReleaseResponse;
  readonly withdraw?: WithdrawResponse;
  readonly error?: OperationError;
}

export interface OperationError {
  readonly code?: number;
  readonly reason?: string;
  readonly message?: string;
  readonly outcomeUnknown?: boolean;
  readonly retryDelayMs?: number;
  readonly revision?: string;
  readonly permanent?: boolean;
}
