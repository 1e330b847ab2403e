import { performance } from 'node:perf_hooks';
import { getHeapStatistics } from 'node:v8';
import { ConnectionPool, type DropReason, type PoolLimits } from '../base/connection-pool.js';
import { connectionLimits, descriptorLimit, type PortName } from './connection-limits.js';
import type { Log } from './log.js';

/** Each port and reason gets one log line in this many milliseconds, so that a leaking client cannot fill the log. */
const LOG_INTERVAL_MS = 60_000;

const MESSAGES: Readonly<Record<DropReason, string>> = {
  full: 'rejected a connection because the port is full; look for a connection leak, or raise the open-file limit',
  evicted:
    'closed an idle connection because the port is full; look for a connection leak, or raise the open-file limit',
  backlog: 'closed a connection that held too many unread responses, unfinished requests or open calls',
};

/** The connection pools of a node's ports. Counts and logs the connections that they close. */
export class Connections {
  readonly pools: Readonly<Record<PortName, ConnectionPool>>;
  readonly dropped: Readonly<Record<PortName, Record<DropReason, number>>> = {
    client: { full: 0, evicted: 0, backlog: 0 },
    peer: { full: 0, evicted: 0, backlog: 0 },
    http: { full: 0, evicted: 0, backlog: 0 },
  };

  constructor(
    log: Pick<Log, 'warn'>,
    limits: Record<PortName, PoolLimits> = connectionLimits(descriptorLimit(), getHeapStatistics().heap_size_limit),
    nowMs: () => number = () => performance.now(),
  ) {
    const poolOf = (port: PortName): ConnectionPool => {
      const loggedAt = new Map<DropReason, number>();
      return new ConnectionPool(limits[port], nowMs, (reason, remote) => {
        const total = ++this.dropped[port][reason];
        if (nowMs() - (loggedAt.get(reason) ?? -Infinity) < LOG_INTERVAL_MS) return;
        loggedAt.set(reason, nowMs());
        log.warn(MESSAGES[reason], { port, remote, maxConnections: limits[port].connections, total });
      });
    };
    this.pools = { client: poolOf('client'), peer: poolOf('peer'), http: poolOf('http') };
  }
}
