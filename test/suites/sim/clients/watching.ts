/**
 * An {@link OpenWatch} over {@link ClientLinks}. It models `src/client/watch/grpc.ts` and
 * `src/server/api/admission/watch.ts`. A stream keeps its order, and buffers some messages before it applies backpressure.
 */
import { type Failure, failure } from '../../../../src/base/errors.js';
import type { NodeId } from '../../../../src/base/ids.js';
import type { DecodedWatchMessage, WatchCall, WatchMessage } from '../../../../src/base/watch.js';
import type { OpenedWatch, OpenWatch, WatchEnd, WatchListener } from '../../../../src/client/watch/channel.js';
import { parseWatch, WATCH_METHOD } from '../../../../src/wire/public/watch.js';
import { principalOf } from './channel.js';
import type { ChannelPorts } from './client-ports.js';
import { failureReply } from './codec.js';

/** The connect timeout in milliseconds, as in `src/client/rpc/connection.ts`. */
const CONNECT_MS = 1_000;
/** The longest time a node with few clients needs to notice a dead connection, in milliseconds (`src/server/api/grpc/keepalive.ts`). */
const KEEP_ALIVE_MS = 15_000;

/** Returns the watch factory of one process. Each stream buffers `window` messages. */
export function simWatches(ports: ChannelPorts, window: number): OpenWatch {
  return (endpoint, call, listener) => {
    const node = endpoint.slice(0, endpoint.lastIndexOf(':')) as NodeId;
    return new Stream(ports, node, window, call, listener);
  };
}

class Stream implements OpenedWatch {
  readonly #ports: ChannelPorts;
  readonly #node: NodeId;
  readonly #window: number;
  readonly #listener: WatchListener;
  /** The events that are travelling to the client, in order. Only the first one is on the link. */
  readonly #inFlight: (() => void)[] = [];
  /** The events that have arrived but have not been read. */
  readonly #arrived: (() => void)[] = [];
  /** The number of messages that the node has sent and the client has not read. */
  #unread = 0;
  /** The `sent` callback of the message that exceeded the window. It runs when the client reads a message. */
  #blockedSent: (() => void) | undefined;
  #paused = false;
  #open = true;
  #reached = false;
  #closeAtNode: () => void = () => undefined;
  readonly #cancelConnecting: () => void;
  readonly #unregister: () => void;

  constructor(ports: ChannelPorts, node: NodeId, window: number, call: WatchCall, listener: WatchListener) {
    this.#ports = ports;
    this.#node = node;
    this.#window = window;
    this.#listener = listener;
    // The kernel closes the connections of a process that is killed.
    this.#unregister = ports.process.onEnd(() => {
      this.close();
    });
    this.#cancelConnecting = ports.process.after(CONNECT_MS, () => {
      if (!this.#reached)
        this.#end({ type: 'noResponse', reached: false, why: `no connection within ${CONNECT_MS} ms` });
    });
    ports.links.transmit(node, () => {
      this.#arrive(call);
    });
  }

  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    this.#paused = false;
    this.#drain();
  }

  /** Delivers the arrived events until the stream is paused. */
  #drain(): void {
    while (!this.#paused) {
      const next = this.#arrived.shift();
      if (next === undefined) return;
      next();
    }
  }

  close(): void {
    if (!this.#open) return;
    this.#open = false;
    this.#cancelConnecting();
    this.#unregister();
    const { links, runtime } = this.#ports;
    const gone = (): void => {
      this.#closeAtNode();
    };
    links.transmit(this.#node, gone);
    // The close may be lost with the connection. The node's keepalive then ends the stream.
    runtime.scheduler.after(KEEP_ALIVE_MS, gone);
  }

  #end(end: WatchEnd): void {
    if (!this.#open) return;
    this.close();
    this.#listener.end(end);
  }

  #arrive(call: WatchCall): void {
    const { servers, links, codecs, name } = this.#ports;
    if (!this.#open) return;
    const server = servers().find(({ node }) => node === this.#node);
    if (server?.listening !== true) {
      this.#breakConnection('connection refused');
      return;
    }
    this.#reached = true;
    if (links.losesMessage()) {
      this.#breakConnection('the connection broke');
      return;
    }
    const request = parseAtNode(call, codecs);
    if ('reason' in request) {
      this.#endFromNode(request);
      return;
    }
    const sink = {
      send: (message: WatchMessage, sent: () => void): void => {
        this.#send(message, sent);
      },
      end: (error: Failure | undefined): void => {
        this.#endFromNode(error);
      },
    };
    this.#closeAtNode = server.watch(principalOf(name), request, sink, () => {
      this.#breakConnection('the connection broke');
    });
  }

  #send(message: WatchMessage, sent: () => void): void {
    const { links, codecs, runtime } = this.#ports;
    if (links.losesMessage()) {
      runtime.coverage.count('watch broke');
      this.#closeAtNode();
      this.#breakConnection('the connection broke');
      return;
    }
    this.#unread++;
    if (this.#unread <= this.#window) runtime.scheduler.soon(sent);
    else {
      runtime.coverage.count('watch waits for its reader');
      this.#blockedSent = sent;
    }
    this.#transmit(() => {
      this.#arrived.push(() => {
        this.#read(message, codecs);
      });
    });
  }

  #read(message: WatchMessage, codecs: boolean): void {
    this.#unread--;
    const blockedSent = this.#blockedSent;
    this.#blockedSent = undefined;
    blockedSent?.();
    if (this.#open) this.#listener.message(codecs ? throughBytes(message) : message);
  }

  /** Ends the stream from the node's side. The client sees the end after the messages that were already sent. */
  #endFromNode(error: Failure | undefined): void {
    this.#closeAtNode();
    const reply = error && failureReply(error, this.#ports.codecs);
    if (reply?.type === 'answer') throw new Error('a failure was decoded as a successful response');
    this.#transmit(() => {
      this.#arrived.push(() => {
        this.#end(reply ?? { type: 'ended' });
      });
    });
  }

  #breakConnection(why: string): void {
    this.#transmit(() => {
      this.#arrived.push(() => {
        this.#end({ type: 'noResponse', reached: this.#reached, why });
      });
    });
  }

  /** Sends an event to the client, after all earlier ones. */
  #transmit(arrive: () => void): void {
    this.#inFlight.push(arrive);
    if (this.#inFlight.length === 1) this.#transmitFirst();
  }

  #transmitFirst(): void {
    const { links, process } = this.#ports;
    links.transmit(this.#node, () => {
      process.deliver(() => {
        this.#inFlight.shift()?.();
        if (this.#inFlight.length > 0) this.#transmitFirst();
        this.#drain();
      });
    });
  }
}

/** Returns the request as the node parses it, or the failure with which the node rejects it. */
function parseAtNode(call: WatchCall, codecs: boolean): WatchCall | Failure {
  if (!codecs) return call;
  const parsed = parseWatch(WATCH_METHOD.requestDeserialize(WATCH_METHOD.requestSerialize(call)));
  return 'problems' in parsed ? failure('INVALID_REQUEST', parsed.problems.join('; ')) : parsed.ok;
}

function throughBytes(message: WatchMessage): DecodedWatchMessage {
  return WATCH_METHOD.responseDeserialize(WATCH_METHOD.responseSerialize(message));
}
