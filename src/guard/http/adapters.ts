/** Thin adapters: Node's `http`, Express 5, Fastify 5. */
import type { FencedLease } from '../core/types.js';
import type { IncomingFields } from './headers.js';
import { type Adapter, createFencing, type HttpFencing, type HttpFencingOptions } from './server.js';

/** The part of a request that the middleware reads. Requests of Node's `http`, Express and Fastify implement it. */
export interface HttpRequest {
  /** The request headers, with lower-case names. */
  readonly headers: IncomingFields;
}

/** The part of Node's `ServerResponse` that the middleware uses. An Express response also implements it. */
export interface HttpResponse {
  /** The HTTP status of the response. */
  statusCode: number;
  /** Sets a response header. */
  setHeader(name: string, value: string): unknown;
  /** Sends the response with this body. */
  end(body: string): unknown;
}

/** The part of a Fastify reply that the middleware uses. */
export interface FastifyResponse {
  /** Sets the status. */
  code(status: number): unknown;
  /** Sets a header field. */
  header(name: string, value: string): unknown;
  /** Sends the response with this body. */
  send(body: string): unknown;
}

/** Fencing helpers for a handler of Node's `http`. `Q` is the request type and `A` the response type. */
export interface NodeFencing<Q, A> extends HttpFencing<Q, A> {
  /**
   * Checks the request and resolves to its leases. Call this first in the handler. Resolves to undefined if the request
   * was rejected; the error response has then been sent, and the handler must return. Rejects without sending a
   * response if `domains` or the guard's `fence` throws.
   */
  admit(request: Q, response: A): Promise<readonly FencedLease[] | undefined>;
}

/** Fencing helpers for Express handlers. `Q` is the request type and `A` the response type. */
export interface ExpressFencing<Q, A> extends HttpFencing<Q, A> {
  /**
   * Middleware that checks the request's leases and sends an error response if it rejects them. Install it before the
   * handler and after any middleware that replays responses by idempotency key. Errors are passed to `next`.
   */
  readonly admit: (request: Q, response: A, next: (error?: unknown) => void) => void;
}

/** Fencing helpers for Fastify handlers. `Q` is the request type and `A` the reply type. */
export interface FastifyFencing<Q, A> extends HttpFencing<Q, A> {
  /**
   * A hook that checks the request's leases. Register it as `onRequest`, which runs before the body is read, or as any
   * later hook up to `preHandler`. If the request is rejected, the hook sends the error response and resolves to the
   * reply. The promise rejects if `domains` or the guard's `fence` throws.
   */
  readonly admit: (request: Q, reply: A) => Promise<A | undefined>;
}

const NODE: Adapter<HttpRequest, HttpResponse> = {
  headers: ({ headers }) => headers,
  setHeader(response, name, value) {
    response.setHeader(name, value);
  },
  send(response, { status, headers, body }) {
    response.statusCode = status;
    for (const [name, value] of Object.entries(headers)) response.setHeader(name, value);
    response.end(body);
  },
};

const FASTIFY: Adapter<HttpRequest, FastifyResponse> = {
  headers: ({ headers }) => headers,
  setHeader(reply, name, value) {
    reply.header(name, value);
  },
  send(reply, { status, headers, body }) {
    reply.code(status);
    for (const [name, value] of Object.entries(headers)) reply.header(name, value);
    reply.send(body);
  },
};

/** Creates fencing helpers for a server of Node's `http`, `https` or `http2` (compatibility API). */
export function nodeFencing<Q extends HttpRequest = HttpRequest, A extends HttpResponse = HttpResponse>(
  options: HttpFencingOptions<Q>,
): NodeFencing<Q, A> {
  return createFencing<Q, A>(NODE, options);
}

/** Creates fencing helpers for Express 5, or for any server with the same middleware signature. */
export function expressFencing<Q extends HttpRequest = HttpRequest, A extends HttpResponse = HttpResponse>(
  options: HttpFencingOptions<Q>,
): ExpressFencing<Q, A> {
  const fencing = createFencing<Q, A>(NODE, options);
  return {
    ...fencing,
    admit(request, response, next) {
      fencing.admit(request, response).then((leases) => {
        if (leases !== undefined) next();
      }, next);
    },
  };
}

/** Creates fencing helpers for Fastify 5. */
export function fastifyFencing<Q extends HttpRequest = HttpRequest, A extends FastifyResponse = FastifyResponse>(
  options: HttpFencingOptions<Q>,
): FastifyFencing<Q, A> {
  const fencing = createFencing<Q, A>(FASTIFY, options);
  return {
    ...fencing,
    admit: async (request, reply) => ((await fencing.admit(request, reply)) === undefined ? reply : undefined),
  };
}
