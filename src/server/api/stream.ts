/** Server streams of the Connect protocol. Each message has an envelope: one byte of flags and a 32-bit length. */
import { ApiCall } from './call.js';
import { connectError, type ErrorStatus } from './errors.js';
import type { Exchange } from './exchange.js';

/** The size of an envelope without its message. */
export const ENVELOPE_BYTES = 5;
/** The flag of the last envelope, which carries the status as JSON. */
const END_OF_STREAM = 2;

/** Returns the message in a body that has exactly one uncompressed envelope, and otherwise undefined. */
export function openEnvelope(body: Buffer): Buffer | undefined {
  const valid = body.length >= ENVELOPE_BYTES && body[0] === 0 && body.readUInt32BE(1) === body.length - ENVELOPE_BYTES;
  return valid ? body.subarray(ENVELOPE_BYTES) : undefined;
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
  /** Whether the last envelope has been written. */
  writableEnded = false;
  readonly #format: StreamFormat;

  /** Sends the response headers. Every later error travels in the last envelope. */
  constructor(exchange: Exchange, deadline: number, format: StreamFormat) {
    super(exchange, deadline);
    this.#format = format;
    // The second header keeps nginx from holding the messages back.
    exchange.response.writeHead(200, { 'content-type': format.contentType, 'x-accel-buffering': 'no' }).flushHeaders();
    this.on('error', (status: ErrorStatus) => {
      const { body, headers } = connectError(status);
      const metadata = Object.fromEntries(Object.entries(headers).map(([key, value]) => [key, [value]]));
      this.#finish({ error: body, metadata });
    });
  }

  /** Sends a message, and calls `sent` once it has left this process. A message after the end is dropped. */
  write(message: unknown, sent: (error?: Error | null) => void): void {
    if (this.writableEnded || this.cancelled) return;
    // This runs inside the replica's step, where an exception would end the node.
    try {
      this.exchange.write(envelope(0, this.#format.encode(message)), sent);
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
    this.exchange.response.end(envelope(END_OF_STREAM, Buffer.from(JSON.stringify(status))));
  }
}

function envelope(flags: number, message: Buffer): Buffer {
  const prefix = Buffer.alloc(ENVELOPE_BYTES, flags);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}
