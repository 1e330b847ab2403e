/** The client port: RPCs and reflection over gRPC. */
import type { Socket } from 'node:net';
import {
  type sendUnaryData,
  Server,
  ServerCredentials,
  type ServerDuplexStream,
  type ServerUnaryCall,
  type ServerWritableStream,
  type UntypedHandleCall,
} from '@grpc/grpc-js';
import { captureSession } from '../../../wire/grpc-internals/server-streams.js';
import { shortCutRequests, shortCutResponses } from '../../../wire/grpc-internals/short-cut.js';
import { type Connection, MAX_REQUEST_BYTES } from '../admission/account.js';
import type { Method } from '../admission/call.js';
import type { Port } from '../listener.js';
import { GrpcStreamCall, GrpcUnaryCall } from './call.js';
import { CallAccounts } from './http2.js';
import { keepAlive, type Pacing } from './keepalive.js';
import { addReflection } from './reflection.js';

const MAX_STREAMS_A_CONNECTION = 10_000;

/** The server of the client port. */
export class GrpcServer implements Port {
  readonly name = 'client';
  readonly protocol = 'h2';
  readonly #server = new Server({
    'grpc.max_receive_message_length': MAX_REQUEST_BYTES,
    'grpc.max_concurrent_streams': MAX_STREAMS_A_CONNECTION,
    // Without channelz, `forceShutdown` closes no connection, so the listener closes them itself.
    'grpc.enable_channelz': 0,
  });
  readonly #injector = this.#server.createConnectionInjector(ServerCredentials.createInsecure());
  readonly #accounts = new CallAccounts();
  readonly #pacing: Pacing;

  constructor(methods: readonly Method[], pacing: Pacing) {
    this.#pacing = pacing;
    for (const method of methods) this.add(method);
    addReflection(this.#server, this.#accounts);
  }

  /** Serves one more method. */
  add(method: Method): void {
    const { codec, kind } = method;
    const staysEncoded = kind === 'unary' && method.serveEncoded !== undefined;
    const encode = (response: unknown): Buffer => codec.responseSerialize(response);
    const decode = (bytes: Buffer): unknown => (staysEncoded ? bytes : codec.requestDeserialize(bytes));
    this.#server.register(codec.path, this.#handlerOf(method), encode, decode, kind);
  }

  accept(socket: Socket, connection: Connection): void {
    const inject = (): void => {
      this.#injector.injectConnection(socket);
    };
    captureSession(this.#server, inject, (session) => {
      this.#accounts.meter(session, connection);
      keepAlive(session, socket, this.#pacing);
    });
  }

  drain(): void {
    this.#server.tryShutdown(() => undefined);
  }

  #handlerOf(method: Method): UntypedHandleCall {
    switch (method.kind) {
      case 'unary':
        return (raw: ServerUnaryCall<unknown, unknown>, respond: sendUnaryData<unknown>) => {
          const call = new GrpcUnaryCall(raw, this.#accounts.of(raw), respond);
          if (method.serveEncoded === undefined) method.serve(call, raw.request);
          else method.serveEncoded(call, raw.request as Buffer);
        };
      case 'serverStream':
        return (raw: ServerWritableStream<unknown, unknown>) => {
          method.serve(new GrpcStreamCall(raw, this.#accounts.of(raw)), raw.request);
        };
      case 'bidi':
        return (raw: ServerDuplexStream<Buffer, Buffer>) => {
          const stream = this.#accounts.streamOf(raw);
          if (stream !== undefined) {
            shortCutRequests(raw, stream);
            shortCutResponses(raw, stream);
          }
          method.serve(new GrpcStreamCall(raw, this.#accounts.of(raw)), raw);
        };
    }
  }
}
