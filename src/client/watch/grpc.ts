/** The gRPC implementation of {@link OpenWatch}: one connection with one stream. */
import type { ChannelOptions, ServiceError } from '@grpc/grpc-js';
import { errorMessage } from '../../base/error-message.js';
import type { WatchCall } from '../../base/watch.js';
import { WATCH_METHOD } from '../../wire/public/watch.js';
import { onAbort } from '../abort.js';
import { GrpcConnection } from '../rpc/connection.js';
import { replyFor } from '../rpc/status.js';
import { PLAIN } from '../rpc/tls.js';
import type { OpenedWatch, OpenWatch, WatchEnd, WatchListener } from './channel.js';

/**
 * A quiet watch may get a message only every ten seconds, and it makes no calls that could time out. HTTP/2 pings find
 * a dead connection sooner. A false alarm costs only a reconnect, because an observer resumes at its revision.
 */
const PINGS: ChannelOptions = { 'grpc.keepalive_time_ms': 3_000, 'grpc.keepalive_timeout_ms': 3_000 };

/** A connection that no watch uses, and whose slow attempts continue. */
interface Spare {
  readonly connection: GrpcConnection;
  readonly unsubscribe: () => void;
}

/**
 * Creates the {@link OpenWatch} of one client. A watch that is not connected after a second ends, so that its observer
 * tries another endpoint. Its connection attempt continues, and the next watch at that endpoint takes it over.
 */
export function grpcWatches(security = PLAIN): OpenWatch {
  const spares = new Map<string, Spare[]>();
  // The end of a watch makes the next one start at another IP address of the name.
  const turns = new Map<string, number>();
  return (endpoint, call, listener, closed) => {
    const turn = turns.get(endpoint) ?? 0;
    const here = spares.get(endpoint) ?? [];
    spares.set(endpoint, here);
    const spare = here.shift();
    spare?.unsubscribe();
    const connection = spare?.connection ?? new GrpcConnection(endpoint, security, PINGS, { turn });
    const close = (): void => {
      connection.close();
    };
    return watchOver(connection, call, listener, (stillConnecting) => {
      turns.set(endpoint, turn + 1);
      if (stillConnecting) here.push({ connection, unsubscribe: onAbort(closed, close) });
      else close();
    });
  };
}

/** `giveBack` is called once, when the watch no longer needs the connection. */
function watchOver(
  connection: GrpcConnection,
  call: WatchCall,
  listener: WatchListener,
  giveBack: (stillConnecting: boolean) => void,
): OpenedWatch {
  const link = connection.link();
  const { path, requestSerialize, responseDeserialize } = WATCH_METHOD;
  const stream = link.client.makeServerStreamRequest(path, requestSerialize, asIs, call);
  let open = true;
  const close = (stillConnecting: boolean): void => {
    if (!open) return;
    open = false;
    stopWatchdog();
    stream.cancel();
    giveBack(stillConnecting);
  };
  const end = (why: WatchEnd, stillConnecting = false): void => {
    if (!open) return;
    close(stillConnecting);
    listener.end(why);
  };
  const stopWatchdog = connection.startWatchdog(link, (why) => {
    end({ type: 'noResponse', reached: false, why }, true);
  });
  stream.on('data', (bytes: Buffer) => {
    if (!open) return;
    const message = read(bytes);
    if ('why' in message) end({ type: 'unexpected', why: message.why });
    else listener.message(message);
  });
  stream.on('error', (error: ServiceError) => {
    end(replyFor(error, true, 0));
  });
  stream.on('end', () => {
    end({ type: 'ended' });
  });
  return {
    pause: () => {
      stream.pause();
    },
    resume: () => {
      stream.resume();
    },
    close: () => {
      close(false);
    },
  };

  function read(bytes: Buffer): ReturnType<typeof responseDeserialize> | { readonly why: string } {
    try {
      return responseDeserialize(bytes);
    } catch (error) {
      return { why: `a watch message cannot be decoded: ${errorMessage(error)}` };
    }
  }
}

function asIs(bytes: Buffer): Buffer {
  return bytes;
}
