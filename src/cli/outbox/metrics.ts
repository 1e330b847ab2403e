/** The metrics of `outbox run`. A standby reports the backlog too, so that an alert needs no working sender. */
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { Counter, Gauge, Registry } from '@prometheus-io/client';
import type { Address } from '../../base/address.js';
import { errorMessage } from '../../base/error-message.js';
import { withTimeout } from '../../guard/core/timeout.js';
import { UsageError } from '../../server/config/usage-error.js';
import type { QueueReading } from './database.js';

/** A scrape waits this long for the database, which is half of Prometheus's default limit. The next one gets a late result. */
const WAIT_MS = 5_000;

/** A copy meets a lasting obstacle again within this time. The longest gap is the wait for a silent database. */
const OBSTACLE_MS = 60_000;

/** The causes of a stall that only the copy itself can see. */
const OBSTACLES = ['database', 'cluster', 'stale_token'] as const;
export type Obstacle = (typeof OBSTACLES)[number];
/** The causes of `fencing.outbox_stalls`. */
const STORED_CAUSES = [
  'read_only',
  'no_sender',
  'paused',
  'failing',
  'parked',
  'locked',
  'slow',
  'old_snapshot',
  'unscheduled',
];

export class OutboxMetrics {
  readonly #registry = new Registry();
  readonly sender = new Gauge(this.#named('sender', '1 if this copy sends, and 0 on a standby.'));
  readonly attempts = new Counter(
    this.#named('attempts_total', 'Deliveries by this copy: delivered or failed.', 'result'),
  );
  readonly #up = new Gauge(this.#named('database_up', '1 if the last read of the queue succeeded.'));
  readonly #messages = new Gauge(this.#named('messages', 'Messages that are pending, parked or cancelled.', 'state'));
  readonly #oldest = new Gauge(this.#named('oldest_pending_seconds', 'The age of the oldest pending message, or 0.'));
  readonly #stalled = new Gauge(this.#named('stalled', '1 while this cause holds up messages.', 'cause'));
  readonly #obstructedAt = new Map<Obstacle, number>();
  readonly #read: () => Promise<QueueReading>;
  #reading: Promise<void> | undefined;
  #server: Server | undefined;

  constructor(queue: string, read: () => Promise<QueueReading>) {
    this.#read = read;
    this.#registry.setDefaultLabels({ queue });
    for (const result of ['delivered', 'failed']) this.attempts.inc({ result }, 0);
  }

  obstructedBy(obstacle: Obstacle): void {
    this.#obstructedAt.set(obstacle, performance.now());
  }

  /** Counts a delivery, which also shows that no obstacle is left. */
  delivered(): void {
    this.attempts.inc({ result: 'delivered' });
    this.#obstructedAt.clear();
  }

  async listen({ host, port }: Address): Promise<void> {
    this.#server = createServer((request, response) => {
      if (request.url?.split('?')[0] !== '/metrics') response.writeHead(404).end('only /metrics exists\n');
      else
        this.#scrape().then(
          (text) => response.setHeader('content-type', this.#registry.contentType).end(text),
          () => response.destroy(),
        );
    });
    await once(this.#server.listen(port, host), 'listening').catch((error: unknown) => {
      throw new UsageError('The metrics port cannot be opened', [
        `--metrics-address: ${errorMessage(error)}; choose another`,
      ]);
    });
  }

  close(): void {
    this.#server?.close().closeAllConnections();
  }

  async #scrape(): Promise<string> {
    // Scrapes share a query, so they never take the dispatcher's connection.
    this.#reading ??= this.#update().finally(() => (this.#reading = undefined));
    await withTimeout(this.#reading, WAIT_MS, Error).catch(() => undefined);
    for (const cause of OBSTACLES) {
      const agoMs = performance.now() - (this.#obstructedAt.get(cause) ?? -Infinity);
      this.#stalled.set({ cause }, agoMs < OBSTACLE_MS ? 1 : 0);
    }
    return await this.#registry.metrics();
  }

  async #update(): Promise<void> {
    const { status, stalls = [] } = (await this.#read().catch(() => undefined)) ?? {};
    this.#up.set(status === undefined ? 0 : 1);
    // The last counts stay during an outage, so that their alerts do not end.
    if (status !== undefined) {
      for (const state of ['pending', 'parked', 'cancelled'] as const) this.#messages.set({ state }, status[state]);
      this.#oldest.set(status.oldest?.ageSeconds ?? 0);
      for (const cause of STORED_CAUSES)
        this.#stalled.set({ cause }, stalls.some((stall) => stall.cause === cause) ? 1 : 0);
    }
  }

  #named(
    name: string,
    help: string,
    ...labelNames: string[]
  ): { name: string; help: string; labelNames: string[]; registers: Registry[] } {
    return { name: `fencepost_outbox_${name}`, help, labelNames, registers: [this.#registry] };
  }
}
