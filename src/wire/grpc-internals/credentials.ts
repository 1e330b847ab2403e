/** Reaches the sockets of a grpc-js client through its credentials, whose methods are private. */
import type { Socket } from 'node:net';
import type { ChannelCredentials } from '@grpc/grpc-js';
import loadGrpc from './load-grpc.cjs';

/** Creates the connector for one resolved address. */
type CreateConnector = ChannelCredentials['_createSecureConnector'];

/** Returns credentials that equal no others. grpc-js accepts only subclasses of its own class. */
export function customCredentials(secure: boolean, createConnector: CreateConnector): ChannelCredentials {
  return new (class extends loadGrpc().ChannelCredentials {
    override _isSecure(): boolean {
      return secure;
    }

    override _equals(other: ChannelCredentials): boolean {
      return this === other;
    }

    override _createSecureConnector(...parameters: Parameters<CreateConnector>): ReturnType<CreateConnector> {
      return createConnector(...parameters);
    }
  })();
}

/** Prepares the sockets to one resolved address for HTTP/2. */
export interface Connector {
  /** Gets a socket after its TCP connect, and returns the one to use. grpc-js keeps only the message of a rejection. */
  connect(socket: Socket): Promise<{ socket: Socket; secure: boolean }>;
  /** Called when grpc-js no longer needs the address. */
  destroy?(): void;
}

/** Returns credentials that pass each socket through a {@link Connector}. */
export function connectorCredentials(secure: boolean, newConnector: () => Connector): ChannelCredentials {
  return customCredentials(secure, () => {
    const connector = newConnector();
    return {
      connect: (socket) => connector.connect(socket),
      waitForReady: () => Promise.resolve(),
      getCallCredentials: () => loadGrpc().CallCredentials.createEmpty(),
      destroy: () => connector.destroy?.(),
    };
  });
}

/** Returns credentials that work like `credentials`, and add each socket to `sockets` after its handshake. */
export function revealSockets(credentials: ChannelCredentials, sockets: Socket[]): ChannelCredentials {
  return customCredentials(credentials._isSecure(), (...parameters) => {
    const inner = credentials._createSecureConnector(...parameters);
    return {
      async connect(socket) {
        const secured = await inner.connect(socket);
        sockets.push(secured.socket);
        return secured;
      },
      waitForReady: inner.waitForReady.bind(inner),
      getCallCredentials: inner.getCallCredentials.bind(inner),
      destroy: inner.destroy.bind(inner),
    };
  });
}
