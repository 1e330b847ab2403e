import { STATE_LIMITS } from '../../../../src/base/limits.js';
import type { Parameters } from '../parameters.js';

/** Profile: readers and writers queue for two watched domains. Rollbacks and restores are frequent. */
export function readers(drawn: Parameters): Parameters {
  return {
    ...drawn,
    clients: {
      ...drawn.clients,
      workers: 2,
      rawSessions: 4,
      domains: 2,
      slots: [1],
      readers: 1_000,
      waits: 900,
      watchers: 1,
    },
    limits: { ...STATE_LIMITS, finishedRequests: drawn.limits.finishedRequests },
    durationMs: 2 * drawn.durationMs,
    safetyEvents: 6_000,
    stretch: 2,
    onceFaults: [
      ['roll back all', 400, 0.5],
      ['restore', 200, 0.5],
    ],
  };
}
