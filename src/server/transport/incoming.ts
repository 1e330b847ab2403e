import type { PeerCertificate } from 'node:tls';
import * as grpc from '@grpc/grpc-js';
import type { Hello } from '../../core/replica/types.js';
import { decodeFrame } from '../../wire/peer/frames.js';
import { decodeHello } from '../../wire/peer/hello.js';
import { asBuffer, CONNECT_TIMEOUT_MS, peerErrorMessage, type IncomingKind } from './channel.js';
import type { Platform, ServerStream } from './platform.js';

/** The phases of a stream. After its hello, a stream is paused until the server admits or rejects it. */
type Phase =
  | { readonly type: 'handshake' }
  | { readonly type: 'admitting'; readonly hello: Hello }
  | { readonly type: 'live'; readonly hello: Hello; readonly handler: StreamHandler }
  | { readonly type: 'ended' };

/** Consumes an admitted stream. */
export interface StreamHandler {
  /** Handles a frame. An exception ends the stream as invalid. */
  frame(bytes: Buffer): void;
  /** Called once, when the stream ends. `replaced` means that the same process opened a newer stream of this kind. */
  ended(replaced: boolean): void;
}

/** The server that admits or rejects streams. */
export interface IncomingOwner {
  /** Called with the peer's hello. The owner admits or rejects the stream, now or later. */
  onHello(incoming: Incoming, hello: Hello): void;
  /** Called once, when the stream ends, whether or not it was admitted. */
  closed(incoming: Incoming): void;
  /** Called when this node ends the stream because of an invalid frame. */
  onInvalidFrame(incoming: Incoming, reason: string): void;
}

/** A stream that a peer opened to this node. It reads the hello first, and other frames only after admission. */
export class Incoming {
  readonly kind: IncomingKind;
  readonly #stream: ServerStream;
  readonly #owner: IncomingOwner;
  readonly #cancelHelloTimer: () => void;
  #phase: Phase = { type: 'handshake' };
  #frames = 0;

  constructor(platform: Platform, kind: IncomingKind, stream: ServerStream, owner: IncomingOwner) {
    this.kind = kind;
    this.#stream = stream;
    this.#owner = owner;
    this.#cancelHelloTimer = platform.after(CONNECT_TIMEOUT_MS, () => {
      this.reject(grpc.status.DEADLINE_EXCEEDED, `no hello within ${CONNECT_TIMEOUT_MS} ms`);
    });
    // A rejection is emitted as an error on the stream, so the stream always needs an error listener.
    stream.on('error', () => undefined);
    stream.on('data', (bytes: Buffer) => {
      this.#received(bytes);
    });
    stream.on('end', () => {
      this.#finish(false);
      stream.end();
    });
    // grpc-js emits this however the stream ends, also after a lost connection.
    stream.on('cancelled', () => {
      this.#finish(false);
    });
  }

  /** The peer's hello, while the stream is admitted. */
  get liveHello(): Hello | undefined {
    return this.#phase.type === 'live' ? this.#phase.hello : undefined;
  }

  /** Whether either side has ended the stream. */
  get closed(): boolean {
    return this.#phase.type === 'ended';
  }

  /** The number of frames since admission. An increase shows that the peer is alive. */
  get frames(): number {
    return this.#frames;
  }

  /** The remote address and port. */
  get remote(): string {
    return this.#stream.getPeer();
  }

  /** The verified certificate of the other end; undefined without TLS, and when the connection is gone. */
  get certificate(): PeerCertificate | undefined {
    return this.#stream.getAuthContext().sslPeerCertificate;
  }

  /** Replies with this node's hello frame and starts reading. */
  admit(helloFrame: Uint8Array, handler: StreamHandler): void {
    if (this.#phase.type !== 'admitting') return;
    this.#phase = { type: 'live', hello: this.#phase.hello, handler };
    this.#stream.write(asBuffer(helloFrame));
    this.#stream.resume();
  }

  /** Ends the stream with an error status, and notifies its handler if it was admitted. */
  reject(code: grpc.status, details: string, replaced = false): void {
    if (this.#phase.type === 'ended') return;
    this.#finish(replaced);
    this.#stream.emit('error', { name: 'Refused', message: details, code, details });
  }

  /** Ends the stream normally, and notifies its handler. */
  end(): void {
    if (this.#phase.type === 'ended') return;
    this.#finish(false);
    this.#stream.end();
  }

  /** Sends a frame. Does nothing unless the stream is admitted and open. */
  write(frame: Buffer, flushed: () => void): void {
    if (this.#phase.type !== 'live') return;
    this.#stream.write(frame, flushed);
  }

  /** Stops reading. Frames that have already arrived stay in bounded buffers. */
  pause(): void {
    this.#stream.pause();
  }

  /** Resumes reading. */
  resume(): void {
    if (this.#phase.type === 'live') this.#stream.resume();
  }

  #received(bytes: Buffer): void {
    const phase = this.#phase;
    try {
      if (phase.type === 'handshake') {
        const { hello } = decodeFrame(bytes, 'first frame');
        if (hello === undefined) throw new Error('the first frame carries no hello');
        const decoded = decodeHello(hello);
        this.#cancelHelloTimer();
        this.#stream.pause();
        this.#phase = { type: 'admitting', hello: decoded };
        this.#owner.onHello(this, decoded);
      } else if (phase.type === 'live') {
        this.#frames += 1;
        if (bytes.byteLength > 0) phase.handler.frame(bytes);
      }
    } catch (error) {
      const reason = peerErrorMessage(error);
      this.#owner.onInvalidFrame(this, reason);
      this.reject(grpc.status.INVALID_ARGUMENT, reason);
    }
  }

  #finish(replaced: boolean): void {
    const phase = this.#phase;
    if (phase.type === 'ended') return;
    this.#phase = { type: 'ended' };
    this.#cancelHelloTimer();
    this.#owner.closed(this);
    if (phase.type === 'live') phase.handler.ended(replaced);
  }
}
