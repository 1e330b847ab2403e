import type { Call, Header } from '../../../base/api.js';
import { IntegerMap } from '../../../base/collections/integer-map.js';
import { failure, type Failure } from '../../../base/errors.js';
import type { RequestId } from '../../../base/ids.js';
import { MAX_CALL_MS, RESPOND_BEFORE_DEADLINE_MS } from '../../../base/limits.js';
import type { CallId, CallResult } from '../../../core/replica/types.js';
import {
  operationCountProblem,
  type OperationOutcome,
  type PipelineCall,
  type PipelineOperation,
  readOperations,
} from '../../../wire/public/pipeline.js';
import type { ResultReceiver } from '../admission/call.js';
import type { Clock } from '../admission/clock.js';
import { type CallMeter, CANCELLED } from '../admission/meter.js';
import type { ScheduledStream, StreamScheduler } from '../admission/scheduler.js';
import { Operation, type ResultHandler } from './operation.js';
import { DomainOrder } from './ordering.js';
import { type ResultSink, ResultWriter } from './responses.js';

/** Reading pauses when a stream has this many open operations. Acquires that may wait do not count. */
export const STREAM_WINDOW = 2_048;
/** The limit on operations in flight for one stream. */
export const MAX_STREAM_RUNNING = 1_024;
/** The limit on a stream's open acquires that may wait. They never pause reading, so further ones are rejected. */
export const MAX_STREAM_WAITING = 10_000;
/** The timeout of an operation that sets none. */
const DEFAULT_OPERATION_MS = 10_000;
/** The interval at which the deadlines of unstarted operations are checked. */
const DEADLINE_CHECK_MS = 20;

/** The dependencies of a {@link PipelineStream}. */
export interface StreamPorts {
  readonly clock: Clock;
  readonly scheduler: StreamScheduler;
  readonly meter?: CallMeter | undefined;
  /** Returns the call of an operation, or the failure if it is invalid or denied. */
  parse(operation: PipelineOperation): PipelineCall | Failure;
  /**
   * Dispatches a call to the replica, or returns a failure if the replica has not started. `receiver` gets at most
   * one result, and never synchronously.
   */
  open(call: Call, timeoutMs: number, receiver: ResultReceiver): CallId | Failure;
  /** Returns the outcome to send for the replica's result of `call`. */
  outcomeOf(call: PipelineCall, header: Header, result: CallResult): OperationOutcome;
  cancel(id: CallId): void;
  /** Whether the request is queued in this node's applied state. */
  isWaiting(request: RequestId): boolean;
  /** Returns the header for results that do not come from the replica. */
  header(): Header;
  /** Returns the header to send for one of the replica's. */
  headerFor(header: Header): Header;
  /** Requests periodic calls of {@link PipelineStream.poll} until the stream is idle. */
  requestPoll(stream: PipelineStream): void;
}

/** Both halves of a stream of messages. */
export interface PipelineDuplex extends ResultSink {
  pause(): unknown;
  resume(): unknown;
  end(): unknown;
}

/**
 * One pipeline stream. It orders operations by domain, dispatches them to the replica when the scheduler gives it a
 * turn, and writes the results in batches. It stops reading while its window is full. An operation that is still queued
 * here shortly before its deadline fails with `TIMED_OUT`.
 */
