import type { FaultKind } from '../faults/kinds.js';
import type { Parameters } from '../parameters.js';
import { between, chance, skewed, type Streams } from '../random.js';
import { sameMachines } from './alike.js';

const DISK_FAULTS: readonly (readonly [FaultKind, number])[] = [
  ['wipe', 16],
  ['flip', 12],
  ['rot', 14],
  ['false alarm', 14],
  ['retire', 5],
  ['power at an operation', 8],
  ['strike at a change', 6],
];

/** These faults end the guarantees, or need an operator. */
const WITHOUT: readonly FaultKind[] = ['wipe', 'flip', 'roll back', 'form again'];

/** Profile: disks are wiped and damaged beside the usual faults, and the nodes repair themselves. */
export function repairs(of: Streams, drawn: Parameters): Parameters {
  const { replica, clients, faultWeights } = drawn;
  const { electionMaxMs } = replica;
  return {
    ...drawn,
    ...(drawn.nodes < 3 && sameMachines(chance(of('nodes'), 500) ? 3 : 5)),
    codecs: true,
    replica: { ...replica, autoRepair: true, scrubPauseMs: skewed(of('scrubPauseMs'), 0.2, 2) * electionMaxMs },
    clients: { ...clients, workers: 1, rawSessions: 2, pauseMs: [1, electionMaxMs / 2] },
    durationMs: between(of('durationMs'), 15, 25) * electionMaxMs,
    safetyEvents: 12_000,
    stretch: 1,
    faultEveryMs: between(of('faultEveryMs'), 0.7, 2) * electionMaxMs,
    faultMs: [replica.heartbeatMs / 2, 2 * electionMaxMs],
    faultWeights: [...faultWeights.filter(([kind]) => !WITHOUT.includes(kind)), ...DISK_FAULTS],
    onceFaults: [],
    deaf: 'nobody',
  };
}
