/** Implements `LeaseService.Pipeline`: connects each stream of messages to a {@link PipelineStream}. */
import type { Header } from '../../../base/api.js';
import { failure, type Failure } from '../../../base/errors.js';
import {
  type OperationOutcome,
  PIPELINE_METHOD,
  type PipelineCall,
  UnreadablePipeline,
} from '../../../wire/public/pipeline.js';
import type { CallAccount } from '../admission/account.js';
import type { Admission } from '../admission/admission.js';
import { type DuplexMethod, type Messages, type StreamingCall, UNEXPECTED, whenDismissed } from '../admission/call.js';
import type { Session } from '../admission/session.js';
import { type PipelineDuplex, PipelineStream, type StreamPorts } from './stream.js';

/** The interval at which pending operations are polled. It is about the time that an entry takes to be applied. */
const POLL_MS = 2;

/** The reasons why a stream is not being read. */
interface Reading {
  windowFull: boolean;
  /** The stream's last message is waiting in the intake. */
  deferred: boolean;
  ended: boolean;
}

/** The pipeline streams of a node. */
export class Pipelines {
  readonly method: DuplexMethod;
  readonly #admission: Admission;
  readonly #streams = new Set<PipelineStream>();
  /** The header of the latest response. It is reused for results that do not come from the replica. */
  #header: Header | undefined;
  /** The streams that have asked to be polled. Most streams of a large fleet are idle. */
  readonly #polled = new Set<PipelineStream>();
  #pollScheduled = false;
  #closing = false;

  constructor(admission: Admission) {
    this.#admission = admission;
    const identifyAndServe = admission.streamHandler('Pipeline', this.#serve.bind(this));
    const serve = (call: StreamingCall, messages: Messages): void => {
      // Messages can arrive while the caller's token is being verified.
      call.account?.bidirectional();
      identifyAndServe(call, messages);
    };
    this.method = { kind: 'bidi', codec: PIPELINE_METHOD, serve };
  }

  /** Called at shutdown. Each stream ends after its last result. */
  close(): void {
    this.#closing = true;
    for (const stream of this.#streams) stream.finish();
  }

  #serve(session: Session, call: StreamingCall, raw: Messages): void {
    const denial = session.check({ type: 'pipeline' });
    if (denial !== undefined) {
      call.fail(denial);
      return;
    }
    const { account } = call;
    const reading: Reading = { windowFull: false, deferred: false, ended: false };
    const connection = call.caller.peer;
    // A client replaces a stream whose token has expired, but it takes the denial of one operation as final.
    let expiry: Failure | undefined;
    const ports = this.#portsFor(session, (error) => (expiry = error));
    const stream = new PipelineStream(duplexOf(raw, account, reading), ports);
    const denied = (error: Failure): void => {
      // The status also applies to the operations in flight.
      reject({ ...error, outcome: 'unknown' });
    };
    const unsubscribe = session.whenDenied(call, { type: 'pipeline' }, denied, () => {
      stream.failDenied((operation) => {
        const error = session.check(operation);
        // The token has expired since the stream's check, and the next check ends the stream.
        return error?.reason === 'UNAUTHENTICATED' ? undefined : error;
      });
    });
    whenDismissed(call, (error) => {
      stream.failDenied(() => error);
      stream.finish();
    });
    const drop = (): void => {
      unsubscribe();
      stream.drop();
      this.#streams.delete(stream);
    };
    const reject = (problem: Failure): void => {
      drop();
      call.fail(problem);
    };
    this.#streams.add(stream);
    const receive = (bytes: Buffer): void => {
      account?.requestTaken();
      // Once the stream has been ended, messages that were already buffered must not start operations.
      if (!this.#streams.has(stream)) return;
      try {
        const problem = stream.receive(bytes);
        if (problem !== undefined) reject(problem);
        else if (expiry !== undefined) denied(expiry);
      } catch (error) {
        if (error instanceof UnreadablePipeline) {
          reject(failure('INVALID_REQUEST', error.message));
          return;
        }
        this.#admission.report(error);
        reject(UNEXPECTED);
      }
    };
    raw.on('data', (bytes: Buffer) => {
      reading.deferred = !this.#admission.intake.submit(connection, bytes.length, () => {
        receive(bytes);
        if (!reading.deferred) return;
        reading.deferred = false;
        if (reading.ended) stream.finish();
        else if (!reading.windowFull) raw.resume();
      });
      // Later messages of this stream must not overtake it.
      if (reading.deferred) raw.pause();
    });
    raw.on('drain', () => {
      stream.drained();
    });
    raw.on('end', () => {
      reading.ended = true;
      if (!reading.deferred) stream.finish();
    });
    call.onClose(drop);
    raw.on('close', drop);
    raw.on('error', () => undefined);
    if (this.#closing) stream.finish();
  }

  #portsFor(session: Session, expired: (error: Failure) => void): StreamPorts {
    return {
      clock: this.#admission.clock,
      scheduler: this.#admission.scheduler,
      meter: this.#admission.meter,
      isWaiting: (request) => session.isWaiting(request),
      parse: ({ request, problem }) => {
        if (request === undefined || problem !== undefined)
          return failure(
            'INVALID_REQUEST',
            problem ?? 'operation must be exactly one of acquire, renew, release and withdraw',
          );
        const call = session.admit(request) as PipelineCall | Failure;
        if ('reason' in call && call.reason === 'UNAUTHENTICATED') expired(call);
        return call;
      },
      open: (call, timeoutMs, receiver) => session.open(call, timeoutMs, receiver),
      outcomeOf: (call, header, result) => {
        this.#header = header;
        return session.resultFor(call, result) as OperationOutcome;
      },
      cancel: (id) => {
        session.cancel(id);
      },
      header: () => this.#header ?? session.defaultHeader(),
      headerFor: (header) => session.headerFor(header),
      requestPoll: (stream) => {
        this.#polled.add(stream);
        this.#requestPoll();
      },
    };
  }

  #requestPoll(): void {
    if (this.#pollScheduled) return;
    this.#pollScheduled = true;
    this.#admission.clock.after(POLL_MS, () => {
      this.#pollScheduled = false;
      this.#poll();
    });
  }

  #poll(): void {
    for (const stream of this.#polled) {
      if (!stream.idle) stream.poll();
      if (stream.idle) this.#polled.delete(stream);
    }
    if (this.#polled.size > 0) this.#requestPoll();
  }
}

function duplexOf(raw: Messages, account: CallAccount | undefined, reading: Reading): PipelineDuplex {
  return {
    write: (bytes) => raw.write(bytes, () => account?.responseSent(bytes.length)),
    queued: (bytes) => account?.responseQueued(bytes),
    pause: () => {
      reading.windowFull = true;
      raw.pause();
    },
    resume: () => {
      reading.windowFull = false;
      if (!reading.deferred) raw.resume();
    },
    end: () => raw.end(),
  };
}