export class PipelineStream implements ScheduledStream {
  readonly #duplex: PipelineDuplex;
  readonly #ports: StreamPorts;
  readonly #results: ResultWriter;
  readonly #order = new DomainOrder<Operation>();
  readonly #open = new IntegerMap<Operation>();
  readonly #blocked = new Set<Operation>();
  /** The operations that may start, in the order in which they became ready. Finished ones are skipped. */
  readonly #ready: Operation[] = [];
  #next = 0;
  /** The in-flight acquires that may wait and are not yet known to be queued. */
  readonly #mayWait = new Set<Operation>();
  #deadlinesCheckedAt = 0;
  #running = 0;
  #waitable = 0;
  /** The share of the window that open operations take. */
  #weight = 0;
  #paused = false;
  /** Set when the client has half-closed or the node is stopping. The stream then ends after its last result. */
  #ending = false;
  #ended = false;
  readonly #onResult: ResultHandler = (operation, header, result) => {
    this.#respond(operation, this.#ports.headerFor(header), this.#ports.outcomeOf(operation.call, header, result));
  };

  constructor(duplex: PipelineDuplex, ports: StreamPorts) {
    this.#duplex = duplex;
    this.#ports = ports;
    this.#results = new ResultWriter(duplex, () => {
      this.#flushed();
    });
  }

  /** True if no operation needs polling. */
  get idle(): boolean {
    return this.#blocked.size === 0 && this.#next === this.#ready.length && this.#mayWait.size === 0;
  }

  get startable(): boolean {
    return this.#running < MAX_STREAM_RUNNING && this.#next < this.#ready.length;
  }

  get urgent(): boolean {
    return this.#running === 0 && this.#ready[this.#next]?.call.type === 'renew';
  }

  /**
   * Accepts a request message. Returns a failure if the message as a whole is invalid. In that case none of its
   * operations has started, and the caller must end the stream. Throws `UnreadablePipeline`.
   */
  receive(bytes: Buffer): Failure | undefined {
    const operations = readOperations(bytes);
    const problem = this.#problemOf(operations);
    if (problem !== undefined) return failure('INVALID_REQUEST', problem);
    const now = this.#ports.clock.nowMs();
    for (const operation of operations) this.#take(operation, now);
    this.#ports.scheduler.enqueue(this);
    if (this.#pressure >= STREAM_WINDOW && !this.#paused) {
      this.#paused = true;
      this.#duplex.pause();
    }
    // The scheduler's microtask runs first and usually starts every operation. No timer is needed then.
    queueMicrotask(() => {
      if (!this.idle) this.#ports.requestPoll(this);
    });
    return undefined;
  }

  startOne(now: number): void {
    const operation = this.#ready[this.#next];
    this.#next++;
    if (this.#next === this.#ready.length) {
      this.#ready.length = 0;
      this.#next = 0;
    }
    if (operation?.phase !== 'ready') {
      this.#ports.scheduler.freed();
      return;
    }
    this.#running++;
    operation.phase = 'running';
    // A waiter's repeated poll is queued already, and needs no timer.
    if (operation.waitable && !this.#settleIfQueued(operation)) {
      this.#mayWait.add(operation);
      this.#ports.requestPoll(this);
    }
    const timeoutMs = Math.max(1, operation.receivedAt + operation.timeoutMs - now);
    const callId = this.#ports.open(operation.call, timeoutMs, operation);
    if (typeof callId === 'number') operation.callId = callId;
    else this.#respond(operation, this.#ports.header(), { type: 'failure', failure: callId });
  }

  /** Times out the operations that could not start in time, and unblocks those behind an acquire that is now queued. */
  poll(): void {
    const now = this.#ports.clock.nowMs();
    if (now - this.#deadlinesCheckedAt >= DEADLINE_CHECK_MS) {
      this.#deadlinesCheckedAt = now;
      for (const operation of this.#blocked) this.#timeOutIfDue(operation, now);
      for (let at = this.#next; at < this.#ready.length; at++) {
        const operation = this.#ready[at];
        if (operation?.phase === 'ready') this.#timeOutIfDue(operation, now);
      }
    }
    for (const operation of this.#mayWait) if (this.#settleIfQueued(operation)) this.#mayWait.delete(operation);
    this.#ports.scheduler.enqueue(this);
  }

  /** Fails the long polls and the unstarted operations that `denialOf` denies. The other operations in flight finish. */
  failDenied(denialOf: (call: PipelineCall) => Failure | undefined): void {
    for (const operation of [...this.#open.values()]) {
      const { call, callId, waitable } = operation;
      const denial = callId === undefined || waitable ? denialOf(call) : undefined;
      if (denial === undefined) continue;
      if (callId !== undefined) this.#ports.cancel(callId);
      const outcome = callId === undefined ? 'not-done' : 'unknown';
      this.#respond(operation, this.#ports.header(), { type: 'failure', failure: { ...denial, outcome } });
    }
  }

  /** Resumes writing results after backpressure. */
  drained(): void {
    this.#results.drained();
  }

  /** Ends the stream after its last result. Called when the client has half-closed or the node is stopping. */
  finish(): void {
    this.#ending = true;
    this.#endIfDone();
  }

  /** Cancels all operations. Called when the stream has ended. */
  drop(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#results.close();
    this.#ports.scheduler.leave(this);
    for (const operation of this.#open.values()) {
      if (operation.callId !== undefined) this.#ports.cancel(operation.callId);
      if (operation.phase === 'running') this.#ports.scheduler.freed();
      operation.phase = 'done';
      this.#ports.meter?.operation(operation.call.type).ended(CANCELLED);
      this.#ports.scheduler.unreserve(operation.footprint);
    }
    this.#open.clear();
    this.#blocked.clear();
    this.#mayWait.clear();
    this.#ready.length = 0;
    this.#next = 0;
  }

  /** The used part of the window, including unsent results. */
  get #pressure(): number {
    return this.#weight + this.#results.unsent;
  }

  #problemOf(operations: readonly PipelineOperation[]): string | undefined {
    if (operations.length === 0) return operationCountProblem(0);
    if (ascend(operations) && !operations.some(({ id }) => this.#open.has(id))) return undefined;
    const ids = new Set<number>();
    const twice = new Set<number>();
    for (const { id } of operations) {
      if (this.#open.has(id) || ids.has(id)) twice.add(id);
      ids.add(id);
    }
    if (twice.size === 0) return undefined;
    return `the ids ${[...twice].slice(0, 20).join(', ')} belong to operations of this stream that are still open`;
  }

  #take(incoming: PipelineOperation, now: number): void {
    const call = this.#ports.parse(incoming);
    if ('reason' in call) {
      this.#reject(incoming, call);
      return;
    }
    const timeoutMs = Math.min(incoming.timeoutMs === 0 ? DEFAULT_OPERATION_MS : incoming.timeoutMs, MAX_CALL_MS);
    const operation = new Operation(incoming, call, now, timeoutMs, this.#onResult);
    const { waitable, weight } = operation;
    if (waitable && this.#waitable >= MAX_STREAM_WAITING) {
      const text = `this stream already has ${MAX_STREAM_WAITING} acquires that may wait; let some finish, or open another stream`;
      this.#reject(incoming, failure('OVERLOADED', text));
      return;
    }
    // Small renewals, releases and withdrawals must always be accepted. The window bounds their memory.
    if (!this.#ports.scheduler.reserve(operation.footprint, call.type !== 'acquire' && weight === 1)) {
      const text = 'the open pipelined operations of this node take too much memory; send fewer at a time';
      this.#reject(incoming, failure('OVERLOADED', text));
      return;
    }
    this.#open.set(operation.id, operation);
    if (waitable) this.#waitable++;
    else this.#weight += weight;
    if (this.#order.enter(operation)) this.#ready.push(operation);
    else {
      operation.phase = 'blocked';
      this.#blocked.add(operation);
    }
  }

  #reject({ id, request }: PipelineOperation, problem: Failure): void {
    this.#ports.meter?.operation(request?.type).ended(problem);
    this.#results.add(id, this.#ports.header(), { type: 'failure', failure: problem });
  }

  #timeOutIfDue(operation: Operation, now: number): void {
    const { receivedAt, timeoutMs } = operation;
    // The response must leave shortly before the client gives up.
    if (now < receivedAt + timeoutMs - Math.min(RESPOND_BEFORE_DEADLINE_MS, timeoutMs / 4)) return;
    const text =
      operation.phase === 'blocked'
        ? 'the operation timed out behind an earlier operation of its stream on the same domain'
        : 'the operation timed out waiting for its turn, because the stream sent more than the node can process';
    const problem = failure('TIMED_OUT', `${text}; it was not started`, { outcome: 'not-done' });
    this.#respond(operation, this.#ports.header(), { type: 'failure', failure: problem });
  }

  #respond(operation: Operation, header: Header, outcome: OperationOutcome): void {
    if (operation.phase === 'done') return;
    if (operation.phase === 'running') this.#stopRunning();
    if (operation.phase !== 'waiting') {
      if (operation.phase === 'blocked') this.#blocked.delete(operation);
      if (operation.waitable) this.#mayWait.delete(operation);
      this.#release(operation);
    }
    operation.phase = 'done';
    this.#open.delete(operation.id);
    this.#ports.scheduler.unreserve(operation.footprint);
    if (operation.waitable) this.#waitable--;
    else this.#weight -= operation.weight;
    const meter = this.#ports.meter?.operation(operation.call.type);
    meter?.ended(outcome.type === 'failure' ? outcome.failure : undefined);
    meter?.took(this.#ports.clock.nowMs() - operation.receivedAt, operation.waitable);
    this.#results.add(operation.id, header, outcome);
    this.#ports.scheduler.enqueue(this);
  }

  /** Returns whether the operation is an acquire that is queued. It then no longer counts as in flight. */
  #settleIfQueued(operation: Operation): boolean {
    if (operation.call.type !== 'acquire' || !this.#ports.isWaiting(operation.call.requestId)) return false;
    operation.phase = 'waiting';
    this.#stopRunning();
    this.#release(operation);
    return true;
  }

  #stopRunning(): void {
    this.#running--;
    this.#ports.scheduler.freed();
  }

  /** Unblocks the operations that are ordered behind `operation`. */
  #release(operation: Operation): void {
    for (const next of this.#order.leave(operation)) {
      this.#blocked.delete(next);
      next.phase = 'ready';
      this.#ready.push(next);
    }
  }

  #flushed(): void {
    if (this.#paused && this.#pressure < STREAM_WINDOW / 2) {
      this.#paused = false;
      this.#duplex.resume();
    }
    this.#endIfDone();
  }

  #endIfDone(): void {
    if (!this.#ending || this.#ended || this.#open.size > 0 || this.#results.unsent > 0) return;
    this.#ended = true;
    this.#duplex.end();
  }
}

/** Whether the ids count up, as those of our own client do. They are then distinct. */
function ascend(operations: readonly PipelineOperation[]): boolean {
  let last = -1;
  for (const { id } of operations) {
    if (id <= last) return false;
    last = id;
  }
  return true;
}
