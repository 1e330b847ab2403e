import { nextInt } from '../../../../src/base/random.js';
import type { FaultKind } from '../faults/kinds.js';
import type { Parameters } from '../parameters.js';
import { between, chance, skewed, skewedInt, type Streams } from '../random.js';

const FAULTS: readonly (readonly [FaultKind, number])[] = [
  ['power at a switch', 8],
  ['leave behind', 26],
  ['power at an operation', 2],
  ['isolate leader', 4],
  ['isolate', 3],
  ['one way', 2],
  ['kill', 2],
  ['pause', 2],
  ['refuse', 1],
  ['transfer', 1],
  ['disk stall', 2],
];

/**
 * Profile: members fall behind, have conflicting entries and receive snapshots. They lose power while they truncate
 * their log or install a snapshot.
 */
export function transfer(of: Streams, drawn: Parameters): Parameters {
  const { electionMaxMs } = drawn.replica;
  return {
    ...drawn,
    codecs: chance(of('codecs'), 900),
    replica: {
      ...drawn.replica,
      snapshotAfterBytes: skewedInt(of('snapshotAfterBytes'), 50, 500),
      snapshotAfterMs: skewedInt(of('snapshotAfterMs'), 2, 40),
      logKeepBytes: skewedInt(of('logKeepBytes'), 1, 100),
      maxUncommittedBytes: 16 * 1024 * 1024,
      maxUnappliedEntries: 50_000,
    },
    network: { ...drawn.network, chunkBytes: skewedInt(of('chunkBytes'), 1, 500) },
    clients: {
      ...drawn.clients,
      workers: 1,
      rawSessions: nextInt(of('rawSessions'), 5, 10),
      domains: 12,
      pauseMs: [1, skewed(of('pauseMs'), 8, 30)],
    },
    durationMs: between(of('durationMs'), 1.4, 2.4) * drawn.clients.ttlMs[0],
    faultEveryMs: between(of('faultEveryMs'), 0.5, 1.5) * electionMaxMs,
    faultMs: [0.3 * electionMaxMs, 3 * electionMaxMs],
    faultWeights: FAULTS,
    onceFaults: [...drawn.onceFaults, ['stall before a switch', 500, 0]],
  };
}
