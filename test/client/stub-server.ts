/** A stub lease service on real sockets, for unary calls and streams, and some misbehaving peers. */
import { createServer, type Server as TcpServer, type Socket } from 'node:net';
import {
  Metadata,
  type sendUnaryData,
  Server,
  ServerCredentials,
  type ServerDuplexStream,
  type ServerUnaryCall,
} from '@grpc/grpc-js';
import type { AcquireCall, Call } from '../../src/base/api.js';
import type { Failure } from '../../src/base/errors.js';
import type { Domain, NodeId } from '../../src/base/ids.js';
import type { Revision } from '../../src/base/revision.js';
import type { Channel, Reply } from '../../src/client/rpc/channel.js';
import { UNARY_METHODS } from '../../src/wire/public/methods.js';
import {
  type OperationOutcome,
  PIPELINE_METHOD,
  type PipelineAnswer,
  readOperations,
  ResponseBatch,
} from '../../src/wire/public/pipeline.js';
import type { PublicResponse } from '../../src/wire/public/response-encode.js';
import { failureToStatus } from '../../src/wire/public/status.js';
import type { WireRequest } from '../../src/wire/public/messages.js';
import { freePort } from '../../src/testing/processes/ports.js';
import { BASE, grantEverything, header, requestId } from './world.js';

/** The clean-up steps of the current test. Call {@link endAll} in `afterEach` to run them. */
export const cleanUp: (() => Promise<void> | void)[] = [];
export async function endAll(): Promise<void> {
  for (const end of cleanUp.splice(0).reverse()) await end();
}

export type Handler = (request: WireRequest) => PublicResponse | Failure | undefined;

type RawStream = ServerDuplexStream<Buffer, Buffer>;

export interface StubServer {
  readonly address: string;
  /** Every call that arrived, unary or pipelined. */
  readonly calls: readonly WireRequest[];
  /** The number of operations in each stream message. */
  readonly messages: readonly number[];
  readonly streams: readonly RawStream[];
  /** Responds to the operation with this id on the newest stream. */
  readonly answer: (id: number, outcome: OperationOutcome) => void;
  readonly stop: () => void;
}

/** Starts a stub server. If the handler returns `undefined`, the call gets no response. */
export async function serve(handler: Handler, { pipeline = true } = {}): Promise<StubServer> {
  const server = new Server();
  const calls: WireRequest[] = [];
  const messages: number[] = [];
  const streams: RawStream[] = [];
  const unary = (
    { request }: ServerUnaryCall<WireRequest, PublicResponse>,
    done: sendUnaryData<PublicResponse>,
  ): void => {
    calls.push(request);
    const response = handler(request);
    if (response === undefined) return;
    if (!('reason' in response)) {
      done(null, response);
      return;
    }
    const status = failureToStatus(response);
    const metadata = new Metadata();
    for (const [key, value] of status.trailers)
      metadata.add(key, typeof value === 'string' ? value : Buffer.from(value));
    done(Object.assign(new Error(status.message), { code: status.code, details: status.message, metadata }));
  };
  const stream = (raw: RawStream): void => {
    streams.push(raw);
    raw.on('error', () => undefined);
    raw.on('end', () => {
      raw.end();
    });
    raw.on('data', (bytes: Buffer) => {
      const operations = readOperations(bytes);
      messages.push(operations.length);
      const results = new ResponseBatch();
      let of = header();
      for (const { id, request } of operations) {
        if (request === undefined) throw new Error('an operation without a request');
        calls.push(request);
        const response = handler(request);
        if (response === undefined) continue;
        if ('reason' in response) {
          results.add(id, { type: 'failure', failure: response });
          continue;
        }
        of = response.header ?? of;
        results.add(id, { type: 'answer', answer: response.answer as PipelineAnswer });
      }
      if (results.count > 0) raw.write(results.finish(of));
    });
  };
  for (const { path, responseSerialize, requestDeserialize } of UNARY_METHODS)
    if (path.includes('LeaseService')) server.register(path, unary, responseSerialize, requestDeserialize, 'unary');
  if (pipeline) server.addService({ Pipeline: PIPELINE_METHOD }, { Pipeline: stream });
  const port = await new Promise<number>((resolve, reject) => {
    server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, bound) => {
      if (error === null) resolve(bound);
      else reject(error);
    });
  });
  const answer = (id: number, outcome: OperationOutcome): void => {
    const results = new ResponseBatch();
    results.add(id, outcome);
    streams.at(-1)?.write(results.finish(header()));
  };
  const stop = (): void => {
    server.forceShutdown();
  };
  cleanUp.push(stop);
  return { address: `127.0.0.1:${port}`, calls, messages, streams, answer, stop };
}

/** Starts a peer that accepts connections and never sends a byte. */
export async function silentPeer(): Promise<{ address: string; accepted: () => number }> {
  const sockets = new Set<Socket>();
  let accepted = 0;
  const server: TcpServer = createServer((socket) => {
    accepted++;
    sockets.add(socket);
    socket.on('error', () => socket.destroy());
  });
  // The kernel may reuse a port that another test's client still dials. Those connections would be counted.
  const port = await freePort();
  await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));
  cleanUp.push(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return { address: `127.0.0.1:${port}`, accepted: () => accepted };
}

/** Returns a loopback address with no listener. */
export async function unusedAddress(): Promise<string> {
  return `127.0.0.1:${await freePort()}`;
}

/** Blocks the event loop for `ms`, like a long computation or a garbage collection. */
export function blockEventLoop(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

export function open(address: string, opener: (address: string) => Channel): Channel {
  const channel = opener(address);
  cleanUp.push(() => {
    channel.close();
  });
  return channel;
}

export function send(channel: Channel, call: Call, timeoutMs: number): Promise<Reply> {
  return new Promise((resolve) => {
    channel.send(call, timeoutMs, resolve);
  });
}

export const ACQUIRE: AcquireCall = {
  type: 'acquire',
  domain: 'orders/eu' as Domain,
  requestId: requestId(1),
  holder: 'tester',
  ttlMs: 15_000,
  waitMs: 60_000,
  coolDownMs: 2_000,
  slots: 3,
  metadata: [['zone', 'ü']],
  seenRevision: BASE as Revision,
};

/** Returns a handler that responds like `grantEverything`. */
export function grantingHandler(node = 'n1', leader = 'n1'): Handler {
  const answer = grantEverything();
  return (request) => {
    const reply = answer({ call: callOf(request) });
    if (reply.type !== 'answer') throw new Error(`no response to ${request.type}`);
    return { header: header({ node: node as NodeId, leader: leader as NodeId }), answer: reply.answer, version: '' };
  };
}

/** Converts a request to a call, with only the fields that `grantEverything` needs. */
function callOf(request: WireRequest): Call {
  const { message } = request;
  if (message === undefined) throw new Error('unreadable request');
  return { type: request.type, ...message } as unknown as Call;
}
