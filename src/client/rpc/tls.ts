/** TLS for client connections. The files are read for each new connection, so rotation needs no restart. */
import { isIP, type Socket } from 'node:net';
import { connect, type SecureContext } from 'node:tls';
import type { ChannelCredentials, Interceptor } from '@grpc/grpc-js';
import { parseAddress } from '../../base/address.js';
import { handshakeError } from '../../base/handshake.js';
import { type Connector, connectorCredentials } from '../../wire/grpc-internals/credentials.js';
import loadGrpc from '../../wire/grpc-internals/load-grpc.cjs';
import { loadContext, type TlsOptions } from './tls-files.js';

/** How a client protects its connections and identifies itself. */
export interface Security {
  /** Returns the credentials for a connection to an endpoint, given as `host:port`. */
  (endpoint: string): ChannelCredentials;
  /** The interceptors for every call on such a connection. They add the bearer token. */
  readonly interceptors?: Interceptor[];
}

/** No TLS. */
export const PLAIN: Security = () => loadGrpc().ChannelCredentials.createInsecure();

/** Returns the security for `options`. Connections fail until the files have been valid once; see `tlsFileProblems`. */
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
  return (endpoint) =>
    connectorCredentials(true, () => tlsConnector(parseAddress(endpoint)?.host ?? endpoint, context));
}

/**
 * Replaces the TLS connector of grpc-js. That one never reloads its context, and it sends an IP address as the server
 * name, which RFC 6066 forbids.
 */
function tlsConnector(host: string, context: () => SecureContext): Connector {
  const sockets = new Set<Socket>();
  return {
    connect: (socket) =>
      new Promise((resolve, reject) => {
        const secure = handshake(socket, host, context());
        sockets.add(secure);
        secure.once('close', () => sockets.delete(secure));
        secure.once('secureConnect', () => {
          resolve({ socket: secure, secure: true });
        });
        secure.on('error', (error: Error) => {
          reject(handshakeError(error));
        });
      }),
    // grpc-js closes a connection only after its HTTP/2 handshake (grpc-node #2785). Destroy the sockets that have
    // received nothing; the others may still carry calls.
    destroy: () => {
      for (const socket of sockets) if (socket.bytesRead === 0) socket.destroy();
    },
  };
}

function handshake(socket: Socket, host: string, secureContext: SecureContext): Socket {
  return connect({
    socket,
    host,
    ...(isIP(host) === 0 && { servername: host }),
    secureContext,
    ALPNProtocols: ['h2'],
    // This is explicit so that NODE_TLS_REJECT_UNAUTHORIZED cannot disable the check.
    rejectUnauthorized: true,
  });
}
