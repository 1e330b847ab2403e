/** Unary calls as a generated gRPC client makes them, without the client library. */
import { Client, connectivityState, credentials, Metadata, type ServiceError, status } from '@grpc/grpc-js';
import type { Answer, Call } from '../../../src/base/api.js';
import { type Revision, ZERO_REVISION } from '../../../src/base/revision.js';
import { METHOD_OF } from '../../../src/wire/public/methods.js';
import type { PublicResponse } from '../../../src/wire/public/response-encode.js';

/** How a call ended. */
export type PlainGrpcReply =
  | { readonly type: 'answer'; readonly answer: Answer; readonly revision: Revision }
  | { readonly type: 'failed'; readonly outcome: 'not-done' | 'unknown'; readonly reason: string };

const OPTIONS = {
  'grpc.enable_retries': 0,
  'grpc.enable_http_proxy': 0,
  'grpc.use_local_subchannel_pool': 1,
  'grpc.initial_reconnect_backoff_ms': 100,
  'grpc.max_reconnect_backoff_ms': 500,
};

/** One plain gRPC channel to each node. It retries nothing. */
export class PlainGrpcChannels {
  /** The highest revision in any response. */
  seenRevision: Revision = ZERO_REVISION;
  readonly #endpoints: readonly string[];
  readonly #clients = new Map<string, Client>();

  constructor(endpoints: readonly string[]) {
    this.#endpoints = endpoints;
  }

  get size(): number {
    return this.#endpoints.length;
  }

  /** Sends one call to the endpoint with the index `at`. */
  send(at: number, call: Call, timeoutMs: number): Promise<PlainGrpcReply> {
    const endpoint = this.#endpoints[at % this.#endpoints.length] ?? '';
    const client = this.#clients.get(endpoint) ?? new Client(endpoint, credentials.createInsecure(), OPTIONS);
    this.#clients.set(endpoint, client);
    const { path, requestSerialize, responseDeserialize } = METHOD_OF[call.type];
    return new Promise((done) => {
      client.makeUnaryRequest(
        path,
        requestSerialize,
        responseDeserialize,
        call,
        new Metadata(),
        { deadline: Date.now() + timeoutMs },
        (error: ServiceError | null, response?: PublicResponse) => {
          if (response !== undefined && error === null) {
            const revision = response.header?.revision ?? ZERO_REVISION;
            if (revision > this.seenRevision) this.seenRevision = revision;
            done({ type: 'answer', answer: response.answer, revision });
            return;
          }
          // A connection attempt that hangs would block this client forever (grpc-node #2785), so it is replaced.
          if (client.getChannel().getConnectivityState(false) !== connectivityState.READY) this.#drop(endpoint, client);
          done(failureOf(error));
        },
      );
    });
  }

  close(): void {
    for (const client of this.#clients.values()) client.close();
  }

  #drop(endpoint: string, client: Client): void {
    if (this.#clients.get(endpoint) === client) this.#clients.delete(endpoint);
    client.close();
  }
}

/** Only a node's `not-done` trailer proves that a call had no effect. Any other failed call may still take effect. */
function failureOf(error: ServiceError | null): PlainGrpcReply {
  const text = (name: string): string => String(error?.metadata.get(name)[0] ?? '');
  return {
    type: 'failed',
    outcome: text('fencepost-outcome') === 'not-done' ? 'not-done' : 'unknown',
    reason: text('fencepost-reason') || (error === null ? 'no response' : status[error.code]),
  };
}
