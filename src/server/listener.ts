import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { parseAddress } from '../base/address.js';
import type { ConnectionPool } from '../base/connection-pool.js';

type SocketHandler = (socket: Socket) => void;

/** The parts of a {@link Listener}. */
export interface ListenerOptions {
  /** Names the port and its setting in errors. */
  readonly port: 'client' | 'API';
  readonly pool: ConnectionPool;
  /** Terminates TLS; undefined for plaintext. */
  readonly acceptor: ((secured: SocketHandler) => SocketHandler) | undefined;
  /** Receives each connection after its handshake. Without TLS, `socket` and `tcp` are the same. */
  readonly connected: (socket: Socket, tcp: Socket) => void;
  /** Receives the errors of accepting a connection, for example when file descriptors run out. */
  readonly report: (error: unknown) => void;
}

/** A port for clients. It accepts TCP connections itself, so that the pool and TLS come before the protocol. */
export class Listener {
  readonly #options: ListenerOptions;
  readonly #listener = createServer({ noDelay: true });
  #bound: Promise<unknown> | undefined;

  constructor(options: ListenerOptions) {
    this.#options = options;
    const { pool, acceptor, connected } = options;
    // TLS wraps the TCP socket in a new socket. Their addresses identify the TCP socket that the pool tracks.
    const accepted = new Map<string, Socket>();
    const inject: SocketHandler = (socket) => {
      const tcp = accepted.get(addressesOf(socket));
      // A handshake may complete after the port was closed.
      if (!this.#listener.listening || tcp === undefined) socket.destroy();
      else connected(socket, tcp);
    };
    const accept = acceptor?.(inject) ?? inject;
    this.#listener.on('connection', (socket) => {
      if (!pool.admit(socket)) return;
      const key = addressesOf(socket);
      accepted.set(key, socket);
      socket.once('close', () => {
        if (accepted.get(key) === socket) accepted.delete(key);
      });
      accept(socket);
    });
  }

  /** Binds `host:port` and resolves with the port. Rejects with an error that names the address. */
  async listen(address: string): Promise<number> {
    const { port, report } = this.#options;
    try {
      const hostPort = parseAddress(address, 0);
      if (hostPort === undefined) throw new Error('it is not host:port');
      this.#bound = once(this.#listener.listen(hostPort), 'listening');
      await this.#bound;
    } catch (cause) {
      const { code, message } = cause as NodeJS.ErrnoException;
      const what =
        code === 'EADDRINUSE'
          ? `is in use; stop the process that uses it, or change ${port.toLowerCase()}Address`
          : `cannot be bound: ${message}`;
      throw new Error(`${port} listener: ${address} ${what}`, { cause });
    }
    this.#listener.on('error', report);
    // After listen() on TCP the address is an AddressInfo.
    return (this.#listener.address() as AddressInfo).port;
  }

  /** Stops accepting connections, then calls `draining`. Destroys the pool's connections that are left after `graceMs`. */
  async close(graceMs: number, draining: () => void): Promise<void> {
    await Promise.allSettled([this.#bound]);
    // The callback runs when the last connection has closed, or at once with an error if the server never listened.
    const closed = new Promise((resolve) => this.#listener.close(resolve));
    draining();
    const force = setTimeout(() => {
      this.#options.pool.destroyAll();
    }, graceMs);
    await closed;
    clearTimeout(force);
  }
}

function addressesOf({ remoteAddress, remotePort, localAddress }: Socket): string {
  return [remoteAddress, remotePort, localAddress].join(' ');
}
