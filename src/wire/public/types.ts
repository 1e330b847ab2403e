/**
 * The messages of `proto/fencepost/v1` as `messages.ts` decodes them. A 64-bit integer is a `bigint`. An enum value is
 * its name, or a number if this version does not know it. An unset message is null. An unset oneof field is absent,
 * and the oneof's own property names the field that is set. A test checks these types against the `.proto` files.
 */
import type { Call } from '../../base/api.js';

/** The type tag of a call. */
export type CallType = Call['type'];
/** The name of an enum value, or its number if it comes from a newer version. */
export type WireEnum = string | number;
/** An `int64`. `messages.ts` returns a `bigint`; the pipeline decoder returns a number if that is exact. */
export type WireInt64 = bigint | number;

/** LeaseRef. */
export interface WireLeaseRef {
  readonly domain: string;
  readonly token: WireInt64;
}
/** AcquireRequest. */
export interface WireAcquireRequest {
  readonly domain: string;
  readonly requestId: string;
  readonly holder: string;
  readonly ttlMs: number;
  readonly waitMs: number;
  readonly metadata: Readonly<Record<string, string>>;
  readonly coolDownMs: number;
  readonly slots: number;
  readonly seenRevision: WireInt64;
  readonly minHoldMs: number;
}
/** RenewRequest. */
export interface WireRenewRequest {
  readonly leases: readonly WireLeaseRef[];
}
/** ReleaseRequest. */
export interface WireReleaseRequest {
  readonly lease: WireLeaseRef | null;
}
/** WithdrawRequest. */
export interface WireWithdrawRequest {
  readonly domain: string;
  readonly requestId: string;
}
/** VerifyRequest. */
export interface WireVerifyRequest {
  readonly lease: WireLeaseRef | null;
  readonly freshness: WireEnum;
}
/** GetRequest. */
export interface WireGetRequest {
  readonly domain: string;
  readonly freshness: WireEnum;
}
/** ListRequest. */
export interface WireListRequest {
  readonly prefix: string;
  readonly pageSize: number;
  readonly pageToken: string;
  readonly freshness: WireEnum;
}
/** ForceReleaseRequest. */
export interface WireForceReleaseRequest {
  readonly domain: string;
  readonly token: bigint;
  readonly note: string;
  readonly coolDown?: boolean;
}
/** TransferLeadershipRequest. */
export interface WireTransferLeadershipRequest {
  readonly toNodeId: string;
}
/** PrefixQuota. */
export interface WirePrefixQuota {
  readonly prefix: string;
  readonly leases: number;
  readonly waiters: number;
}
/** PrefixQuotas. */
export interface WirePrefixQuotas {
  readonly quotas: readonly WirePrefixQuota[];
}
/** ChangeLimitsRequest. */
export interface WireChangeLimitsRequest {
  readonly queueLimit?: number;
  readonly leasesPerPrincipal?: number;
  readonly waitersPerPrincipal?: number;
  readonly prefixQuotas: WirePrefixQuotas | null;
}
/** PromoteMember and RemoveMember. */
export interface WireMemberName {
  readonly nodeId: string;
}
/** AddMember, ReplaceMember and SetMemberAddress. */
export interface WireMemberAddress {
  readonly nodeId: string;
  readonly peerAddress: string;
}
/** ChangeMembersRequest. */
export interface WireChangeMembersRequest {
  readonly add?: WireMemberAddress;
  readonly promote?: WireMemberName;
  readonly remove?: WireMemberName;
  readonly replace?: WireMemberAddress;
  readonly setAddress?: WireMemberAddress;
  readonly force: boolean;
}
/** ChangeSemaphoreRequest. */
export interface WireChangeSemaphoreRequest {
  readonly name: string;
  readonly action: WireEnum;
  readonly slots: number;
}
/** ListSemaphoresRequest. */
export interface WireListSemaphoresRequest {
  readonly prefix: string;
  readonly pageToken: string;
}
/** GetStatusRequest. */
export interface WireGetStatusRequest {
  readonly allMembers: boolean;
}
/** GetStateHashRequest and WatchProgress. */
export type WireEmpty = Readonly<Record<string, never>>;

