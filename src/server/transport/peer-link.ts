import * as grpc from '@grpc/grpc-js';
import { handshakeProblemIn } from '../../wire/grpc-internals/status-text.js';
import { asBuffer, CLOSE_GRACE_MS, CONNECT_TIMEOUT_MS, EMPTY_FRAME, peerErrorMessage } from './channel.js';
import type { LinkFailure } from './outage-log.js';
import type { Dial, Platform, Status } from './platform.js';
import { SendQueue, type SendQueueLimits } from './send-queue.js';

/** The delay after the first failed dial. It doubles up to {@link BACKOFF_MAX_MS}. */
const BACKOFF_MIN_MS = 50;
/** The maximum delay between two dials. */
const BACKOFF_MAX_MS = 1_000;
/** The statuses of a stream to a peer that is absent, starting or stopping. */
const TRANSIENT = new Set([grpc.status.OK, grpc.status.CANCELLED, grpc.status.UNAVAILABLE]);

/** The state of a link. `failures` counts consecutive failed dials. */
export type LinkPhase =
  | { readonly type: 'idle' }
  | { readonly type: 'connecting'; readonly failures: number }
  | { readonly type: 'open' }
  | { readonly type: 'backoff'; readonly failures: number }
  | { readonly type: 'closed' };

/**
 * The inputs of a link. `stuck` is the connect timeout, `retry` the end of the backoff, and `wake` a connection from
 * the peer. A suspended link stays idle until the next `start`.
 */
export type LinkSignal = 'start' | 'suspend' | 'accepted' | 'ended' | 'stuck' | 'retry' | 'wake' | 'close';

/** Returns the link's next state, or the same object if the signal changes nothing. */
export function transition(phase: LinkPhase, signal: LinkSignal): LinkPhase {
  if (phase.type === 'closed') return phase;
  if (signal === 'close') return { type: 'closed' };
  if (signal === 'suspend') return phase.type === 'idle' ? phase : { type: 'idle' };
  switch (phase.type) {
    case 'idle':
      return signal === 'start' ? { type: 'connecting', failures: 0 } : phase;
    case 'connecting':
      if (signal === 'accepted') return { type: 'open' };
      if (signal === 'ended') return { type: 'backoff', failures: phase.failures + 1 };
      // The connect timeout has already served as the backoff, so the next dial starts at once.
      return signal === 'stuck' ? { type: 'connecting', failures: phase.failures + 1 } : phase;
    case 'open':
      return signal === 'ended' ? { type: 'backoff', failures: 1 } : phase;
    case 'backoff':
      return signal === 'retry' || signal === 'wake' ? { type: 'connecting', failures: phase.failures } : phase;
  }
}

/** Returns the delay before the next dial. */
export function backoffMs(failures: number): number {
  return Math.min(BACKOFF_MAX_MS, BACKOFF_MIN_MS * 2 ** Math.min(failures - 1, 10));
}

/** The callbacks of a link. `accepted` and `frame` throw to end the stream, on invalid bytes or the wrong peer. */
export interface LinkOwner {
  /** Opens a stream to the peer's current address. */
  dial(): Dial;
  /** Returns the first frame of a new stream. */
  hello(): Uint8Array;
  /** Checks the peer's identity in its first frame. */
  accepted(frame: Buffer): void;
  /** Reports a frame of any kind, before it is handled. */
  heard(): void;
  /** Handles each later frame that is not empty. */
  frame(frame: Buffer): void;
  /** Reports that messages may be lost: an open stream ended, or a dial failed while parts were queued. */
  lost(): void;
  /** Reports that the queue was full and dropped a part. Called once the queue has drained. */
  dropped(): void;
  /** Reports that the stream is open. */
  opened(): void;
  /** Reports why a dial or a stream failed. */
  failed(failure: LinkFailure): void;
}

/**
 * One outgoing stream to one peer, on its own connection, which reconnects for as long as the node runs.
 *
 * Every dial creates a new gRPC client, so the peer's host name is resolved again. A timeout closes the client and
 * dials again if the connect hangs (grpc-node #2785) or the peer never replies to the hello.
 */
export class PeerLink {
  readonly #platform: Platform;
  readonly #owner: LinkOwner;
  readonly #queue: SendQueue;
  #phase: LinkPhase = { type: 'idle' };
  #dial: Dial | undefined;
  #cancelTimer: (() => void) | undefined;
  #dropped = false;

  constructor(platform: Platform, limits: SendQueueLimits, owner: LinkOwner) {
    this.#platform = platform;
    this.#owner = owner;
    this.#queue = new SendQueue(limits);
  }

  /** The state of the link. */
  get phase(): LinkPhase['type'] {
    return this.#phase.type;
  }

  /** Starts dialling. */
  start(): void {
    this.#signal('start');
  }

  /** Closes the stream, drops its queued parts, and stops dialling until the next `start`. */
  suspend(): void {
    this.#signal('suspend');
  }

