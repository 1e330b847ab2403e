/** What a node shows of itself on its HTTP port. It only looks: nothing here changes what the node does. */
import { Registry } from 'prom-client';
import type { ConnectionPool } from '../base/connection-pool.js';
import type { Meter } from '../replica/metrics.js';
import type { Context } from '../replica/state.js';
import type { Event } from '../replica/types.js';
import { NO_HTTP } from './config/types.js';
import { createHttpServer, type HttpServer, type Page } from './http-server.js';
import type { Log } from './log.js';
import { addGauges } from './metrics/gauges.js';
import { measureLoopDelay } from './metrics/loop-delay.js';
import { createMeter } from './metrics/meter.js';
import { unreadiness } from './readiness.js';

/** A node at one moment. */
export interface NodeView {
  /** What it waits for until it belongs to a history. */
  readonly waitingFor: readonly string[];
  readonly stopping: boolean;
}

const OK: Page = { status: 200, body: 'ok\n' };

/** See the head of the file. */
export class Monitor {
  /** What `/metrics` shows. One for each node: a process may run several. */
  readonly registry = new Registry();
  /** For the replica. */
  readonly meter: Meter = createMeter(this.registry);
  readonly #view: () => NodeView;
  readonly #server: HttpServer | undefined;
  #context: Readonly<Context> | undefined;
  #stopMeasuring: (() => void) | undefined;
  /** The greatest commit index that a leader has sent, with entries or as a snapshot; 0 before the first. */
  #announced = 0;

  /** `address` is `host:port`, or {@link NO_HTTP}. */
  constructor(address: string, pool: ConnectionPool, log: Log, view: () => NodeView) {
    this.#view = view;
    if (address === NO_HTTP) return;
    const pages = new Map<string, () => Page | Promise<Page>>([
      // That it answers is all: a restart brings back neither a quorum nor a disk, and a failed node ends by itself.
      ['/livez', () => OK],
      ['/readyz', () => this.#readyz()],
      ['/metrics', () => this.#metrics()],
    ]);
    this.#server = createHttpServer(address, pool, pages, (error) => {
      log.error('a request to the HTTP port failed', { error: String(error) });
    });
  }

  /** Binds; rejects with the address in the message when that cannot be. */
  async listen(): Promise<void> {
    if (this.#server === undefined) return;
    await this.#server.listen();
    this.#stopMeasuring = measureLoopDelay(this.registry);
  }

  /** Gives the port back. */
  async close(): Promise<void> {
    this.#stopMeasuring?.();
    await this.#server?.close();
  }

  /** Told once of the replica's state, when it is loaded. */
  runs(context: Readonly<Context>): void {
    this.#context = context;
    addGauges(this.registry, context, () => this.#announced);
  }

  /** Told of what comes from the other members. */
  heard(event: Event): void {
    if (event.type === 'message' && event.message.type === 'append')
      this.#announced = Math.max(this.#announced, event.message.commit);
    else if (event.type === 'chunk') this.#announced = Math.max(this.#announced, event.chunk.meta.index);
  }

  async #metrics(): Promise<Page> {
    return { status: 200, body: await this.registry.metrics(), contentType: this.registry.contentType };
  }

  #readyz(): Page {
    const { waitingFor, stopping } = this.#view();
    const reasons =
      this.#context === undefined
        ? [`starting: ${waitingFor[0] ?? 'the data directory is being read'}`]
        : unreadiness(this.#context, this.#announced);
    if (stopping) reasons.unshift('draining: this node was told to stop');
    return reasons.length === 0 ? OK : { status: 503, body: `${reasons.join('\n')}\n` };
  }
}
