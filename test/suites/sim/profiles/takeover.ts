import type { Parameters } from '../parameters.js';
import { sameMachines } from './alike.js';

const TTL_MS = 12_000;

/**
 * Profile: long leases are never renewed, and the leader changes before it would expire them. The takeover bound
 * (docs/guarantees.md) allows an extra second for each leader change. That is more than a whole TTL in other runs, so
 * only long leases can show that a new leader extends a lease too far.
 */
export function takeover(drawn: Parameters): Parameters {
  const { replica, clients, network } = drawn;
  return {
    ...drawn,
    ...sameMachines(3),
    replica: { ...replica, tickMs: 100, heartbeatMs: 300, electionMinMs: 1_000, electionMaxMs: 2_000 },
    network: { ...network, loss: 0, keepAliveMs: 10_000 },
    clients: {
      ...clients,
      readers: 0,
      workers: 1,
      rawSessions: 2,
      domains: 24,
      ttlMs: [TTL_MS, TTL_MS],
      pauseMs: [1, 200],
      leftToExpire: 700,
      waits: 0,
      loss: 0,
    },
    durationMs: 2.3 * TTL_MS,
    safetyEvents: Infinity,
    stretch: 1,
    waitForAllLeases: false,
    faultWeights: [],
    onceFaults: [['transfer before the end', 1_000, 0]],
  };
}
