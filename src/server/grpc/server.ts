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
import { shortCutRequests, shortCutResponses } from '../../grpc-internals/short-cut.js';
import { type Connection, MAX_REQUEST_BYTES } from '../admission/account.js';
import type { Method } from '../admission/call.js';
import type { Port } from '../listener.js';
import { GrpcStreamCall, GrpcUnaryCall } from './call.js';
import { CallAccounts } from './http2.js';
import { addReflection } from './reflection.js';

const MAX_STREAMS_A_CONNECTION = 10_000;
/** A client that vanishes is detected after the sum of these two times. The client's own pings are never rejected. */
const KEEPALIVE_MS = 10_000;
const KEEPALIVE_TIMEOUT_MS = 5_000;

/** The server of the client port. */
export class GrpcServer implements Port {
  readonly name = 'client';
  readonly protocol = 'h2';
  readonly #server = new Server({
    'grpc.max_receive_message_length': MAX_REQUEST_BYTES,
    'grpc.max_concurrent_streams': MAX_STREAMS_A_CONNECTION,
    'grpc.keepalive_time_ms': KEEPALIVE_MS,
    'grpc.keepalive_timeout_ms': KEEPALIVE_TIMEOUT_MS,
    // Without channelz, `forceShutdown` closes no connection, so the listener closes them itself.
    'grpc.enable_channelz': 0,
  });
  readonly #injector = this.#server.createConnectionInjector(ServerCredentials.createInsecure());
  readonly #accounts = new CallAccounts();

  constructor(methods: readonly Method[]) {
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
    this.#accounts.meter(this.#server, connection, () => {
      this.#injector.injectConnection(socket);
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
