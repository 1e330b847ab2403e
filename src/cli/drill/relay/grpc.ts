/** Relays a worker's gRPC calls to one node. */
import {
  type ClientHttp2Session,
  connect,
  constants,
  createServer,
  type IncomingHttpHeaders,
  type ServerHttp2Stream,
} from 'node:http2';
import type { Server } from 'node:net';
import { type Listener, type Message, tapOf } from './tap.js';

/** A gRPC message starts with a compression flag and a 32-bit length. */
const PREFIX_BYTES = 5;

/** A `close` event follows every error. */
const ignore = (): void => undefined;

/** Each connection of the worker has its own to the node, and ends with it. */
export function grpcRelay(endpoint: string, listener: Listener): Server {
  return createServer().on('session', (worker) => {
    const node = connect(`http://${endpoint}`);
    const drop = (): void => {
      worker.destroy();
      node.destroy();
    };
    for (const session of [worker, node]) session.on('error', ignore).on('close', drop);
    worker.on('stream', (stream, headers) => {
      stream.on('error', ignore);
      if (node.closed || node.destroyed) drop();
      else forward(stream, headers, node, listener);
    });
  });
}

function forward(
  worker: ServerHttp2Stream,
  headers: IncomingHttpHeaders,
  node: ClientHttp2Session,
  listener: Listener,
): void {
  const tap = tapOf(headers[':path'] ?? '', listener);
  const call = node.request(headers, { endStream: false }).on('error', ignore);
  if (tap !== undefined) {
    worker.on('data', unframe(tap.request));
    call.on('data', unframe(tap.response));
  }
  const deliver = (send: () => void): void => {
    listener.deliver(() => {
      if (!worker.closed && !worker.destroyed) send();
    });
  };
  let trailers: IncomingHttpHeaders | undefined;
  worker.pipe(call);
  worker.on('wantTrailers', () => {
    worker.sendTrailers(trailers ?? {});
  });
  worker.on('close', () => {
    call.close(constants.NGHTTP2_CANCEL);
  });
  call.on('response', (response, flags) => {
    const endStream = (flags & constants.NGHTTP2_FLAG_END_STREAM) !== 0;
    deliver(() => {
      worker.respond(response, { endStream, waitForTrailers: !endStream });
    });
  });
  call.on('data', (chunk: Buffer) => {
    deliver(() => worker.write(chunk));
  });
  call.on('trailers', (received: IncomingHttpHeaders) => (trailers = received));
  call.on('end', () => {
    if (trailers !== undefined) deliver(() => worker.end());
  });
  call.on('close', () => {
    // The loss of the connection must not look like the reset of one call.
    if (node.destroyed) return;
    deliver(() => {
      if (!worker.writableEnded) worker.close(call.rstCode);
    });
  });
}

/** Returns a function that takes the successive chunks of a stream, and calls `take` for each whole message. */
export function unframe(take: (message: Message) => void): (chunk: Buffer) => void {
  let rest = Buffer.alloc(0);
  return (chunk) => {
    rest = Buffer.concat([rest, chunk]);
    while (rest.length >= PREFIX_BYTES) {
      const end = PREFIX_BYTES + rest.readUInt32BE(1);
      if (rest.length < end) return;
      take({ bytes: rest.subarray(PREFIX_BYTES, end), compressed: rest[0] === 1 });
      rest = rest.subarray(end);
    }
  };
}
