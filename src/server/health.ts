/**
 * The standard gRPC health service, `grpc.health.v1.Health`. The stock implementation is not used because it reads a
 * `.proto` file when it is imported, which fails in a bundle.
 */
import protobuf from 'protobufjs';
import type { Codec, StreamCall, StreamMethod, UnaryMethod } from './admission/call.js';

const { root } = protobuf.parse(`
  syntax = "proto3";
  message CheckRequest { string service = 1; }
  message CheckResponse { int32 status = 1; }
  message ListRequest {}
  message ListResponse { map<string, CheckResponse> statuses = 1; }
`);

/** The values of `HealthCheckResponse.ServingStatus`. */
const SERVING = 1;
const NOT_SERVING = 2;
const SERVICE_UNKNOWN = 3;
/** The gRPC status code of Check for an unknown service. */
const NOT_FOUND = 5;

/** Service names. The node as a whole and the lease service need a leader; the cluster service does not. */
const NEEDS_LEADER = ['', 'fencepost.v1.LeaseService'];
const ALWAYS = 'fencepost.v1.ClusterService';

interface CheckRequest {
  readonly service: string;
}

/** The health service of one node. Its methods need no credentials, and the metrics do not count them. */
export class Health {
  #serving = false;
  /** The watches of the services that need a leader. No other status ever changes. */
  readonly #watches = new Set<StreamCall<object>>();

  readonly check: UnaryMethod<CheckRequest, object> = {
    kind: 'unary',
    codec: codecOf('Check', 'Check'),
    serve: (call, { service }) => {
      const response = this.#statusOf(service);
      if (response.status !== SERVICE_UNKNOWN) call.respond(response);
      else call.fail({ code: NOT_FOUND, message: `Health status unknown for service ${service}`, trailers: [] });
    },
  };

  readonly list: UnaryMethod<unknown, object> = {
    kind: 'unary',
    codec: codecOf('List', 'List'),
    serve: (call) => {
      const statuses = [ALWAYS, ...NEEDS_LEADER].map((service) => [service, this.#statusOf(service)] as const);
      call.respond({ statuses: Object.fromEntries(statuses) });
    },
  };

  readonly watch: StreamMethod<CheckRequest, object> = {
    kind: 'serverStream',
    codec: codecOf('Watch', 'Check'),
    serve: (call, { service }) => {
      if (NEEDS_LEADER.includes(service)) this.#watches.add(call);
      call.onClose(() => this.#watches.delete(call));
      call.send(this.#statusOf(service), () => undefined);
    },
  };

  get serving(): boolean {
    return this.#serving;
  }

  /** Sets the status of the services that need a leader, and sends it to their watchers. */
  setServing(serving: boolean): void {
    this.#serving = serving;
    for (const watch of this.#watches) watch.send(this.#statusOf(''), () => undefined);
  }

  #statusOf(service: string): { readonly status: number } {
    if (NEEDS_LEADER.includes(service)) return { status: this.#serving ? SERVING : NOT_SERVING };
    return { status: service === ALWAYS ? SERVING : SERVICE_UNKNOWN };
  }
}

function codecOf<Request>(method: string, messages: 'Check' | 'List'): Codec<Request, object> {
  const request = root.lookupType(`${messages}Request`);
  const response = root.lookupType(`${messages}Response`);
  return {
    path: `/grpc.health.v1.Health/${method}`,
    requestDeserialize: (bytes) => request.decode(bytes) as Request,
    responseSerialize: (message) => Buffer.from(response.encode(message).finish()),
  };
}
