/**
 * One gRPC connection to one endpoint, for calls or for a watch. Adds to grpc-js what it lacks: a limit on connecting,
 * because a peer that accepts and stays silent keeps a grpc-js channel connecting for ever (grpc-node #2785, seen on
 * 1.14; `grpc-channel.test.ts` fails without the watchdog; remove it when that is fixed).
 */
import type { ChannelOptions } from '@grpc/grpc-js';
import { timeoutReason } from './channel.js';
import { furthest, type Phase } from './connect-phase.js';
import { GrpcLink } from './link.js';
import type { Security } from './tls.js';

/** How long a call waits for its connection, with the HTTP/2 handshake, before it tries elsewhere, in milliseconds. */
export const CONNECT_MS = 1_000;
/** How much longer such a connection attempt goes on in the background, in milliseconds. */
const SLOW_CONNECT_MS = 30_000;
/** Slow attempts that go on at once. Each may occupy a thread with its DNS lookup. */
const MAX_SLOW_ATTEMPTS = 2;

/** Of every connection of this package. */
const CHANNEL_OPTIONS: ChannelOptions = {
  // A call is repeated by the client's own rules, with the moment of each send known.
  'grpc.enable_retries': 0,
  'grpc.service_config_disable_resolution': 1,
  // Two clients in one process must not share a connection, and its end.
  'grpc.use_local_subchannel_pool': 1,
  'grpc.enable_channelz': 0,
  // A proxy from the environment would take even loopback addresses.
  'grpc.enable_http_proxy': 0,
  'grpc.keepalive_time_ms': 20_000,
  'grpc.keepalive_timeout_ms': 5_000,
  'grpc.initial_reconnect_backoff_ms': 100,
  'grpc.min_reconnect_backoff_ms': 100,
  'grpc.max_reconnect_backoff_ms': 1_000,
  'grpc.dns_min_time_between_resolutions_ms': 5_000,
};

/** The connection to one endpoint: a series of links, of which calls use one at a time. */
export class GrpcConnection {
  readonly #endpoint: string;
  readonly #security: Security;
  readonly #options: ChannelOptions;
  #link: GrpcLink | undefined;
  /**
   * Attempts that no call waits for any more, with their timers. A slow attempt cannot be told from a hung one, so each
   * call makes a new attempt until one of these succeeds.
   */
  readonly #slow = new Map<GrpcLink, NodeJS.Timeout>();
  #closed = false;

  /** `endpoint` is `host:port`. Connects with the first call. `options` override the defaults. */
  constructor(endpoint: string, security: Security, options: ChannelOptions = {}) {
    this.#security = security;
    this.#endpoint = endpoint;
    this.#options = { ...CHANNEL_OPTIONS, ...options };
  }

  /** The link for the next call. Throws when the connection was closed. */
  link(): GrpcLink {
    if (this.#closed) throw new Error(`the channel to ${this.#endpoint} is closed`);
    this.#link ??=
      this.#takeFinishedAttempt() ?? new GrpcLink(this.#endpoint, this.#security(this.#endpoint), this.#options);
    return this.#link;
  }

  /** Undefined while connected. Slow attempts count too: the newest attempt may not have met the obstacle yet. */
  connectingPhase(): Phase | undefined {
    if (this.#link?.isReady() === true) return undefined;
    const attempts = [this.#link ?? [], ...this.#slow.keys()].flat();
    return attempts.length === 0 ? undefined : furthest(attempts.map(({ phase }) => phase));
  }

  /** Drops `link` and calls `hung` if it is not connected after a second. The returned function ends the watch. */
  watch(link: GrpcLink, hung: (why: string) => void): () => void {
    const watchdog = setTimeout(() => {
      if (link.isReady()) return;
      const why = timeoutReason(CONNECT_MS, this.connectingPhase() ?? link.phase);
      // First, because `hung` may send the next call.
      this.#drop(link);
      hung(why);
    }, CONNECT_MS);
    watchdog.unref();
    return () => {
      clearTimeout(watchdog);
    };
  }

  /**
   * A call was given up: a connection that has not come about by then is not waited for by the next one. True when it was
   * dropped.
   */
  dropUnlessReady(link: GrpcLink): boolean {
    if (this.#closed || link.isReady()) return false;
    this.#drop(link);
    return true;
  }

  /** Ends the connection, and every call on it. */
  close(): void {
    this.#closed = true;
    this.#link?.client.close();
    this.#link = undefined;
    for (const link of this.#slow.keys()) this.#endAttempt(link);
  }

  /** Stops using a connection that has not come about. The caller cancels its call, which therefore never leaves. */
  #drop(link: GrpcLink): void {
    if (this.#link !== link) return;
    this.#link = undefined;
    if (this.#slow.size >= MAX_SLOW_ATTEMPTS) {
      link.client.close();
      return;
    }
    const timer = setTimeout(() => {
      this.#endAttempt(link);
    }, SLOW_CONNECT_MS);
    this.#slow.set(link, timer.unref());
  }

  #takeFinishedAttempt(): GrpcLink | undefined {
    const finished = [...this.#slow.keys()].find((link) => link.isReady());
    if (finished === undefined) return undefined;
    clearTimeout(this.#slow.get(finished));
    this.#slow.delete(finished);
    for (const link of this.#slow.keys()) this.#endAttempt(link);
    return finished;
  }

  #endAttempt(link: GrpcLink): void {
    clearTimeout(this.#slow.get(link));
    this.#slow.delete(link);
    link.client.close();
  }
}
