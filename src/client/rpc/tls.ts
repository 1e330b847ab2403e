/** TLS of a client's connections. Its files are read for each new one, so a program outlives its certificates. */
import { isIP, type Socket } from 'node:net';
import { connect, type SecureContext } from 'node:tls';
import { CallCredentials, ChannelCredentials, type experimental } from '@grpc/grpc-js';
import { parseAddress } from '../../base/address.js';
import { handshakeError } from '../../base/handshake.js';
import { loadContext, type TlsOptions } from './tls-files.js';

/** How the connections to an endpoint, `host:port`, are secured. */
export type Security = (endpoint: string) => ChannelCredentials;

/** No TLS. */
export const PLAIN: Security = () => ChannelCredentials.createInsecure();

/** The security that `options` ask for. Files that never were good fail each connection: see `tlsFaults`. */
export function securityOf(options: TlsOptions | undefined): Security {
  if (options === undefined) return PLAIN;
  const files = { ...options };
  let last = loadContext(files);
  const context = (): SecureContext => {
    const loaded = loadContext(files);
    if (!Array.isArray(loaded)) last = loaded;
    if (Array.isArray(last)) throw handshakeError({ message: last.join('; ') });
    return last;
  };
  return (endpoint) => new TlsCredentials(parseAddress(endpoint)?.host ?? endpoint, context);
}

/** Those of grpc-js keep one context for ever, and send an IP address as the server's name, which RFC 6066 forbids. */
class TlsCredentials extends ChannelCredentials {
  readonly #host: string;
  readonly #context: () => SecureContext;

  constructor(host: string, context: () => SecureContext) {
    super();
    this.#host = host;
    this.#context = context;
  }

  override _isSecure(): boolean {
    return true;
  }

  override _equals(other: ChannelCredentials): boolean {
    return this === other;
  }

  override _createSecureConnector(): experimental.SecureConnector {
    const sockets = new Set<Socket>();
    return {
      connect: (socket) =>
        new Promise((resolve, reject) => {
          const secure = this.#shakeHands(socket);
          sockets.add(secure);
          secure.once('close', () => sockets.delete(secure));
          secure.once('secureConnect', () => {
            resolve({ socket: secure, secure: true });
          });
          secure.on('error', (error: Error) => {
            reject(handshakeError(error));
          });
        }),
      waitForReady: () => Promise.resolve(),
      getCallCredentials: () => CallCredentials.createEmpty(),
      // grpc-js closes only connections on which the node has greeted (grpc-node #2785); those may still carry calls.
      destroy: () => {
        for (const socket of sockets) if (socket.bytesRead === 0) socket.destroy();
      },
    };
  }

  #shakeHands(socket: Socket): Socket {
    const host = this.#host;
    return connect({
      socket,
      host,
      ...(isIP(host) === 0 && { servername: host }),
      secureContext: this.#context(),
      ALPNProtocols: ['h2'],
      // Said, so that NODE_TLS_REJECT_UNAUTHORIZED cannot unsay it.
      rejectUnauthorized: true,
    });
  }
}
