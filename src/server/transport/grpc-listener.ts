import { type AddressInfo, createServer, type Socket } from 'node:net';
import * as grpc from '@grpc/grpc-js';
import type { ConnectionPool } from '../connection-pool.js';
import { parsePeerAddress } from './address.js';
import {
  asBuffer,
  CLOSE_GRACE_MS,
  identity,
  type IncomingKind,
  type Log,
  PATHS,
  peerErrorMessage,
  SERVER_OPTIONS,
  type UnaryMethod,
} from './channel.js';
import type { PeerTls } from './peer-tls.js';
import type { Listener, PeerService } from './platform.js';

/** The settings of the real peer port. */
export interface GrpcOptions {
  /** `host:port` of this node's peer listener. Port 0 selects any free port. */
  readonly bind: string;
  /** Caps the connections that the listener accepts. */
  readonly pool: ConnectionPool;
  /** Mutual TLS for the listener and for every dial. Without it, the transport uses plain TCP. */
  readonly tls?: PeerTls | undefined;
  readonly log: Log;
}

/**
 * Owns the TCP listener and injects the connections into gRPC. A gRPC shutdown waits for the other end, which may have
 * vanished, so the listener needs the sockets in order to close them by force.
 */
export class GrpcListener implements Listener {
  readonly #options: GrpcOptions;
  readonly #server = new grpc.Server(SERVER_OPTIONS);
  readonly #listener = createServer({ noDelay: true });
  /** Accepted sockets by remote address and port, as gRPC names them. */
  readonly #sockets = new Map<string, Socket>();

  constructor(options: GrpcOptions, service: PeerService) {
    this.#options = options;
    const injector = this.#server.createConnectionInjector(grpc.ServerCredentials.createInsecure());
    const inject = (socket: Socket): void => {
      injector.injectConnection(socket);
    };
    const distrusted = (): void => {
      service.distrusted();
    };
    const accept = options.tls?.acceptor(inject, distrusted) ?? inject;
    this.#listener.on('connection', (socket) => {
      if (!options.pool.admit(socket)) return;
      const remote = [socket.remoteAddress, socket.remotePort].join(':');
      this.#sockets.set(remote, socket);
      socket.once('close', () => {
        if (this.#sockets.get(remote) === socket) this.#sockets.delete(remote);
      });
      accept(socket);
    });
    const take = (kind: IncomingKind) => (stream: grpc.ServerDuplexStream<Buffer, Buffer>) => {
      service.accept(kind, stream);
    };
    this.#server.addService(
      {
        Control: method(PATHS.control, true),
        Append: method(PATHS.append, true),
        Forward: method(PATHS.forward, true),
        Echo: method(PATHS.echo, true),
        InstallSnapshot: method(PATHS.snapshot, true),
        Form: method(PATHS.form, false),
        GetMemberStatus: method(PATHS.memberStatus, false),
        ReadHistory: method(PATHS.readHistory, false),
        ReadHistoryBlock: method(PATHS.readHistoryBlock, false),
        HashState: method(PATHS.hashState, false),
        ReportDivergence: method(PATHS.reportDivergence, false),
      },
      {
        Control: take('control'),
        Append: take('append'),
        Forward: take('forward'),
        Echo: take('echo'),
        InstallSnapshot: take('snapshot'),
        Form: unary(service, 'form'),
        GetMemberStatus: unary(service, 'memberStatus'),
        ReadHistory: unary(service, 'readHistory'),
        ReadHistoryBlock: unary(service, 'readHistoryBlock'),
        HashState: unary(service, 'hashState'),
        ReportDivergence: unary(service, 'reportDivergence'),
      },
    );
  }

  listen(): Promise<number> {
    const { bind } = this.#options;
    return new Promise((resolve, reject) => {
      const failed = (error: Error & { code?: string }): void => {
        const inUse = error.code === 'EADDRINUSE';
        const problem = inUse
          ? `${bind} is in use; stop the process that has it, or configure another peer address`
          : `cannot listen on ${bind}: ${error.message}`;
        reject(new Error(`peer listener: ${problem}`));
      };
      this.#listener.once('error', failed);
      this.#listener.listen(parsePeerAddress(bind), () => {
        this.#listener.removeListener('error', failed);
        // A failed accept, for example from a lack of file descriptors, must not end the process.
        this.#listener.on('error', (error) => {
          this.#options.log('error', 'the peer listener failed to accept', { bind, reason: error.message });
        });
        // After listen() on TCP the address is an AddressInfo.
        resolve((this.#listener.address() as AddressInfo).port);
      });
    });
  }

  protect(remote: string): () => void {
    const socket = this.#sockets.get(remote);
    if (socket === undefined) return () => undefined;
    this.#options.pool.callOpened(socket);
    return () => {
      this.#options.pool.callClosed(socket);
    };
  }

  async close(): Promise<void> {
    this.#server.tryShutdown(() => undefined);
    const force = setTimeout(() => {
      this.#options.pool.destroyAll();
    }, CLOSE_GRACE_MS);
    // The callback runs when the last connection has closed, or at once with an error if the server never listened.
    await new Promise((resolve) => this.#listener.close(resolve));
    clearTimeout(force);
    this.#server.forceShutdown();
  }
}

function unary(service: PeerService, name: UnaryMethod): grpc.handleUnaryCall<Buffer, Buffer> {
  return (call, callback) => {
    const run = async (): Promise<Uint8Array> =>
      await service.respond(name, call.request, call.getAuthContext().sslPeerCertificate);
    run().then(
      (response) => {
        callback(null, asBuffer(response));
      },
      (error: unknown) => {
        callback({ code: grpc.status.FAILED_PRECONDITION, details: peerErrorMessage(error) });
      },
    );
  };
}

function method(path: string, streams: boolean): grpc.MethodDefinition<Buffer, Buffer> {
  return {
    path,
    requestStream: streams,
    responseStream: streams,
    requestSerialize: identity,
    requestDeserialize: identity,
    responseSerialize: identity,
    responseDeserialize: identity,
  };
}
