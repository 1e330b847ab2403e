import type { FaultKind } from '../faults/kinds.js';
import type { Parameters } from '../parameters.js';
import { between, skewed, skewedInt, type Streams } from '../random.js';

const FAULTS: readonly (readonly [FaultKind, number])[] = [
  ['isolate busy leader', 12],
  ['isolate', 3],
  ['disk stall', 2],
  ['EIO', 1],
  ['ENOSPC', 1],
  ['power at a write', 1],
  ['kill', 1],
  ['flip', 2],
];

/**
 * Profile: byte-level disks with small log blocks. Isolated leaders write entries that are later overwritten. Without
 * this profile, only one run in a hundred truncates a log in the middle of a block. Clusters of fewer than three nodes
 * keep their parameters.
 */
export function hardOnDisks(of: Streams, parameters: Parameters): Parameters {
  const { nodes, replica, network, disk, clients } = parameters;
  if (nodes < 3) return parameters;
  const { electionMinMs, electionMaxMs } = replica;
  return {
    ...parameters,
    codecs: true,
    replica: {
      ...replica,
      // Small appends give each member different block boundaries.
      maxAppendBytes: skewedInt(of('maxAppendBytes'), 1, 200),
      maxInflightAppends: skewedInt(of('maxInflightAppends'), 1, 4),
      maxUnappliedEntries: 50_000,
      maxUncommittedBytes: 16 * 1024 * 1024,
      snapshotAfterMs: skewedInt(of('snapshotAfterMs'), 50, 500),
      snapshotAfterBytes: skewedInt(of('snapshotAfterBytes'), 500, 5_000),
      logKeepBytes: skewedInt(of('logKeepBytes'), 100, 4_000),
    },
    // Slow round trips let a leader write many uncommitted entries. Slow syncs put many entries into one block.
    network: { ...network, latencyMs: [0.05, between(of('latencyMs'), 1 / 60, 1 / 20) * electionMinMs] },
    disk: { ...disk, syncMs: [0.1, between(of('syncMs'), 1 / 40, 1 / 12) * electionMinMs] },
    clients: { ...clients, workers: 3, rawSessions: 3, domains: 12, pauseMs: [1, skewed(of('pauseMs'), 8, 30)] },
    durationMs: between(of('durationMs'), 5, 8) * electionMaxMs,
    faultEveryMs: between(of('faultEveryMs'), 0.8, 2) * electionMaxMs,
    faultWeights: FAULTS,
  };
}
