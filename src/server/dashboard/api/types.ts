/** Narrows the messages of the JSON API. Protobuf's JSON form may omit any field, but a node always sets these. */
import type * as v1 from '../generated/v1.js';

/** `Message` with the fields `Names` required, and with narrower types for the fields in `Nested`. */
type With<Message, Names extends keyof Message, Nested = unknown> = Omit<Message, keyof Nested> &
  Required<Pick<Message, Names>> &
  Readonly<Nested>;

export type Metadata = NonNullable<v1.Lease['metadata']>;
export type Lease = With<v1.Lease, 'domain' | 'token' | 'holder' | 'ttlMs'>;
export type Domain = With<v1.Domain, 'name', { lease?: Lease; waiters?: readonly With<v1.Waiter, 'holder'>[] }>;
export type ListResponse = With<v1.ListResponse, never, { domains?: readonly Domain[] }>;
export type Semaphore = With<v1.Semaphore, 'name' | 'slots'>;
export type ListSemaphoresResponse = With<v1.ListSemaphoresResponse, never, { semaphores?: readonly Semaphore[] }>;
export type Schedule = With<v1.Schedule, 'domain'>;
export type ListSchedulesResponse = With<v1.ListSchedulesResponse, never, { schedules?: readonly Schedule[] }>;
export type Tenure = With<v1.Tenure, 'domain' | 'token' | 'holder' | 'principal' | 'grantedAtUnixMs'>;
export type HistoryResponse = With<v1.GetHistoryResponse, never, { tenures?: readonly Tenure[] }>;
export type Ended = With<v1.Ended, never, { lease: Required<v1.LeaseRef> }>;
export type WatchEvent = With<v1.Event, 'revision', { granted?: Lease; ended?: Ended }>;

export interface WatchResponse extends v1.WatchResponse {
  readonly header: With<v1.ResponseHeader, 'revision'>;
  readonly events?: { readonly events: readonly WatchEvent[] };
}

export interface Status extends v1.GetStatusResponse {
  readonly nodeId: string;
  readonly members?: readonly With<v1.Member, 'nodeId'>[];
  readonly caller?: With<v1.Caller, 'principal'>;
  readonly peers?: readonly With<v1.PeerStatus, 'nodeId', { status?: Status }>[];
}

/** A linearizable read goes to the leader, which alone knows the time left. A local read works without a leader. */
export type Freshness = Exclude<v1.Freshness, 'FRESHNESS_UNSPECIFIED'>;
