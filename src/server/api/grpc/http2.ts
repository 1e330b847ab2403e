/**
 * Gives every HTTP/2 stream of the client port an account. Interceptors would not do: they see neither half-received
 * requests nor calls of unknown methods.
 */
import type { ServerHttp2Session, ServerHttp2Stream } from 'node:http2';
import type { Metadata } from '@grpc/grpc-js';
import {
  beforeEachRead,
  beforeEachStream,
  rejectStream,
  wrapWrites,
} from '../../../wire/grpc-internals/server-streams.js';
import { PREFIX_BYTES } from '../../../wire/grpc-internals/short-cut.js';
import { type CallAccount, type Connection, MAX_REQUEST_BYTES } from '../admission/account.js';
import { grpcError } from './errors.js';

/** Links a gRPC call to its account. The node sets this header on arrival and overwrites any value from the client. */
const ACCOUNT_HEADER = 'fencepost-internal-account';

/** The accounts of the open streams. */
export class CallAccounts {
  readonly #accounts = new Map<string, { readonly account: CallAccount; readonly stream: ServerHttp2Stream }>();
  #last = 0;

  /** The account of a call; undefined when its stream has closed. */
  of({ metadata }: { readonly metadata: Metadata }): CallAccount | undefined {
    return this.#accounts.get(idOf(metadata))?.account;
  }

  /** The HTTP/2 stream of a call; undefined when it has closed. */
  streamOf({ metadata }: { readonly metadata: Metadata }): ServerHttp2Stream | undefined {
    return this.#accounts.get(idOf(metadata))?.stream;
  }

  /** Meters the streams of a new session. */
  meter(session: ServerHttp2Session, connection: Connection): void {
    connection.tcp.once('close', () => {
      // Over TLS, a session with a write in flight does not always notice that its socket is gone.
      session.destroy();
    });
    connection.onDismissal(() => {
      // This sends a GOAWAY, and lets the open streams finish.
      session.close();
    });
    beforeEachStream(session, (stream, headers) => {
      const id = String(++this.#last);
      const account = connection.openCall();
      headers[ACCOUNT_HEADER] = id;
      this.#accounts.set(id, { account, stream });
      stream.once('close', () => {
        this.#accounts.delete(id);
        // grpc-js reports a stream that the client has reset like one that the node's keepalive has destroyed.
        if (stream.aborted && !session.destroyed && !connection.tcp.destroyed) account.cancel();
        account.close();
      });
      meterRequests(stream, account);
      meterResponses(stream, account);
    });
  }
}

function idOf(metadata: Metadata): string {
  return String(metadata.get(ACCOUNT_HEADER)[0]);
}

function meterRequests(stream: ServerHttp2Stream, account: CallAccount): void {
  const began = (length: number): void => {
    // gRPC rejects a longer message and discards what follows on a closed stream.
    if (length > MAX_REQUEST_BYTES || stream.closed) return;
    const overload = account.requestAnnounced(length);
    if (overload !== undefined) rejectStream(stream, grpcError(overload));
  };
  const frames = new MessageFrames(began, () => {
    account.requestArrived();
  });
  beforeEachRead(stream, (chunk) => {
    frames.write(chunk);
  });
  stream.once('end', () => {
    account.requestsEnded();
  });
}

/** Wraps `write`, because only the stream knows the encoded size of a response and when flow control has sent it. */
function meterResponses(stream: ServerHttp2Stream, account: CallAccount): void {
  wrapWrites(stream, (write) => (chunk, done) => {
    if (account.isBidirectional) return write(chunk, done);
    const { length } = chunk;
    const accepted = write(chunk, (error) => {
      account.responseSent(length);
      done(error);
    });
    account.responseQueued(length);
    return accepted;
  });
}

/** Finds the boundaries of gRPC messages in the bytes of a stream, without keeping the bytes. */
export class MessageFrames {
  readonly #began: (length: number) => void;
  readonly #completed: () => void;
  #prefixRead = 0;
  #remaining = 0;

  /** `began` is called with the length that a message announces, and `completed` after its last byte. */
  constructor(began: (length: number) => void, completed: () => void) {
    this.#began = began;
    this.#completed = completed;
  }

  /** Takes the next bytes of the stream. */
  write(chunk: Buffer): void {
    let at = 0;
    while (at < chunk.length) {
      if (this.#prefixRead < PREFIX_BYTES) {
        if (this.#prefixRead > 0) this.#remaining = this.#remaining * 256 + chunk.readUInt8(at);
        at++;
        if (++this.#prefixRead < PREFIX_BYTES) continue;
        this.#began(this.#remaining);
      }
      const taken = Math.min(this.#remaining, chunk.length - at);
      at += taken;
      this.#remaining -= taken;
      if (this.#remaining > 0) return;
      this.#prefixRead = 0;
      this.#completed();
    }
  }
}
