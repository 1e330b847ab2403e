/**
 * Retries a call across endpoints until its deadline, if the error table allows it. Every attempt sends the same call,
 * so a retry keeps its request id. `picker.ts` chooses the endpoint for each attempt, and `endpoint.ts` makes it.
 */
import type { Answer, Call, Header } from '../../base/api.js';
import { LinkedList } from '../../base/collections/linked-list.js';
import type { Domain } from '../../base/ids.js';
import { FIRST_ATTEMPT_MS, MAX_ATTEMPT_MS, MIN_ATTEMPT_MS, ROUND_PAUSE_MS } from '../../base/protocol-times.js';
import { type Revision, ZERO_REVISION } from '../../base/revision.js';
import type { Moment, Timeline } from '../clock.js';
import {
  ClosedError,
  errorFromFailure,
  type FencepostError,
  UnexpectedAnswerError,
  UnreachableError,
} from '../errors.js';
import type { Timers } from '../runtime.js';
import type { Reply } from './channel.js';
import { Endpoint, type EndpointOptions, isDiagnostic, type Overdue } from './endpoint.js';
import { FailedAttempts } from './failed-attempts.js';
import { Liveness } from './liveness.js';
import { type CallOutcome, failed, type OpenCall, PendingCall, type ResponseTo, type Succeeded } from './open-call.js';
import { Picker } from './picker.js';

/** The dependencies of the {@link Transport}. */
export interface TransportPorts extends EndpointOptions {
  readonly timeline: Timeline;
  readonly timers: Timers;
  /** Uniform in [0, 1). */
  random(): number;
}

/** The state of one call's attempts. */
interface Run<C extends Call> {
  readonly call: C;
  readonly pending: PendingCall<C>;
  /** The call's deadline on the monotonic clock. */
  readonly endsAtMs: number;
  readonly yieldsToQuota: boolean;
  readonly slackMs: number;
  attempts: number;
  /** The timeout of the next retry, in milliseconds. */
  attemptMs: number;
  /** Undefined until an attempt fails. */
  failures: FailedAttempts | undefined;
}

/** An overdue attempt stays open until it has taken this many times as long. */
const LATE_FACTOR = 5;

/** Sends the calls of one client to its endpoints. */
export class Transport {
  readonly liveness: Liveness;
  readonly #ports: TransportPorts;
  readonly #picker: Picker;
  readonly #open = new LinkedList<Pick<OpenCall<Call>, 'cancel'>>();
  #closed = false;

