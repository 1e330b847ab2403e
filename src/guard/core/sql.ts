/** Code shared by the PostgreSQL and MySQL guards. */
import { serializable } from '../../base/json.js';
import type { Fence } from './fence.js';

/** The default of the option `limitMs`: the minimum lease TTL. */
export const DEFAULT_LIMIT_MS = 3_000;
const MAX_LIMIT_MS = 3_600_000;
const ISOLATIONS = ['read committed', 'repeatable read', 'serializable'];

/** Throws a TypeError that lists every problem if an option is invalid. `minLimitMs` depends on the database. */
export function checkOptions(limitMs: number, isolation: string, minLimitMs: number): void {
  const problems: string[] = [];
  if (!Number.isInteger(limitMs) || limitMs < minLimitMs || limitMs > MAX_LIMIT_MS) {
    problems.push(`limitMs must be an integer from ${minLimitMs} to ${MAX_LIMIT_MS}, not ${limitMs}`);
  }
  if (!ISOLATIONS.includes(isolation))
    problems.push(`isolation must be one of ${ISOLATIONS.join(', ')}, not ${isolation}`);
  if (problems.length > 0) throw new TypeError(problems.join('; '));
}

/** Builds a fence from its columns. SQL clients may have left issuer and incarnation null. */
export function storedFence(token: string, issuer: string | null, incarnation: string | null): Partial<Fence> {
  return serializable({
    token: BigInt(token),
    ...(issuer === null ? {} : { issuer }),
    ...(incarnation === null ? {} : { incarnation }),
  });
}

/** Thrown by a transaction's `change` to abort the work when a statement matches no row. */
export class NoRowMatchedError extends Error {}
