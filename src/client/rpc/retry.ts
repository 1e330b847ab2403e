/**
 * Retries a call across endpoints until its deadline, if the error table allows it. Every attempt sends the same call,
 * so a retry keeps its request id. `connection-policy.ts` plans each attempt, and `endpoint.ts` makes it.
 */
import type { Answer, Call, Header } from '../../base/api.js';
import { assert } from '../../base/assert.js';
import { LinkedList } from '../../base/collections/linked-list.js';
import type { Domain } from '../../base/ids.js';
import { FIRST_ATTEMPT_MS } from '../../base/protocol-times.js';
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
import { type CallState, ConnectionPolicy, NO_RESPONSE, type Traits, WRONG_CLUSTER } from './connection-policy.js';
import { Endpoint, type EndpointOptions, isDiagnostic, type Overdue } from './endpoint.js';
import { FailedAttempts } from './failed-attempts.js';
import { SeenIncarnation } from './incarnation.js';
import { Liveness } from './liveness.js';
import { type CallOutcome, failed, type OpenCall, PendingCall, type ResponseTo, type Succeeded } from './open-call.js';

/** The dependencies of the {@link Transport}. */
export interface TransportPorts extends EndpointOptions {
  readonly timeline: Timeline;
  readonly timers: Timers;
  /** Uniform in [0, 1). */
  random(): number;
}

/** The options of {@link Transport.call}. */
export interface CallOptions {
  /** The timeout of the first attempt, for the long poll of a queued acquire. */
  readonly pollMs?: number;
  /** The slack of the last `queued` response. */
  readonly slackMs?: number;
  /** Whether a full quota ends the call. */
  readonly yieldsToQuota?: boolean;
}

/** One call with its attempts. */
interface Run<C extends Call> {
  readonly call: C;
  readonly pending: PendingCall<C>;
  readonly state: CallState;
  readonly yieldsToQuota: boolean;
  /** Undefined until an attempt fails. */
  failures: FailedAttempts | undefined;
}

/** The traits of a transport over grpc-js. */
export const GRPC_JS: Traits = { redials: true };

/** An overdue attempt stays open until it has taken this many times as long. */
const LATE_FACTOR = 5;

/** Sends the calls of one client to its endpoints. */
export class Transport {
  readonly liveness: Liveness;
  readonly #ports: TransportPorts;
  readonly #policy: ConnectionPolicy;
  readonly #endpoints: readonly Endpoint[];
  readonly #seen = new SeenIncarnation();
  readonly #open = new LinkedList<Pick<OpenCall<Call>, 'cancel'>>();
  #closed = false;

