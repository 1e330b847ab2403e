/**
 * Retries a call across endpoints until its deadline, if the error table allows it. Every attempt sends the same call,
 * so a retry keeps its request id. `endpoints.ts` chooses the endpoint for each attempt.
 */
import type { Answer, Call, Header } from '../../base/api.js';
import { ERRORS } from '../../base/errors.js';
import { type Revision, ZERO_REVISION } from '../../base/revision.js';
import type { Moment, Timeline } from '../clock.js';
import {
  ClosedError,
  errorFromFailure,
  type FencepostError,
  UnexpectedAnswerError,
  UnreachableError,
} from '../errors.js';
import { Roster } from '../roster.js';
import type { Timers } from '../runtime.js';
import { type OpenChannel, type Reply, timeoutReason } from './channel.js';
import { type Endpoint, Endpoints } from './endpoints.js';
import { FailedAttempts } from './failed-attempts.js';

/** The response type of a call. */
export type ResponseTo<C extends Call> = Extract<Answer, { readonly type: C['type'] }>;

/** A call that succeeded. */
export interface Succeeded<C extends Call> {
  readonly type: 'answer';
  readonly answer: ResponseTo<C>;
  /** Undefined for the few responses that have no header. */
  readonly header: Header | undefined;
  /** The time just before the successful attempt was sent. */
  readonly sentAt: Moment;
  /** The node's version. It is empty except in a status response. */
  readonly version: string;
  /** Whether an earlier attempt of the call has an unknown outcome, and so may still take effect. */
  readonly earlierUnknown: boolean;
}

/** A call that failed. */
export interface Failed {
  readonly type: 'failed';
  /** The error. Its `outcome` is `unknown` if the outcome of any attempt is unknown. */
  readonly error: FencepostError;
  /** The value of the `fencepost-revision` trailer (see `Failure`), or 0 if there was none. */
  readonly revision: Revision;
}

/** The result of a call after all its retries. */
export type CallOutcome<C extends Call> = Succeeded<C> | Failed;

/** A call in flight. */
export interface OpenCall<C extends Call> {
  /** Never rejects. */
  readonly result: Promise<CallOutcome<C>>;
  /** Fails the call with `error` at once, and ignores any later response. Has no effect on a finished call. */
  cancel(error: FencepostError): void;
}

/** The dependencies of the {@link Transport}. */
export interface TransportPorts {
  readonly timeline: Timeline;
  readonly timers: Timers;
  /** Uniform in [0, 1). */
  random(): number;
  readonly open: OpenChannel;
}

/** The initial timeout of an attempt, in milliseconds. It doubles after a failure that took at least half of it. */
const FIRST_ATTEMPT_MS = 1_000;
const MAX_ATTEMPT_MS = 8_000;
/**
 * No retry starts with less time left than this, in milliseconds, because its timeout would hide the real error. A node
 * without a leader responds when a quarter of the call's time is left, and checks for such calls every 20 ms.
 */
const MIN_ATTEMPT_MS = 150;
/** The pause before the next attempt when every endpoint has just failed, in milliseconds. */
const ROUND_PAUSE_MS = 100;

/** Sends the calls of one client to its endpoints. */
export class Transport {
  readonly #ports: TransportPorts;
  readonly #endpoints: Endpoints;
  readonly #open = new Roster<(error: FencepostError) => void>();
  #closed = false;

