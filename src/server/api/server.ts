/** The API port: RPCs over the Connect protocol, and the dashboard's pages. It speaks HTTP/1.1. */
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { status } from '@grpc/grpc-js';
import type { ConnectionPool } from '../../base/connection-pool.js';
import { failure } from '../../base/errors.js';
import type { Gate } from '../access/gate.js';
import type { Backlog } from '../admission/backlog.js';
import type { ServedMethod } from '../admission/meter.js';
import { callStatusOf, UNEXPECTED } from '../grpc/errors.js';
import { isServing } from '../health.js';
import { Listener, type ListenerOptions } from '../listener.js';
import { type ApiConnection, Exchange } from './exchange.js';
import { hostProblem, originProblem } from './origin.js';
import { type ApiPage, healthPage, servePage } from './pages.js';
import { Rpc, type RpcContext } from './rpc.js';
import { closeVanished } from './vanished.js';

/** A connection without a running call is closed after this many milliseconds without traffic. */
const IDLE_MS = 30_000;
/** The interval of the checks for clients that vanished without closing their connections. */
const VANISHED_CHECK_MS = 10_000;
/** A client may send requests without reading the responses, and each of them would keep a response in memory. */
const MAX_OPEN_REQUESTS = 16;

/** The settings of the API port. */
export interface ApiOptions {
  /** The `host:port` to listen on. */
  readonly address: string;
  /** The host names that requests may use, in lower case. `*.example` matches every name under `example`. */
  readonly hosts: readonly string[];
  /** The pages by path. */
  readonly pages: ReadonlyMap<string, ApiPage>;
}

/** The parts that the API port shares with the gRPC port, so that their limits apply to the sum of both. */
export interface SharedParts extends RpcContext, Pick<ListenerOptions, 'acceptor'> {
  readonly methods: readonly ServedMethod[];
  readonly pool: ConnectionPool;
  readonly backlog: Backlog;
  readonly access: Gate;
}

interface OpenConnection extends ApiConnection {
  readonly exchanges: Set<Exchange>;
}

/** The server of the API port. */
export class ApiServer {
  readonly #options: ApiOptions;
  readonly #shared: SharedParts;
  readonly #rpcs: ReadonlyMap<string, Rpc>;
  readonly #pages: ApiOptions['pages'];
  readonly #vanishedCheck: NodeJS.Timeout;
  readonly #listener: Listener;
  readonly #connections = new Map<Socket, OpenConnection>();
  #closing = false;

  constructor(options: ApiOptions, shared: SharedParts) {
    this.#options = options;
    this.#shared = shared;
    this.#rpcs = new Map(shared.methods.map((method) => [method.definition.path, new Rpc(method, shared)]));
    this.#pages = new Map(options.pages).set(
      '/health',
      healthPage(() => isServing(shared.methods)),
    );
    const http = createServer({ keepAliveTimeout: IDLE_MS }, (request, response) => {
      this.#open(request, response);
    });
    http.timeout = IDLE_MS;
    const { pool, acceptor, report } = shared;
    const connected = (socket: Socket, tcp: Socket): void => {
      this.#track(socket, tcp);
      http.emit('connection', socket);
    };
    this.#listener = new Listener({ port: 'API', pool, acceptor, connected, report });
    this.#vanishedCheck = setInterval(() => {
      const sending = [...this.#connections.values()].filter(({ exchanges }) =>
        [...exchanges].some(({ response }) => response.headersSent),
      );
      closeVanished(sending.map(({ tcp }) => tcp)).catch(report);
    }, VANISHED_CHECK_MS).unref();
  }

  /** Binds and resolves with the port. Rejects with an error that names the address. */
  listen(): Promise<number> {
    return this.#listener.listen(this.#options.address);
  }

  /** Stops accepting connections, gives open calls `graceMs` to finish, then ends them. */
  close(graceMs: number): Promise<void> {
    clearInterval(this.#vanishedCheck);
    return this.#listener.close(graceMs, () => {
      this.#closing = true;
      for (const [socket, { exchanges }] of this.#connections) if (exchanges.size === 0) socket.destroySoon();
    });
  }

  #track(socket: Socket, tcp: Socket): void {
    const { pool, backlog } = this.#shared;
    // A waiting Acquire sends nothing, so only keepalive notices that its client has vanished.
    tcp.setKeepAlive(true, VANISHED_CHECK_MS);
    const holding = backlog.open(() => {
      pool.shed(tcp);
    });
    const exchanges = new Set<Exchange>();
    const peer = `${tcp.remoteAddress ?? 'unknown'}:${tcp.remotePort ?? 0}`;
    this.#connections.set(socket, { tcp, peer, pool, backlog, holding, exchanges });
    tcp.once('close', () => {
      this.#connections.delete(socket);
      // Node.js emits no event for a pipelined response that never got its turn.
      for (const exchange of exchanges) exchange.close();
      backlog.forget(holding);
    });
  }

  #open(request: IncomingMessage, response: ServerResponse): void {
    const { socket } = request;
    const connection = this.#connections.get(socket);
    if (connection === undefined || connection.tcp.destroyed) return;
    const { exchanges, pool, tcp } = connection;
    if (exchanges.size >= MAX_OPEN_REQUESTS) {
      pool.shed(tcp);
      return;
    }
    const exchange = new Exchange(request, response, connection);
    exchanges.add(exchange);
    response.once('close', () => {
      exchanges.delete(exchange);
      exchange.close();
      if (this.#closing && exchanges.size === 0) socket.destroySoon();
    });
    response.setHeader('cache-control', 'no-store').setHeader('x-content-type-options', 'nosniff');
    try {
      this.#route(exchange);
    } catch (error) {
      this.#shared.report(error);
      exchange.fail(callStatusOf(UNEXPECTED));
    }
  }

  #route(exchange: Exchange): void {
    const { request, response } = exchange;
    const [path = ''] = (request.url ?? '').split('?');
    const page = this.#pages.get(path);
    const target = this.#rpcs.get(path) ?? page;
    const { hosts } = this.#options;
    // The dashboard's scripts must load behind any proxy, so that they can show why its calls are rejected.
    const problem =
      hostProblem(request, hosts) ?? (page?.restricted === false ? undefined : originProblem(request, hosts));
    if (problem !== undefined) {
      exchange.fail(callStatusOf(failure('PERMISSION_DENIED', problem)));
      return;
    }
    if (target === undefined) {
      const details = `${JSON.stringify(path)} is not served here; the methods are ${[...this.#rpcs.keys()].join(', ')}`;
      exchange.fail({ ...callStatusOf(failure('INVALID_REQUEST', details)), code: status.UNIMPLEMENTED }, 404);
      return;
    }
    const allowed = target instanceof Rpc ? ['POST'] : ['GET', 'HEAD'];
    if (!allowed.includes(request.method ?? '')) {
      response.setHeader('allow', allowed.join(', '));
      exchange.reject(405, `${path} needs the HTTP method ${allowed.join(' or ')}, not ${request.method ?? 'none'}`);
    } else if (target instanceof Rpc) target.serve(exchange);
    else servePage(exchange, target, this.#shared.access, this.#shared.report).catch(this.#shared.report);
  }
}
