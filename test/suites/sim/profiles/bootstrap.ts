import type { Random } from '../../../../src/base/random.js';
import type { FaultKind } from '../faults/kinds.js';
import type { Parameters } from '../parameters.js';
import { between, chance, type Streams } from '../random.js';

const FAULTS: readonly (readonly [FaultKind, number])[] = [
  ['power at an operation', 14],
  ['form again', 5],
  ['wipe while new', 3],
  ['wipe', 2],
  ['one way', 1],
  ['halves', 1],
  ['kill', 1],
  ['pause', 1],
  ['disk stall', 1],
  ['wall jump', 0.3],
];

/**
 * Profile: the cluster bootstraps several times in one run. Power is lost at any step, disks are wiped, and the clocks
 * differ by nearly the allowed spread or by more.
 */
export function repeatedBootstrap(of: Streams, drawn: Parameters): Parameters {
  const { electionMinMs } = drawn.replica;
  const apart = chance(of('apart'), 400);
  return {
    ...drawn,
    codecs: chance(of('codecs'), 900),
    wallOffsetsMs: apart ? aroundTheFirst(of('wallOffsetsMs'), drawn.nodes) : drawn.wallOffsetsMs,
    // The members start one after another, or all at once as after a power outage.
    startsMs: chance(of('startsMs'), 600) ? 10 : 2 * drawn.replica.electionMaxMs,
    firstStartsLast: false,
    // High latency lets a peer's reported state become outdated before it arrives.
    network: { ...drawn.network, latencyMs: [electionMinMs / 100, electionMinMs / 12] },
    durationMs: between(of('durationMs'), 1_400, 3_500) + drawn.replica.electionMaxMs,
    faultEveryMs: between(of('faultEveryMs'), 80, 300),
    faultMs: [20, 1_000],
    faultWeights: apart ? [...FAULTS, ['star', 20]] : FAULTS,
  };
}

/** Every clock is close enough to that of the first member, which writes Genesis. Two others may be too far apart. */
function aroundTheFirst(random: Random, nodes: number): readonly number[] {
  return Array.from({ length: nodes }, (_, at) =>
    at === 0 ? 8_000 : chance(random, 500) ? between(random, 0, 3_500) : between(random, 10_500, 16_000),
  );
}
