import type { FaultKind } from '../faults/kinds.js';
import { drawRate, type Parameters } from '../parameters.js';
import { between, type Streams } from '../random.js';

const NODES = 3;
const FAULTS = [
  ['transfer', 4],
  ['stop', 1],
  ['outage', 2],
] as const satisfies readonly (readonly [FaultKind, number])[];

/**
 * Profile: leases with long minimum holds end under another leader than the one that granted them. After an outage,
 * that leader has them from a snapshot. The wall clocks differ by seconds.
 */
export function minHolds(of: Streams, drawn: Parameters): Parameters {
  const { replica, network, clients } = drawn;
  const [ttlMs] = clients.ttlMs;
  const each = Array.from({ length: NODES });
  return {
    ...drawn,
    nodes: NODES,
    rates: each.map(() => drawRate(of('rates'))),
    wallOffsetsMs: each.map(() => between(of('wallOffsetsMs'), 0, 4_000)),
    replica: { ...replica, snapshotAfterBytes: 100, snapshotAfterMs: 20 },
    network: { ...network, loss: 0 },
    clients: {
      ...clients,
      workers: 3,
      rawSessions: 2,
      domains: 12,
      leftToExpire: 400,
      minHolds: 600,
      minHoldMs: [ttlMs, 4 * ttlMs],
    },
    freezeMs: 0,
    durationMs: 3 * ttlMs,
    safetyEvents: Infinity,
    stretch: 1,
    faultEveryMs: ttlMs / 2,
    faultMs: [replica.heartbeatMs / 2, replica.electionMinMs],
    faultWeights: FAULTS,
    onceFaults: [],
  };
}
