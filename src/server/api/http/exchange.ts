/** One HTTP request with its response. */
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http';
import { type PeerCertificate, TLSSocket } from 'node:tls';
import type { CallAccount, Connection } from '../admission/account.js';
import { type Rejection, statusOf } from '../admission/call.js';
import { type ConnectError, connectError } from './errors.js';

/** A chunk can have one byte, but takes this much heap and a callback. */
const CHUNK_OVERHEAD_BYTES = 512;
/** The limit on the chunks of one request. A body of 1 MiB needs far fewer. */
const MAX_CHUNKS = 4_096;

/** A connection of the API port. */
export interface ApiConnection extends Connection {
  /** The remote address and port. */
  readonly peer: string;
  readonly exchanges: Set<Exchange>;
  /** Whether the connection closes after its last response. */
  draining: boolean;
}

/** An open request. */
export class Exchange {
  readonly request: IncomingMessage;
  readonly peer: string;
  readonly response: ServerResponse;
  readonly account: CallAccount;
  /** The JSON names that errors use in place of the names of the `.proto` files. */
  fieldNames: ReadonlyMap<string, string> | undefined;
  readonly #connection: ApiConnection;
  readonly #listeners: (() => void)[] = [];
  /** The body until it is taken. Only this field refers to it, so a closed exchange keeps none. */
  #chunks: Buffer[] = [];

  constructor(request: IncomingMessage, response: ServerResponse, connection: ApiConnection) {
    this.request = request;
    this.peer = connection.peer;
    this.response = response;
    this.#connection = connection;
    this.account = connection.openCall();
    // This also bounds the body of a rejected request, which is read and dropped so that the response can arrive.
    let chunks = 0;
    request.on('data', () => {
      if (++chunks === MAX_CHUNKS) connection.shed();
    });
  }

  get certificate(): PeerCertificate | undefined {
    const { socket } = this.request;
    const certificate = socket instanceof TLSSocket ? socket.getPeerCertificate() : undefined;
    // The object is empty if the client presented no certificate.
    return certificate !== undefined && 'raw' in certificate ? certificate : undefined;
  }

  get authorization(): string | undefined {
    return this.request.headersDistinct['authorization']?.[0];
  }

  /** Whether the response has been sent, or the connection has gone. */
  get closed(): boolean {
    return this.account.closed;
  }

  /** Calls `listener` once, when the exchange closes. */
  onClose(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** Frees everything that the exchange holds. Safe to repeat. */
  close(): void {
    if (this.closed) return;
    this.account.close();
    this.#chunks = [];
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
      if (length > maxBytes || this.closed || this.#connection.tcp.destroyed) return;
      const before = size();
      length += chunk.length;
      this.#chunks.push(chunk);
      this.account.requestGrew(size() - before + CHUNK_OVERHEAD_BYTES);
      if (length > maxBytes) tooLarge();
    });
    this.request.once('end', () => {
      if (length > maxBytes || this.closed || this.#connection.tcp.destroyed) return;
      // The idle timeout must not end a long poll. Node.js sets it again after the response.
      this.request.socket.setTimeout(0);
      this.account.requestArrived();
      received(size());
    });
  }

  /** Returns the body and frees its bytes. A decoded request is small, and may stay open for long. */
  takeBody(): Buffer {
    this.account.requestTaken();
    return Buffer.concat(this.#chunks.splice(0));
  }

  /** Sends a whole response, unless one has begun. */
  send(status: number, headers: OutgoingHttpHeaders, body: Buffer): void {
    if (this.closed || this.response.headersSent) return;
    this.response.writeHead(status, { ...headers, 'content-length': body.length }).end(body);
    this.account.responseQueued(body.length);
  }

  /** Sends a part of a streamed response, and calls `sent` once it has left this process. */
  write(bytes: Buffer, sent: () => void): void {
    this.response.write(bytes, (error) => {
      this.account.responseSent(bytes.length);
      if (error === undefined || error === null) sent();
    });
    this.account.responseQueued(bytes.length);
  }

  /** Converts an error, and names its fields as the request did. */
  errorOf(error: Rejection): ConnectError {
    const status = statusOf(error);
    const message = status.message.replace(/\w+/g, (word) => this.fieldNames?.get(word) ?? word);
    return connectError({ ...status, message });
  }

  /** Sends an error in the form of a unary call. `httpStatus` replaces the status that belongs to its code. */
  fail(rejection: Rejection, httpStatus?: number): void {
    const error = this.errorOf(rejection);
    const headers = {
      ...error.headers,
      ...(error.httpStatus === 401 && { 'www-authenticate': 'Bearer' }),
      'content-type': 'application/json',
    };
    this.send(httpStatus ?? error.httpStatus, headers, Buffer.from(JSON.stringify(error.body)));
  }
}
