/**
 * Presents the calls of the Connect protocol to the admission layer. In a stream, each message has an envelope: one byte
 * of flags and a 32-bit length. A plain JSON request gets one line for each message instead.
 */
import type { CallAccount } from '../admission/account.js';
import { type Rejection, type StreamCall, type UnaryCall, UNEXPECTED } from '../admission/call.js';
import { type CallError, CANCELLED } from '../admission/meter.js';
import { endOfStream } from './errors.js';
import type { Exchange } from './exchange.js';

/** The size of an envelope without its message. */
export const ENVELOPE_BYTES = 5;
/** The flag of the last envelope, which carries the status as JSON. */
const END_OF_STREAM = 2;
const COMPRESSED = 1;
/** The content type of a stream of lines. */
export const JSON_LINES = 'application/x-ndjson';

/** Returns the message in a body that has exactly one envelope, and otherwise undefined. */
export function openEnvelope(
  body: Buffer,
  mayBeCompressed: boolean,
): { message: Buffer; compressed: boolean } | undefined {
  if (body.length < ENVELOPE_BYTES || body.readUInt32BE(1) !== body.length - ENVELOPE_BYTES) return undefined;
  const compressed = mayBeCompressed && body[0] === COMPRESSED;
  return compressed || body[0] === 0 ? { message: body.subarray(ENVELOPE_BYTES), compressed } : undefined;
}

/** The deadline of a call, and the form of its responses. */
export interface CallOptions {
  /** In Unix milliseconds, or Infinity for none. */
  readonly deadline: number;
  readonly contentType: string;
  readonly encode: (response: unknown) => Buffer;
  /** Receives unexpected errors. */
  readonly report: (error: unknown) => void;
}

/** A call of the API port, with one response or a stream. */
export class ApiCall {
  readonly exchange: Exchange;
  readonly caller: Exchange;
  readonly account: CallAccount;
  readonly deadline: number;
  protected readonly options: CallOptions;

  constructor(exchange: Exchange, options: CallOptions) {
    this.exchange = exchange;
    this.caller = exchange;
    this.account = exchange.account;
    this.deadline = options.deadline;
    this.options = options;
  }

  get closed(): boolean {
    return this.exchange.closed;
  }

  onClose(listener: () => void): void {
    this.exchange.onClose(listener);
  }

  /** See {@link Exchange.fail}. */
  fail(error: Rejection, httpStatus?: number): void {
    this.exchange.fail(error, httpStatus);
  }

  /** Runs `work` unless the call has ended. An exception is reported, and fails the call as INTERNAL. */
  whileOpen(work: () => void): void {
    try {
      if (!this.ended) work();
    } catch (error) {
      this.options.report(error);
      this.fail(UNEXPECTED);
    }
  }

  protected get ended(): boolean {
    return this.closed || this.exchange.response.writableEnded;
  }
}

/** A Connect call with one response. */
export class ApiUnaryCall extends ApiCall implements UnaryCall {
  get repeatsPolls(): boolean {
    return /[?&]wait=true(?:&|$)/.test(this.exchange.request.url ?? '');
  }

  respond(response: unknown): void {
    this.exchange.send(200, { 'content-type': this.options.contentType }, this.options.encode(response));
  }
}

/** A Connect call with a stream of responses. */
export class ApiStreamCall extends ApiCall implements StreamCall {
  #error: CallError | undefined;

  get ending(): CallError | undefined {
    return this.#error ?? (this.exchange.response.writableEnded ? undefined : CANCELLED);
  }

  send(response: unknown, sent: () => void): void {
    // This runs inside the replica's step, where an exception would end the node.
    this.whileOpen(() => {
      this.exchange.write(this.#frame(0, this.options.encode(response)), sent);
    });
  }

  end(): void {
    this.#finish({});
  }

  override fail(error: Rejection, httpStatus?: number): void {
    if ('reason' in error) this.#error ??= error;
    if (this.#lines && !this.exchange.response.headersSent) {
      super.fail(error, httpStatus);
      return;
    }
    this.#finish(endOfStream(this.exchange.errorOf(error)));
  }

  #finish(status: object): void {
    if (!this.ended) this.exchange.response.end(this.#frame(END_OF_STREAM, Buffer.from(JSON.stringify(status))));
  }

  get #lines(): boolean {
    return this.options.contentType === JSON_LINES;
  }

  /** Frames a message. The first one begins the response. */
  #frame(flags: number, message: Buffer): Buffer {
    const { response } = this.exchange;
    // The second header keeps nginx from holding the messages back.
    if (!response.headersSent)
      response.writeHead(200, { 'content-type': this.options.contentType, 'x-accel-buffering': 'no' });
    if (this.#lines) return Buffer.concat([message, Buffer.from('\n')]);
    const prefix = Buffer.alloc(ENVELOPE_BYTES, flags);
    prefix.writeUInt32BE(message.length, 1);
    return Buffer.concat([prefix, message]);
  }
}