  constructor(endpoints: readonly string[], ports: TransportPorts) {
    this.#ports = ports;
    this.#endpoints = new Endpoints(
      endpoints.map((address) => [address, ports.open(address)]),
      Math.floor(ports.random() * endpoints.length),
    );
  }

  /** The highest revision in any header so far, or 0 before the first header. */
  get seenRevision(): Revision {
    return this.#endpoints.seenRevision;
  }

  /** Makes a call, with retries for up to `timeoutMs`. `firstAttemptMs` gives a long poll a longer first attempt. */
  call<C extends Call>(call: C, timeoutMs: number, firstAttemptMs = FIRST_ATTEMPT_MS): OpenCall<C> {
    return this.#start((end) => this.#run(call, timeoutMs, firstAttemptMs, end));
  }

  /** Makes a single attempt, at `address` if it is given, and otherwise at the preferred endpoint. */
  once<C extends Call>(call: C, timeoutMs: number, address?: string): OpenCall<C> {
    return this.#start((end) => {
      const endpoint =
        this.#endpoints.all.find((candidate) => candidate.address === address) ?? this.#endpoints.choose(this.#nowMs());
      return this.#send(endpoint, call, timeoutMs, (reply, sentAt) => {
        const verdict = this.#classify(call, endpoint, reply, sentAt);
        end(verdict.type === 'answer' ? verdict : failed(verdict.error));
      });
    });
  }

  /** Fails every open call with CLOSED and closes the connections. */
  close(): void {
    this.#closed = true;
    for (const cancel of this.#open.values()) cancel(closedError());
    for (const endpoint of this.#endpoints.all) endpoint.channel.close();
  }

  /** `begin` starts the work and returns a function that stops it. The work calls `end` at most once. */
  #start<C extends Call>(begin: (end: (outcome: CallOutcome<C>) => void) => () => void): OpenCall<C> {
    if (this.#closed) return { result: Promise.resolve(failed(closedError())), cancel: () => undefined };
    let cancel: (error: FencepostError) => void = () => undefined;
    const result = new Promise<CallOutcome<C>>((resolve) => {
      let stop: () => void = () => undefined;
      const end = (outcome: CallOutcome<C>): void => {
        membership.leave();
        resolve(outcome);
      };
      cancel = (error) => {
        stop();
        end(failed(error));
      };
      const membership = this.#open.add(cancel);
      stop = begin(end);
    });
    return { result, cancel };
  }

  #run<C extends Call>(
    call: C,
    timeoutMs: number,
    firstAttemptMs: number,
    end: (outcome: CallOutcome<C>) => void,
  ): () => void {
    const startMs = this.#nowMs();
    const endsAtMs = startMs + timeoutMs;
    let attempts = 0;
    let attemptMs = FIRST_ATTEMPT_MS;
    let failures: FailedAttempts | undefined;
    let stop: () => void = () => undefined;
    const attempt = (nowMs: number): void => {
      const leftMs = endsAtMs - nowMs;
      attempts++;
      const endpoint = this.#endpoints.choose(nowMs);
      const limitMs = Math.min(attempts === 1 ? firstAttemptMs : attemptMs, leftMs);
      stop = this.#send(endpoint, call, limitMs, (reply, sentAt) => {
        const verdict = this.#classify(call, endpoint, reply, sentAt);
        if (verdict.type === 'answer') {
          end(failures?.unknown === true ? { ...verdict, earlierUnknown: true } : verdict);
          return;
        }
        const all = (failures ??= new FailedAttempts(this.#endpoints.all.length));
        const error =
          reply.type === 'noResponse'
            ? all.addNoResponse(endpoint, verdict.error, limitMs === leftMs)
            : all.addResponse(endpoint, verdict.error);
        if (verdict.type === 'stop' || all.allWrong) {
          end({ type: 'failed', error: all.withOutcome(error), revision: verdict.revision });
          return;
        }
        // Lengthen the timeout, so that retries do not add load to a cluster that is already slow.
        if (this.#nowMs() - sentAt.monotonicMs >= limitMs / 2 && limitMs <= attemptMs) {
          attemptMs = Math.min(attemptMs * 2, MAX_ATTEMPT_MS);
        }
        const giveUp = (): void => {
          end(failed(all.withOutcome(all.mostInformative(error))));
        };
        const retry = (): void => {
          const retryAtMs = this.#nowMs();
          if (endsAtMs - retryAtMs < MIN_ATTEMPT_MS) giveUp();
          else attempt(retryAtMs);
        };
        const pauseMs = this.#pauseMs(verdict.delayMs, attempts);
        if (this.#nowMs() + pauseMs > endsAtMs - MIN_ATTEMPT_MS) giveUp();
        else stop = this.#ports.timers.set(pauseMs, retry);
      });
    };
    attempt(startMs);
    return () => {
      stop();
    };
  }

  /** A node's retry delay applies to that node, so it is capped until each endpoint could have been tried once. */
  #pauseMs(requestedMs: number, attempts: number): number {
    const first = attempts < this.#endpoints.all.length;
    const delayMs = first ? Math.min(requestedMs, ROUND_PAUSE_MS) : requestedMs;
    const pauseMs = this.#endpoints.anyUsable(this.#nowMs()) ? delayMs : Math.max(delayMs, ROUND_PAUSE_MS);
    return pauseMs * (0.75 + this.#ports.random() / 2);
  }

  /** Sends one attempt. A separate timer enforces the timeout, in case the channel fails to. */
  #send(endpoint: Endpoint, call: Call, timeoutMs: number, done: (reply: Reply, sentAt: Moment) => void): () => void {
    const sentAt = this.#ports.timeline.recent();
    let open = true;
    const finish = (reply: Reply): void => {
      if (!open) return;
      open = false;
      cancelTimer();
      done(reply, sentAt);
    };
    const cancelTimer = this.#ports.timers.set(timeoutMs, () => {
      const phase = endpoint.channel.connectingPhase?.();
      const reached = cancelSend();
      finish({ type: 'noResponse', reached, why: timeoutReason(timeoutMs, reached ? undefined : phase) });
    });
    const cancelSend = endpoint.channel.send(call, timeoutMs, finish);
    return () => {
      if (!open) return;
      open = false;
      cancelTimer();
      cancelSend();
    };
  }

  #classify<C extends Call>(call: C, endpoint: Endpoint, reply: Reply, sentAt: Moment): AttemptResult<C> {
    const nowMs = this.#nowMs();
    switch (reply.type) {
      case 'answer': {
        const { header, answer, version } = reply;
        // Accept diagnostics from an older incarnation too, because an operator needs them to find such a node.
        const checkedHeader = call.type === 'getStatus' || call.type === 'getStateHash' ? undefined : header;
        const old = checkedHeader === undefined ? undefined : this.#endpoints.learn(endpoint, checkedHeader, nowMs);
        if (old !== undefined) return { type: 'retry', error: old, revision: ZERO_REVISION, delayMs: 0 };
        this.#endpoints.markHealthy(endpoint);
        if (isResponseTo(call, answer)) {
          return { type: 'answer', answer, header, sentAt, version, earlierUnknown: false };
        }
        const error = new UnexpectedAnswerError(`${endpoint.address} responded to ${call.type} with ${answer.type}.`);
        return { type: 'stop', error, revision: ZERO_REVISION };
      }
      case 'failure': {
        const { failure } = reply;
        const error = errorFromFailure(failure, endpoint.address);
        const revision = (failure.revision ?? 0) as Revision;
        this.#endpoints.markFailed(endpoint, failure.reason, nowMs);
        const repeat = ERRORS[failure.reason].retryable && (failure.outcome === 'not-done' || isSafeToRetry(call));
        if (!repeat) return { type: 'stop', error, revision };
        return { type: 'retry', error, revision, delayMs: reply.retryDelayMs };
      }
      case 'noResponse': {
        this.#endpoints.markUnresponsive(endpoint, nowMs);
        const outcome = reply.reached ? 'unknown' : 'not-done';
        const error = new UnreachableError(`${endpoint.address}: ${reply.why}`, { outcome });
        const repeat = !reply.reached || isSafeToRetry(call);
        return { type: repeat ? 'retry' : 'stop', error, revision: ZERO_REVISION, delayMs: 0 };
      }
      case 'unexpected': {
        this.#endpoints.markUnresponsive(endpoint, nowMs);
        const error = new UnexpectedAnswerError(`${endpoint.address}: ${reply.why}.`);
        return { type: isSafeToRetry(call) ? 'retry' : 'stop', error, revision: ZERO_REVISION, delayMs: 0 };
      }
    }
  }

  #nowMs(): number {
    return this.#ports.timeline.monotonicMs();
  }
}

type AttemptResult<C extends Call> =
  | Succeeded<C>
  | {
      readonly type: 'retry';
      readonly error: FencepostError;
      readonly revision: Revision;
      readonly delayMs: number;
    }
  | { readonly type: 'stop'; readonly error: FencepostError; readonly revision: Revision };

/** Whether the call may be retried after an unknown outcome. That needs a request id, or an idempotent operation. */
function isSafeToRetry(call: Call): boolean {
  switch (call.type) {
    case 'acquire':
    case 'renew':
    case 'release':
    case 'withdraw':
    case 'verify':
    case 'get':
    case 'list':
    case 'getStatus':
    case 'getStateHash':
    case 'changeMembers':
      return true;
    // A retry could undo a later change, or tell the operator that a successful call had no effect.
    case 'forceRelease':
    case 'transferLeadership':
    case 'changeLimits':
      return false;
  }
}

function failed(error: FencepostError): Failed {
  return { type: 'failed', error, revision: ZERO_REVISION };
}

function closedError(): FencepostError {
  return new ClosedError('The client was closed.');
}

function isResponseTo<C extends Call>(call: C, answer: Answer): answer is ResponseTo<C> {
  return answer.type === call.type;
}
