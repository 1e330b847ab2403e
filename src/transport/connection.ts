import type { Socket } from 'node:net';
import * as grpc from '@grpc/grpc-js';
import type { MemberAddress } from '../raft/types.js';
import { CLIENT_OPTIONS } from './channel.js';
import { type PeerTls, secureDial } from './peer-tls.js';
import { targetOf } from './resolver.js';

type SecureConnector = grpc.experimental.SecureConnector;
type Secure = (socket: Socket) => Promise<Socket>;

/**
 * A gRPC client with its own connection, which can be closed at any time.
 *
 * Closing a grpc-js client does not close a socket whose peer accepted the connection but never responded (grpc-node
 * #2785). Every dial to a paused process would leak one socket. This class therefore tracks the client's sockets.
 */
export class Connection {
  readonly client: grpc.Client;
  readonly #credentials: TrackingCredentials;

  /** The client resolves the address and connects on its first call. With `tls`, it accepts only the named node. */
  constructor({ node, peerAddress }: MemberAddress, tls: PeerTls | undefined) {
    this.#credentials = new TrackingCredentials(tls && ((socket) => secureDial(socket, node, tls)));
    this.client = new grpc.Client(targetOf(peerAddress), this.#credentials, CLIENT_OPTIONS);
  }

  /**
   * Closes the client and its sockets, and cancels the calls in flight. A TCP connect that is still pending cannot be
   * cancelled; the kernel abandons it after about two minutes.
   */
  close(): void {
    this.client.close();
    this.#credentials.destroySockets();
  }
}

/** Credentials that track each socket of a client. They use plain TCP unless `secure` is given. */
class TrackingCredentials extends grpc.ChannelCredentials {
  readonly #plain = grpc.credentials.createInsecure();
  readonly #sockets = new Set<Socket>();
  readonly #secure: Secure | undefined;
  #closed = false;

  constructor(secure: Secure | undefined) {
    super();
    this.#secure = secure;
  }

  destroySockets(): void {
    this.#closed = true;
    for (const socket of this.#sockets) socket.destroy();
  }

  override _isSecure(): boolean {
    return this.#secure !== undefined;
  }

  override _equals(other: grpc.ChannelCredentials): boolean {
    return this === other;
  }

  override _createSecureConnector(
    ...target: Parameters<grpc.ChannelCredentials['_createSecureConnector']>
  ): SecureConnector {
    const plain = this.#plain._createSecureConnector(...target);
    return {
      connect: (socket) => {
        this.#sockets.add(socket);
        socket.once('close', () => this.#sockets.delete(socket));
        if (this.#closed) socket.destroy();
        if (this.#closed || this.#secure === undefined) return plain.connect(socket);
        return this.#secure(socket).then((secured) => ({ socket: secured, secure: true }));
      },
      waitForReady: () => plain.waitForReady(),
      getCallCredentials: () => plain.getCallCredentials(),
      destroy: () => {
        plain.destroy();
      },
    };
  }
}
