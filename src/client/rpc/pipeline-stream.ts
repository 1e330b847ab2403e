/** The client side of the Pipeline RPC. */
import type { StatusObject } from '@grpc/grpc-js';
import { IntegerMap } from '../../base/collections/integer-map.js';
import { errorMessage } from '../../base/error-message.js';
import type { Phase } from '../../wire/grpc-internals/connect-phase.js';
import { MAX_OPERATION_ID, type PipelineCall, readResults, RequestBatch } from '../../wire/public/pipeline.js';
import { type Reply, type Send, timeoutReason } from './channel.js';
import type { EventLoop } from './event-loop.js';
import type { RawStream } from './link.js';

/** A stream ends after being idle for this long, in milliseconds. */
const IDLE_MS = 100;

/** A call that has no response yet. */
export interface OpenOperation {
  readonly done: (reply: Reply) => void;
  /** Whether the call has been written to the stream. */
  readonly sent: boolean;
  /** Sends the call through `send` instead, with its remaining time. Cancelling the call then cancels that attempt. */
  resend(nowMs: number, send: Send): void;
}

/** The stream's interface to its channel. */
export interface PipelineOwner {
  /** Called once when the stream ends, with the calls that were still open. */
  ended(status: StatusObject, open: readonly OpenOperation[]): void;
  /** Whether the connection has been ready since the stream began. The owner calls `connected` when that changes. */
  hasConnected(): boolean;
  connectingPhase(): Phase | undefined;
  /** Called when the last open call is cancelled, if it was sent or was waiting for the connection. */
  abandoned(): void;
}

/**
 * One stream of operations to one node. It ends after a short idle time, because an open stream keeps the process alive
 * and an idle connection does not.
 */
export class PipelineStream {
  readonly #raw: RawStream;
  readonly #loop: EventLoop;
  readonly #owner: PipelineOwner;
  readonly #batch = new RequestBatch();
  readonly #open = new IntegerMap<Operation>();
  /** The operations that have not been written to the stream yet. */
  #waiting: Operation[] = [];
  #id = 0;
  #usable = true;
  #scheduled = false;
  #backpressured = false;
  #awaitsConnection = false;
  #usedAt = 0;
  #cancelIdle: (() => void) | undefined;
  #cancelDeadline: (() => void) | undefined;
  /** When the deadline timer fires. */
  #deadlineAt = Infinity;

