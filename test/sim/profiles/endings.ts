import { nextInt, type Random } from '../../../src/base/random.js';
import type { Parameters } from '../parameters.js';
import { between, skewedInt } from '../random.js';

/** Profile: many leases are left to expire within a short time. */
export function endings(random: Random, drawn: Parameters): Parameters {
  const { clients } = drawn;
  return {
    ...drawn,
    clients: {
      ...clients,
      workers: nextInt(random, 1, 2),
      rawSessions: nextInt(random, 3, 4),
      domains: 24,
      sleeps: skewedInt(random, 20, 300),
      leftToExpire: 700,
    },
    durationMs: between(random, 1.9, 2.5) * clients.ttlMs[0],
    faultWeights: [...drawn.faultWeights, ['followers stall', 20]],
  };
}
