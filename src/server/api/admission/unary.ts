/** Serves the unary methods. It has no lease logic. */
import type { Answer, Call, Header } from '../../../base/api.js';
import type { Failure } from '../../../base/errors.js';
import { DEFAULT_CALL_MS, MAX_CALL_MS } from '../../../base/limits.js';
import { isLongPoll } from '../../../core/replica/access/denial.js';
import type { CallId, CallResult } from '../../../core/replica/types.js';
import type { PublicResponse } from '../../../wire/public/response-encode.js';
import type { WireRequest } from '../../../wire/public/messages.js';
import type { Admission } from './admission.js';
import { type Codec, type UnaryCall, type UnaryMethod, UNEXPECTED, whenDismissed } from './call.js';
import { type CallError, CANCELLED, type MethodMeter } from './meter.js';
import type { Session } from './session.js';

/** The polls of one Acquire start at least this far apart, however early the leader ends them. */
const MIN_POLL_MS = 100;
/** The leader ends a poll 250 ms before its deadline. With less than this left, the client gets `queued`. */
const LAST_POLL_MS = 500;

/** The methods whose requests can have many elements, and so can be slow to decode. */
const SLOW_TO_DECODE = ['Acquire', 'Renew'];

/** Creates a unary method. Its handlers never throw: unexpected errors are reported and become INTERNAL. */
export function unaryMethod(
  admission: Admission,
  codec: Codec<WireRequest, PublicResponse>,
): UnaryMethod<WireRequest, PublicResponse> {
  const name = codec.path.slice(codec.path.lastIndexOf('/') + 1);
  const meter = admission.meter?.method(name, 'unary');
  const serve = (incoming: UnaryCall<PublicResponse>, request: WireRequest): void => {
    new OpenCall(admission, incoming, meter).start(request);
  };
  const serveEncoded = (incoming: UnaryCall<PublicResponse>, bytes: Buffer): void => {
    const call = new OpenCall(admission, incoming, meter);
    const full = admission.queueDecoding(incoming, bytes.length, () => {
      call.start(codec.requestDeserialize(bytes));
    });
    if (full !== undefined) call.fail(full);
  };
  return { kind: 'unary', codec, serve, ...(SLOW_TO_DECODE.includes(name) && { serveEncoded }) };
}

/** A unary call from its arrival until its response. */
class OpenCall {
  readonly #admission: Admission;
  readonly #incoming: UnaryCall<PublicResponse>;
  readonly #startedAt: number;
  /** Undefined once the call has been counted. */
  #meter: MethodMeter | undefined;
  #mayWait = false;
  #hasEnded = false;
  #session: Session | undefined;
  #id: CallId | undefined;
  #cancelPause: (() => void) | undefined;
  #unsubscribe: (() => void) | undefined;

  constructor(admission: Admission, incoming: UnaryCall<PublicResponse>, meter: MethodMeter | undefined) {
    this.#admission = admission;
    this.#incoming = incoming;
    this.#meter = meter;
    this.#startedAt = admission.clock.nowMs();
    incoming.onClose(() => {
      this.#ended(CANCELLED);
      this.#cancel();
    });
  }

  start(request: WireRequest): void {
    this.#mayWait = request.type === 'acquire' && (request.message?.waitMs ?? 0) > 0;
    this.#guarded(() => {
      this.#admission.withSession(this.#incoming, (session) => {
        this.#admit(session, request);
      });
    });
  }

  #admit(session: Session, request: WireRequest): void {
    this.#session = session;
    const call = session.admit(request);
    if ('reason' in call) {
      this.fail(call);
      return;
    }
    if (isLongPoll(call)) {
      this.#incoming.account?.polls();
      const end = (error: Failure): void => {
        if (this.#hasEnded) return;
        this.#cancel();
        this.fail({ ...error, outcome: 'unknown' });
      };
      this.#unsubscribe = session.whenDenied(this.#incoming, call, end);
      whenDismissed(this.#incoming, end);
    }
    this.#dispatch(session, call);
  }

  fail(error: Failure): void {
    this.#incoming.fail(error);
    this.#ended(error);
  }

  #dispatch(session: Session, call: Call): void {
    const openedAt = this.#admission.clock.nowMs();
    const onResult = (header: Header, result: CallResult): void => {
      if (this.#incoming.repeatsPolls && isQueued(result) && this.#timeLeftMs() > LAST_POLL_MS) {
        this.#dispatchAfter(session, call, Math.max(0, openedAt + MIN_POLL_MS - this.#admission.clock.nowMs()));
        return;
      }
      // This runs inside the replica's step. A response that cannot be sent must fail only its call.
      const shown = session.resultFor(call, result);
      this.#guarded(() => {
        if (shown.type === 'answer') this.#respond(session, call, header, shown.answer);
        // An earlier poll has queued the request, so no error may claim that the call had no effect.
        else this.fail(this.#cancelPause === undefined ? shown.failure : { ...shown.failure, outcome: 'unknown' });
      });
    };
    const opened = session.open(call, this.#timeLeftMs(), { onResult });
    if (typeof opened === 'number') this.#id = opened;
    else if (call.type === 'getStatus')
      this.#respond(session, call, session.defaultHeader(), session.statusBeforeBootstrap());
    else this.fail(opened);
  }

  #dispatchAfter(session: Session, call: Call, pauseMs: number): void {
    this.#cancelPause = this.#admission.clock.after(pauseMs, () => {
      this.#guarded(() => {
        this.#dispatch(session, call);
      });
    });
  }

  #respond(session: Session, call: Call, header: Header, answer: Answer): void {
    const response = session.responseOf(call, header, answer);
    this.#ended(undefined);
    this.#incoming.respond(response);
  }

  #ended(error: CallError | undefined): void {
    this.#hasEnded = true;
    this.#unsubscribe?.();
    this.#meter?.ended(error);
    if (error !== CANCELLED) this.#meter?.took(this.#admission.clock.nowMs() - this.#startedAt, this.#mayWait);
    this.#meter = undefined;
  }

  #cancel(): void {
    this.#cancelPause?.();
    if (this.#id !== undefined) this.#session?.cancel(this.#id);
  }

  #guarded(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.#admission.report(error);
      this.fail(UNEXPECTED);
    }
  }

  #timeLeftMs(): number {
    const { deadline } = this.#incoming;
    if (!Number.isFinite(deadline)) return DEFAULT_CALL_MS;
    return Math.min(MAX_CALL_MS, Math.max(1, deadline - this.#admission.clock.unixMs()));
  }
}

function isQueued(result: CallResult): boolean {
  return result.type === 'answer' && result.answer.type === 'acquire' && result.answer.outcome.type === 'queued';
}
