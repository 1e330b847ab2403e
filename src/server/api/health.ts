/**
 * The standard gRPC health service, `grpc.health.v1.Health`. The stock implementation is not used because it reads a
 * `.proto` file when it is imported, which fails in a bundle.
 */
import { decode, encode, type Init, type MessageType } from '../../wire/codec/message.js';
import * as proto from '../../wire/generated/grpc.js';
import type { Codec, StreamCall, StreamMethod, UnaryMethod } from './admission/call.js';

/** The gRPC status code of Check for an unknown service. */
const NOT_FOUND = 5;

/** Service names. The node as a whole and the lease service need a leader; the cluster service does not. */
const NEEDS_LEADER = ['', 'fencepost.v1.LeaseService'];
const ALWAYS = 'fencepost.v1.ClusterService';

/** The health service of one node. Its methods need no credentials, and the metrics do not count them. */
export class Health {
  #serving = false;
  /** The watches of the services that need a leader. No other status ever changes. */
  readonly #watches = new Set<StreamCall<proto.HealthCheckResponse>>();

  readonly check: UnaryMethod<proto.HealthCheckRequest, proto.HealthCheckResponse> = {
    kind: 'unary',
    codec: codecOf(proto.Health.check),
    serve: (call, { service }) => {
      const response = this.#statusOf(service);
      if (response.status !== 'service_unknown') call.respond(response);
      else call.fail({ code: NOT_FOUND, message: `Health status unknown for service ${service}`, trailers: [] });
    },
  };

  readonly list: UnaryMethod<unknown, proto.HealthListResponse> = {
    kind: 'unary',
    codec: codecOf(proto.Health.list),
    serve: (call) => {
      const statuses = [ALWAYS, ...NEEDS_LEADER].map((service) => [service, this.#statusOf(service)] as const);
      call.respond({ statuses });
    },
  };

  readonly watch: StreamMethod<proto.HealthCheckRequest, proto.HealthCheckResponse> = {
    kind: 'serverStream',
    codec: codecOf(proto.Health.watch),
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

  #statusOf(service: string): proto.HealthCheckResponse {
    if (NEEDS_LEADER.includes(service)) return { status: this.#serving ? 'serving' : 'not_serving' };
    return { status: service === ALWAYS ? 'serving' : 'service_unknown' };
  }
}

function codecOf<Request extends object, Response extends object>(method: {
  readonly path: string;
  readonly request: MessageType<Request>;
  readonly response: MessageType<Response>;
}): Codec<Request, Init<Response>> {
  return {
    ...method,
    requestDeserialize: (bytes) => decode(method.request, bytes),
    responseSerialize: (message) => encode(method.response, message),
  };
}
