/**
 * Long leases that nobody renews, under leaders that change before each would end them (L5). With the short leases of other
 * runs, the second that contract 6 allows for a change of the leader is more than a whole TTL.
 */
import type { Parameters } from '../parameters.js';
import { sameMachines } from './alike.js';

const TTL_MS = 12_000;

/** `drawn` as such a run. */
export function takeover(drawn: Parameters): Parameters {
  const { replica, clients, network } = drawn;
  return {
    ...drawn,
    ...sameMachines(3),
    replica: { ...replica, tickMs: 100, heartbeatMs: 300, electionMinMs: 1_000, electionMaxMs: 2_000 },
    network: { ...network, loss: 0, keepAliveMs: 10_000 },
    clients: {
      ...clients,
      workers: 1,
      raws: 2,
      domains: 24,
      ttlMs: [TTL_MS, TTL_MS],
      pauseMs: [1, 200],
      toTheEnd: 700,
      waits: 0,
      loss: 0,
    },
    durationMs: 2.3 * TTL_MS,
    safetyEvents: Infinity,
    toTheLastLease: false,
    faultWeights: [],
    onceFaults: [['transfer before the end', 1_000, 0]],
  };
}
