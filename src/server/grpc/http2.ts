import type { Http2Server, ServerHttp2Session, ServerHttp2Stream } from 'node:http2';
import type { Socket } from 'node:net';
import type { Metadata, Server } from '@grpc/grpc-js';
import type { ConnectionPool } from '../../base/connection-pool.js';
import { failure, type Failure, type Outcome } from '../../base/errors.js';
import type { Backlog, ConnectionAccount, Direction } from '../admission/backlog.js';
import { callStatusOf } from './errors.js';

/** Links a gRPC call to its account. The node sets this header on arrival and overwrites any value from the client. */
const ACCOUNT_HEADER = 'fencepost-internal-account';

/**
 * Gives every HTTP/2 stream of the client port an account. Interceptors would not do: they see neither half-received
 * requests nor calls of unknown methods.
 */
export class CallAccounts {
  readonly #pool: ConnectionPool;
  readonly #backlog: Backlog;
  readonly #accounts = new Map<string, CallAccount>();
  #last = 0;

  constructor(pool: ConnectionPool, backlog: Backlog) {
    this.#pool = pool;
    this.#backlog = backlog;
  }

  /** The account of a call; undefined when its stream has closed. */
  of({ metadata }: { readonly metadata: Metadata }): CallAccount | undefined {
    return this.#accounts.get(String(metadata.get(ACCOUNT_HEADER)[0]));
  }

  /** Meters the session that `inject` starts on `server`. `socket` is the TCP socket, also with TLS. */
  meter(server: Server, socket: Socket, inject: () => void): void {
    const http2 = http2ServerOf(server);
    const started = (session: ServerHttp2Session): void => {
      this.#meterSession(session, socket);
    };
    // Node.js creates the session before `inject` returns.
    http2.on('session', started);
    inject();
    http2.off('session', started);
  }

  #meterSession(session: ServerHttp2Session, socket: Socket): void {
    const holding = this.#backlog.open(() => {
      this.#pool.shed(socket);
    });
    socket.once('close', () => {
      this.#backlog.forget(holding);
      // Over TLS, a session with a write in flight does not always notice that its socket is gone.
      session.destroy();
    });
    const active = (): void => {
      this.#pool.active(socket);
    };
    session.prependListener('stream', (stream, headers) => {
      const id = String(++this.#last);
      const account = new CallAccount(stream, this.#backlog, holding, active);
      headers[ACCOUNT_HEADER] = id;
      this.#accounts.set(id, account);
      stream.once('close', () => {
        this.#accounts.delete(id);
        account.close();
        this.#backlog.addCall(holding, -1);
        this.#pool.callClosed(socket);
      });
      this.#pool.callOpened(socket);
      this.#backlog.addCall(holding, 1);
    });
  }
}

/** grpc-js has no public API for its HTTP/2 server. package.json pins the minor version that has this field. */
function http2ServerOf(server: Server): Http2Server {
  const { http2Servers } = server as unknown as { readonly http2Servers?: ReadonlyMap<Http2Server, unknown> };
  const [http2] = http2Servers?.keys() ?? [];
  if (http2 === undefined) throw new Error('this version of @grpc/grpc-js does not expose its HTTP/2 server');
  return http2;
}

/** The size limit of one request. The largest valid request, a Renew of 1 000 leases, is about 300 KiB. */
export const MAX_REQUEST_BYTES = 1024 * 1024;
/** Every Acquire is smaller. Acquires may wait for long, and must not crowd out their client's renewals. */
const LARGE_REQUEST_BYTES = 32 * 1024;
/** The heap overhead of a queued message. It ensures that empty messages count too. */
const MESSAGE_OVERHEAD_BYTES = 256;

type WriteCallback = (error?: Error | null) => void;

/** The part of a call's account that the handlers use, on either port. */
export type ResponseAccount = Pick<CallAccount, 'overload'>;

/** Finds the account of a call. The result is undefined if the call has ended. */
export type AccountOf = (call: { readonly metadata: Metadata }) => ResponseAccount | undefined;

/** Returns the error that replaces a large response if the connection has too many unread ones; otherwise undefined. */
export function responseOverload(backlog: Backlog, holding: ConnectionAccount, outcome: Outcome): Failure | undefined {
  if (backlog.hasRoom(holding, 'responses')) return undefined;
  const text = `${holding.responses} bytes of responses on this connection are unread; read them, then retry`;
  return failure('OVERLOADED', text, { outcome });
}

