/** Divides the file descriptors of the process among its three ports and its own files. */
import { performance } from 'node:perf_hooks';
import { getHeapStatistics } from 'node:v8';
import { ConnectionPool, type DropReason, type PoolLimits } from '../connection-pool.js';
import type { Log } from '../log/log.js';
import { descriptorLimit } from '../monitoring/descriptor-limit.js';

/** The ports of a node, as metrics and log lines name them. */
export const PORT_NAMES = ['client', 'peer', 'http'] as const;
/** One of {@link PORT_NAMES}. */
export type PortName = (typeof PORT_NAMES)[number];

/** Reserved for Node.js itself, LevelDB's log files, and the outgoing connections to six other members. */
const OWN_DESCRIPTORS = 64;
/** LevelDB keeps table files open, up to a fifth of the descriptor limit. */
const LEVELDB_FRACTION = 1 / 4;
/** Six other members with four streams and a snapshot each, and room for most of them to reconnect at once. */
const MIN_PEER_CONNECTIONS = 48;
const MIN_CONNECTIONS = 8;
const MAX_SIDE_CONNECTIONS = 256;
/** Descriptor limits of a million are common in containers, and the heap would run out first. */
const HEAP_BYTES_PER_CONNECTION = 64 * 1024;

/** Returns the limits of each port for a process with this descriptor limit and heap limit. */
export function connectionLimits(descriptors: number, heapBytes: number): Record<PortName, PoolLimits> {
  const side = Math.min(MAX_SIDE_CONNECTIONS, Math.floor(descriptors / 16));
  const peer = Math.max(MIN_PEER_CONNECTIONS, side);
  const http = Math.max(MIN_CONNECTIONS, side);
  const left = descriptors * (1 - LEVELDB_FRACTION) - OWN_DESCRIPTORS - peer - http;
  const client = Math.max(MIN_CONNECTIONS, Math.floor(Math.min(left, heapBytes / HEAP_BYTES_PER_CONNECTION)));
  return {
    // A queued Acquire gets a response within 20 s and a watch within 5 s, so neither is ever silent for 30 s.
    client: { connections: client, idleMs: 1_000, silentMs: 30_000 },
    // The stream of a member is never evicted.
    peer: { connections: peer, idleMs: 0, silentMs: Infinity },
    // A probe must always be accepted, so any other connection may be evicted.
    http: { connections: http, idleMs: 0, silentMs: 0 },
  };
}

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
