import type { ChannelCredentials, ChannelOptions, Client } from '@grpc/grpc-js';
import { type Phase, PhaseTracker } from './connect-phase.js';
import loadGrpc from './load-grpc.cjs';

/** One grpc-js client and its connection state. grpc-js connects it for the first call, and again after a failure. */
export class GrpcLink {
  readonly client: Client;
  readonly #tracker: PhaseTracker;
  readonly #listeners = new Set<() => void>();
  readonly #states = loadGrpc().connectivityState;
  #state = this.#states.IDLE;
  /** How often the connection has become ready. */
  #connects = 0;

  constructor(endpoint: string, credentials: ChannelCredentials, options: ChannelOptions) {
    this.#tracker = new PhaseTracker(credentials);
    this.client = new (loadGrpc().Client)(endpoint, this.#tracker.credentials, options);
    this.#followState();
  }

  /** The phase of the connection attempt. It has no meaning while the connection is ready. */
  get phase(): Phase {
    return this.#tracker.phase;
  }

  /** Whether the connection is ready now. If it is idle, this starts to connect it. */
  isReady(): boolean {
    if (this.#state === this.#states.SHUTDOWN) return false;
    return this.client.getChannel().getConnectivityState(true) === this.#states.READY;
  }

  /** Call this when a call starts. The returned function returns false only while that call cannot have been sent. */
  mayHaveSent(): () => boolean {
    const before = this.#state === this.#states.READY ? -1 : this.#connects;
    return () => this.#connects > before;
  }

  /** Calls `listener` whenever the connection becomes ready. Returns a function that unsubscribes. */
  onReady(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
    };
  }

  /** grpc-js reports each change synchronously, so even a short connection is counted. */
  #followState(): void {
    const channel = this.client.getChannel();
    this.#state = channel.getConnectivityState(false);
    if (this.#state === this.#states.SHUTDOWN) return;
    channel.watchConnectivityState(this.#state, Infinity, () => {
      this.#followState();
    });
    if (this.#state !== this.#states.READY) return;
    this.#connects++;
    for (const listener of this.#listeners) listener();
  }
}
