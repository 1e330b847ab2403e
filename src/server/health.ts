/**
 * The standard gRPC health service, `grpc.health.v1.Health`. The stock implementation is not used because it reads a
 * `.proto` file when it is imported, which fails in a bundle.
 */
import {
  type MethodDefinition,
  type sendUnaryData,
  type Server,
  type ServerWritableStream,
  status,
} from '@grpc/grpc-js';
import { addMeteredService, type ServedMethod } from './admission/meter.js';
import protobuf from 'protobufjs';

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

interface CheckRequest {
  readonly service: string;
}

interface CheckResponse {
  readonly status: number;
}

/** The handler of Check. It responds before it returns. */
type Check = (call: { request: CheckRequest }, respond: sendUnaryData<CheckResponse>) => void;
type Watch = ServerWritableStream<CheckRequest, CheckResponse>;

function method(name: string, messages: 'Check' | 'List', responseStream: boolean): MethodDefinition<object, object> {
  const request = root.lookupType(`${messages}Request`);
  const response = root.lookupType(`${messages}Response`);
  return {
    path: `/grpc.health.v1.Health/${name}`,
    requestStream: false,
    responseStream,
    requestSerialize: (message) => Buffer.from(request.encode(message).finish()),
    requestDeserialize: (bytes) => request.decode(bytes),
    responseSerialize: (message) => Buffer.from(response.encode(message).finish()),
    responseDeserialize: (bytes) => response.decode(bytes),
  };
}

const SERVICE = {
  Check: method('Check', 'Check', false),
  Watch: method('Watch', 'Check', true),
  List: method('List', 'List', false),
};

/** The health service of one server. */
export interface Health {
  /** Sets the status of a service, and sends it to its watchers. */
  readonly setHealth: (service: string, serving: boolean) => void;
  readonly unaryMethods: readonly ServedMethod[];
}

/** Whether the health check among `methods` reports the node as serving. */
export function isServing(methods: readonly ServedMethod[]): boolean {
  const check = methods.find(({ definition }) => definition === SERVICE.Check)?.handler as Check | undefined;
  let serving = false;
  check?.({ request: { service: '' } }, (_, response) => {
    serving = response?.status === SERVING;
  });
  return serving;
}

/** Registers the health service. */
export function addHealth(server: Server): Health {
  const statuses = new Map<string, CheckResponse>();
  const watches = new Set<Watch>();
  const methods = addMeteredService(server, undefined, SERVICE, {
    Check: ({ request: { service } }: { request: CheckRequest }, respond: sendUnaryData<CheckResponse>) => {
      const known = statuses.get(service);
      if (known !== undefined) respond(null, known);
      else respond({ code: status.NOT_FOUND, details: `Health status unknown for service ${service}` });
    },
    Watch: (watch: Watch) => {
      watches.add(watch);
      watch.on('cancelled', () => watches.delete(watch));
      watch.write(statuses.get(watch.request.service) ?? { status: SERVICE_UNKNOWN });
    },
    List: (_: unknown, respond: sendUnaryData<object>) => {
      respond(null, { statuses: Object.fromEntries(statuses) });
    },
  });
  const setHealth: Health['setHealth'] = (service, serving) => {
    const response = { status: serving ? SERVING : NOT_SERVING };
    statuses.set(service, response);
    for (const watch of watches) if (watch.request.service === service) watch.write(response);
  };
  return { setHealth, unaryMethods: methods.filter(({ definition }) => !definition.responseStream) };
}