  constructor(addresses: readonly string[], ports: TransportPorts) {
    this.#ports = ports;
    this.liveness = new Liveness(addresses, ports.timers, this.#check.bind(this));
    // Another endpoint is a cheaper way to another node than a new connection.
    const canReroute = ports.canReroute === true && addresses.length === 1;
    const endpointPorts = { ...ports, canReroute, liveness: this.liveness, nowMs: () => this.#nowMs() };
    const endpoints = addresses.map((address) => new Endpoint(address, endpointPorts));
    this.#picker = new Picker(endpoints, Math.floor(ports.random() * endpoints.length));
  }

  /** The highest revision in any header so far, or 0 before the first header. */
  get seenRevision(): Revision {
    return this.#picker.seenRevision;
  }

  /**
   * Makes a call, with retries for up to `timeoutMs`. `firstAttemptMs` gives a long poll a longer first attempt. With
   * `yieldsToQuota`, a full quota ends the call. `slackMs` comes from a `queued` response: it lengthens each attempt,
   * and spreads the first retry.
   */
  call<C extends Call>(
    call: C,
    timeoutMs: number,
    firstAttemptMs = FIRST_ATTEMPT_MS,
    yieldsToQuota = false,
    slackMs = 0,
  ): OpenCall<C> {
    if (this.#closed) return closedCall();
    const pending = new PendingCall<C>(this.#open);
    const nowMs = this.#nowMs();
    const endsAtMs = nowMs + timeoutMs;
    const run = {
      call,
      pending,
      endsAtMs,
      yieldsToQuota,
      slackMs,
      attempts: 0,
      attemptMs: FIRST_ATTEMPT_MS,
      failures: undefined,
    };
    this.#attempt(run, firstAttemptMs, nowMs);
    return pending;
  }

  /** Returns the address for a lifeline. A follower can still report a holder that dies together with the leader. */
  chooseFollower(): string {
    return this.#picker.chooseFollower(this.#nowMs(), this.#ports.random()).address;
  }

  /** Makes a single attempt, at `address` if it is given, and otherwise at the preferred endpoint. */
  once<C extends Call>(call: C, timeoutMs: number, address?: string): OpenCall<C> {
    const named = this.#picker.all.find((candidate) => candidate.address === address);
    return this.#onceAt(named ?? this.#choose(this.#nowMs()), call, timeoutMs);
  }

  /** Makes a single attempt. After `dueMs`, it calls `overdue` for a retry elsewhere, but still accepts a response. */
  async hedged<C extends Call>(call: C, dueMs: number, overdue: () => void): Promise<CallOutcome<C>> {
    const endpoint = this.#choose(this.#nowMs());
    const notify = (): void => {
      this.#picker.markUnresponsive(endpoint, this.#nowMs());
      overdue();
    };
    return await this.#onceAt(endpoint, call, LATE_FACTOR * dueMs, { afterMs: dueMs, notify }).result;
  }

  /** Fails every open call with CLOSED and closes the connections. */
  close(): void {
    this.#closed = true;
    this.liveness.stop();
    for (const open of this.#open.values()) open.cancel(closedError());
    this.#ports.tokens?.close();
    for (const endpoint of this.#picker.all) endpoint.close();
  }

  #onceAt<C extends Call>(endpoint: Endpoint, call: C, timeoutMs: number, overdue?: Overdue): OpenCall<C> {
    if (this.#closed) return closedCall();
    const pending = new PendingCall<C>(this.#open);
    pending.stop = this.#send(endpoint, call, timeoutMs, overdue, (reply, sentAt) => {
      const verdict = this.#classify(call, endpoint, reply, sentAt);
      pending.end(verdict.type === 'answer' ? verdict : failed(verdict.error));
    });
    return pending;
  }

  #attempt<C extends Call>(run: Run<C>, timeoutMs: number, nowMs: number): void {
    const leftMs = run.endsAtMs - nowMs;
    // A timeout ends a call that is not safe to repeat, so its attempt gets all the time that is left.
    const limitMs = isSafeToRetry(run.call) ? Math.min(timeoutMs + run.slackMs, leftMs) : leftMs;
    const endpoint = this.#choose(nowMs);
    run.attempts++;
    run.pending.stop = this.#send(endpoint, run.call, limitMs, undefined, (reply, sentAt) => {
      const verdict = this.#classify(run.call, endpoint, reply, sentAt);
      if (verdict.type === 'answer') {
        run.pending.end(run.failures?.unknown === true ? { ...verdict, earlierUnknown: true } : verdict);
        return;
      }
      const failures = (run.failures ??= new FailedAttempts(this.#picker.all.length));
      const error =
        reply.type === 'noResponse'
          ? failures.addNoResponse(endpoint, verdict.error, limitMs === leftMs)
          : failures.addResponse(endpoint, verdict.error);
      const yields = run.yieldsToQuota && error.code === 'QUOTA_EXCEEDED';
      if (verdict.type === 'stop' || failures.allWrong || yields) {
        run.pending.end(failed(failures.withOutcome(error), verdict.revision));
        return;
      }
      // Lengthen the timeout, so that retries do not add load to a cluster that is already slow.
      const tookMs = this.#nowMs() - sentAt.monotonicMs;
      const wasSlow = tookMs >= limitMs / 2;
      const wasLongPoll = limitMs > run.attemptMs + run.slackMs;
      if (wasSlow && !wasLongPoll) {
        run.attemptMs = Math.min(run.attemptMs * 2, MAX_ATTEMPT_MS);
      }
      // All waiters of a node fail together. They leave the first half of the slack to the holders.
      // The delay ends within the poll's own timeout, so the position is kept.
      const pauseMs = this.#pauseMs(verdict.delayMs, run.attempts);
      const isSpread = run.attempts === 1 && run.slackMs > 0;
      const spreadMs = isSpread ? (run.slackMs * (1 + this.#ports.random())) / 2 : 0;
      const jitterMs = Math.min(spreadMs, Math.max(0, limitMs - tookMs));
      this.#retry(run, pauseMs + jitterMs, failures.withOutcome(failures.mostInformative(error)));
    });
  }

  /** Makes the next attempt after a pause, or fails the call with `error` if too little time is left. */
  #retry<C extends Call>(run: Run<C>, pauseMs: number, error: FencepostError): void {
    if (this.#nowMs() + pauseMs > run.endsAtMs - MIN_ATTEMPT_MS) {
      run.pending.end(failed(error));
      return;
    }
    run.pending.stop = this.#ports.timers.set(pauseMs, () => {
      const nowMs = this.#nowMs();
      if (run.endsAtMs - nowMs < MIN_ATTEMPT_MS) run.pending.end(failed(error));
      else this.#attempt(run, run.attemptMs, nowMs);
    });
  }

  /** A node's retry delay applies to that node, so it is capped until each endpoint could have been tried once. */
  #pauseMs(requestedMs: number, attempts: number): number {
    const first = attempts < this.#picker.all.length;
    const delayMs = first ? Math.min(requestedMs, ROUND_PAUSE_MS) : requestedMs;
    const pauseMs = this.#picker.anyUsable(this.#nowMs()) ? delayMs : Math.max(delayMs, ROUND_PAUSE_MS);
    return pauseMs * (0.75 + this.#ports.random() / 2);
  }

  /** Sends one attempt, and notes the time from which a safe deadline counts. */
  #send(
    endpoint: Endpoint,
    call: Call,
    timeoutMs: number,
    overdue: Overdue | undefined,
    done: (reply: Reply, sentAt: Moment) => void,
  ): () => void {
    const sentAt = this.#ports.timeline.recent();
    const ended = (reply: Reply): void => {
      done(reply, sentAt);
    };
    return endpoint.attempt(call, timeoutMs, ended, overdue);
  }

  /** A node without a leader must not erase the known leader. */
  #check(address: string, domain: Domain, done: (header: Header | undefined) => void): () => void {
    const endpoint = this.#picker.all.find((each) => each.address === address);
    if (endpoint === undefined || this.#closed) return () => undefined;
    return endpoint.check(domain, (header) => {
      const isValid = header?.leader !== undefined && this.#picker.learn(endpoint, header, this.#nowMs()) === undefined;
      done(isValid ? header : undefined);
    });
  }

  #classify<C extends Call>(call: C, endpoint: Endpoint, reply: Reply, sentAt: Moment): AttemptResult<C> {
    const nowMs = this.#nowMs();
    switch (reply.type) {
      case 'answer': {
        const { header, answer, version } = reply;
        const checkedHeader = isDiagnostic(call) ? undefined : header;
        const old = checkedHeader === undefined ? undefined : this.#picker.learn(endpoint, checkedHeader, nowMs);
        if (old !== undefined) return { type: 'retry', error: old, revision: ZERO_REVISION, delayMs: 0 };
        this.#picker.markHealthy(endpoint);
        if (checkedHeader !== undefined) this.liveness.heard(endpoint.address, checkedHeader);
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
        this.#picker.markFailed(endpoint, failure.reason, nowMs);
        const repeat = error.retryable && (failure.outcome === 'not-done' || isSafeToRetry(call));
        if (!repeat) return { type: 'stop', error, revision };
        return { type: 'retry', error, revision, delayMs: reply.retryDelayMs };
      }
      case 'noResponse': {
        this.#picker.markUnresponsive(endpoint, nowMs);
        const outcome = reply.reached ? 'unknown' : 'not-done';
        const error = new UnreachableError(`${endpoint.address}: ${reply.why}`, { outcome });
        const repeat = !reply.reached || isSafeToRetry(call);
        return { type: repeat ? 'retry' : 'stop', error, revision: ZERO_REVISION, delayMs: 0 };
      }
      case 'unexpected': {
        this.#picker.markUnresponsive(endpoint, nowMs);
        const error = new UnexpectedAnswerError(`${endpoint.address}: ${reply.why}.`);
        return { type: isSafeToRetry(call) ? 'retry' : 'stop', error, revision: ZERO_REVISION, delayMs: 0 };
      }
    }
  }

  #choose(nowMs: number): Endpoint {
    return this.#picker.choose(nowMs, this.liveness.isCrowded ? () => this.#ports.random() : undefined);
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
    case 'lifeline':
    case 'verify':
    case 'get':
    case 'list':
    case 'listSemaphores':
    case 'getStatus':
    case 'getHistory':
    case 'getStateHash':
    case 'changeMembers':
      return true;
    // A retry could undo a later change, or tell the operator that a successful call had no effect.
    case 'forceRelease':
    case 'transferLeadership':
    case 'changeLimits':
    case 'changeSemaphore':
      return false;
  }
}

function closedCall<C extends Call>(): OpenCall<C> {
  return { result: Promise.resolve(failed(closedError())), cancel: () => undefined };
}

function closedError(): FencepostError {
  return new ClosedError('The client was closed.');
}

function isResponseTo<C extends Call>(call: C, answer: Answer): answer is ResponseTo<C> {
  return answer.type === call.type;
}
