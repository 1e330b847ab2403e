/**
 * Draws the list of faults before the run begins. A failure can then be reduced by skipping some faults without
 * changing the others. A fault chooses targets such as the current leader only when it starts.
 */
import { nextUint32 } from '../../../../src/base/random.js';
import type { Parameters } from '../parameters.js';
import { between, chance, skewed, split, stream, weighted } from '../random.js';
import type { FaultKind } from './kinds.js';

/** One planned fault. `seed` determines the fault's own choices. */
export interface PlannedFault {
  readonly number: number;
  readonly at: number;
  readonly kind: FaultKind;
  /** The duration in true time. */
  readonly ms: number;
  readonly seed: number;
}

/** Returns the repeated faults of a run, followed by those that occur at most once. */
export function planFaults(parameters: Parameters): readonly PlannedFault[] {
  const { seed, durationMs, onceFaults, replica } = parameters;
  const plan = planRepeated(parameters);
  for (const [kind, perMille, part] of onceFaults) {
    const random = stream(seed, `once ${kind}`);
    if (!chance(random, perMille)) continue;
    const at = replica.electionMaxMs + between(random, 0, part * durationMs);
    const ms = skewed(random, replica.heartbeatMs, replica.electionMaxMs);
    plan.push({ number: plan.length + 1, at, kind, ms, seed: nextUint32(random) });
  }
  return plan;
}

function planRepeated(parameters: Parameters): PlannedFault[] {
  const of = split(stream(parameters.seed, 'faults'));
  const { durationMs, stretch, faultEveryMs, faultMs, faultWeights } = parameters;
  const plan: PlannedFault[] = [];
  if (faultWeights.every(([, weight]) => weight === 0)) return plan;
  for (let at = 0; ;) {
    at += skewed(of('times'), faultEveryMs / 4, faultEveryMs * 3);
    if (at >= stretch * durationMs) return plan;
    const number = plan.length + 1;
    const kind = weighted(of('kinds'), faultWeights);
    const random = of(`${kind} ${number}`);
    plan.push({ number, at, kind, ms: skewed(random, ...faultMs), seed: nextUint32(random) });
  }
}
