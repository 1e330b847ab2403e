import type { FaultKind } from '../faults/kinds.js';
import type { Parameters } from '../parameters.js';
import { between, chance, skewed, skewedInt, type Streams } from '../random.js';
import { sameMachines } from './alike.js';

const FAULTS = [
  ['stall at an install', 2],
  ['transfer behind a stall', 5],
  ['isolate', 1],
  ['refuse', 1],
  ['kill', 1],
] as const satisfies readonly (readonly [FaultKind, number])[];

/** Profile: almost no log is kept after a snapshot, so any follower that falls behind needs a snapshot transfer. */
export function snapshots(of: Streams, drawn: Parameters): Parameters {
  const { replica, clients } = drawn;
  const durationMs = between(of('durationMs'), 1.5, 2.6) * clients.ttlMs[0];
  return {
    ...drawn,
    ...sameMachines(3),
    replica: {
      ...replica,
      maxInflightAppends: 64,
      maxInflightBytes: 1_000_000,
      snapshotAfterBytes: 5_000,
      snapshotAfterMs: skewedInt(of('snapshotAfterMs'), 2, 30),
      logKeepBytes: 20,
      logKeepTransferBytes: 1_000_000,
    },
    network: {
      ...drawn.network,
      latencyMs: [0.1, skewed(of('latencyMs'), 0.5, 5)],
      spikeChance: 0,
      loss: 0,
      chunkBytes: chance(of('chunkBytes'), 700) ? 100_000 : skewedInt(of('chunkBytes'), 50, 1_000),
      chunkTwice: skewedInt(of('chunkTwice'), 100, 500),
      room: 1_000,
    },
    disk: { ...drawn.disk, syncMs: [0.1, skewed(of('syncMs'), 0.3, 5)], stepMs: [0.01, 0.1] },
    clients: { ...clients, workers: 2, rawSessions: 3, pauseMs: [1, skewed(of('pauseMs'), 8, 80)], loss: 0 },
    turnMs: 0,
    freezeMs: 0,
    durationMs,
    waitForAllLeases: false,
    faultEveryMs: durationMs / 8,
    faultWeights: FAULTS,
  };
}
