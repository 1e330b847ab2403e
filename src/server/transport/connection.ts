import type { Socket } from 'node:net';
import * as grpc from '@grpc/grpc-js';
import { type Connector, connectorCredentials } from '../../wire/grpc-internals/credentials.js';
import type { MemberAddress } from '../../core/raft/types.js';
import { CLIENT_OPTIONS } from './channel.js';
import { type PeerTls, secureDial } from './peer-tls.js';
import { targetOf } from './resolver.js';

/**
 * A gRPC client with its own connection, which can be closed at any time.
 *
 * Closing a grpc-js client does not close a socket whose peer accepted the connection but never responded (grpc-node
 * #2785). Every dial to a paused process would leak one socket. This class therefore tracks the client's sockets.
 */
export class Connection {
  readonly client: grpc.Client;
  readonly #sockets = new Set<Socket>();
  #closed = false;

  /** The client resolves the address and connects on its first call. With `tls`, it accepts only the named node. */
  constructor({ node, peerAddress }: MemberAddress, tls: PeerTls | undefined) {
    const connector: Connector = {
      connect: async (socket) => {
        this.#track(socket);
        if (this.#closed || tls === undefined) return { socket, secure: false };
        return { socket: await secureDial(socket, node, tls), secure: true };
      },
    };
    const credentials = connectorCredentials(tls !== undefined, () => connector);
    this.client = new grpc.Client(targetOf(peerAddress), credentials, CLIENT_OPTIONS);
  }

  /**
   * Closes the client and its sockets, and cancels the calls in flight. A TCP connect that is still pending cannot be
   * cancelled; the kernel abandons it after about two minutes.
   */
  close(): void {
    this.client.close();
    this.#closed = true;
    for (const socket of this.#sockets) socket.destroy();
  }

  #track(socket: Socket): void {
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
    if (this.#closed) socket.destroy();
  }
}
