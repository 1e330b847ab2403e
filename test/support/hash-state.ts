import { hashInSteps } from '../../src/core/lease/hash.js';
import type { State } from '../../src/core/lease/state.js';

/** The state hash, computed in one go. */
export function hashState(state: State): string {
  const steps = hashInSteps(state);
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}
