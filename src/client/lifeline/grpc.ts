/** The gRPC implementation of {@link OpenLifeline}: one connection with one stream. */
import type { Socket } from 'node:net';
import type { ChannelOptions, ServiceError } from '@grpc/grpc-js';
import { LIFELINE_CONNECT_MS } from '../../base/protocol-times.js';
import { revealSockets } from '../../wire/grpc-internals/credentials.js';
import { METHOD_OF } from '../../wire/public/methods.js';
import type { PublicResponse } from '../../wire/public/response-encode.js';
import { GrpcConnection } from '../rpc/connection.js';
import { replyFor } from '../rpc/status.js';
import type { Security } from '../rpc/tls.js';
import type { WatchEnd } from '../watch/channel.js';
import type { OpenLifeline } from './attempts.js';

/** After a pause, the timeout of a ping would close the connection, which looks like a death. */
const NO_PINGS: ChannelOptions = { 'grpc.keepalive_time_ms': -1 };

/** Creates the {@link OpenLifeline} of one client. */
export function grpcLifelines(security: Security): OpenLifeline {
  const turns = new Map<string, number>();
  return (endpoint, call, listener) => {
    const turn = turns.get(endpoint) ?? 0;
    turns.set(endpoint, turn + 1);
    const sockets: Socket[] = [];
    const revealing = Object.assign(() => revealSockets(security(endpoint), sockets), security);
    const connection = new GrpcConnection(endpoint, revealing, NO_PINGS, { turn });
    const { path, requestSerialize, responseDeserialize } = METHOD_OF.lifeline;
    const link = connection.link();
    const stream = link.client.makeServerStreamRequest(path, requestSerialize, responseDeserialize, call);
    let open = true;
    const close = (): void => {
      if (!open) return;
      open = false;
      cancelTimer();
      stream.cancel();
      connection.close();
      // A silent peer would never complete a graceful close.
      for (const socket of sockets) socket.destroy();
    };
    const end = (why: WatchEnd): void => {
      if (!open) return;
      close();
      listener.end(why);
    };
    // grpc-js keeps the process alive for every open call.
    const letProcessExit = (): void => {
      for (const socket of sockets) socket.unref();
    };
    // Without a connection, no node knows this attempt, so its close is harmless.
    let cancelTimer = connection.loop.after(LIFELINE_CONNECT_MS.typescript, () => {
      end({ type: 'ended' });
    });
    const unsubscribe = link.onReady(() => {
      unsubscribe();
      cancelTimer();
      // The call starts later in this turn, and may never get a message.
      cancelTimer = connection.loop.after(0, letProcessExit);
      const channel = link.client.getChannel();
      channel.watchConnectivityState(channel.getConnectivityState(false), Infinity, () => {
        if (open) listener.draining?.();
      });
    });
    stream.on('data', ({ header }: PublicResponse) => {
      letProcessExit();
      if (open && header !== undefined) listener.message({ header });
    });
    stream.on('error', (error: ServiceError) => {
      end(replyFor(error, true, 0));
    });
    stream.on('end', () => {
      end({ type: 'ended' });
    });
    return { pause: stream.pause.bind(stream), resume: stream.resume.bind(stream), close };
  };
}
