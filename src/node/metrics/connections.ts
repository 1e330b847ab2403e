import { Counter, Gauge, type Registry } from 'prom-client';
import type { BacklogBytes } from '../../server/admission/backlog.js';
import { type Connections, PORT_NAMES } from '../connections.js';

/** Registers the metrics for connections and their buffers. */
export function addConnectionMetrics(registry: Registry, { pools, dropped }: Connections, backlog: BacklogBytes): void {
  const registers = [registry];
  new Gauge({
    name: 'fencepost_connections',
    help: 'Open connections to the client, peer or http port.',
    labelNames: ['port'],
    registers,
    collect() {
      for (const port of PORT_NAMES) this.set({ port }, pools[port].size);
    },
  });
  new Gauge({
    name: 'fencepost_max_connections',
    help: 'Connections that a port accepts; derived from the open-file limit and the heap limit.',
    labelNames: ['port'],
    registers,
    collect() {
      for (const port of PORT_NAMES) this.set({ port }, pools[port].limits.connections);
    },
  });
  new Counter({
    name: 'fencepost_connections_rejected_total',
    help: 'Connections closed at a limit: full (new), evicted (idle) or backlog (held too much).',
    labelNames: ['port', 'reason'],
    registers,
    collect() {
      this.reset();
      for (const port of PORT_NAMES) {
        for (const [reason, count] of Object.entries(dropped[port])) this.inc({ port, reason }, count);
      }
    },
  });
  new Gauge({
    name: 'fencepost_unread_response_bytes',
    help: 'Bytes of responses that wait for clients to read them.',
    registers,
    collect() {
      this.set(backlog.responses);
    },
  });
  new Gauge({
    name: 'fencepost_pending_request_bytes',
    help: 'Bytes of client requests that are half received, queued, or large and in progress.',
    registers,
    collect() {
      this.set(backlog.requests);
    },
  });
}
