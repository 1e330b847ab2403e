/** The API port: RPCs over the Connect protocol, and the dashboard's pages. It speaks HTTP/1.1. */
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { failure } from '../../../base/errors.js';
import { NODE_HTTP_IDLE_MS } from '../../../base/protocol-times.js';
import type { Connection } from '../admission/account.js';
import type { Admission } from '../admission/admission.js';
import { type Method, UNEXPECTED } from '../admission/call.js';
import type { Port } from '../listener.js';
import { invalid, unimplemented } from './errors.js';
import { type ApiConnection, Exchange } from './exchange.js';
import { hostProblem, originProblem } from './origin.js';
import { type ApiPage, healthPage, OPENAPI_PAGE, servePage } from './pages.js';
import { Rpc } from './rpc.js';
import { closeVanished, VANISHED_CHECK_MS } from './vanished.js';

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

/** The server of the API port. */
export class ApiServer implements Port {
  readonly name = 'API';
  readonly protocol = 'http/1.1';
  readonly #options: ApiOptions;
  readonly #admission: Admission;
  readonly #rpcs = new Map<string, Rpc>();
  readonly #pages: ApiOptions['pages'];
  readonly #vanishedCheck: NodeJS.Timeout;
  readonly #connections = new Map<Socket, ApiConnection>();
  readonly #http = createServer({ keepAliveTimeout: NODE_HTTP_IDLE_MS });

  /** `serving` returns the node's health. */
  constructor(methods: readonly Method[], admission: Admission, options: ApiOptions, serving: () => boolean) {
    this.#options = options;
    this.#admission = admission;
    // An HTTP/1.1 request cannot stream both ways through a proxy.
    for (const method of methods)
      if (method.kind !== 'bidi') this.#rpcs.set(method.codec.path, new Rpc(method, admission));
    this.#pages = new Map(options.pages).set('/health', healthPage(serving)).set('/openapi.json', OPENAPI_PAGE);
    this.#http.on('request', this.#open.bind(this));
    this.#http.timeout = NODE_HTTP_IDLE_MS;
    this.#vanishedCheck = setInterval(() => {
      const sending = [...this.#connections.values()].filter(({ exchanges }) =>
        [...exchanges].some(({ response }) => response.headersSent),
      );
      closeVanished(sending.map(({ tcp }) => tcp)).catch(admission.report);
    }, VANISHED_CHECK_MS).unref();
  }

  drain(): void {
    clearInterval(this.#vanishedCheck);
    for (const [socket, connection] of this.#connections) closeWhenIdle(socket, connection);
  }

  accept(socket: Socket, connection: Connection): void {
    const { tcp } = connection;
    // A waiting Acquire sends nothing, so only keepalive notices that its client has vanished.
    tcp.setKeepAlive(true, VANISHED_CHECK_MS);
    const exchanges = new Set<Exchange>();
    const peer = `${tcp.remoteAddress ?? 'unknown'}:${tcp.remotePort ?? 0}`;
    const accepted = { ...connection, peer, exchanges, draining: false };
    this.#connections.set(socket, accepted);
    connection.onDismissal(() => {
      closeWhenIdle(socket, accepted);
    });
    tcp.once('close', () => {
      this.#connections.delete(socket);
      // Node.js emits no event for a pipelined response that never got its turn.
      for (const exchange of exchanges) exchange.close();
    });
    this.#http.emit('connection', socket);
  }

  #open(request: IncomingMessage, response: ServerResponse): void {
    const { socket } = request;
    const connection = this.#connections.get(socket);
    if (connection === undefined || connection.tcp.destroyed) return;
    const { exchanges } = connection;
    if (exchanges.size >= MAX_OPEN_REQUESTS) {
      connection.shed();
      return;
    }
    const exchange = new Exchange(request, response, connection);
    exchanges.add(exchange);
    response.once('close', () => {
      exchanges.delete(exchange);
      exchange.close();
      if (connection.draining && exchanges.size === 0) socket.destroySoon();
    });
    response.setHeader('cache-control', 'no-store').setHeader('x-content-type-options', 'nosniff');
    try {
      this.#route(exchange);
    } catch (error) {
      this.#admission.report(error);
      exchange.fail(UNEXPECTED);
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
      exchange.fail(failure('PERMISSION_DENIED', problem));
      return;
    }
    if (target === undefined) {
      const details = `${JSON.stringify(path)} is not served here; the methods are ${[...this.#rpcs.keys()].join(', ')}`;
      exchange.fail(unimplemented(details), 404);
      return;
    }
    const allowed = target instanceof Rpc ? ['POST'] : ['GET', 'HEAD'];
    if (!allowed.includes(request.method ?? '')) {
      response.setHeader('allow', allowed.join(', '));
      const text = `${path} needs the HTTP method ${allowed.join(' or ')}, not ${request.method ?? 'none'}`;
      exchange.fail(invalid(text), 405);
    } else if (target instanceof Rpc) target.serve(exchange);
    else servePage(exchange, target, this.#admission).catch(this.#admission.report);
  }
}

function closeWhenIdle(socket: Socket, connection: ApiConnection): void {
  connection.draining = true;
  if (connection.exchanges.size === 0) socket.destroySoon();
}
