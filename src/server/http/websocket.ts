/**
 * Carries a bidirectional call on a WebSocket (RFC 6455), because a plain HTTP/1.1 request cannot stream both ways
 * through a proxy. Each binary message is one protobuf message. A text message carries the error that ends the call.
 */
import type { IncomingMessage } from 'node:http';
import { Duplex } from 'node:stream';
import { type WebSocket, WebSocketServer } from 'ws';
import { type CallAccount, MAX_REQUEST_BYTES } from '../admission/account.js';
import { type DuplexMethod, type Rejection, statusOf, type StreamingCall } from '../admission/call.js';
import { type CallError, CANCELLED } from '../admission/meter.js';
import { connectError, endOfStream, invalid } from './errors.js';
import { type ApiConnection, CHUNK_OVERHEAD_BYTES, HttpCaller, MAX_CHUNKS } from './exchange.js';

const NORMAL_CLOSURE = 1_000;
/** The size of a client's ping or pong without its payload. */
const CONTROL_FRAME_BYTES = 6;

const handshakes = new WebSocketServer({
  noServer: true,
  clientTracking: false,
  maxPayload: MAX_REQUEST_BYTES,
  maxFragments: MAX_CHUNKS,
  maxBufferedChunks: MAX_CHUNKS,
});

/** Completes the handshake and runs the call, or responds with status 400. `head` is what followed the request. */
export function serveWebSocket(
  method: DuplexMethod,
  request: IncomingMessage,
  head: Buffer,
  connection: ApiConnection,
): void {
  handshakes.handleUpgrade(request, request.socket, head, (socket) => {
    const call = new WebSocketCall(socket, request, connection);
    method.serve(call, call.messages);
  });
}

class WebSocketCall implements StreamingCall {
  readonly caller: HttpCaller;
  readonly account: CallAccount;
  readonly messages: Duplex;
  readonly #socket: WebSocket;
  #error: Rejection | undefined;
  /** The charge for the chunks that have arrived since the last whole message. */
  #partial = 0;

  constructor(socket: WebSocket, request: IncomingMessage, connection: ApiConnection) {
    this.#socket = socket;
    this.caller = new HttpCaller(request, connection);
    this.account = connection.openCall();
    this.messages = this.#openMessages();
    request.socket.prependListener('data', ({ length }: Buffer) => {
      this.#chargePartial(length + CHUNK_OVERHEAD_BYTES);
    });
    socket.on('message', (bytes: Buffer, binary) => {
      this.#receive(bytes, binary);
    });
    const freeControlFrame = ({ length }: Buffer): void => {
      // Any other charge may belong to the fragments of a message.
      if (this.#partial === length + CONTROL_FRAME_BYTES + CHUNK_OVERHEAD_BYTES) this.#chargePartial(-this.#partial);
    };
    socket.on('ping', freeControlFrame).on('pong', freeControlFrame);
    // After a malformed or oversized message, the library sends the close code that names the problem.
    socket.on('error', () => this.messages.destroy());
    connection.tcp.once('close', () => {
      this.account.close();
      this.messages.destroy();
    });
  }

  get closed(): boolean {
    return this.messages.destroyed;
  }

  get ending(): CallError | undefined {
    if (this.#error !== undefined && 'reason' in this.#error) return this.#error;
    return this.messages.writableEnded ? undefined : CANCELLED;
  }

  onClose(listener: () => void): void {
    this.messages.once('close', listener);
  }

  fail(error: Rejection): void {
    this.#error ??= error;
    this.messages.end();
  }

  #openMessages(): Duplex {
    const socket = this.#socket;
    return new Duplex({
      objectMode: true,
      read: () => {
        if (socket.isPaused) socket.resume();
      },
      write: (bytes: Buffer, _, done) => {
        socket.send(bytes, done);
      },
      final: () => this.messages.destroy(),
      destroy: (_, done) => {
        if (this.#error !== undefined) socket.send(JSON.stringify(endOfStream(connectError(statusOf(this.#error)))));
        socket.close(NORMAL_CLOSURE);
        // The client's close frame follows its unread messages.
        socket.resume();
        done(null);
      },
    });
  }

  #receive(bytes: Buffer, binary: boolean): void {
    this.#chargePartial(-this.#partial);
    if (!this.messages.writable) return;
    if (!binary) {
      // Earlier operations of the stream may be in flight.
      this.fail({ ...invalid('the message is text; send protobuf in binary messages'), outcome: 'unknown' });
      return;
    }
    this.account.requestAnnounced(bytes.length);
    this.account.requestArrived();
    if (!this.messages.push(bytes)) this.#socket.pause();
  }

  #chargePartial(bytes: number): void {
    this.#partial += bytes;
    this.account.requestGrew(bytes);
  }
}
