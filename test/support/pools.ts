import type { ConnectionPool } from '../../src/server/connection-pool.js';
import { connectionLimits, Connections, type PortName } from '../../src/server/node/connections.js';

/** The connection pool of a port, with the eviction rules of a real node. */
export function poolOf(port: PortName, connections = 1_000, nowMs?: () => number): ConnectionPool {
  const limits = connectionLimits(Infinity, Infinity);
  limits[port] = { ...limits[port], connections };
  return new Connections({ warn: () => undefined }, limits, nowMs).pools[port];
}
