/** Serves Lifeline streams, and tells the leader how each one ends. See docs/internals/lifelines.md. */
import type { Header } from '../../../base/api.js';
import { failure, type Failure } from '../../../base/errors.js';
import { LIFELINE_REPORT_MS, type LifelineCall } from '../../../base/lifeline.js';
import { WATCH_LIMITS } from '../../../base/limits.js';
import { LIFELINE_BEAT_MS, NODE_LIFELINE_OPEN_MS, NODE_LIFELINE_SILENCE_MS } from '../../../base/protocol-times.js';
import type { CallId } from '../../../core/replica/types.js';
import type { WireRequest } from '../../../wire/public/messages.js';
import { METHOD_OF } from '../../../wire/public/methods.js';
import type { PublicResponse } from '../../../wire/public/response-encode.js';
import type { Admission } from './admission.js';
import { type StreamCall, type StreamMethod, whenDismissed } from './call.js';
import type { Clock } from './clock.js';
import type { Session } from './session.js';

/** The longest timeout that can be forwarded. After these 49 days, the client opens another stream. */
const WITNESS_MS = 2 ** 32 - 2;
const REPORT_PAUSE_MS = 250;
const STALLED = failure('TIMED_OUT', 'this node was too slow for the lifeline; open another one');
const NEW_ROLE = failure('TIMED_OUT', 'the holder role of this lifeline has changed; open another one');
const HAS_DEADLINE = failure('INVALID_REQUEST', 'a lifeline must have no deadline, which would look like a crash');

type Stream = StreamCall<PublicResponse>;

/** Creates `Lifeline`. Its streams have the limits of watches, and are counted apart from them. */
export function lifelineMethod(admission: Admission): StreamMethod<WireRequest, PublicResponse> {
  const counts = new Map<string, number>();
  let total = 0;
  const count = (principal: string, change: 1 | -1): void => {
    const now = (counts.get(principal) ?? 0) + change;
    if (now > 0) counts.set(principal, now);
    else counts.delete(principal);
    total += change;
  };
  const serve = (session: Session, stream: Stream, request: WireRequest): void => {
    const call = session.admit(request) as LifelineCall | Failure;
    const { name } = session.principal;
    const { watchers, watchersPerPrincipal } = WATCH_LIMITS;
    if (stream.closed) return;
    if ('reason' in call) stream.fail(call);
    else if (Number.isFinite(stream.deadline)) stream.fail(HAS_DEADLINE);
    else if ((counts.get(name) ?? 0) >= watchersPerPrincipal) stream.fail(overQuota(name, watchersPerPrincipal));
    else if (total >= watchers) stream.fail(overQuota('this node', watchers));
    else {
      count(name, 1);
      stream.onClose(count.bind(undefined, name, -1));
      new OpenLifeline(admission.clock, session, stream, call).start();
    }
  };
  return { kind: 'serverStream', codec: METHOD_OF.lifeline, serve: admission.streamHandler('Lifeline', serve) };
}

function overQuota(of: string, limit: number): Failure {
  return failure('QUOTA_EXCEEDED', `${of} has reached its limit of lifelines: ${limit}; use another node or principal`);
}

/** Returns a test of whether less than `ms` have passed. Only the wall clock counts the time of a suspended machine. */
function within(clock: Clock, ms: number): () => boolean {
  const until = clock.nowMs() + ms;
  const untilUnixMs = clock.unixMs() + ms;
  return () => clock.nowMs() < until && clock.unixMs() < untilUnixMs;
}

class OpenLifeline {
  readonly #clock: Clock;
  readonly #session: Session;
  readonly #stream: Stream;
  readonly #call: LifelineCall;
  readonly #route: string;
  #id: CallId | undefined;
  /** Whether a close would be reported. Undefined before the first message, and after the node's own error. */
  #isOnTime: (() => boolean) | undefined;
  #cancelBeat: (() => void) | undefined;

  constructor(clock: Clock, session: Session, stream: Stream, call: LifelineCall) {
    this.#clock = clock;
    this.#session = session;
    this.#stream = stream;
    this.#call = call;
    this.#route = session.routeFor(call.route);
  }

  start(): void {
    this.#session.whenDenied(this.#stream, this.#call, this.#fail, () => {
      if (this.#session.routeFor(this.#call.route) !== this.#route) this.#fail(NEW_ROLE);
    });
    whenDismissed(this.#stream, this.#fail);
    this.#stream.onClose(() => {
      const isEvidence = this.#stream.account?.closedByClient === true && this.#isOnTime?.() === true;
      this.#stop();
      if (isEvidence) this.#report(this.#clock.nowMs() + LIFELINE_REPORT_MS);
    });
    const isOnTime = within(this.#clock, NODE_LIFELINE_OPEN_MS);
    this.#tell('opened', NODE_LIFELINE_OPEN_MS, this.#fail, (header) => {
      // Routing repeats this call at each new leader.
      this.#tell('witness', WITNESS_MS, this.#fail);
      this.#beat(header, isOnTime);
    });
  }

  #beat(header: Header, isOnTime: () => boolean): void {
    if (!isOnTime()) {
      this.#fail(STALLED);
      return;
    }
    this.#isOnTime = within(this.#clock, NODE_LIFELINE_SILENCE_MS);
    this.#cancelBeat = this.#clock.after(LIFELINE_BEAT_MS, this.#beat.bind(this, header, this.#isOnTime));
    this.#stream.send(this.#session.responseOf(this.#call, header, { type: 'lifeline' }), () => undefined);
  }

  #report(until: number): void {
    const leftMs = until - this.#clock.nowMs();
    if (leftMs < REPORT_PAUSE_MS) return;
    this.#tell('closed', leftMs, () => this.#clock.after(REPORT_PAUSE_MS, this.#report.bind(this, until)));
  }

  #tell(
    step: LifelineCall['step'],
    timeoutMs: number,
    failed: (error: Failure) => void,
    done?: (header: Header) => void,
  ): void {
    const opened = this.#session.open({ ...this.#call, step, route: this.#route }, timeoutMs, {
      onResult: (header, result) => {
        const shown = this.#session.resultFor(this.#call, result);
        if (shown.type === 'failure') failed(shown.failure);
        else done?.(header);
      },
    });
    if (typeof opened === 'number') this.#id = opened;
    else failed(opened);
  }

  readonly #fail = (error: Failure): void => {
    this.#stop();
    this.#stream.fail(error);
  };

  #stop(): void {
    this.#isOnTime = undefined;
    this.#cancelBeat?.();
    if (this.#id !== undefined) this.#session.cancel(this.#id);
  }
}
