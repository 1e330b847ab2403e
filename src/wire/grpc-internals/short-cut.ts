/**
 * Carries the usual messages of a bidirectional call straight between its HTTP/2 stream and its handler. grpc-js passes each
 * message through a decoder, a promise and a second stream, which limits a leader if every client sends one
 * operation at a time. It still begins and ends the call, and handles all that is unusual.
 */
import type { ServerHttp2Stream } from 'node:http2';
import type { ServerDuplexStream } from '@grpc/grpc-js';

/** A gRPC message starts with a compression flag and a 32-bit length. */
export const PREFIX_BYTES = 5;

/** A call whose messages stay encoded. */
type Call = ServerDuplexStream<Buffer, Buffer>;
type Written = (error?: Error | null) => void;

/**
 * Must be called before the call has read or written anything. A chunk is one frame of HTTP/2, so it is far below the size
 * limit of a message.
 */
export function shortCutRequests(call: Call, stream: ServerHttp2Stream): void {
  const grpcListener = stream.listeners('data').at(-1) as (chunk: Buffer) => void;
  const listener = (chunk: Buffer): void => {
    if (call.readableFlowing === true && !stream.closed && isOnePlainMessage(chunk)) {
      call.emit('data', chunk.subarray(PREFIX_BYTES));
      return;
    }
    // From now on, grpc-js may hold a message or a part of one, which no later message may overtake.
    stream.off('data', listener).on('data', grpcListener);
    grpcListener(chunk);
  };
  stream.off('data', grpcListener).on('data', listener);
}

function isOnePlainMessage(chunk: Buffer): boolean {
  return chunk.length >= PREFIX_BYTES && chunk[0] === 0 && chunk.readUInt32BE(1) === chunk.length - PREFIX_BYTES;
}

/** A response takes the short cut only while nothing else waits, so the order and the backpressure stay those of grpc-js. */
export function shortCutResponses(call: Call, stream: ServerHttp2Stream): void {
  const grpcWrite = call.write.bind(call);
  const write = (message: Buffer, written: Written): boolean => {
    const isIdle = call.writable && call.writableLength === 0 && stream.writableLength === 0;
    if (!isIdle || !stream.headersSent || stream.closed) return grpcWrite(message, written);
    const framed = Buffer.allocUnsafe(PREFIX_BYTES + message.length);
    framed.writeUInt8(0, 0);
    framed.writeUInt32BE(message.length, 1);
    message.copy(framed, PREFIX_BYTES);
    stream.write(framed, written);
    return true;
  };
  Object.assign(call, { write });
}
