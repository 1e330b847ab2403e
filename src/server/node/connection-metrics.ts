import { Counter, type Registry } from '@prometheus-io/client';
import type { BacklogBytes } from '../api/admission/backlog.js';
import { type Connections, PORT_NAMES } from './connections.js';
import { scraped } from '../log/scraped.js';

/** Registers the metrics for connections and their buffers. */
export function addConnectionMetrics(registry: Registry, { pools, dropped }: Connections, backlog: BacklogBytes): void {
  const { gauge, gaugeBy } = scraped(registry);
  gaugeBy('port', 'fencepost_connections', 'Open connections to the client, peer or http port.', () =>
    PORT_NAMES.map((port) => [port, pools[port].size]),
  );
  gaugeBy(
    'port',
    'fencepost_max_connections',
    'Maximum number of connections to this port. The node derives it from the open-file limit and the heap limit.',
    () => PORT_NAMES.map((port) => [port, pools[port].limits.connections]),
  );
  new Counter({
    name: 'fencepost_connections_rejected_total',
    help: 'Connections that the node closed because a limit was reached. The reason is full, evicted or backlog.',
    labelNames: ['port', 'reason'],
    registers: [registry],
    collect() {
      this.reset();
      for (const port of PORT_NAMES) {
        for (const [reason, count] of Object.entries(dropped[port])) this.inc({ port, reason }, count);
      }
    },
  });
  gauge(
    'fencepost_unread_response_bytes',
    'Bytes of responses that wait for clients to read them.',
    () => backlog.responses,
  );
  gauge(
    'fencepost_pending_request_bytes',
    'Bytes of client requests that the node buffers: partly received requests, queued requests, and large requests in progress.',
    () => backlog.requests,
  );
}
