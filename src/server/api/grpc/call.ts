/** Presents the calls of grpc-js to the admission layer. */
import type { EventEmitter } from 'node:events';
import type { PeerCertificate } from 'node:tls';
import type { sendUnaryData, ServerDuplexStream, ServerUnaryCall, ServerWritableStream } from '@grpc/grpc-js';
import type { CallAccount } from '../admission/account.js';
import type { Rejection, StreamCall, UnaryCall } from '../admission/call.js';
import { type CallError, CANCELLED } from '../admission/meter.js';
import { grpcError } from './errors.js';

type RawUnary = ServerUnaryCall<unknown, unknown>;
type RawStream = ServerWritableStream<unknown, unknown> | ServerDuplexStream<unknown, unknown>;

class GrpcCall<Raw extends RawUnary | RawStream> {
  /** The call is its own caller, so that only the properties in use are read from the socket. */
  readonly caller = this;
  readonly account: CallAccount | undefined;
  protected readonly raw: Raw;

  constructor(raw: Raw, account: CallAccount | undefined) {
    this.raw = raw;
    this.account = account;
  }

  get peer(): string {
    return this.raw.getPeer();
  }

  get certificate(): PeerCertificate | undefined {
    return this.raw.getAuthContext().sslPeerCertificate;
  }

  get authorization(): string | undefined {
    return this.raw.metadata.get('authorization')[0]?.toString();
  }

  get deadline(): number {
    return Number(this.raw.getDeadline());
  }

  get closed(): boolean {
    return this.raw.cancelled;
  }

  onClose(listener: () => void): void {
    // grpc-js emits this event exactly once: after the trailers, or when the client or the connection has gone.
    (this.raw as EventEmitter).on('cancelled', listener);
  }
}

/** A gRPC call with one response. */
export class GrpcUnaryCall extends GrpcCall<RawUnary> implements UnaryCall {
  readonly repeatsPolls = false;
  readonly #respond: sendUnaryData<unknown>;

  constructor(raw: RawUnary, account: CallAccount | undefined, respond: sendUnaryData<unknown>) {
    super(raw, account);
    this.#respond = respond;
  }

  respond(response: unknown): void {
    this.#respond(null, response);
  }

  fail(error: Rejection): void {
    this.#respond(grpcError(error));
  }
}

/** A gRPC call with a stream of responses. */
export class GrpcStreamCall extends GrpcCall<RawStream> implements StreamCall {
  #error: CallError | undefined;

  get ending(): CallError | undefined {
    return this.#error ?? (this.raw.writableEnded ? undefined : CANCELLED);
  }

  send(response: unknown, sent: () => void): void {
    this.raw.write(response, (error?: Error | null) => {
      if (error === undefined || error === null) sent();
    });
  }

  end(): void {
    this.raw.end();
  }

  fail(error: Rejection): void {
    if ('reason' in error) this.#error ??= error;
    this.raw.emit('error', grpcError(error));
  }
}
