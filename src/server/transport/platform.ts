/**
 * Everything below the transport's rules: connections, clocks and timers. A node uses `grpc-platform.ts`, and the
 * simulator supplies its own. The stream types are the parts of grpc-js's streams that the transport uses.
 */
import type { PeerCertificate } from 'node:tls';
import type { StatusObject } from '@grpc/grpc-js';
import type { MemberAddress } from '../../core/raft/types.js';
import type { IncomingKind, UnaryMethod } from './channel.js';
import type { Probe } from './probe.js';
import type { SendQueueLimits } from './send-queue.js';

/** How a stream or a call ended. */
export type Status = Pick<StatusObject, 'code' | 'details'>;

/** The dialling end of a stream. Every ending arrives as a `status`. */
export interface ClientStream {
  on(event: 'data', listener: (frame: Buffer) => void): void;
  on(event: 'status', listener: (status: Status) => void): void;
  /** Calls `flushed` when the socket has accepted the frame. */
  write(frame: Buffer, flushed?: () => void): void;
  end(): void;
  cancel(): void;
}

/** The accepting end of a stream. */
export interface ServerStream {
  on(event: 'data', listener: (frame: Buffer) => void): void;
  on(event: 'end' | 'cancelled' | 'error', listener: () => void): void;
  /** Ends the stream with an error status. */
  emit(event: 'error', error: Error & Status): void;
  write(frame: Buffer, flushed?: () => void): void;
  end(): void;
  pause(): void;
  resume(): void;
  getPeer(): string;
  getAuthContext(): { readonly sslPeerCertificate?: PeerCertificate };
}

/** A stream on a connection of its own. */
export interface Dial {
  readonly connection: { close(): void };
  readonly stream: ClientStream;
}

/** A unary call to a peer. `timeoutMs` includes the time to connect. */
export interface UnaryRequest {
  readonly peer: MemberAddress;
  readonly method: UnaryMethod;
  readonly bytes: Buffer;
  readonly timeoutMs: number;
}

/** Receives the outcome of a unary call, once. */
export type UnaryCallback = (error: Status | null, response?: Buffer) => void;

/** Handles what arrives at the peer port. */
export interface PeerService {
  accept(kind: IncomingKind, stream: ServerStream): void;
  /** A rejection reaches the caller as FAILED_PRECONDITION with its message. */
  respond(method: UnaryMethod, request: Buffer, certificate: PeerCertificate | undefined): Promise<Uint8Array>;
  /** A TLS handshake failed because the CAs differ. */
  distrusted(): void;
}

/** The peer port. */
export interface Listener {
  /** Starts listening and resolves to the port. Rejects with an Error that names the address. */
  listen(): Promise<number>;
  /** Protects the connection from `remote` against eviction, until the returned function is called. */
  protect(remote: string): () => void;
  /** Stops listening, waits a moment for the connections to close, and then closes them by force. */
  close(): Promise<void>;
}

/** The network and the clocks of one process. */
export interface Platform {
  /** Whether every caller must present a certificate. */
  readonly usesTls: boolean;
  /** Lower limits for the queues of outgoing streams. A simulated run is too short to fill the real ones. */
  readonly queueLimits?: Partial<SendQueueLimits>;
  /** Reads the monotonic clock. */
  nowMs(): number;
  unixMs(): number;
  /** Sets a timer. The returned function cancels it. */
  after(delayMs: number, fire: () => void): () => void;
  createListener(service: PeerService): Listener;
  dial(peer: MemberAddress, kind: IncomingKind): Dial;
  /** Makes a call on a connection of its own. The returned function ends the call as CANCELLED. */
  call(request: UnaryRequest, done: UnaryCallback): () => void;
  /** Checks whether the peer's machine refuses connections. */
  probe(peer: MemberAddress, done: (outcome: 'refused' | 'other') => void): Probe;
}
