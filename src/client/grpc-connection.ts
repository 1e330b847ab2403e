/**
 * One gRPC connection to one endpoint, for both kinds of channel. Adds to grpc-js what it lacks: a limit on connecting,
 * because a peer that accepts and stays silent keeps a grpc-js channel connecting for ever (grpc-node #2785, seen on
 * 1.14; `grpc-channel.test.ts` fails without the watchdog; remove it when that is fixed).
 */
import { Client, connectivityState } from '@grpc/grpc-js';
import type { ChannelOptions } from '@grpc/grpc-js';
import type { Reply } from './channel.js';
import type { Security } from './tls.js';

/** How long a call waits for its connection, with the HTTP/2 handshake, before it tries elsewhere, in milliseconds. */
export const CONNECT_MS = 1_000;
/** How much longer such a connection attempt goes on in the background, in milliseconds. */
const SLOW_CONNECT_MS = 30_000;
/** Slow attempts that go on at once. Each may occupy a thread with its DNS lookup. */
const MAX_SLOW_ATTEMPTS = 2;

/** Of every connection of this package. */
export const CHANNEL_OPTIONS: ChannelOptions = {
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

/** See the head of the file. */
export class GrpcConnection {
  readonly #endpoint: string;
  readonly #security: Security;
  #client: Client | undefined;
  /**
   * Attempts that no call waits for any more, with their timers. A slow attempt cannot be told from a hung one, so each
   * call makes a new attempt until one of these succeeds.
   */
  readonly #slow = new Map<Client, NodeJS.Timeout>();
  #closed = false;
  /** Clients that were connected at least once: only through them can a call have left. */
  readonly #wasReady = new WeakSet<Client>();

  /** `endpoint` is `host:port`. Connects with the first call. */
  constructor(endpoint: string, security: Security) {
    this.#security = security;
    this.#endpoint = endpoint;
  }

  /** To make a call with: the one there is, or a new one. Throws when the connection was closed. */
  client(): Client {
    if (this.#closed) throw new Error(`the channel to ${this.#endpoint} is closed`);
    this.#client ??= this.#takeFinishedAttempt();
    if (this.#client !== undefined) return this.#client;
    const made = new Client(this.#endpoint, this.#security(this.#endpoint), CHANNEL_OPTIONS);
    // Called at each change, before anything else can happen: a short connection is not missed.
    const watch = (): void => {
      const state = made.getChannel().getConnectivityState(false);
      if (state === connectivityState.READY) this.#wasReady.add(made);
      else if (state !== connectivityState.SHUTDOWN) made.getChannel().watchConnectivityState(state, Infinity, watch);
    };
    watch();
    this.#client = made;
    return made;
  }

  /** False only when no call made with it can have left. */
  wasReady(client: Client): boolean {
    return this.#wasReady.has(client);
  }

  /** Calls `hung` once if `client` is not connected within a second, and drops it. The returned function ends the watch. */
  watch(client: Client, hung: (reply: Extract<Reply, { readonly type: 'silent' }>) => void): () => void {
    const watchdog = setTimeout(() => {
      if (isReady(client)) return;
      hung({ type: 'silent', reached: this.wasReady(client), why: `no connection within ${CONNECT_MS} ms` });
      this.#drop(client);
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
  dropUnlessReady(client: Client): boolean {
    if (this.#closed || isReady(client)) return false;
    this.#drop(client);
    return true;
  }

  /** Ends the connection, and every call on it. */
  close(): void {
    this.#closed = true;
    this.#client?.close();
    this.#client = undefined;
    for (const client of this.#slow.keys()) this.#endAttempt(client);
  }

  /** Stops using a connection that has not come about. The caller cancels its call, which therefore never leaves. */
  #drop(client: Client): void {
    if (this.#client !== client) return;
    this.#client = undefined;
    if (this.#slow.size >= MAX_SLOW_ATTEMPTS) {
      client.close();
      return;
    }
    const timer = setTimeout(() => {
      this.#endAttempt(client);
    }, SLOW_CONNECT_MS);
    this.#slow.set(client, timer.unref());
  }

  #takeFinishedAttempt(): Client | undefined {
    const finished = [...this.#slow.keys()].find(isReady);
    if (finished === undefined) return undefined;
    clearTimeout(this.#slow.get(finished));
    this.#slow.delete(finished);
    for (const client of this.#slow.keys()) this.#endAttempt(client);
    return finished;
  }

  #endAttempt(client: Client): void {
    clearTimeout(this.#slow.get(client));
    this.#slow.delete(client);
    client.close();
  }
}

function isReady(client: Client): boolean {
  return client.getChannel().getConnectivityState(true) === connectivityState.READY;
}