/** Charges the bytes that one call holds to its connection, and frees them when its HTTP/2 stream closes. */
export class CallAccount {
  readonly #stream: ServerHttp2Stream;
  readonly #backlog: Backlog;
  readonly #holding: ConnectionAccount;
  readonly #active: () => void;
  readonly #held: Record<Direction, number> = { requests: 0, responses: 0 };
  /** The sizes of the messages that a bidirectional handler has not taken yet; undefined for other calls. */
  #queued: number[] | undefined;
  #closed = false;

  /** `active` is called whenever a whole message has been received or sent. */
  constructor(stream: ServerHttp2Stream, backlog: Backlog, holding: ConnectionAccount, active: () => void) {
    this.#stream = stream;
    this.#backlog = backlog;
    this.#holding = holding;
    this.#active = active;
    const frames = new MessageFrames((length) => {
      this.#requestBegan(length);
    }, active);
    // Unlike `on`, this does not start the flow: gRPC decides when to read.
    stream.prependListener('data', (chunk: Buffer) => {
      frames.write(chunk);
    });
    stream.once('end', () => {
      const { requests } = this.#held;
      if (this.#queued === undefined && requests <= LARGE_REQUEST_BYTES) this.#add('requests', -requests);
    });
    this.#meterWrites();
  }

  /**
   * Declares the call bidirectional. Its handler queues messages in both directions, so the handler reports them
   * through {@link requestTaken}, {@link responseQueued} and {@link responseSent}.
   */
  bidirectional(): this {
    this.#queued = [];
    return this;
  }

  /** The handler has taken the oldest request message. */
  requestTaken(): void {
    this.#add('requests', -(this.#queued?.shift() ?? 0));
  }

  /** Charges response bytes that the node now buffers for the client. */
  responseQueued(bytes: number): void {
    this.#add('responses', bytes);
  }

  /** A response of this size has left the process. */
  responseSent(bytes: number): void {
    this.#add('responses', -bytes);
    this.#active();
  }

  /** Returns the error that replaces a large response if too many responses are unread; otherwise undefined. */
  overload(outcome: Outcome): Failure | undefined {
    return responseOverload(this.#backlog, this.#holding, outcome);
  }

  /** Frees all bytes of the call. Called when its stream has closed. */
  close(): void {
    this.#add('requests', -this.#held.requests);
    this.#add('responses', -this.#held.responses);
    this.#closed = true;
  }

  /** The announced length is charged at once, so that a request that was admitted can always be completed. */
  #requestBegan(length: number): void {
    // gRPC rejects a longer message and discards what follows on a closed stream.
    if (length > MAX_REQUEST_BYTES || this.#stream.closed) return;
    const rejectable = this.#queued === undefined && length > LARGE_REQUEST_BYTES;
    if (rejectable && !this.#backlog.hasRoom(this.#holding, 'requests')) {
      const text = `${this.#holding.requests} bytes of requests on this connection are pending; send fewer at a time`;
      this.#reject(failure('OVERLOADED', text));
      return;
    }
    this.#queued?.push(length + MESSAGE_OVERHEAD_BYTES);
    this.#add('requests', length + MESSAGE_OVERHEAD_BYTES);
  }

  /** gRPC has not called a handler yet, and treats the closed stream as cancelled. */
  #reject(error: Failure): void {
    const stream = this.#stream;
    if (stream.destroyed) return;
    if (!stream.headersSent) {
      const { code, details, metadata } = callStatusOf(error);
      const status = { 'grpc-status': code, 'grpc-message': encodeURI(details), ...metadata.toHttp2Headers() };
      stream.respond({ ':status': 200, 'content-type': 'application/grpc+proto', ...status }, { endStream: true });
    }
    stream.close();
  }

  /** Wraps `write`, because only the stream knows the encoded size of a response and when flow control has sent it. */
  #meterWrites(): void {
    const write: (chunk: Buffer, done: WriteCallback) => boolean = this.#stream.write.bind(this.#stream);
    const metered: typeof write = (chunk, done) => {
      if (this.#queued !== undefined) return write(chunk, done);
      const { length } = chunk;
      const accepted = write(chunk, (error) => {
        this.responseSent(length);
        done(error);
      });
      this.responseQueued(length);
      return accepted;
    };
    Object.assign(this.#stream, { write: metered });
  }

  #add(direction: Direction, bytes: number): void {
    if (this.#closed) return;
    this.#held[direction] += bytes;
    this.#backlog.addBytes(this.#holding, direction, bytes);
  }
}

/** A gRPC message starts with a compression flag and a 32-bit length. */
const PREFIX_BYTES = 5;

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
