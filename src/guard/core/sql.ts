/** Code shared by the PostgreSQL and MySQL guards. */
import { serializable } from '../../base/json.js';
import type { Fence } from './fence.js';
import type { Rules } from './fenced.js';
import type { ObserverOptions } from './observer.js';

/** The limit for a lease without a TTL: the lowest TTL. */
export const DEFAULT_LIMIT_MS = 3_000;
const MAX_LIMIT_MS = 3_600_000;
const OPTIONS = ['limitMs', 'isolation', 'observer', 'pool'];
const ISOLATIONS = ['read committed', 'repeatable read', 'serializable'];

/** An isolation level of SQL. Each is safe, because the guard raises the fence before the work takes its snapshot. */
export type Isolation = 'read committed' | 'repeatable read' | 'serializable';

export interface SqlOptions extends ObserverOptions {
  readonly limitMs?: number;
  readonly isolation?: Isolation;
}

/** Returns the time limit of a call, in milliseconds. */
export function limitOf({ limitMs }: SqlOptions, { ttlMs }: Rules): number {
  return limitMs ?? ttlMs ?? DEFAULT_LIMIT_MS;
}

/** Throws a TypeError that lists every problem if an option is invalid. `minLimitMs` depends on the database. */
export function checkOptions(options: SqlOptions, minLimitMs: number): void {
  const { limitMs = DEFAULT_LIMIT_MS, isolation } = options;
  // A misspelt `isolation` would silently leave the work at a weaker level.
  const unknown = Object.keys(options).filter((name) => !OPTIONS.includes(name));
  const problems = unknown.map((name) => `unknown option ${name}: the options are ${OPTIONS.join(', ')}`);
  if (!Number.isInteger(limitMs) || limitMs < minLimitMs || limitMs > MAX_LIMIT_MS) {
    problems.push(`limitMs must be an integer from ${minLimitMs} to ${MAX_LIMIT_MS}, not ${limitMs}`);
  }
  if (isolation !== undefined && !ISOLATIONS.includes(isolation))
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
