/**
 * Server streams. In the Connect protocol, each message has an envelope: one byte of flags and a 32-bit length. A plain
 * JSON request gets one line for each message instead.
 */
import { ApiCall } from './call.js';
import type { ErrorStatus } from './errors.js';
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

/** The form of a stream's messages. */
export interface StreamFormat {
  readonly contentType: string;
  readonly encode: (message: unknown) => Buffer;
  /** Receives an exception of `encode`. */
  readonly failed: (error: unknown) => void;
}

/** A call with a response stream. As in grpc-js, a handler fails it by emitting `error` with a status. */
export class ApiStream extends ApiCall {
  /** Whether the response has been ended. */
  writableEnded = false;
  readonly #format: StreamFormat;

  constructor(exchange: Exchange, deadline: number, format: StreamFormat) {
    super(exchange, deadline);
    this.#format = format;
    this.on('error', (status: ErrorStatus, httpStatus?: number) => {
      if (this.#lines && !exchange.response.headersSent) {
        this.writableEnded = true;
        exchange.fail(status, httpStatus);
        return;
      }
      const { body, headers } = exchange.errorOf(status);
      const metadata = Object.fromEntries(Object.entries(headers).map(([key, value]) => [key, [value]]));
      this.#finish({ error: body, metadata });
    });
  }

  override fail(status: ErrorStatus, httpStatus?: number): void {
    this.emit('error', status, httpStatus);
  }

  /** Sends a message, and calls `sent` once it has left this process. A message after the end is dropped. */
  write(message: unknown, sent: (error?: Error | null) => void): void {
    if (this.writableEnded || this.cancelled) return;
    // This runs inside the replica's step, where an exception would end the node.
    try {
      this.exchange.write(this.#frame(0, this.#format.encode(message)), sent);
    } catch (error) {
      this.#format.failed(error);
    }
  }

  /** Ends the stream without an error. */
  end(): void {
    this.#finish({});
  }

  #finish(status: object): void {
    if (this.writableEnded || this.cancelled) return;
    this.writableEnded = true;
    this.exchange.response.end(this.#frame(END_OF_STREAM, Buffer.from(JSON.stringify(status))));
  }

  get #lines(): boolean {
    return this.#format.contentType === JSON_LINES;
  }

  /** Frames a message. The first one begins the response. */
  #frame(flags: number, message: Buffer): Buffer {
    const { response } = this.exchange;
    // The second header keeps nginx from holding the messages back.
    if (!response.headersSent)
      response.writeHead(200, { 'content-type': this.#format.contentType, 'x-accel-buffering': 'no' });
    if (this.#lines) return Buffer.concat([message, Buffer.from('\n')]);
    const prefix = Buffer.alloc(ENVELOPE_BYTES, flags);
    prefix.writeUInt32BE(message.length, 1);
    return Buffer.concat([prefix, message]);
  }
}