  constructor(addresses: readonly string[], ports: TransportPorts) {
    this.#ports = ports;
    const policy = new ConnectionPolicy(addresses.length, GRPC_JS, () => ports.random());
    this.#policy = policy;
    this.liveness = new Liveness(addresses, policy, ports.timers, this.#check.bind(this));
    const endpointPorts = { ...ports, policy, liveness: this.liveness, nowMs: () => this.#nowMs() };
    this.#endpoints = addresses.map((address, at) => new Endpoint(address, at, endpointPorts));
  }

  /** The highest revision in any header so far, or 0 before the first header. */
  get seenRevision(): Revision {
    return this.#seen.revision;
  }

  /** Makes a call, with retries for up to `timeoutMs`. */
  call<C extends Call>(call: C, timeoutMs: number, options: CallOptions = {}): OpenCall<C> {
    if (this.#closed) return closedCall();
    const { pollMs = 0, slackMs = 0, yieldsToQuota = false } = options;
    const pending = new PendingCall<C>(this.#open);
    const nowMs = this.#nowMs();
    const state = this.#policy.startCall(nowMs, { timeoutMs, attemptMs: FIRST_ATTEMPT_MS, pollMs, slackMs });
    this.#attempt({ call, pending, state, yieldsToQuota, failures: undefined }, nowMs);
    return pending;
  }

  /** Returns the address for a lifeline. */
  chooseFollower(): string {
    return this.#endpoint(this.#policy.chooseFollower(this.#nowMs())).address;
  }

  /** See {@link ConnectionPolicy.overdueAfterMs}. */
  overdueAfterMs(renewal: { readonly usualMs: number; readonly ttlMs: number }): number {
    return this.#policy.overdueAfterMs(renewal);
  }

  /** Makes a single attempt, at `address` if it is given, and otherwise at the preferred endpoint. */
  once<C extends Call>(call: C, timeoutMs: number, address?: string): OpenCall<C> {
    const named = this.#endpoints.find((candidate) => candidate.address === address);
    return this.#onceAt(named ?? this.#choose(this.#nowMs(), call), call, timeoutMs);
  }

  /** Makes a single attempt. After `dueMs`, it calls `overdue` for a retry elsewhere, but still accepts a response. */
  async hedged<C extends Call>(call: C, dueMs: number, overdue: () => void): Promise<CallOutcome<C>> {
    const sentAtMs = this.#nowMs();
    const endpoint = this.#choose(sentAtMs, call);
    const notify = (): void => {
      this.#policy.overdue(this.#nowMs(), endpoint.at, sentAtMs);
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
    for (const endpoint of this.#endpoints) endpoint.close();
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

  /** Makes the next attempt. If too little time is left for a retry, it fails the call with `lastError`. */
  #attempt<C extends Call>(run: Run<C>, nowMs: number, lastError?: FencepostError): void {
    const timeoutMs = this.#policy.nextAttempt(nowMs, run.state);
    if (timeoutMs === undefined) {
      assert(lastError !== undefined, 'every call makes a first attempt');
      run.pending.end(failed(lastError));
      return;
    }
    const leftMs = run.state.endsAtMs - nowMs;
    // A timeout ends a call that is not safe to repeat, so its attempt gets all the time that is left.
    const limitMs = isSafeToRetry(run.call) ? timeoutMs : leftMs;
    const endpoint = this.#choose(nowMs, run.call);
    run.pending.stop = this.#send(endpoint, run.call, limitMs, undefined, (reply, sentAt) => {
      const verdict = this.#classify(run.call, endpoint, reply, sentAt);
      if (verdict.type === 'answer') {
        run.pending.end(run.failures?.unknown === true ? { ...verdict, earlierUnknown: true } : verdict);
        return;
      }
      const failures = (run.failures ??= new FailedAttempts(this.#endpoints.length));
      const error =
        reply.type === 'noResponse'
          ? failures.addNoResponse(endpoint, verdict.error, limitMs >= leftMs)
          : failures.addResponse(endpoint, verdict.error);
      const yields = run.yieldsToQuota && error.code === 'QUOTA_EXCEEDED';
      if (verdict.type === 'stop' || failures.allWrong || yields) {
        run.pending.end(failed(failures.withOutcome(error), verdict.revision));
        return;
      }
      this.#retry(run, reply, failures.withOutcome(failures.mostInformative(error)));
    });
  }

  #retry<C extends Call>(run: Run<C>, reply: Reply, error: FencepostError): void {
    const failure =
      reply.type === 'failure'
        ? { reason: reply.failure.reason, delayMs: reply.retryDelayMs }
        : { reason: NO_RESPONSE, delayMs: 0 };
    const pauseMs = this.#policy.retry(this.#nowMs(), run.state, failure);
    if (pauseMs === undefined) {
      run.pending.end(failed(error));
      return;
    }
    run.pending.stop = this.#ports.timers.set(pauseMs, () => {
      this.#attempt(run, this.#nowMs(), error);
    });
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

  #check(at: number, domain: Domain, done: (header: Header | undefined) => void): () => void {
    if (this.#closed) return () => undefined;
    const endpoint = this.#endpoint(at);
    return endpoint.check(domain, (header) => {
      done(header !== undefined && this.#rejectIfOld(endpoint, header) === undefined ? header : undefined);
    });
  }

  #rejectIfOld(endpoint: Endpoint, header: Header): FencepostError | undefined {
    const error = this.#seen.learn(endpoint.address, header);
    if (error !== undefined) this.#policy.failed(this.#nowMs(), endpoint.at, WRONG_CLUSTER);
    return error;
  }

  #classify<C extends Call>(call: C, endpoint: Endpoint, reply: Reply, sentAt: Moment): AttemptResult<C> {
    switch (reply.type) {
      case 'answer': {
        const { header, answer, version } = reply;
        const checkedHeader = isDiagnostic(call) ? undefined : header;
        const old = checkedHeader === undefined ? undefined : this.#rejectIfOld(endpoint, checkedHeader);
        if (old !== undefined) return { type: 'retry', error: old, revision: ZERO_REVISION };
        this.#policy.succeeded(endpoint.at);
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
        this.#policy.failed(this.#nowMs(), endpoint.at, failure.reason);
        const repeat = error.retryable && (failure.outcome === 'not-done' || isSafeToRetry(call));
        return { type: repeat ? 'retry' : 'stop', error, revision };
      }
      case 'noResponse': {
        this.#policy.failed(this.#nowMs(), endpoint.at, NO_RESPONSE);
        const outcome = reply.reached ? 'unknown' : 'not-done';
        const error = new UnreachableError(`${endpoint.address}: ${reply.why}`, { outcome });
        const repeat = !reply.reached || isSafeToRetry(call);
        return { type: repeat ? 'retry' : 'stop', error, revision: ZERO_REVISION };
      }
      case 'unexpected': {
        this.#policy.failed(this.#nowMs(), endpoint.at, NO_RESPONSE);
        const error = new UnexpectedAnswerError(`${endpoint.address}: ${reply.why}.`);
        return { type: isSafeToRetry(call) ? 'retry' : 'stop', error, revision: ZERO_REVISION };
      }
    }
  }

  #choose(nowMs: number, { type }: Call): Endpoint {
    return this.#endpoint(this.#policy.choose(nowMs, { isRenewal: type === 'renew' }));
  }

  #endpoint(at: number): Endpoint {
    const endpoint = this.#endpoints[at];
    assert(endpoint !== undefined, 'the policy names one of the endpoints');
    return endpoint;
  }

  #nowMs(): number {
    return this.#ports.timeline.monotonicMs();
  }
}

type AttemptResult<C extends Call> =
  | Succeeded<C>
  | { readonly type: 'retry' | 'stop'; readonly error: FencepostError; readonly revision: Revision };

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
    case 'listSchedules':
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
    case 'changeSchedule':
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