  /** Returns a function that replaces the connection that is open now. It returns false if that one is already gone. */
  prepareRedial(reason: string): () => boolean {
    const dial = this.#phase.type === 'open' ? this.#dial : undefined;
    return () => {
      if (dial === undefined || dial !== this.#dial) return false;
      this.#ended(dial, { reason, transient: true });
      return true;
    };
  }

  /** Ends the backoff early, because the peer has just connected to this node. */
  wake(): void {
    this.#signal('wake');
  }

  /**
   * Queues one encoded part for the next frame. Returns false if the queue is full or the link is idle or closed. While
   * no stream is open, the part waits for the current or next dial, and is dropped if that dial fails.
   */
  send(part: Uint8Array): boolean {
    if (this.#phase.type === 'closed' || this.#phase.type === 'idle') return false;
    if (this.#queue.push(part)) return true;
    if (!this.#dropped) {
      this.#dropped = true;
      // The owner is notified only after the queue drains, because an immediate retry would be dropped too.
      this.#queue.whenEmpty(() => {
        this.#dropped = false;
        this.#owner.dropped();
      });
    }
    return false;
  }

  /** Ends the stream, gives written frames a grace period to arrive, and then closes the connection. */
  async close(): Promise<void> {
    const dial = this.#phase.type === 'open' ? this.#dial : undefined;
    if (dial !== undefined) {
      this.#queue.flush();
      this.#dial = undefined;
    }
    this.#signal('close');
    if (dial === undefined) return;
    await new Promise<void>((resolve) => {
      const cancelGrace = this.#platform.after(CLOSE_GRACE_MS, resolve);
      dial.stream.on('status', () => {
        cancelGrace();
        resolve();
      });
      dial.stream.end();
    });
    hangUp(dial);
  }

  #signal(signal: LinkSignal): void {
    const before = this.#phase;
    const after = transition(before, signal);
    if (after === before) return;
    this.#phase = after;
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    if (after.type !== 'open') this.#drop(before.type === 'open');
    switch (after.type) {
      case 'idle':
      case 'closed':
        return;
      case 'connecting':
        this.#connect();
        return;
      case 'open':
        this.#open();
        return;
      case 'backoff':
        this.#cancelTimer = this.#platform.after(backoffMs(after.failures), () => {
          this.#signal('retry');
        });
        return;
    }
  }

  /** Closes the current dial and drops the queued parts. Parts queued during a backoff are kept for the next dial. */
  #drop(wasOpen: boolean): void {
    const dial = this.#dial;
    this.#dial = undefined;
    if (dial !== undefined) hangUp(dial);
    if (dial === undefined && this.#phase.type === 'connecting') return;
    const waiting = this.#dropped || !this.#queue.empty;
    this.#queue.detach();
    this.#dropped = false;
    if (this.#phase.type !== 'closed' && (wasOpen || waiting)) this.#owner.lost();
  }

  #connect(): void {
    const dial = this.#owner.dial();
    const { stream } = dial;
    this.#dial = dial;
    stream.on('status', (status) => {
      this.#ended(dial, failureOf(status));
    });
    stream.on('data', (frame: Buffer) => {
      this.#received(dial, frame);
    });
    stream.write(asBuffer(this.#owner.hello()));
    this.#cancelTimer = this.#platform.after(CONNECT_TIMEOUT_MS, () => {
      this.#owner.failed({ reason: `no response within ${CONNECT_TIMEOUT_MS} ms of dialling`, transient: true });
      this.#signal('stuck');
    });
  }

  #open(): void {
    const dial = this.#dial;
    if (dial === undefined) return;
    this.#queue.attach((frame, flushed) => {
      dial.stream.write(frame, () => {
        flushed();
      });
    });
    this.#owner.opened();
  }

  #received(dial: Dial, frame: Buffer): void {
    if (this.#dial !== dial) return;
    this.#owner.heard();
    try {
      if (this.#phase.type === 'connecting') {
        this.#owner.accepted(frame);
        this.#signal('accepted');
      } else if (frame.byteLength === 0) dial.stream.write(EMPTY_FRAME);
      else this.#owner.frame(frame);
    } catch (error) {
      this.#ended(dial, { reason: peerErrorMessage(error), transient: false });
    }
  }

  #ended(dial: Dial, failure: LinkFailure): void {
    if (this.#dial !== dial) return;
    this.#owner.failed(failure);
    this.#signal('ended');
  }
}

function failureOf({ code, details }: Status): LinkFailure {
  const handshake = handshakeProblemIn(details);
  // A connection that breaks without a TLS error may have reached a process that is exiting.
  if (handshake !== undefined) return { reason: handshake.why, transient: handshake.cause === 'broken' };
  return { reason: `${details} (${grpc.status[code]})`, transient: TRANSIENT.has(code) };
}

function hangUp(dial: Dial): void {
  dial.stream.cancel();
  dial.connection.close();
}
