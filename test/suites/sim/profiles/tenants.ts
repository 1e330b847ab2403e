import { STATE_LIMITS } from '../../../../src/base/limits.js';
import type { Parameters } from '../parameters.js';

/** Profile: clients use more semaphores than the cluster stores, while an operator resizes some. Restores are frequent. */
export function tenants(drawn: Parameters): Parameters {
  const [leastTtlMs] = drawn.clients.ttlMs;
  // To fill the quota during a grant freeze, many requests must wait and give up before it ends.
  const isFrozen = drawn.freezeMs > 0;
  return {
    ...drawn,
    clients: {
      ...drawn.clients,
      workers: 3,
      rawSessions: 2,
      domains: 12,
      slots: [2, 3],
      readers: 0,
      waits: isFrozen ? 900 : drawn.clients.waits,
      semaphoresEveryMs: leastTtlMs / 3,
    },
    limits: { ...STATE_LIMITS, finishedRequests: drawn.limits.finishedRequests, semaphores: 7 },
    freezeMs: isFrozen ? Math.ceil(drawn.durationMs) : 0,
    durationMs: 2 * drawn.durationMs,
    safetyEvents: 6_000,
    stretch: 2,
    onceFaults: [['restore', 400, 0.5]],
  };
}
