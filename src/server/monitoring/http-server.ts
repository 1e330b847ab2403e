/** The HTTP port for supervisors, load balancers and Prometheus. It is read-only, so it uses plain HTTP. */
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { parseAddress } from '../../base/address.js';
import type { ConnectionPool } from '../connection-pool.js';

/** A client may send requests without reading the responses, and each of them would keep a page in memory. */
const MAX_OPEN_REQUESTS = 16;
/** A connection is closed after this long without traffic. */
const IDLE_MS = 10_000;

/** The response to a GET request. */
export interface Page {
  readonly status: number;
  readonly body: string;
  /** Defaults to plain text. */
  readonly contentType?: string;
}

/** The page handlers by path. A handler that throws produces status 500. */
export type Pages = ReadonlyMap<string, () => Page | Promise<Page>>;

/** The server of the HTTP port. */
export interface HttpServer {
  /** Binds the port. Rejects with an error that names the address. */
  listen(): Promise<void>;
  /** Releases the port and closes every connection. Safe to call if the server is not listening. */
  close(): Promise<void>;
}

/** Creates a server for `pages` at `address` (`host:port`). `report` receives the errors that occur after binding. */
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
  if (page === undefined) return { status: 404, body: `not found; the paths are ${[...pages.keys()].join(', ')}\n` };
  if (request.method !== 'GET' && request.method !== 'HEAD') return { status: 405, body: 'use GET or HEAD\n' };
  try {
    return await page();
  } catch (error) {
    report(error);
    return { status: 500, body: "internal error; see the node's log\n" };
  }
}

function cannotListen(address: string, error: unknown): Error {
  const what = String(error).includes('EADDRINUSE')
    ? 'is in use; stop the process that uses it, or change httpAddress (none disables the port)'
    : `cannot be bound: ${String(error)}`;
  return new Error(`HTTP listener: ${address} ${what}`, { cause: error });
}
