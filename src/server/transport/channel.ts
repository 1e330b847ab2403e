/**
 * The method paths and gRPC options that both ends of a peer connection share. `wire/` encodes and decodes the frames;
 * gRPC carries them as raw bytes.
 */
import type * as grpc from '@grpc/grpc-js';
import { AssertionFailed } from '../../base/assert.js';
import { errorMessage } from '../../base/error-message.js';

/** The maximum size of a frame in either direction. Batches are far smaller. */
export const MAX_FRAME_BYTES = 4 * 1024 * 1024;
/** The time allowed for connecting and exchanging hellos. */
export const CONNECT_TIMEOUT_MS = 2_000;
/** The time that connections and streams get to end gracefully when the node stops. */
export const CLOSE_GRACE_MS = 500;

/** The kinds of long-lived stream between two nodes. Each stream has its own connection. */
export type StreamKind = 'control' | 'append' | 'forward' | 'echo';
/** The streams of the peer service: the long-lived ones, and one for each snapshot transfer. */
export type IncomingKind = StreamKind | 'snapshot';

/** gRPC paths of the services in `proto/fencepost/internal/v1`. */
export const PATHS = {
  control: '/fencepost.internal.v1.PeerService/Control',
  append: '/fencepost.internal.v1.PeerService/Append',
  forward: '/fencepost.internal.v1.PeerService/Forward',
  echo: '/fencepost.internal.v1.PeerService/Echo',
  snapshot: '/fencepost.internal.v1.PeerService/InstallSnapshot',
  form: '/fencepost.internal.v1.PeerService/Form',
  memberStatus: '/fencepost.internal.v1.MonitorService/GetMemberStatus',
  hashState: '/fencepost.internal.v1.MonitorService/HashState',
  readHistory: '/fencepost.internal.v1.MonitorService/ReadHistory',
  readHistoryBlock: '/fencepost.internal.v1.MonitorService/ReadHistoryBlock',
  reportDivergence: '/fencepost.internal.v1.MonitorService/ReportDivergence',
} as const;

/** The methods with one request and one response. */
export type UnaryMethod = Exclude<keyof typeof PATHS, IncomingKind>;

/** A sign of life from the accepting end, which the dialling end returns. It has no other meaning. */
export const EMPTY_FRAME = Buffer.alloc(0);

const KEEPALIVE_MS = 5_000;

/** The options of every connection to a peer. A test checks that grpc-js recognises each key. */
export const CLIENT_OPTIONS = {
  // Clients with equal options would otherwise share a connection, and entries would delay heartbeats.
  'grpc.use_local_subchannel_pool': 1,
  // Variables such as http_proxy must not reroute peer traffic, not even on loopback.
  'grpc.enable_http_proxy': 0,
  // Raft retries lost messages itself, and gRPC must not silently send a forwarded call twice.
  'grpc.enable_retries': 0,
  'grpc.initial_reconnect_backoff_ms': 50,
  'grpc.max_reconnect_backoff_ms': 1_000,
  'grpc.keepalive_time_ms': KEEPALIVE_MS,
  'grpc.keepalive_timeout_ms': KEEPALIVE_MS,
  'grpc.max_receive_message_length': MAX_FRAME_BYTES,
  'grpc.max_send_message_length': MAX_FRAME_BYTES,
  'grpc.enable_channelz': 0,
} as const satisfies grpc.ClientOptions;

/** Options of the peer listener. */
export const SERVER_OPTIONS = {
  'grpc.max_receive_message_length': MAX_FRAME_BYTES,
  'grpc.max_send_message_length': MAX_FRAME_BYTES,
  'grpc.keepalive_time_ms': KEEPALIVE_MS,
  'grpc.keepalive_timeout_ms': KEEPALIVE_MS,
  // A peer opens one stream per connection. The spare streams allow a replacement to overlap the old one.
  'grpc.max_concurrent_streams': 16,
  // Megabytes that one connection may hold in buffers.
  'grpc-node.max_session_memory': 32,
  'grpc.enable_channelz': 0,
} as const satisfies grpc.ServerOptions;

/** The serializer and deserializer for grpc-js. The messages are already bytes. */
export function identity(bytes: Buffer): Buffer {
  return bytes;
}

/** Wraps `bytes` in the Buffer that grpc-js requires, without copying. */
export function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** Writes one log line. */
export type Log = (
  level: 'info' | 'warn' | 'error',
  message: string,
  fields: Readonly<Record<string, string | number>>,
) => void;

/**
 * Returns the message of an error that was thrown while a frame was handled. Such an error is normally the peer's
 * fault. A failed assertion is a bug in this process, so it is also rethrown as an uncaught exception.
 */
export function peerErrorMessage(error: unknown): string {
  if (error instanceof AssertionFailed) {
    queueMicrotask(() => {
      throw error;
    });
  }
  return errorMessage(error);
}
