/** One HTTP request with its response. It charges the same accounts as a call on the gRPC port. */
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { ConnectionPool } from '../../base/connection-pool.js';
import { failure, type Failure, type Outcome } from '../../base/errors.js';
import type { Backlog, ConnectionAccount, Direction } from '../admission/backlog.js';
import { callStatusOf } from '../grpc/errors.js';
import { responseOverload } from '../grpc/http2.js';
import { type ConnectError, connectError, type ErrorStatus } from './errors.js';

/** A chunk can have one byte, but takes this much heap and a callback. A body of 1 MiB needs far fewer than the limit. */
const CHUNK_OVERHEAD_BYTES = 512;
const MAX_CHUNKS = 4_096;

/** The limits and accounts of the connection that carries an exchange. */
export interface ApiConnection {
  /** The TCP socket, also with TLS. */
  readonly tcp: Socket;
  /** The remote address and port, as grpc-js formats them. */
  readonly peer: string;
  readonly pool: ConnectionPool;
  readonly backlog: Backlog;
  readonly holding: ConnectionAccount;
}

/** An open request. */
export class Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /** The JSON names that errors use in place of the names of the `.proto` files. */
  fieldNames: ReadonlyMap<string, string> | undefined;
  readonly #connection: ApiConnection;
  readonly #held: Record<Direction, number> = { requests: 0, responses: 0 };
  readonly #listeners: (() => void)[] = [];
  /** The body until it is taken. Only this field refers to it, so a closed exchange keeps none. */
  #chunks: Buffer[] = [];
  #closed = false;

  constructor(request: IncomingMessage, response: ServerResponse, connection: ApiConnection) {
    this.request = request;
    this.response = response;
    this.#connection = connection;
    connection.pool.callOpened(connection.tcp);
    connection.backlog.addCall(connection.holding, 1);
    // This also bounds the body of a rejected request, which is read and dropped so that the response can arrive.
    let chunks = 0;
    request.on('data', () => {
      if (++chunks === MAX_CHUNKS) connection.pool.shed(connection.tcp);
    });
  }

  /** See {@link ApiConnection.peer}. */
  get peer(): string {
    return this.#connection.peer;
  }

  /** Whether the response has been sent, or the connection has gone. */
  get closed(): boolean {
    return this.#closed;
  }

  /** Calls `listener` once, when the exchange closes. */
  onClose(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** Frees everything that the exchange holds. Safe to repeat. */
  close(): void {
    if (this.#closed) return;
    this.#add('requests', -this.#held.requests);
    this.#add('responses', -this.#held.responses);
    this.#closed = true;
    this.#chunks = [];
    const { pool, tcp, backlog, holding } = this.#connection;
    backlog.addCall(holding, -1);
    pool.callClosed(tcp);
    for (const listener of this.#listeners) listener();
  }

  /**
   * Calls `received` with the size of the whole body, or `tooLarge` if it has more than `maxBytes`. Decompression may
   * multiply the size by `expansion`, so the body counts as that large, up to `maxBytes`.
   */
  readBody(maxBytes: number, expansion: number, received: (bytes: number) => void, tooLarge: () => void): void {
    let length = 0;
    const size = (): number => Math.min(maxBytes, length * expansion);
    this.request.on('data', (chunk: Buffer) => {
      if (length > maxBytes || this.#closed || this.#connection.tcp.destroyed) return;
      const before = size();
      length += chunk.length;
      this.#chunks.push(chunk);
      this.#add('requests', size() - before + CHUNK_OVERHEAD_BYTES);
      if (length > maxBytes) tooLarge();
    });
    this.request.once('end', () => {
      if (length > maxBytes || this.#closed || this.#connection.tcp.destroyed) return;
      // The idle timeout must not end a long poll. Node.js sets it again after the response.
      this.request.socket.setTimeout(0);
      this.#connection.pool.active(this.#connection.tcp);
      received(size());
    });
  }

  /** Returns the body and frees its bytes. A decoded request is small, and may stay open for long. */
  takeBody(): Buffer {
    this.#add('requests', -this.#held.requests);
    return Buffer.concat(this.#chunks.splice(0));
  }

  /** Returns the error that replaces a large response if too many responses are unread; otherwise undefined. */
  overload(outcome: Outcome): Failure | undefined {
    return responseOverload(this.#connection.backlog, this.#connection.holding, outcome);
  }

  /** Sends a whole response, unless one has begun. */
  send(status: number, headers: OutgoingHttpHeaders, body: Buffer): void {
    if (this.#closed || this.response.headersSent) return;
    this.response.writeHead(status, { ...headers, 'content-length': body.length }).end(body);
    this.#add('responses', body.length);
  }

  /** Sends a part of a streamed response, and calls `sent` once it has left this process. */
  write(bytes: Buffer, sent: (error?: Error | null) => void): void {
    this.response.write(bytes, (error) => {
      this.#add('responses', -bytes.length);
      this.#connection.pool.active(this.#connection.tcp);
      sent(error);
    });
    this.#add('responses', bytes.length);
  }

  /** Converts a status, and names its fields as the request did. */
  errorOf(status: ErrorStatus): ConnectError {
    const details = status.details.replace(/\w+/g, (word) => this.fieldNames?.get(word) ?? word);
    return connectError({ ...status, details });
  }

  /** Sends an error in the form of a unary call. `httpStatus` replaces the status that belongs to its code. */
  fail(status: ErrorStatus, httpStatus?: number): void {
    const error = this.errorOf(status);
    const headers = {
      ...error.headers,
      ...(error.httpStatus === 401 && { 'www-authenticate': 'Bearer' }),
      'content-type': 'application/json',
    };
    this.send(httpStatus ?? error.httpStatus, headers, Buffer.from(JSON.stringify(error.body)));
  }

  /** Rejects a request that is not a well-formed call. */
  reject(httpStatus: number, problem: string): void {
    this.fail(callStatusOf(failure('INVALID_REQUEST', problem)), httpStatus);
  }

  #add(direction: Direction, bytes: number): void {
    if (this.#closed) return;
    this.#held[direction] += bytes;
    this.#connection.backlog.addBytes(this.#connection.holding, direction, bytes);
  }
}
