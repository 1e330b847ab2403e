import { nextInt } from '../../../../src/base/random.js';
import type { Parameters } from '../parameters.js';
import { between, skewedInt, type Streams } from '../random.js';

/** Profile: many leases are left to expire within a short time. */
export function endings(of: Streams, drawn: Parameters): Parameters {
  const { clients } = drawn;
  return {
    ...drawn,
    clients: {
      ...clients,
      workers: nextInt(of('workers'), 1, 2),
      rawSessions: nextInt(of('rawSessions'), 3, 4),
      domains: 24,
      sleeps: skewedInt(of('sleeps'), 20, 300),
      leftToExpire: 700,
    },
    durationMs: between(of('durationMs'), 1.9, 2.5) * clients.ttlMs[0],
    faultWeights: [...drawn.faultWeights, ['followers stall', 20]],
  };
}
