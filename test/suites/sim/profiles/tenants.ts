import { STATE_LIMITS } from '../../../../src/base/limits.js';
import type { Parameters } from '../parameters.js';

/** Profile: clients use more semaphores than the cluster stores, while an operator resizes some. Restores are frequent. */
export function tenants(drawn: Parameters): Parameters {
  const [leastTtlMs] = drawn.clients.ttlMs;
  return {
    ...drawn,
    clients: {
      ...drawn.clients,
      workers: 3,
      rawSessions: 2,
      domains: 12,
      slots: [2, 3],
      readers: 0,
      semaphoresEveryMs: leastTtlMs / 3,
    },
    limits: { ...STATE_LIMITS, finishedRequests: drawn.limits.finishedRequests, semaphores: 7 },
    durationMs: 2 * drawn.durationMs,
    safetyEvents: 6_000,
    stretch: 2,
    onceFaults: [['restore', 400, 0.5]],
  };
}
