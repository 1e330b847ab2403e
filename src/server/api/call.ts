import { EventEmitter } from 'node:events';
import { TLSSocket } from 'node:tls';
import type { IncomingCall } from '../access/identity.js';
import type { ErrorStatus } from './errors.js';
import type { Exchange } from './exchange.js';

/**
 * An HTTP request in the form in which grpc-js passes a call to a handler. Like such a call, it emits `cancelled`
 * exactly once, when it ends for any reason.
 */
export class ApiCall extends EventEmitter implements IncomingCall {
  /** The decoded request message. */
  request: unknown;
  readonly exchange: Exchange;
  readonly metadata = {
    get: (key: string): string[] => this.exchange.request.headersDistinct[key] ?? [],
  };
  readonly #deadline: number;

  /** `deadline` is in Unix milliseconds, or Infinity for none. */
  constructor(exchange: Exchange, deadline = Infinity) {
    super();
    this.exchange = exchange;
    this.#deadline = deadline;
    exchange.onClose(() => this.emit('cancelled'));
  }

  get cancelled(): boolean {
    return this.exchange.closed;
  }

  /** Whether the URL has `wait=true`, which asks the node to repeat an Acquire while it is queued. */
  get waits(): boolean {
    return /[?&]wait=true(?:&|$)/.test(this.exchange.request.url ?? '');
  }

  /** Ends the call with an error. See {@link Exchange.fail}. */
  fail(status: ErrorStatus, httpStatus?: number): void {
    this.exchange.fail(status, httpStatus);
  }

  getDeadline(): number {
    return this.#deadline;
  }

  getPeer(): string {
    return this.exchange.peer;
  }

  getAuthContext(): ReturnType<IncomingCall['getAuthContext']> {
    const { socket } = this.exchange.request;
    const certificate = socket instanceof TLSSocket ? socket.getPeerCertificate() : undefined;
    // The object is empty if the client presented no certificate.
    return certificate !== undefined && 'raw' in certificate ? { sslPeerCertificate: certificate } : {};
  }
}
