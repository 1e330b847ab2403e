/**
 * The fields of the JSON API that the dashboard reads; `proto/fencepost/v1` documents them. Protobuf's JSON form may
 * omit a field that has its default value, and writes 64-bit integers as strings.
 */

export type Metadata = Readonly<Record<string, string>>;

export interface Lease {
  readonly domain: string;
  readonly token: string;
  readonly holder: string;
  readonly metadata?: Metadata;
  readonly ttlMs: number;
  readonly grantedAtUnixMs?: string;
  readonly minHoldMs?: number;
}

export interface Waiter {
  readonly holder: string;
  readonly metadata?: Metadata;
  readonly queuedAtUnixMs?: string;
}

export interface Domain {
  readonly name: string;
  readonly lease?: Lease;
  readonly leftMs?: number;
  readonly queueLength?: number;
  readonly waiters?: readonly Waiter[];
  readonly coolDownLeftMs?: number;
}

export interface ListResponse {
  readonly domains?: readonly Domain[];
  readonly nextPageToken?: string;
}

export interface Semaphore {
  readonly name: string;
  readonly slots: number;
  readonly taken?: number;
}

export interface ListSemaphoresResponse {
  readonly semaphores?: readonly Semaphore[];
  readonly nextPageToken?: string;
}

export interface Ended {
  readonly lease: Pick<Lease, 'domain' | 'token'>;
  readonly reason?: string;
  readonly by?: string;
  readonly note?: string;
}

export interface WatchEvent {
  readonly revision: string;
  readonly granted?: Lease;
  readonly ended?: Ended;
  readonly endedAtUnixMs?: string;
}

export interface WatchResponse {
  readonly header: { readonly revision: string };
  readonly events?: { readonly events: readonly WatchEvent[] };
  readonly compacted?: { readonly oldestRevision: string };
}

export interface Member {
  readonly nodeId: string;
  readonly peerAddress?: string;
  readonly directoryId?: string;
  readonly voter?: boolean;
  readonly reachable?: boolean;
  readonly lag?: string;
}

export interface Status {
  readonly cluster?: string;
  readonly incarnation?: string;
  readonly nodeId: string;
  readonly leaderId?: string;
  readonly role?: string;
  readonly term?: string;
  readonly base?: string;
  readonly appliedRevision?: string;
  readonly members?: readonly Member[];
  readonly alarms?: readonly string[];
  readonly version?: string;
  readonly clusterVersion?: number;
  readonly caller?: { readonly principal: string; readonly readablePrefixes?: readonly string[] };
  readonly peers?: readonly { readonly nodeId: string; readonly status?: Status; readonly error?: string }[];
}

/** A linearizable read goes to the leader, which alone knows the time left. A local read works without a leader. */
export type Freshness = 'FRESHNESS_LINEARIZABLE' | 'FRESHNESS_LOCAL';
