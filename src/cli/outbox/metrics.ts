/** The metrics of `outbox run`. A standby reports the backlog too, so that an alert needs no working sender. */
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { Counter, Gauge, Registry } from 'prom-client';
import type { Address } from '../../base/address.js';
import { errorMessage } from '../../base/error-message.js';
import { withTimeout } from '../../guard/core/timeout.js';
import type { QueueStatus } from '../../guard/postgres/admin/outbox.js';
import { UsageError } from '../../config/usage-error.js';

/** A scrape waits this long for the database, which is half of Prometheus's default limit. The next one gets a late result. */
const WAIT_MS = 5_000;

export class OutboxMetrics {
  readonly #registry = new Registry();
  readonly sender = new Gauge(this.#named('sender', '1 if this copy sends, and 0 on a standby.'));
  readonly attempts = new Counter(
    this.#named('attempts_total', 'Deliveries by this copy: delivered or failed.', 'result'),
  );
  readonly #up = new Gauge(this.#named('database_up', '1 if the last read of the queue succeeded.'));
  readonly #messages = new Gauge(this.#named('messages', 'Messages that are pending, parked or cancelled.', 'state'));
  readonly #oldest = new Gauge(this.#named('oldest_pending_seconds', 'The age of the oldest pending message, or 0.'));
  readonly #read: () => Promise<QueueStatus | undefined>;
  #reading: Promise<void> | undefined;
  #server: Server | undefined;

  constructor(queue: string, read: () => Promise<QueueStatus | undefined>) {
    this.#read = read;
    this.#registry.setDefaultLabels({ queue });
    for (const result of ['delivered', 'failed']) this.attempts.inc({ result }, 0);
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
      throw new UsageError('fencepost outbox cannot be run', [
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
    return await this.#registry.metrics();
  }

  async #update(): Promise<void> {
    const status = await this.#read().catch(() => undefined);
    this.#up.set(status === undefined ? 0 : 1);
    // The last counts stay during an outage, so that their alerts do not end.
    if (status !== undefined) {
      for (const state of ['pending', 'parked', 'cancelled'] as const) this.#messages.set({ state }, status[state]);
      this.#oldest.set(status.oldest?.ageSeconds ?? 0);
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