/** The request message of each call. */
export interface RequestMessages {
  readonly acquire: WireAcquireRequest;
  readonly renew: WireRenewRequest;
  readonly release: WireReleaseRequest;
  readonly withdraw: WireWithdrawRequest;
  readonly verify: WireVerifyRequest;
  readonly get: WireGetRequest;
  readonly list: WireListRequest;
  readonly forceRelease: WireForceReleaseRequest;
  readonly transferLeadership: WireTransferLeadershipRequest;
  readonly changeLimits: WireChangeLimitsRequest;
  readonly changeSemaphore: WireChangeSemaphoreRequest;
  readonly listSemaphores: WireListSemaphoresRequest;
  readonly changeMembers: WireChangeMembersRequest;
  readonly getStatus: WireGetStatusRequest;
  readonly getStateHash: WireEmpty;
}

/** A request that is not yet validated. `message` is undefined if the bytes were not decoded. */
export type WireRequest = {
  readonly [T in CallType]: {
    readonly type: T;
    readonly message: RequestMessages[T] | undefined;
    /** Set when the message was not decoded because it has too many elements. */
    readonly problem?: string;
  };
}[CallType];

/** ResponseHeader. */
export interface WireHeader {
  readonly cluster: string;
  readonly incarnation: string;
  readonly revision: WireInt64;
  readonly nodeId: string;
  readonly leaderId: string;
}
/** Lease. */
export interface WireLease {
  readonly domain: string;
  readonly token: WireInt64;
  readonly holder: string;
  readonly metadata: Readonly<Record<string, string>>;
  readonly ttlMs: number;
  readonly grantedAtUnixMs: WireInt64;
  readonly minHoldMs: number;
}
/** Ended. */
export interface WireEnded {
  readonly lease: WireLeaseRef | null;
  readonly reason: WireEnum;
  readonly by: string;
  readonly note: string;
  readonly currentToken: WireInt64;
}
/** Live. */
export interface WireLive {
  readonly ttlMs: number;
}
/** Queued. */
export interface WireQueued {
  readonly position: number;
  readonly current: WireLease | null;
}
/** NotGranted. */
export interface WireNotGranted {
  readonly reason: WireEnum;
  readonly current: WireLease | null;
  readonly queueLength: number;
  readonly coolDownLeftMs: number;
}
/** AcquireResponse. */
export interface WireAcquireResponse {
  readonly header: WireHeader | null;
  readonly requestId: string;
  readonly granted?: WireLease;
  readonly queued?: WireQueued;
  readonly notGranted?: WireNotGranted;
  readonly ended?: WireEnded;
}
/** RenewResult. */
export interface WireRenewResult {
  readonly live?: WireLive;
  readonly ended?: WireEnded;
}
/** RenewResponse. */
export interface WireRenewResponse {
  readonly header: WireHeader | null;
  readonly results: readonly WireRenewResult[];
}
/** ReleaseResponse. */
export interface WireReleaseResponse {
  readonly header: WireHeader | null;
  readonly released: boolean;
  readonly ended: WireEnded | null;
}
/** WithdrawResponse. */
export interface WireWithdrawResponse {
  readonly header: WireHeader | null;
}
/** VerifyResponse. */
export interface WireVerifyResponse {
  readonly header: WireHeader | null;
  readonly current?: WireLive;
  readonly ended?: WireEnded;
}
/** Waiter. */
export interface WireWaiter {
  readonly holder: string;
  readonly metadata: Readonly<Record<string, string>>;
  readonly queuedAtUnixMs: bigint;
}
/** Domain. */
export interface WireDomain {
  readonly name: string;
  readonly lease: WireLease | null;
  readonly leftMs: number;
  readonly queueLength: number;
  readonly waiters: readonly WireWaiter[];
  readonly coolDownLeftMs: number;
}
/** GetResponse. */
export interface WireGetResponse {
  readonly header: WireHeader | null;
  readonly domain: WireDomain | null;
}
/** ListResponse. */
export interface WireListResponse {
  readonly header: WireHeader | null;
  readonly domains: readonly WireDomain[];
  readonly nextPageToken: string;
}
/** WatchRequest. */
export interface WireWatchRequest {
  readonly prefix: string;
  readonly startRevision: bigint;
}
/** QueueChanged. */
export interface WireQueueChanged {
  readonly domain: string;
  readonly queueLength: number;
}
/** Event. */
export interface WireEvent {
  readonly revision: bigint;
  readonly granted?: WireLease;
  readonly ended?: WireEnded;
  readonly queueChanged?: WireQueueChanged;
  readonly endedAtUnixMs: bigint;
}
/** WatchEvents. */
export interface WireWatchEvents {
  readonly events: readonly WireEvent[];
}
/** WatchCompacted. */
export interface WireWatchCompacted {
  readonly oldestRevision: bigint;
}
/** WatchResponse. */
export interface WireWatchResponse {
  readonly header: WireHeader | null;
  readonly events?: WireWatchEvents;
  readonly progress?: WireEmpty;
  readonly compacted?: WireWatchCompacted;
}
/** ForceReleaseResponse. */
export interface WireForceReleaseResponse {
  readonly released: boolean;
  readonly currentToken: bigint;
}
/** TransferLeadershipResponse. */
export interface WireTransferLeadershipResponse {
  readonly leaderId: string;
}
/** Limits. */
export interface WireLimits {
  readonly queueLimit: number;
  readonly leasesPerPrincipal: number;
  readonly waitersPerPrincipal: number;
  readonly prefixQuotas: readonly WirePrefixQuota[];
}
/** ChangeLimitsResponse. */
export interface WireChangeLimitsResponse {
  readonly before: WireLimits | null;
  readonly after: WireLimits | null;
}
/** Semaphore. */
export interface WireSemaphore {
  readonly name: string;
  readonly slots: number;
  readonly minSlots: number;
  readonly taken: number;
  readonly queueLength: number;
}
/** ChangeSemaphoreResponse. */
export interface WireChangeSemaphoreResponse {
  readonly outcome: WireEnum;
  readonly before: WireSemaphore | null;
}
/** ListSemaphoresResponse. */
export interface WireListSemaphoresResponse {
  readonly semaphores: readonly WireSemaphore[];
  readonly nextPageToken: string;
}
/** Member. */
export interface WireMember {
  readonly nodeId: string;
  readonly peerAddress: string;
  readonly voter: boolean;
  readonly reachable: boolean;
  readonly lag: bigint;
  readonly directoryId: string;
}
/** ChangeMembersResponse. */
export interface WireChangeMembersResponse {
  readonly done: boolean;
  readonly progress: string;
  readonly members: readonly WireMember[];
}
/** GetStatusResponse. */
export interface WireGetStatusResponse {
  readonly cluster: string;
  readonly incarnation: string;
  readonly nodeId: string;
  readonly leaderId: string;
  readonly role: WireEnum;
  readonly term: bigint;
  readonly base: bigint;
  readonly lastRevision: bigint;
  readonly durableRevision: bigint;
  readonly committedRevision: bigint;
  readonly appliedRevision: bigint;
  readonly members: readonly WireMember[];
  readonly alarms: readonly string[];
  readonly version: string;
  readonly limits: WireLimits | null;
  readonly peers: readonly WirePeerStatus[];
  readonly clusterVersion: number;
  readonly maxClusterVersion: number;
  readonly accessDigest: string;
  readonly caller: {
    readonly principal: string;
    readonly readablePrefixes: readonly string[];
    readonly warnings: readonly string[];
  } | null;
}
/** PeerStatus. */
export interface WirePeerStatus {
  readonly nodeId: string;
  readonly status: WireGetStatusResponse | null;
  readonly error: string;
  readonly unsupported: boolean;
}
/** GetStateHashResponse. */
export interface WireGetStateHashResponse {
  readonly nodeId: string;
  readonly revision: bigint;
  readonly hash: Uint8Array;
}

/** The response message of each call. */
export interface ResponseMessages {
  readonly acquire: WireAcquireResponse;
  readonly renew: WireRenewResponse;
  readonly release: WireReleaseResponse;
  readonly withdraw: WireWithdrawResponse;
  readonly verify: WireVerifyResponse;
  readonly get: WireGetResponse;
  readonly list: WireListResponse;
  readonly forceRelease: WireForceReleaseResponse;
  readonly transferLeadership: WireTransferLeadershipResponse;
  readonly changeLimits: WireChangeLimitsResponse;
  readonly changeSemaphore: WireChangeSemaphoreResponse;
  readonly listSemaphores: WireListSemaphoresResponse;
  readonly changeMembers: WireChangeMembersResponse;
  readonly getStatus: WireGetStatusResponse;
  readonly getStateHash: WireGetStateHashResponse;
}

/** A response message, tagged with its call type. */
export type WireResponse = {
  readonly [T in CallType]: { readonly type: T; readonly message: ResponseMessages[T] };
}[CallType];
