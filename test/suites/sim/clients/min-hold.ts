import type { Random } from '../../../../src/base/random.js';
import type { ClientParameters } from '../parameters.js';
import { chance, skewedInt } from '../random.js';

/** Draws the minimum hold of an acquire, or 0 for none. A run without holds takes no number from `random`. */
export function drawMinHoldMs(random: Random, { minHolds, minHoldMs }: ClientParameters): number {
  return minHolds > 0 && chance(random, minHolds) ? skewedInt(random, ...minHoldMs) : 0;
}
