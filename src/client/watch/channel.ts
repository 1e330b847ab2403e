/**
 * The interface for one watch at one endpoint, without retries. `grpc.ts` implements it. Each watch has its own
 * connection, so that its unread messages cannot delay a renewal.
 */
import type { DecodedWatchMessage, WatchCall } from '../../base/watch.js';
import type { Reply } from '../rpc/channel.js';

/** How a watch ended: the server closed the stream, or the call failed. */
export type WatchEnd = { readonly type: 'ended' } | Exclude<Reply, { readonly type: 'answer' }>;

/** Receives the events of a watch. It is never called before the watch is open or after the watch has ended. */
export interface WatchListener<M = DecodedWatchMessage> {
  message(message: M): void;
  /** Only a lifeline reports that its connection takes no more calls, as after a GOAWAY. The stream may stay open. */
  draining?(): void;
  /** Called once, unless the watch was closed first. */
  end(end: WatchEnd): void;
}

/** An open watch. */
export interface OpenedWatch {
  /** Stops reading until {@link resume}. After a few buffered messages, backpressure reaches the server. */
  pause(): void;
  resume(): void;
  close(): void;
}

/**
 * Opens a stream at an endpoint, given as `host:port`. `closed` aborts when the client closes, and ends any connection
 * attempts that outlive the stream.
 */
export type OpenStream<C, M> = (
  endpoint: string,
  call: C,
  listener: WatchListener<M>,
  closed?: AbortSignal,
) => OpenedWatch;

/** Opens a watch. */
export type OpenWatch = OpenStream<WatchCall, DecodedWatchMessage>;
