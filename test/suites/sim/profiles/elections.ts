import type { FaultKind } from '../faults/kinds.js';
import type { Parameters } from '../parameters.js';
import { between, chance, pick, skewed, type Streams } from '../random.js';
import { sameMachines } from './alike.js';

const FAULTS = ['outage', 'transfer cut short', 'leaders in turn'] as const satisfies readonly FaultKind[];

/**
 * Profile: all machines have identical clocks, latencies and disks. Only the members' own random election timeouts can
 * break the symmetry.
 */
export function elections(of: Streams, drawn: Parameters): Parameters {
  const { replica, clients } = drawn;
  const latencyMs = skewed(of('latencyMs'), 0.5, replica.tickMs / 4);
  const nodes = chance(of('nodes'), 150) ? 5 : 3;
  const durationMs = between(of('durationMs'), 1.5, 2.5) * clients.ttlMs[0];
  return {
    ...drawn,
    ...sameMachines(nodes),
    network: {
      ...drawn.network,
      latencyMs: [latencyMs, latencyMs],
      spikeChance: 0,
      loss: 0,
      duplicate: 0,
      replay: 0,
      reorder: false,
    },
    disk: { ...drawn.disk, syncMs: [0.5, 0.5], stepMs: [0.05, 0.05] },
    clients: { ...clients, workers: 3, rawSessions: 4, pauseMs: [1, 20], loss: 0 },
    turnMs: 0,
    freezeMs: 0,
    durationMs,
    waitForAllLeases: false,
    faultEveryMs: durationMs / 4,
    // Each run has one kind of fault. Otherwise a leader change could hide a leadership transfer that is stuck.
    faultWeights: [[pick(of('faultWeights'), FAULTS), 1]],
  };
}
