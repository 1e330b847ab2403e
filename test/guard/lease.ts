import type { FencedLease } from '../../src/guard/core/types.js';

/** The domain that most tests use. */
export const D = 'orders/eu';
export const PROD = { cluster: 'prod', incarnation: 'a'.repeat(32) };

/** A lease of {@link D} from the cluster {@link PROD}. */
export function lease(token: number | bigint, more: Partial<FencedLease> = {}): FencedLease {
  return { domain: D, token: BigInt(token), ...PROD, ...more };
}
