/** Reaches the HTTP/2 sessions and streams below a grpc-js server. */
import type { Http2Server, IncomingHttpHeaders, ServerHttp2Session, ServerHttp2Stream } from 'node:http2';
import type { Metadata, Server } from '@grpc/grpc-js';

/** Calls `started` with the session that `inject` starts on `server`. */
export function captureSession(
  server: Server,
  inject: () => void,
  started: (session: ServerHttp2Session) => void,
): void {
  const http2 = http2ServerOf(server);
  // Node.js creates the session before `inject` returns.
  http2.on('session', started);
  inject();
  http2.off('session', started);
}

/** grpc-js has no public API for its HTTP/2 server. package.json pins the minor version that has this field. */
function http2ServerOf(server: Server): Http2Server {
  const { http2Servers } = server as unknown as { readonly http2Servers?: ReadonlyMap<Http2Server, unknown> };
  const [http2] = http2Servers?.keys() ?? [];
  if (http2 === undefined) throw new Error('this version of @grpc/grpc-js does not expose its HTTP/2 server');
  return http2;
}

/** Calls `listener` before grpc-js sees a stream. A header that the listener sets becomes metadata of the call. */
export function beforeEachStream(
  session: ServerHttp2Session,
  listener: (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => void,
): void {
  session.prependListener('stream', listener);
}

/** Calls `listener` with each chunk that grpc-js is about to read. */
export function beforeEachRead(stream: ServerHttp2Stream, listener: (chunk: Buffer) => void): void {
  // Unlike `on`, this does not start the flow: grpc-js decides when to read.
  stream.prependListener('data', listener);
}

/** The only form of `write` that grpc-js calls. Each chunk is one message. */
type Write = (chunk: Buffer, done: (error?: Error | null) => void) => boolean;

/** Makes grpc-js write its responses through the function that `wrap` returns. */
export function wrapWrites(stream: ServerHttp2Stream, wrap: (write: Write) => Write): void {
  Object.assign(stream, { write: wrap(stream.write.bind(stream)) });
}

interface Status {
  readonly code: number;
  readonly details: string;
  readonly metadata: Metadata;
}

/** Ends a call with one request, which has not reached a handler. grpc-js treats the closed stream as cancelled. */
export function rejectStream(stream: ServerHttp2Stream, { code, details, metadata }: Status): void {
  // grpc-js calls the handler only at the end of the request, which it must therefore never see.
  stream.removeAllListeners('data').removeAllListeners('end');
  // While Node 26 is reading from a connection, it sends nothing, and the close would discard the queued response.
  setImmediate(() => {
    if (stream.destroyed || stream.closed) return;
    if (!stream.headersSent) {
      const status = { 'grpc-status': code, 'grpc-message': encodeURI(details), ...metadata.toHttp2Headers() };
      stream.respond({ ':status': 200, 'content-type': 'application/grpc+proto', ...status }, { endStream: true });
    }
    stream.close();
  });
}
