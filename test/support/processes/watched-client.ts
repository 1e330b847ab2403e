import type { Call, LeaseRef } from '../../../src/base/api.js';
import { type Client, createClient } from '../../../src/client/client.js';
import type { Reading } from '../../../src/client/clock.js';
import type { Lease } from '../../../src/client/index.js';
import { safeMs } from '../../../src/client/lease/deadline.js';
import type { Reply } from '../../../src/client/rpc/channel.js';
import { openGrpcChannel } from '../../../src/client/rpc/unary-channel.js';
import { systemRuntime } from '../../../src/client/runtime.js';
import { grpcWatches } from '../../../src/client/watch/grpc.js';
import type { ProcessNode } from '../../../src/testing/processes/nodes.js';
import { TcpProxy } from '../tcp-proxy.js';

/** One attempt of one call, at one endpoint. */
export interface WatchedCall {
  readonly endpoint: string;
  readonly call: Call;
  /** The clocks just before the attempt was sent. The client measures a confirmed lease's TTL from this reading. */
  readonly sent: Reading;
  /** Undefined while the attempt is in flight, or if the client abandoned it. */
  reply: Reply | undefined;
}

/** One reading of the clocks by the client. */
export interface ClockRead {
  readonly read: Reading;
  /**
   * The time for which the reading was scheduled, on the client's monotonic clock. Inside a timer callback, it is that
   * timer's due time. Otherwise (after a response or an attempt's timeout) it is the due time of the next pending
   * timer, or Infinity if no timer is pending.
   */
  readonly plannedMs: number;
}

/** Options of a {@link WatchedClient}. */
export interface WatchedSettings {
  readonly holder?: string;
  readonly callTimeoutMs?: number;
  /** A fixed result for the client's `random()`. With 0, the client starts at the first endpoint. Random by default. */
  readonly fixedRandom?: number;
}

/**
 * The real client library, connected to each node through a TCP proxy. It records every attempt and every clock
 * reading. Tests assert on these readings instead of on elapsed time, so a busy machine does not affect them.
 * Use with `await using`.
 */
export class WatchedClient implements AsyncDisposable {
  readonly client: Client;
  /** One proxy per node, in the order of the given nodes. */
  readonly proxies: readonly TcpProxy[];
  readonly calls: WatchedCall[] = [];
  /** Every clock reading, in order. */
  readonly clockReads: ClockRead[] = [];
  /** Offsets in milliseconds that are added to the machine's clocks before the client sees them. */
  readonly offset = { monotonicMs: 0, uptimeMs: 0, wallMs: 0 };
  #last: Reading = { monotonicMs: 0, uptimeMs: 0, wallMs: 0 };
  /** The due time of each pending timer on the client's monotonic clock, in milliseconds. */
  readonly #timers = new Map<symbol, number>();
  /** The due time of the timer whose callback is running. Undefined outside a callback. */
  #firedMs: number | undefined;

