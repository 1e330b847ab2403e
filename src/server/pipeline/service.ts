/** Implements `LeaseService.Pipeline`: connects each gRPC stream to a {@link PipelineStream}. */
import { randomUUID } from 'node:crypto';
import type { ServerDuplexStream } from '@grpc/grpc-js';
import type { Header } from '../../base/api.js';
import { violation } from '../../base/assert.js';
import { failure, type Failure } from '../../base/errors.js';
import type { RequestId } from '../../base/ids.js';
import type { CallResult } from '../../replica/types.js';
import type { PipelineCall } from '../../wire/public/pipeline-messages.js';
import type { PipelineOperation } from '../../wire/public/pipeline-scan.js';
import { UnreadablePipeline } from '../../wire/public/read-operations.js';
import { parseRequest } from '../../wire/public/request-parse.js';
import type { OperationOutcome } from '../../wire/public/response-batch.js';
import type { Identity } from '../access/identity.js';
import type { Intake } from '../admission/intake.js';
import { StreamScheduler } from '../admission/scheduler.js';
import { defaultHeader, type HandlerContext, notFormed } from '../admission/unary.js';
import { bulkOverload } from '../bulk.js';
import { callStatusOf, UNEXPECTED } from '../grpc/errors.js';
import type { CallAccount, CallAccounts } from '../grpc/http2.js';
import { type PipelineDuplex, PipelineStream, type StreamPorts } from './stream.js';

/** The interval at which pending operations are polled. It is about the time that an entry takes to be applied. */
const POLL_MS = 2;

type RawStream = ServerDuplexStream<Buffer, Buffer>;

/** The reasons why a stream is not being read. */
interface Reading {
  windowFull: boolean;
  /** The stream's last message is waiting in the {@link Intake}. */
  deferred: boolean;
  ended: boolean;
}

/** The pipeline streams of a node. */
export class Pipelines {
  readonly #context: HandlerContext;
  readonly #accounts: CallAccounts;
  readonly #intake: Intake;
  readonly #report: (error: unknown) => void;
  readonly #scheduler = new StreamScheduler();
  readonly #streams = new Set<PipelineStream>();
  /** The header of the latest response. It is reused for results that do not come from the replica. */
  #header: Header;
  #timer: NodeJS.Timeout | undefined;
  #closing = false;

  /** `report` receives unexpected errors. */
  constructor(context: HandlerContext, accounts: CallAccounts, intake: Intake, report: (error: unknown) => void) {
    this.#intake = intake;
    this.#accounts = accounts;
    this.#context = context;
    this.#report = report;
    this.#header = defaultHeader(context);
  }

  /** The gRPC handler of the method. It never throws. */
  readonly handler = (raw: RawStream): void => {
    const { access } = this.#context;
    const identity = access.identify(raw);
    const denial = access.check(identity, { type: 'pipeline' });
    if (denial !== undefined) {
      raw.emit('error', callStatusOf(denial));
      return;
    }
    const account = this.#accounts.of(raw)?.bidirectional();
    const reading: Reading = { windowFull: false, deferred: false, ended: false };
    const connection = raw.getPeer();
    const stream = new PipelineStream(duplexOf(raw, account, reading), this.#portsFor(identity, account));
    const unsubscribe = access.onChange(() => {
      const ended = access.check(identity, { type: 'pipeline' });
      if (ended === undefined) stream.failDenied((call) => access.check(identity, call));
      // The status also applies to the operations in flight.
      else reject({ ...ended, outcome: 'unknown' });
    });
    const drop = (): void => {
      unsubscribe();
      stream.drop();
      this.#streams.delete(stream);
    };
    const reject = (problem: Failure): void => {
      drop();
      raw.emit('error', callStatusOf(problem));
    };
    this.#streams.add(stream);
    const receive = (bytes: Buffer): void => {
      account?.requestTaken();
      // Once the stream has been ended, messages that were already buffered must not start operations.
      if (!this.#streams.has(stream)) return;
      try {
        const problem = stream.receive(bytes);
        if (problem !== undefined) reject(problem);
      } catch (error) {
        if (error instanceof UnreadablePipeline) {
          reject(failure('INVALID_REQUEST', error.message));
          return;
        }
        this.#report(error);
        reject(UNEXPECTED);
      }
    };
    raw.on('data', (bytes: Buffer) => {
      reading.deferred = !this.#intake.submit(connection, bytes.length, () => {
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
    // Emitted when the client or the connection ends the stream, or when our own end did not reach the client.
    raw.on('cancelled', drop);
    raw.on('close', drop);
    raw.on('error', () => undefined);
    if (this.#closing) stream.finish();
  };

  /** Called at shutdown. Each stream ends after its last result. */
  close(): void {
    this.#closing = true;
    for (const stream of this.#streams) stream.finish();
  }

  #portsFor(identity: Identity, account: CallAccount | undefined): StreamPorts {
    const { access, calls, isWaiting, meter } = this.#context;
    const { principal } = identity;
    return {
      scheduler: this.#scheduler,
      isWaiting,
      meter,
      parse: (operation) => {
        const call = this.#parse(operation);
        return 'reason' in call ? call : (access.check(identity, call) ?? call);
      },
      open: (call, timeoutMs, receiver) =>
        calls.attached ? calls.open(principal, timeoutMs, call, receiver) : notFormed(this.#context),
      outcomeOf: (call, header, result) => {
        // This runs inside the replica's step. A response of the wrong type is a bug and ends the node.
        this.#header = header;
        const outcome = outcomeOf(call.type, result);
        const overload = outcome.type === 'answer' ? bulkOverload(outcome.answer, account) : undefined;
        return overload === undefined ? outcome : { type: 'failure', failure: overload };
      },
      cancel: (id) => {
        calls.cancel(id);
      },
      header: () => this.#header,
      requestPoll: () => {
        this.#timer ??= setInterval(() => {
          this.#poll();
        }, POLL_MS).unref();
      },
    };
  }

  #parse({ request, problem }: PipelineOperation): PipelineCall | Failure {
    if (problem !== undefined) return failure('INVALID_REQUEST', problem);
    if (request === undefined) {
      const text = 'operation must be exactly one of acquire, renew, release and withdraw';
      return failure('INVALID_REQUEST', text);
    }
    const parsed = parseRequest(request, this.#context.limits);
    if ('problems' in parsed) return failure('INVALID_REQUEST', parsed.problems.join('; '));
    const { ok } = parsed;
    if (ok.type !== request.type) throw violation`a request of type ${request.type} was parsed as ${ok.type}`;
    if (ok.type !== 'acquire' || ok.requestId !== undefined) return ok as PipelineCall;
    return { ...ok, requestId: randomUUID() as RequestId };
  }

  #poll(): void {
    let idle = true;
    for (const stream of this.#streams) {
      if (stream.idle) continue;
      stream.poll();
      idle &&= stream.idle;
    }
    if (!idle) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }
}

function duplexOf(raw: RawStream, account: CallAccount | undefined, reading: Reading): PipelineDuplex {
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

function outcomeOf(type: string, result: CallResult): OperationOutcome {
  switch (result.type) {
    case 'answer': {
      const { answer } = result;
      if (answer.type !== type) throw violation`expected a response to ${type}, got ${answer.type}`;
      return result as OperationOutcome;
    }
    case 'failure':
      return result;
    case 'notLeader':
      // Routing handles this result between nodes, so it should never reach a client.
      return { type: 'failure', failure: failure('INTERNAL', 'the response came from a node that is not the leader') };
  }
}
