/** One guarded service on each supported web framework and on Node's own server. */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import express, { type Request, type Response } from 'express';
import { fastify, type FastifyReply, type FastifyRequest } from 'fastify';
import {
  type Applied,
  expressFencing,
  fastifyFencing,
  type FencedLease,
  type FenceReader,
  nodeFencing,
  type Outcome,
} from '../../../src/guard/http/index.js';

/** The framework-independent behaviour of a test service. */
export interface HttpService {
  /** The middleware's `domains` option, as a function of the request URL. */
  domains(url: URL): readonly string[];
  /** Handles an admitted request. */
  handle(url: URL, leases: readonly FencedLease[]): Promise<Outcome<unknown>>;
  /** The middleware's `guard` option, which enables early rejection. */
  readonly guard?: FenceReader;
  /** Returns the stored response for a duplicate request, or undefined for a new one. Runs before the fence check. */
  replay?(headers: Readonly<Record<string, unknown>>): string | undefined;
}

/** A running service. */
export interface Listening extends AsyncDisposable {
  readonly url: string;
}

/** A web framework that can host an {@link HttpService}. */
export interface HttpFramework {
  readonly name: string;
  readonly start: (service: HttpService) => Promise<Listening>;
}

/**
 * The frameworks, with `node:http` first. Each responds with the outcome's value, or with 500 if the handler throws.
 * With `?lose`, the server closes the connection after the work instead of responding.
 */
export const HTTP: readonly HttpFramework[] = [
  { name: 'node:http', start: startNode },
  { name: 'express', start: startExpress },
  { name: 'fastify', start: startFastify },
];

function urlOf(request: { readonly url?: string | undefined }): URL {
  return new URL(request.url ?? '', 'http://localhost');
}

/** Returns the response body for an applied outcome. */
export function textOf({ value }: Applied<unknown>): string {
  return typeof value === 'string' ? value : 'done';
}

async function startNode(service: HttpService): Promise<Listening> {
  const fencing = nodeFencing<IncomingMessage, ServerResponse>({
    ...service,
    domains: (request) => service.domains(urlOf(request)),
  });
  const serve = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const replayed = service.replay?.(request.headers);
    if (replayed !== undefined) {
      response.end(replayed);
      return;
    }
    const leases = await fencing.admit(request, response);
    if (leases === undefined) return;
    const outcome = await service.handle(urlOf(request), leases);
    if (urlOf(request).searchParams.has('lose')) request.socket.destroy();
    else if (fencing.applied(response, outcome)) response.end(textOf(outcome));
  };
  const server = createServer((request, response) => {
    serve(request, response).catch((error: unknown) => {
      response.writeHead(500).end(String(error));
    });
  });
  return listening(server);
}

async function startExpress(service: HttpService): Promise<Listening> {
  const fencing = expressFencing<Request, Response>({
    ...service,
    domains: (request) => service.domains(urlOf(request)),
  });
  const app = express();
  app.use((request, response, next) => {
    const replayed = service.replay?.(request.headers);
    if (replayed === undefined) next();
    else response.send(replayed);
  });
  app.post('{/*path}', fencing.admit, async (request: Request, response: Response) => {
    const outcome = await service.handle(urlOf(request), fencing.leases(request));
    if ('lose' in request.query) request.socket.destroy();
    else if (fencing.applied(response, outcome)) response.send(textOf(outcome));
  });
  // Express recognises an error handler by its four parameters.
  app.use((error: unknown, request: Request, response: Response, next: (error: unknown) => void) => {
    if (request.socket.destroyed) next(error);
    else response.status(500).send(String(error));
  });
  return listening(createServer(app));
}

async function startFastify(service: HttpService): Promise<Listening> {
  const fencing = fastifyFencing<FastifyRequest, FastifyReply>({
    ...service,
    domains: (request) => service.domains(urlOf(request)),
  });
  const app = fastify({ forceCloseConnections: true });
  app.addHook('onRequest', async (request, reply) => {
    const replayed = service.replay?.(request.headers);
    return replayed === undefined ? undefined : reply.send(replayed);
  });
  app.post('/*', { onRequest: fencing.admit }, async (request, reply) => {
    const outcome = await service.handle(urlOf(request), fencing.leases(request));
    if (urlOf(request).searchParams.has('lose')) {
      request.raw.socket.destroy();
      return reply;
    }
    return fencing.applied(reply, outcome) ? textOf(outcome) : reply;
  });
  const url = await app.listen({ host: '127.0.0.1', port: 0 });
  return { url, [Symbol.asyncDispose]: () => app.close() };
}

async function listening(server: Server): Promise<Listening> {
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    async [Symbol.asyncDispose]() {
      const closed = new Promise((done) => server.close(done));
      server.closeAllConnections();
      await closed;
    },
  };
}
