import type { ChannelCredentials, ChannelOptions, Client, StatusObject } from '@grpc/grpc-js';
import { type Phase, PhaseTracker } from '../../wire/grpc-internals/connect-phase.js';
import loadGrpc from '../../wire/grpc-internals/load-grpc.cjs';
import { PIPELINE_METHOD } from '../../wire/public/pipeline.js';
import { real } from '../real-time.js';

/** The encoded messages of a Pipeline call. */
export interface RawStream {
  on(event: 'data', listener: (bytes: Buffer) => void): unknown;
  on(event: 'status', listener: (status: StatusObject) => void): unknown;
  on(event: 'drain' | 'error', listener: () => void): unknown;
  /** Returns false to signal backpressure until `drain`. */
  write(bytes: Buffer): boolean;
  end(): unknown;
  cancel(): void;
}

/** Receives the status of a failed unary call, or else its response. */
export type UnaryCallback = (error: StatusObject | null, bytes?: Buffer) => void;

/** Carries encoded calls to one endpoint. It connects for the first call, and again after a failure. */
export interface Link {
  /** The phase of the connection attempt. It has no meaning while the connection is ready. */
  readonly phase: Phase;
  /** Whether the connection is ready now. If it is idle, this starts to connect it. */
  isReady(): boolean;
  /** Call this when a call starts. The returned function returns false only while that call cannot have been sent. */
  mayHaveSent(): () => boolean;
  /** Calls `listener` whenever the connection becomes ready. Returns a function that unsubscribes. */
  onReady(listener: () => void): () => void;
  unary(path: string, request: Buffer, timeoutMs: number, done: UnaryCallback): { cancel(): void };
  pipeline(): RawStream;
  /** Closes the connection once the calls that it has sent have ended. */
  close(): void;
}

/** One grpc-js client and its connection state. */
export class GrpcLink implements Link {
  readonly client: Client;
  readonly #tracker: PhaseTracker;
  readonly #listeners = new Set<() => void>();
  readonly #states = loadGrpc().connectivityState;
  #state = this.#states.IDLE;
  /** How often the connection has become ready. */
  #connects = 0;

  constructor(endpoint: string, credentials: ChannelCredentials, options: ChannelOptions) {
    this.#tracker = new PhaseTracker(credentials, real.setImmediate);
    this.client = new (loadGrpc().Client)(endpoint, this.#tracker.credentials, options);
    this.#followState();
  }

  get phase(): Phase {
    return this.#tracker.phase;
  }

  isReady(): boolean {
    if (this.#state === this.#states.SHUTDOWN) return false;
    return this.client.getChannel().getConnectivityState(true) === this.#states.READY;
  }

  mayHaveSent(): () => boolean {
    const wasReady = this.#state === this.#states.READY;
    const earlierConnects = this.#connects;
    return () => wasReady || this.#connects > earlierConnects;
  }

  onReady(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
    };
  }

  unary(path: string, request: Buffer, timeoutMs: number, done: UnaryCallback): { cancel(): void } {
    const options = { deadline: Date.now() + timeoutMs };
    return this.client.makeUnaryRequest(path, asIs, asIs, request, new (loadGrpc().Metadata)(), options, done);
  }

  pipeline(): RawStream {
    const { path, requestSerialize, responseDeserialize } = PIPELINE_METHOD;
    return this.client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
  }

  close(): void {
    this.client.close();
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

function asIs(bytes: Buffer): Buffer {
  return bytes;
}
