import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { type Server, ServerCredentials } from '@grpc/grpc-js';
import { parseAddress } from '../base/address.js';
import type { ConnectionPool } from '../base/connection-pool.js';
import type { CallAccounts } from './call-accounts.js';

type SocketHandler = (socket: Socket) => void;

/** The client port. It accepts TCP connections itself and injects them into gRPC, so that TLS can sit in between. */
export class Listener {
  readonly #server: Server;
  readonly #report: (error: unknown) => void;
  readonly #listener = createServer({ noDelay: true });
  readonly #pool: ConnectionPool;
  #bound: Promise<unknown> | undefined;

  /** `report` receives the errors of accepting a connection, for example when file descriptors run out. */
  constructor(
    server: Server,
    pool: ConnectionPool,
    accounts: CallAccounts,
    acceptor: ((secured: SocketHandler) => SocketHandler) | undefined,
    report: (error: unknown) => void,
  ) {
    this.#pool = pool;
    this.#server = server;
    this.#report = report;
    const injector = server.createConnectionInjector(ServerCredentials.createInsecure());
    // TLS wraps the TCP socket in a new socket. Their addresses identify the TCP socket that the pool tracks.
    const accepted = new Map<string, Socket>();
    const inject: SocketHandler = (socket) => {
      const tcp = accepted.get(addressesOf(socket));
      // A handshake may complete after the port was closed.
      if (!this.#listener.listening || tcp === undefined) {
        socket.destroy();
        return;
      }
      accounts.meter(server, tcp, () => {
        injector.injectConnection(socket);
      });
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
    try {
      const hostPort = parseAddress(address, 0);
      if (hostPort === undefined) throw new Error('it is not host:port');
      this.#bound = once(this.#listener.listen(hostPort), 'listening');
      await this.#bound;
    } catch (cause) {
      const { code, message } = cause as NodeJS.ErrnoException;
      const what =
        code === 'EADDRINUSE'
          ? 'is in use; stop the process that uses it, or change clientAddress'
          : `cannot be bound: ${message}`;
      throw new Error(`client listener: ${address} ${what}`, { cause });
    }
    this.#listener.on('error', this.#report);
    // After listen() on TCP the address is an AddressInfo.
    return (this.#listener.address() as AddressInfo).port;
  }

  /** Stops accepting connections and calls, then calls `draining`. Destroys the connections left after `graceMs`. */
  async close(graceMs: number, draining: () => void): Promise<void> {
    await Promise.allSettled([this.#bound]);
    // The callback runs when the last connection has closed, or at once with an error if the server never listened.
    const closed = new Promise((resolve) => this.#listener.close(resolve));
    this.#server.tryShutdown(() => undefined);
    draining();
    const force = setTimeout(() => {
      this.#pool.destroyAll();
    }, graceMs);
    await closed;
    clearTimeout(force);
  }
}

function addressesOf({ remoteAddress, remotePort, localAddress }: Socket): string {
  return [remoteAddress, remotePort, localAddress].join(' ');
}
