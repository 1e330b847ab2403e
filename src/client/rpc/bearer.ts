/** Sends a bearer token with every call of a connection. */
import type { Interceptor, StatusObject } from '@grpc/grpc-js';
import { isLoopback } from '../../base/address.js';
import { type Connector, connectorCredentials } from '../../wire/grpc-internals/credentials.js';
import loadGrpc from '../../wire/grpc-internals/load-grpc.cjs';
import type { BearerSource } from './bearer-source.js';
import { replacingTokenStatus } from './status.js';
import { PLAIN, type Security } from './tls.js';

/**
 * Returns `security` with the token that `current` gives, or unchanged if `current` is undefined. `replace` gets a denied
 * token, and returns whether a retry may have another one.
 */
export function withBearer(
  security: Security,
  current: BearerSource | undefined,
  replace = (sent: string): boolean => current?.(true) !== sent,
): Security {
  if (current === undefined) return security;
  const credentialsOf: Security = (endpoint) =>
    security === PLAIN ? connectorCredentials(false, loopbackConnector) : security(endpoint);
  return Object.assign(credentialsOf, { interceptors: [interceptorOf(current, replace)] });
}

/** Connects without TLS, but only to this machine. A name such as `localhost` can resolve to any address. */
export function loopbackConnector(): Connector {
  return {
    connect: (socket) => {
      if (isLoopback({ host: socket.remoteAddress ?? '', port: 0 })) return Promise.resolve({ socket, secure: false });
      socket.destroy();
      return Promise.reject(new Error('a bearer token is sent only over TLS or loopback'));
    },
  };
}

function interceptorOf(current: BearerSource, replace: (sent: string) => boolean): Interceptor {
  return (options, nextCall) => {
    const { InterceptingCall, status } = loadGrpc();
    const sent = current();
    // A stream keeps the token with which it began, and a node ends it when that token is removed. If the client has a
    // new token by then, the end counts as a broken connection, so that the call is retried.
    const unlessRotated = (end: StatusObject): StatusObject =>
      end.code === status.UNAUTHENTICATED && replace(sent) ? replacingTokenStatus(end) : end;
    return new InterceptingCall(nextCall(options), {
      start: (metadata, _, next) => {
        metadata.set('authorization', `Bearer ${sent}`);
        next(metadata, {
          onReceiveStatus: (end, pass) => {
            pass(unlessRotated(end));
          },
        });
      },
    });
  };
}
