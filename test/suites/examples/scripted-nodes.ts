import { resolve } from 'node:path';
import { promisify } from 'node:util';
import {
  type handleUnaryCall,
  Metadata,
  type sendUnaryData,
  Server,
  ServerCredentials,
  type ServiceDefinition,
  status,
} from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';

const PROTO = resolve(import.meta.dirname, '../../../proto/fencepost/v1/lease.proto');
const SERVICE = loadSync(PROTO, { longs: String })['fencepost.v1.LeaseService'] as ServiceDefinition;
const METHODS = ['Acquire', 'Renew', 'Release', 'Withdraw'] as const;
type Method = (typeof METHODS)[number];

/** The handling of one call. */
export type Reply = (send: sendUnaryData<object>) => void;

/** Accepts the call and never responds. */
export const noResponse: Reply = () => undefined;

/** Fails as a node without a leader does. */
export const noLeader: Reply = (send) => {
  const metadata = Metadata.fromHttp2Headers({ 'fencepost-reason': 'NO_LEADER', 'retry-delay-ms': '50' });
  send({ code: status.UNAVAILABLE, metadata });
};

/** Responds with `message` after at least `afterMs` milliseconds. */
export function respond(message: object, afterMs = 0): Reply {
  return (send) => setTimeout(send, afterMs, null, { header: { cluster: 'test', incarnation: '1' }, ...message });
}

/** A call that arrived. */
export interface ReceivedCall {
  readonly node: number;
  readonly requestId: string | undefined;
  /** The index of the call's reply in the script. */
  readonly line: number;
}

/**
 * Three endpoints that respond from one shared script, for situations that are rare in a real cluster. They do not
 * serve gRPC reflection. Use with `using`.
 */
export interface ScriptedNodes extends Disposable {
  readonly endpoints: readonly string[];
  readonly received: Readonly<Record<Method, readonly ReceivedCall[]>>;
}

/**
 * Starts the endpoints. `script` lists each method's replies in order, and the last reply repeats. A method without
 * replies gets an empty response. A response is also repeated if the worker retries the request on another node,
 * because on a slow machine the first attempt may have timed out.
 */
export async function scriptedNodes(script: Partial<Record<Method, readonly Reply[]>>): Promise<ScriptedNodes> {
  const received: Record<Method, ReceivedCall[]> = { Acquire: [], Renew: [], Release: [], Withdraw: [] };
  const handler =
    (node: number, method: Method): handleUnaryCall<{ requestId?: string }, object> =>
    ({ request }, send) => {
      const replies = script[method] ?? [respond({})];
      const line = nextLine(replies, received[method].at(-1), node, request.requestId);
      received[method].push({ node, requestId: request.requestId, line });
      replies[line]?.(send);
    };
  const servers = [new Server(), new Server(), new Server()];
  const endpoints = await Promise.all(
    servers.map(async (server, node) => {
      server.addService(SERVICE, Object.fromEntries(METHODS.map((method) => [method, handler(node, method)])));
      return `127.0.0.1:${await promisify(server.bindAsync.bind(server))('127.0.0.1:0', ServerCredentials.createInsecure())}`;
    }),
  );
  return {
    endpoints,
    received,
    [Symbol.dispose]() {
      for (const server of servers) server.forceShutdown();
    },
  };
}

function nextLine(replies: readonly Reply[], last: ReceivedCall | undefined, node: number, requestId?: string): number {
  if (last === undefined) return 0;
  const reply = replies[last.line];
  // A new request id shows that the reply arrived, even if a later call timed out before it reached any node.
  const missed = node !== last.node && requestId === last.requestId && reply !== noResponse && reply !== noLeader;
  return missed ? last.line : Math.min(last.line + 1, replies.length - 1);
}
