/**
 * One gRPC connection to one endpoint, for calls or for a watch. It adds a connect timeout, which grpc-js lacks: a peer
 * that accepts and then sends nothing keeps a channel connecting for ever (grpc-node #2785, seen in 1.14). Remove the
 * watchdog once that is fixed; `test/client/rpc/unary-channel.io.test.ts` fails without it until then.
 */
import type { ChannelOptions, ClientOptions } from '@grpc/grpc-js';
import { KEEPALIVE_MS, KEEPALIVE_TIMEOUT_MS } from '../../base/protocol-times.js';
import { targetInTurn } from '../../wire/grpc-internals/address-turn.js';
import { furthest, type Phase } from '../../wire/grpc-internals/connect-phase.js';
import loadGrpc from '../../wire/grpc-internals/load-grpc.cjs';
import { type Dialing, timeoutReason } from './channel.js';
import { type EventLoop, SYSTEM_LOOP } from './event-loop.js';
import { GrpcLink, type Link } from './link.js';
import type { Security } from './tls.js';

/** How long a call waits for its connection, including the HTTP/2 handshake, in milliseconds. */
export const CONNECT_MS = 1_000;
/** How much longer a connection attempt continues in the background after that, in milliseconds. */
const SLOW_CONNECT_MS = 30_000;
/** The maximum number of background attempts. Each may occupy a thread with its DNS lookup. */
const MAX_SLOW_ATTEMPTS = 2;

/** The default options of every client connection. */
const CHANNEL_OPTIONS: ChannelOptions = {
  // The client retries by itself, because the safe deadline depends on the send time of each attempt.
  'grpc.enable_retries': 0,
  'grpc.service_config_disable_resolution': 1,
  // Two clients in one process must not share a connection, because its end would affect both.
  'grpc.use_local_subchannel_pool': 1,
  'grpc.enable_channelz': 0,
  // A proxy from the environment would be used even for loopback addresses.
  'grpc.enable_http_proxy': 0,
  'grpc.keepalive_time_ms': KEEPALIVE_MS.typescript,
  'grpc.keepalive_timeout_ms': KEEPALIVE_TIMEOUT_MS.typescript,
  'grpc.initial_reconnect_backoff_ms': 100,
  'grpc.min_reconnect_backoff_ms': 100,
  'grpc.max_reconnect_backoff_ms': 1_000,
  'grpc.dns_min_time_between_resolutions_ms': 5_000,
};

/** The connection to one endpoint: a series of links, of which calls use one at a time. */
export class Connection<L extends Link = Link> {
  readonly loop: EventLoop;
  readonly #endpoint: string;
  readonly #newLink: () => L;
  readonly #keepsHandshake: Dialing['keepsHandshake'];
  #link: L | undefined;
  /**
   * The attempts that no call waits for any more, with the functions that cancel their timers. A slow attempt looks the
   * same as a hung one, so each call makes a new attempt until one of these succeeds.
   */
  readonly #slow = new Map<L, () => void>();
  #closed = false;

  /** `endpoint` is `host:port`. Connects with the first call. */
  constructor(endpoint: string, loop: EventLoop, newLink: () => L, keepsHandshake?: Dialing['keepsHandshake']) {
    this.#keepsHandshake = keepsHandshake;
    this.#endpoint = endpoint;
    this.loop = loop;
    this.#newLink = newLink;
  }

  /** Returns the link for the next call. Throws if the connection is closed. */
  link(): L {
    if (this.#closed) throw new Error(`the channel to ${this.#endpoint} is closed`);
    this.#link ??= this.#takeFinishedAttempt() ?? this.#newLink();
    return this.#link;
  }

  /** Returns undefined while connected. Slow attempts count too: the newest may not have reached the obstacle yet. */
  connectingPhase(): Phase | undefined {
    if (this.#link?.isReady() === true) return undefined;
    const attempts = [this.#link ?? [], ...this.#slow.keys()].flat();
    return attempts.length === 0 ? undefined : furthest(attempts.map(({ phase }) => phase));
  }

  /** Drops `link` and calls `hung` if it is not connected after a second. The returned function stops the watchdog. */
  startWatchdog(link: L, hung: (why: string) => void): () => void {
    return this.loop.after(CONNECT_MS, () => {
      if (link.isReady()) return;
      const why = timeoutReason(CONNECT_MS, this.connectingPhase() ?? link.phase);
      // Drop the link first, because `hung` may send the next call.
      this.#drop(link);
      hung(why);
    });
  }

  /**
   * Returns true if `link` is not connected. Call this after cancelling a call. Unless the policy keeps the
   * handshake, the next call then starts another.
   */
  dropUnlessReady(link: L): boolean {
    if (this.#closed || link.isReady()) return false;
    this.#drop(link);
    return true;
  }

  /** Closes the connection and all background attempts. */
  close(): void {
    this.#closed = true;
    this.#link?.close();
    this.#link = undefined;
    for (const link of this.#slow.keys()) this.#endAttempt(link);
  }

  /** Stops using a link that has not connected. The caller cancels its call, which is therefore never sent. */
  #drop(link: L): void {
    if (this.#link !== link || this.#keepsHandshake?.(CONNECT_MS) === true) return;
    this.#link = undefined;
    if (this.#slow.size >= MAX_SLOW_ATTEMPTS) {
      link.close();
      return;
    }
    const cancelTimer = this.loop.after(SLOW_CONNECT_MS, () => {
      this.#endAttempt(link);
    });
    this.#slow.set(link, cancelTimer);
  }

  #takeFinishedAttempt(): L | undefined {
    const finished = [...this.#slow.keys()].find((link) => link.isReady());
    if (finished === undefined) return undefined;
    this.#slow.get(finished)?.();
    this.#slow.delete(finished);
    for (const link of this.#slow.keys()) this.#endAttempt(link);
    return finished;
  }

  #endAttempt(link: L): void {
    this.#slow.get(link)?.();
    this.#slow.delete(link);
    link.close();
  }
}

/** A {@link Connection} over grpc-js. */
export class GrpcConnection extends Connection<GrpcLink> {
  /** `options` override the defaults. */
  constructor(endpoint: string, security: Security, options: ChannelOptions = {}, dialing?: Dialing) {
    // Load grpc-js now, so that the loading does not count towards the timeout of the first call.
    loadGrpc();
    const all: ClientOptions = { ...CHANNEL_OPTIONS, ...options, interceptors: security.interceptors ?? [] };
    const newLink = (): GrpcLink => new GrpcLink(targetInTurn(endpoint, dialing?.turn ?? 0), security(endpoint), all);
    super(endpoint, SYSTEM_LOOP, newLink, dialing?.keepsHandshake);
  }
}