  constructor(raw: RawStream, loop: EventLoop, owner: PipelineOwner) {
    this.#owner = owner;
    this.#raw = raw;
    this.#loop = loop;
    this.#raw.on('data', (bytes: Buffer) => {
      this.#received(bytes);
    });
    this.#raw.on('drain', () => {
      this.#backpressured = false;
      this.#flush();
    });
    // The status event reports every ending. The error event only needs a listener so that it does not throw.
    this.#raw.on('error', () => undefined);
    this.#raw.on('status', (status: StatusObject) => {
      const open = this.#finish();
      owner.ended(status, open);
    });
  }

  /** False once the stream is ending or has ended. Further calls need a new stream. */
  get usable(): boolean {
    return this.#usable;
  }

  /** Works like `Channel.send`. */
  send(call: PipelineCall, timeoutMs: number, done: (reply: Reply) => void): () => boolean {
    const now = this.#loop.nowMs();
    this.#usedAt = now;
    const operation = new Operation(this.#nextId(), call, timeoutMs, now + timeoutMs, done);
    this.#open.set(operation.id, operation);
    this.#waiting.push(operation);
    this.#schedule();
    if (operation.deadline < this.#deadlineAt) this.#setDeadline(operation.deadline);
    return () => this.#cancel(operation);
  }

  /** Sends the calls that have waited for the connection. */
  connected(): void {
    this.#schedule();
  }

  /** Ends the stream at once. Each open call gets `reply`, with `reached: false` if it was never sent. */
  abort(reply: Extract<Reply, { readonly type: 'noResponse' | 'unexpected' }>): void {
    for (const operation of this.#finish()) {
      operation.done(reply.type === 'noResponse' && !operation.sent ? { ...reply, reached: false } : reply);
    }
    this.#raw.cancel();
  }

  #nextId(): number {
    do this.#id = this.#id === MAX_OPERATION_ID ? 1 : this.#id + 1;
    while (this.#open.has(this.#id));
    return this.#id;
  }

  /** Flushes after this turn of the event loop, so that all calls of the turn share a message. */
  #schedule(): void {
    if (this.#scheduled || this.#backpressured) return;
    this.#scheduled = true;
    this.#loop.afterIo(() => {
      this.#scheduled = false;
      this.#flush();
    });
  }

  #flush(): void {
    // grpc-js would buffer the calls and send them once it is connected, even those that have timed out by then.
    this.#awaitsConnection = !this.#owner.hasConnected();
    if (this.#awaitsConnection) return;
    const waiting = this.#waiting;
    let at = 0;
    for (; at < waiting.length && !this.#backpressured && this.#usable; at++) {
      const operation = waiting[at];
      // The call was cancelled before it was sent.
      if (operation === undefined || !this.#open.has(operation.id)) continue;
      this.#batch.add(operation.id, operation.timeoutMs, operation.call, needsNoOrder(operation.call));
      operation.sent = true;
      if (this.#batch.full) this.#write();
    }
    this.#waiting = waiting.slice(at);
    if (this.#batch.count > 0) this.#write();
  }

  #write(): void {
    this.#backpressured = !this.#raw.write(this.#batch.finish());
  }

  #received(bytes: Buffer): void {
    let read;
    try {
      read = readResults(bytes);
    } catch (error) {
      const why = `the response cannot be decoded: ${errorMessage(error)}`;
      this.abort({ type: 'unexpected', why });
      return;
    }
    const { header, results } = read;
    for (const result of results) {
      const operation = this.#open.get(result.id);
      // The call was cancelled or has timed out.
      if (operation === undefined) continue;
      this.#open.delete(result.id);
      if (result.type === 'answer') operation.done({ type: 'answer', header, answer: result.answer, version: '' });
      else operation.done({ type: 'failure', failure: result.failure, retryDelayMs: result.retryDelayMs });
    }
    this.#endWhenIdle();
  }

  #cancel(operation: Operation): boolean {
    if (operation.cancelResend !== undefined) return operation.cancelResend();
    if (!this.#open.delete(operation.id)) return operation.sent;
    this.#endWhenIdle();
    if ((operation.sent || this.#awaitsConnection) && this.#open.size === 0) this.#owner.abandoned();
    return operation.sent;
  }

  /** Ends the stream if it stays idle for `IDLE_MS`. */
  #endWhenIdle(): void {
    if (this.#open.size > 0 || this.#cancelIdle !== undefined || !this.#usable) return;
    const checkIdleAfter = (afterMs: number): void => {
      this.#cancelIdle = this.#loop.after(afterMs, () => {
        this.#cancelIdle = undefined;
        if (this.#open.size > 0 || !this.#usable) return;
        const leftMs = this.#usedAt + IDLE_MS - this.#loop.nowMs();
        if (leftMs > 1) {
          checkIdleAfter(leftMs);
          return;
        }
        this.#usable = false;
        this.#raw.end();
      });
    };
    checkIdleAfter(IDLE_MS);
  }

  #setDeadline(at: number): void {
    this.#cancelDeadline?.();
    this.#deadlineAt = at;
    // Round up, so that the timer does not fire before the deadline.
    const afterMs = Math.min(2 ** 31 - 1, Math.ceil(at - this.#loop.nowMs()) + 1);
    this.#cancelDeadline = this.#loop.after(afterMs, () => {
      // Process pending I/O first. After a process pause, a response may already have arrived.
      this.#loop.afterIo(() => {
        this.#timeOutOverdue();
      });
    });
  }

  /** Times out the overdue operations, and sets the one shared timer to the next deadline. */
  #timeOutOverdue(): void {
    const now = this.#loop.nowMs();
    this.#deadlineAt = Infinity;
    let next = Infinity;
    for (const operation of this.#open.values()) {
      if (operation.deadline > now) {
        next = Math.min(next, operation.deadline);
        continue;
      }
      const why = timeoutReason(operation.timeoutMs, operation.sent ? undefined : this.#owner.connectingPhase());
      operation.done({ type: 'noResponse', reached: this.#cancel(operation), why });
    }
    if (next < this.#deadlineAt) this.#setDeadline(next);
  }

  /** Marks the stream as ended, and returns the operations that were open. */
  #finish(): Operation[] {
    this.#usable = false;
    this.#cancelIdle?.();
    this.#cancelDeadline?.();
    const open = [...this.#open.values()];
    this.#open.clear();
    this.#waiting = [];
    return open;
  }
}

class Operation implements OpenOperation {
  readonly id: number;
  readonly call: PipelineCall;
  /** Whole milliseconds, at least 1. */
  readonly timeoutMs: number;
  readonly deadline: number;
  readonly done: (reply: Reply) => void;
  sent = false;
  /** Cancels the attempt that `resend` started, if any. */
  cancelResend: (() => boolean) | undefined;

  constructor(id: number, call: PipelineCall, timeoutMs: number, deadline: number, done: (reply: Reply) => void) {
    this.id = id;
    this.call = call;
    this.timeoutMs = Math.max(1, Math.ceil(timeoutMs));
    this.deadline = deadline;
    this.done = done;
  }

  resend(nowMs: number, send: Send): void {
    this.cancelResend = send(this.call, Math.max(1, this.deadline - nowMs), this.done);
  }
}

/**
 * A node orders the operations of a name, at one commit each, but a client may take or release hundreds of its slots or
 * shares at once. A release names its own lease. An acquire that waits loses nothing if it overtakes a withdrawal.
 * An overdue renewal stays open, and must block neither its retry nor the release.
 */
export function needsNoOrder(call: PipelineCall): boolean {
  if (call.type === 'acquire') return call.waitMs > 0 && (call.slots > 1 || call.shared === true);
  return call.type === 'renew' || (call.type === 'release' && call.lease.domain.includes('#'));
}
