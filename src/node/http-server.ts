/** The HTTP port, for supervisors, load balancers and Prometheus. Plain HTTP: nothing can be changed through it. */
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { parseAddress } from '../base/address.js';
import type { ConnectionPool } from '../base/connection-pool.js';

/** A client may send requests without reading the responses, and each of them would keep a page in memory. */
const MAX_OPEN_REQUESTS = 16;
/** A connection on which nothing moves for so long is closed. */
const IDLE_MS = 10_000;

/** The answer to a GET. */
export interface Page {
  readonly status: number;
  readonly body: string;
  /** Plain text when there is none. */
  readonly contentType?: string;
}

/** What is served, by path. A page that throws is answered with 500. */
export type Pages = ReadonlyMap<string, () => Page | Promise<Page>>;

/** See the head of the file. */
export interface HttpServer {
  /** Binds; rejects with the address in the message when that cannot be. */
  listen(): Promise<void>;
  /** Gives the port back and ends every connection; harmless when it does not listen. */
  close(): Promise<void>;
}

/** A server of `pages` for `address` (`host:port`). `report` is told of what goes wrong once it listens. */
export function createHttpServer(
  address: string,
  pool: ConnectionPool,
  pages: Pages,
  report: (error: unknown) => void,
): HttpServer {
  const server = createServer((request, response) => {
    const { socket } = request;
    pool.callOpened(socket);
    response.once('close', () => {
      pool.callClosed(socket);
    });
    if (pool.openCalls(socket) > MAX_OPEN_REQUESTS) pool.shed(socket);
    if (socket.destroyed) return;
    pageFor(request, pages, report).then(({ status, body, contentType = 'text/plain; charset=utf-8' }) => {
      response.writeHead(status, { 'content-type': contentType, 'cache-control': 'no-store', allow: 'GET, HEAD' });
      response.end(body);
    }, report);
  });
  server.on('connection', (socket: Socket) => pool.admit(socket));
  server.timeout = IDLE_MS;
  return {
    listen: async () => {
      try {
        await once(server.listen({ ...parseAddress(address) }), 'listening');
      } catch (error) {
        throw cannotListen(address, error);
      }
      server.on('error', report);
    },
    close: async () => {
      const closed = once(server.close(), 'close');
      server.closeAllConnections();
      await closed;
    },
  };
}

async function pageFor(request: IncomingMessage, pages: Pages, report: (error: unknown) => void): Promise<Page> {
  const [path = ''] = (request.url ?? '').split('?');
  const page = pages.get(path);
  if (page === undefined) return { status: 404, body: `not found; there are ${[...pages.keys()].join(', ')}\n` };
  if (request.method !== 'GET' && request.method !== 'HEAD') return { status: 405, body: 'only GET and HEAD\n' };
  try {
    return await page();
  } catch (error) {
    report(error);
    return { status: 500, body: 'failed; the log of the node says why\n' };
  }
}

function cannotListen(address: string, error: unknown): Error {
  const what = String(error).includes('EADDRINUSE')
    ? 'is in use; stop the process that has it, or change httpAddress (none turns the port off)'
    : `cannot be listened on: ${String(error)}`;
  return new Error(`HTTP listener: ${address} ${what}`, { cause: error });
}
