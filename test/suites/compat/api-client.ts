/** A plain gRPC client, generated at run time from a build's public proto files. */
import { Client, credentials, Metadata } from '@grpc/grpc-js';
import { loadSync, type ServiceDefinition } from '@grpc/proto-loader';
import type { Build } from './build.js';

/** Only a broken run waits this long for one call, in milliseconds. */
const DEADLINE_MS = 60_000;

/** `fencepost.v1.Lease`. Here and below, 64-bit integers are strings and unset messages are null. */
export interface Lease {
  readonly share?: object | null;
  readonly lifeline?: object | null;
  readonly domain: string;
  readonly token: string;
  readonly holder: string;
  readonly metadata: Readonly<Record<string, string>>;
  readonly ttlMs: number;
  readonly grantedAtUnixMs: string;
}

/** `fencepost.v1.Domain`. */
export interface Domain {
  readonly name: string;
  readonly lease: Lease | null;
  readonly queueLength: number;
  readonly waiters: readonly { readonly holder: string }[];
  readonly coolDownLeftMs: number;
}

/** `fencepost.v1.AcquireRequest`. */
export interface AcquireRequest {
  readonly domain: string;
  readonly holder: string;
  readonly requestId?: string;
  readonly ttlMs?: number;
  readonly waitMs?: number;
  readonly coolDownMs?: number;
  readonly minHoldMs?: number;
  readonly shared?: boolean;
  readonly slots?: number;
  readonly metadata?: Readonly<Record<string, string>>;
  readonly crashGraceMs?: number;
  readonly lifelineId?: string;
  readonly schedule?: { readonly cron?: string; readonly timeZone?: string; readonly everyMs?: number };
}

/** `fencepost.v1.Ended`. */
export interface Ended {
  readonly reason: string;
}

/** `fencepost.v1.AcquireResponse`. Exactly one field is set. */
export interface AcquireResponse {
  readonly granted?: Lease;
  readonly queued?: object;
  readonly notGranted?: { readonly reason: string };
  readonly ended?: Ended;
}

/** `fencepost.v1.GetStatusResponse`. */
export interface Status {
  readonly cluster: string;
  readonly incarnation: string;
  readonly base: string;
  readonly term: string;
  readonly lastRevision: string;
  readonly durableRevision: string;
  readonly appliedRevision: string;
  readonly limits: object | null;
  readonly members: readonly {
    readonly nodeId: string;
    readonly peerAddress: string;
    readonly voter: boolean;
    readonly directoryId: string;
  }[];
}

interface Responses {
  Acquire: AcquireResponse;
  Renew: { readonly results: readonly object[] };
  Release: { readonly released: boolean };
  Withdraw: object;
  Get: { readonly domain: Domain };
  List: { readonly domains: readonly Domain[] };
  GetHistory: {
    readonly tenures: readonly { readonly domain: string; readonly note: string }[];
    readonly nextPageToken: string;
  };
  GetStatus: Status;
  GetStateHash: { readonly hash: Buffer };
  TransferLeadership: object;
  ForceRelease: { readonly released: boolean };
  ChangeLimits: object;
  ChangeSemaphore: { readonly outcome: string };
  ListSemaphores: { readonly semaphores: readonly object[] };
  ChangeSchedule: { readonly outcome: string };
  ListSchedules: { readonly schedules: readonly Readonly<Record<string, unknown>>[] };
  ChangeMembers: { readonly done: boolean };
}

/** A connection to one node. A call waits until the node listens, and is sent once. */
export class ApiClient {
  readonly #client: Client;
  readonly #methods: ServiceDefinition;

  constructor(build: Build, address: string) {
    const files = ['lease', 'cluster'].map((name) => build.resolve(`fencepost/proto/fencepost/v1/${name}.proto`));
    const definitions = loadSync(files, { longs: String, enums: String, defaults: true });
    this.#methods = {
      ...(definitions['fencepost.v1.LeaseService'] as ServiceDefinition),
      ...(definitions['fencepost.v1.ClusterService'] as ServiceDefinition),
    };
    this.#client = new Client(address, credentials.createInsecure(), {
      'grpc.enable_http_proxy': 0,
      'grpc.use_local_subchannel_pool': 1,
      'grpc.initial_reconnect_backoff_ms': 50,
      'grpc.max_reconnect_backoff_ms': 100,
    });
  }

  call<M extends keyof Responses>(name: M, request: object = {}): Promise<Responses[M]> {
    const method = this.#methods[name];
    if (method === undefined) throw new Error(`the proto files have no method ${name}`);
    return new Promise((done, fail) => {
      this.#client.makeUnaryRequest(
        method.path,
        method.requestSerialize,
        method.responseDeserialize,
        request,
        new Metadata({ waitForReady: true }),
        { deadline: Date.now() + DEADLINE_MS },
        (error, response) => {
          if (error === null) done(response as Responses[M]);
          else fail(error);
        },
      );
    });
  }

  close(): void {
    this.#client.close();
  }
}
