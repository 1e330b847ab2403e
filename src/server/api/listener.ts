import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { parseAddress } from '../../base/address.js';
import type { ConnectionPool } from '../connection-pool.js';
import type { Connection } from './admission/account.js';
import type { Admission } from './admission/admission.js';

/**
 * The connections that may wait in the kernel. A slow node gets through these in a few seconds. With more, it would serve only
 * connections whose clients have given up and dialled again. TCP itself repeats an attempt that finds the backlog full.
 */
const ACCEPT_BACKLOG = 1_024;

type SocketHandler = (socket: Socket) => void;

/** The protocol server behind a {@link Listener}. */
export interface Port {
  /** Names the port and its setting in errors. */
  readonly name: 'client' | 'API';
  readonly protocol: 'h2' | 'http/1.1';
  /** Takes a connection after its handshake. Without TLS, `socket` is the connection's TCP socket. */
  accept(socket: Socket, connection: Connection): void;
  /** Closes each connection as soon as it has no open call. */
  drain(): void;
}

/** The TLS configuration of the client port and the API port. */
export interface ClientTls {
  /** Whether every client must present a certificate. */
  readonly authenticates: boolean;
  /** Returns the handler for accepted sockets. It passes a socket to `secured` after a successful handshake. */
  readonly acceptor: (secured: SocketHandler, protocol: Port['protocol']) => SocketHandler;
}

/** The parts that the listeners of a node share. */
export interface ListenerOptions {
  readonly pool: ConnectionPool;
  readonly admission: Admission;
  /** Undefined for plaintext. */
  readonly tls: ClientTls | undefined;
}

/** Accepts the TCP connections of a port itself, so that the pool and TLS come before the protocol. */
export class Listener {
  /** The number of connections so far. */
  accepted = 0;
  readonly #port: Port;
  readonly #address: string;
  readonly #options: ListenerOptions;
  readonly #listener = createServer({ noDelay: true, pauseOnConnect: true });
  #bound: Promise<unknown> | undefined;
  #closed: Promise<unknown> | undefined;

  /** `address` is `host:port`. */
  constructor(port: Port, address: string, options: ListenerOptions) {
    this.#port = port;
    this.#address = address;
    this.#options = options;
    const { pool, admission, tls } = options;
    // TLS wraps the TCP socket in a new socket. Their addresses identify the TCP socket that the pool tracks.
    const accepted = new Map<string, Socket>();
    const inject: SocketHandler = (socket) => {
      const tcp = accepted.get(addressesOf(socket));
      // A handshake may complete after the port was closed.
      if (!this.#listener.listening || tcp === undefined) socket.destroy();
      else port.accept(socket, watchingHangUp(socket, admission.connect(tcp)));
    };
    const accept = tls?.acceptor(inject, port.protocol) ?? inject;
    this.#listener.on('connection', (socket) => {
      if (!pool.admit(socket)) return;
      this.accepted++;
      const key = addressesOf(socket);
      accepted.set(key, socket);
      socket.once('close', () => {
        if (accepted.get(key) === socket) accepted.delete(key);
      });
      accept(socket);
      socket.resume();
    });
  }

  /** Binds and resolves with the port. Rejects with an error that names the address. */
  async listen(): Promise<number> {
    const port = this.#port.name;
    try {
      const hostPort = parseAddress(this.#address, 0);
      if (hostPort === undefined) throw new Error('it is not host:port');
      this.#bound = once(this.#listener.listen({ ...hostPort, backlog: ACCEPT_BACKLOG }), 'listening');
      await this.#bound;
    } catch (cause) {
      const { code, message } = cause as NodeJS.ErrnoException;
      const what =
        code === 'EADDRINUSE'
          ? `is in use; stop the process that uses it, or change ${port.toLowerCase()}Address`
          : `cannot be bound: ${message}`;
      throw new Error(`${port} listener: ${this.#address} ${what}`, { cause });
    }
    // Accepting a connection can fail, for example when file descriptors run out.
    this.#listener.on('error', this.#options.admission.report);
    // After listen() on TCP the address is an AddressInfo.
    return (this.#listener.address() as AddressInfo).port;
  }

  /** Refuses new connections, and keeps serving the open ones. Call it only after `listen` has settled. */
  stopAccepting(): void {
    // The callback runs when the last connection has closed, or at once with an error if the server never listened.
    this.#closed ??= new Promise((resolve) => this.#listener.close(resolve));
  }

  /** Stops accepting connections, and drains the port. Destroys the pool's connections that are left after `graceMs`. */
  async close(graceMs: number): Promise<void> {
    await Promise.allSettled([this.#bound]);
    this.stopAccepting();
    this.#port.drain();
    const force = setTimeout(() => {
      this.#options.pool.destroyAll();
    }, graceMs);
    await this.#closed;
    clearTimeout(force);
  }
}

/** The listeners run before those of the protocol, which closes the calls. A TCP timeout is no hang-up. */
function watchingHangUp(socket: Socket, connection: Connection): Connection {
  // A proxy responds to the node's own FIN with a FIN.
  const closed = (): void => {
    if (!socket.writableEnded) connection.hangUp();
  };
  socket.prependOnceListener('end', closed).prependOnceListener('error', ({ code }: NodeJS.ErrnoException) => {
    if (code === 'ECONNRESET') closed();
  });
  return connection;
}

function addressesOf({ remoteAddress, remotePort, localAddress }: Socket): string {
  return [remoteAddress, remotePort, localAddress].join(' ');
}
