import { Registry } from 'prom-client';
import type { ConnectionPool } from '../base/connection-pool.js';
import type { Meter } from '../replica/metrics.js';
import type { Context } from '../replica/state.js';
import type { Event } from '../replica/types.js';
import { NO_HTTP } from './config/types.js';
import { createHttpServer, type HttpServer, type Page } from './http-server.js';
import type { Log } from './log.js';
import { addGauges } from './metrics/gauges.js';
import { addHistogram } from './metrics/histogram.js';
import { createMeter } from './metrics/meter.js';
import { notReadyReasons } from './readiness.js';

/** The node's current lifecycle state. */
export interface NodeView {
  /** The conditions that the node is waiting for before it can bootstrap or join a cluster. */
  readonly waitingFor: readonly string[];
  readonly stopping: boolean;
}

const OK: Page = { status: 200, body: 'ok\n' };

/** Serves the probes and metrics on the HTTP port. The monitor only reads the node's state and never changes it. */
export class Monitor {
  /** The metrics of `/metrics`. Each node has its own registry, because a process may run several nodes. */
  readonly registry = new Registry();
  /** The meter that the replica reports to. */
  readonly meter: Meter = createMeter(this.registry);
  /**
   * Observes an event-loop delay in milliseconds. The quantiles of prom-client's own collector are reset at each scrape,
   * so only one of two scrapers would see a stall.
   */
  readonly loopDelay = addHistogram(
    this.registry,
    'fencepost_event_loop_delay_seconds',
    'How late the tick timer fires; a delay near the election timeout causes a leader change.',
  );
  readonly #view: () => NodeView;
  readonly #server: HttpServer | undefined;
  #context: Readonly<Context> | undefined;
  /** The highest commit index that a leader has sent, in an append or as a snapshot; 0 before the first. */
  #leaderCommit = 0;

  /** `address` is `host:port`, or {@link NO_HTTP}. */
  constructor(address: string, pool: ConnectionPool, log: Log, view: () => NodeView) {
    this.#view = view;
    if (address === NO_HTTP) return;
    const pages = new Map<string, () => Page | Promise<Page>>([
      // Always 200: a restart restores neither a quorum nor a disk, and a failed node exits by itself.
      ['/livez', () => OK],
      ['/readyz', () => this.#readyz()],
      ['/metrics', () => this.#metrics()],
    ]);
    this.#server = createHttpServer(address, pool, pages, (error) => {
      log.error('a request to the HTTP port failed', { error: String(error) });
    });
  }

  /** Binds the port. Rejects with an error that names the address. */
  async listen(): Promise<void> {
    await this.#server?.listen();
  }

  /** Releases the port. */
  async close(): Promise<void> {
    await this.#server?.close();
  }

  /** Attaches the replica's state. Called once, when the state has been loaded. */
  attach(context: Readonly<Context>): void {
    this.#context = context;
    addGauges(this.registry, context, () => this.#leaderCommit);
  }

  /** Tracks the leader's commit index in the events from peers. */
  observe(event: Event): void {
    if (event.type === 'message' && event.message.type === 'append')
      this.#leaderCommit = Math.max(this.#leaderCommit, event.message.commit);
    else if (event.type === 'chunk') this.#leaderCommit = Math.max(this.#leaderCommit, event.chunk.meta.index);
  }

  async #metrics(): Promise<Page> {
    return { status: 200, body: await this.registry.metrics(), contentType: this.registry.contentType };
  }

  #readyz(): Page {
    const { waitingFor, stopping } = this.#view();
    const reasons =
      this.#context === undefined
        ? [`starting: ${waitingFor[0] ?? 'the data directory is being read'}`]
        : notReadyReasons(this.#context, this.#leaderCommit);
    if (stopping) reasons.unshift('draining: this node is shutting down');
    return reasons.length === 0 ? OK : { status: 503, body: `${reasons.join('\n')}\n` };
  }
}
