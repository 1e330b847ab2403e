import { parsePeerAddress } from './address.js';
import { identity, PATHS } from './channel.js';
import { Connection } from './connection.js';
import { GrpcListener, type GrpcOptions } from './grpc-listener.js';
import type { Platform } from './platform.js';
import { probe } from './probe.js';

/** Returns gRPC over TCP or TLS, with the system's clocks. Throws an Error if `options.bind` is not a valid address. */
export function grpcPlatform(options: GrpcOptions): Platform {
  const { bind, tls } = options;
  parsePeerAddress(bind);
  return {
    usesTls: tls !== undefined,
    nowMs: () => performance.now(),
    unixMs: () => Date.now(),
    after(delayMs, fire) {
      const timer = setTimeout(fire, delayMs);
      return () => {
        clearTimeout(timer);
      };
    },
    createListener: (service) => new GrpcListener(options, service),
    dial(peer, kind) {
      const connection = new Connection(peer, tls);
      const stream = connection.client.makeBidiStreamRequest(PATHS[kind], identity, identity);
      // Every ending arrives as a status, but the accompanying error event still needs a listener.
      stream.on('error', () => undefined);
      return { connection, stream };
    },
    call({ peer, method, bytes, timeoutMs }, done) {
      const connection = new Connection(peer, tls);
      const deadline = Date.now() + timeoutMs;
      const call = connection.client.makeUnaryRequest(
        PATHS[method],
        identity,
        identity,
        bytes,
        { deadline },
        (error, response) => {
          connection.close();
          done(error, response);
        },
      );
      return () => {
        call.cancel();
      };
    },
    probe: ({ peerAddress }, done) => probe(peerAddress, done),
  };
}