  private constructor(
    proxies: readonly TcpProxy[],
    { holder = 'watched', callTimeoutMs, fixedRandom }: WatchedSettings,
  ) {
    this.proxies = proxies;
    const runtime = systemRuntime();
    const read = (clock: keyof Reading): number => {
      this.#last = { ...this.#last, [clock]: runtime.clocks[clock]() + this.offset[clock] };
      return this.#last[clock];
    };
    this.client = createClient(
      {
        endpoints: proxies.map(({ address }) => address),
        holder,
        ...(callTimeoutMs === undefined ? {} : { callTimeoutMs }),
      },
      {
        ...runtime,
        random: () => fixedRandom ?? runtime.random(),
        clocks: {
          monotonicMs: () => read('monotonicMs'),
          uptimeMs: () => read('uptimeMs'),
          wallMs: () => {
            const wallMs = read('wallMs');
            // The client reads the wall clock last, so the reading is now complete.
            this.clockReads.push({ read: this.#last, plannedMs: this.#firedMs ?? Math.min(...this.#timers.values()) });
            return wallMs;
          },
          uptimeStepMs: () => runtime.clocks.uptimeStepMs(),
        },
        timers: {
          set: (delayMs, fire) => {
            const timer = Symbol();
            const dueAtMs = this.#last.monotonicMs + delayMs;
            this.#timers.set(timer, dueAtMs);
            const cancel = runtime.timers.set(delayMs, () => {
              this.#timers.delete(timer);
              this.#firedMs = dueAtMs;
              fire();
              this.#firedMs = undefined;
            });
            return () => {
              this.#timers.delete(timer);
              cancel();
            };
          },
        },
      },
      {
        open: (endpoint) => {
          const channel = openGrpcChannel(endpoint);
          return {
            send: (call, timeoutMs, done) => {
              // The client reads all its clocks just before it sends, so the last complete reading is the send time.
              const sent = this.clockReads.at(-1)?.read ?? this.#last;
              const watched: WatchedCall = { endpoint, call, sent, reply: undefined };
              this.calls.push(watched);
              return channel.send(call, timeoutMs, (reply) => {
                watched.reply = reply;
                done(reply);
              });
            },
            close: () => {
              channel.close();
            },
          };
        },
        openWatch: grpcWatches(),
      },
    );
  }

  /** Creates a client with these nodes as its endpoints, in this order. */
  static async of(nodes: readonly ProcessNode[], settings: WatchedSettings = {}): Promise<WatchedClient> {
    const port = ({ clientAddress }: ProcessNode): number =>
      Number(clientAddress.slice(clientAddress.lastIndexOf(':') + 1));
    return new WatchedClient(await Promise.all(nodes.map((node) => TcpProxy.start(port(node)))), settings);
  }

  /** The client's latest clock reading. */
  get last(): Reading {
    return this.#last;
  }

  /** Returns the attempts of one call type, in the order sent. */
  callsOf<T extends Call['type']>(type: T): (WatchedCall & { readonly call: Extract<Call, { readonly type: T }> })[] {
    return this.calls.filter(
      (each): each is WatchedCall & { readonly call: Extract<Call, { readonly type: T }> } => each.call.type === type,
    );
  }

  /** Returns the send time of the latest attempt that confirmed this lease with a grant or a renewal. */
  confirmedAt(lease: Lease): Reading {
    const confirming = this.calls.filter((each) => confirms(each, lease)).map(({ sent }) => sent);
    return confirming.reduce((latest, sent) => (sent.monotonicMs > latest.monotonicMs ? sent : latest));
  }

  /** Returns the time until which the client may trust this lease, on its monotonic clock and by its own formula. */
  safeUntilMs(lease: Lease): number {
    return this.confirmedAt(lease).monotonicMs + safeMs(lease.ttlMs);
  }

  /** Partitions the client from all nodes. No data passes, but the connections stay open. */
  partition(): void {
    for (const proxy of this.proxies) proxy.partition();
  }

  /** Blocks the nodes' responses. Requests still reach the nodes. */
  blockResponses(): void {
    for (const proxy of this.proxies) proxy.block('toClient');
  }

  /** Resets the connections, which discards the blocked data, and lets all traffic pass again. */
  heal(): void {
    for (const proxy of this.proxies) {
      proxy.reset();
      proxy.heal();
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.heal();
    await this.client.close();
    await Promise.all(this.proxies.map((proxy) => proxy.close()));
  }
}

function confirms({ call, reply }: WatchedCall, lease: Lease): boolean {
  if (reply?.type !== 'answer') return false;
  const { answer } = reply;
  const isIt = (ref: LeaseRef | undefined): boolean =>
    ref?.domain === lease.domain && BigInt(ref.token) === lease.token;
  if (answer.type === 'acquire') return answer.outcome.type === 'granted' && isIt(answer.outcome.lease);
  if (answer.type !== 'renew' || call.type !== 'renew') return false;
  return answer.results.some(({ type }, at) => type === 'live' && isIt(call.leases[at]));
}
