/**
 * Plans calls that race with the expiry of a lease. A raw client lets the lease run out and calls just when the leader
 * expires it. The calls then meet an Expire or ClearCheckpoint entry that is proposed but not yet applied. Calls at
 * random times almost never do.
 */
import type { Call, LeaseRef } from '../../../../src/base/api.js';
import { CLOCK_DRIFT, EXPIRY_MARGIN_MS } from '../../../../src/base/limits.js';
import type { Random } from '../../../../src/base/random.js';
import { between, weighted } from '../random.js';
import { requestId } from './runtime.js';

type Acquire = Extract<Call, { type: 'acquire' }>;

/** Calls to send to one node, back to back. */
export interface ExpiryRace {
  readonly kind: keyof typeof KINDS;
  /** The delay from the send of the granted Acquire, in milliseconds on the client's clock. */
  readonly afterMs: number;
  readonly calls: readonly Call[];
}

const KINDS = {
  repeat: 3,
  renew: 3,
  replace: 3,
  /** Runs before the expiry, while the lease is checkpointed, so the repeated Acquire waits for a ClearCheckpoint. */
  'repeat and release': 2,
};

/** Plans the calls for the end of `lease`, which was granted to `acquire`. */
export function planExpiryRace(random: Random, acquire: Acquire, lease: LeaseRef): ExpiryRace {
  const kind = weighted(random, Object.entries(KINDS) as [keyof typeof KINDS, number][]);
  const { ttlMs } = acquire;
  // The leader's expiry time. The factor covers the drift of both clocks; the offset covers latency and the tick.
  const end = (ttlMs * (1 + CLOCK_DRIFT) + EXPIRY_MARGIN_MS) * between(random, 0.99, 1.01) + between(random, -10, 40);
  const release = { type: 'release', lease } as const;
  switch (kind) {
    case 'repeat':
      return { kind, afterMs: end, calls: [acquire] };
    case 'renew':
      return { kind, afterMs: end, calls: [{ type: 'renew', leases: [lease] }] };
    case 'replace':
      return { kind, afterMs: end, calls: [release, { ...acquire, requestId: requestId(random) }] };
    case 'repeat and release':
      return { kind, afterMs: between(random, 0.6, 0.95) * ttlMs, calls: [acquire, release] };
  }
}
