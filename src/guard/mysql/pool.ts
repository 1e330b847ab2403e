/** Rejects database clients that the guards for `mysql2/promise` cannot use. */
import { libraryOf, recipeFor } from '../core/adapter.js';
import { hasMethod } from '../core/has-method.js';
import type { MysqlPool } from './transaction.js';

/** Throws a TypeError that says what to pass unless `pool` has the `needed` methods of a `mysql2/promise` pool. */
export function checkPool(guard: string, pool: unknown, needed: readonly (keyof MysqlPool)[]): void {
  const mistake = mistakeOf(pool, needed);
  if (mistake === undefined) return;
  throw new TypeError(
    `${guard} takes a pool of mysql2/promise${mistake}. For an ORM, use mysqlOrm: ${recipeFor(pool)}`,
  );
}

function mistakeOf(pool: unknown, needed: readonly string[]): string | undefined {
  const library = libraryOf(pool);
  if (library !== undefined) return `, not an object of ${library}`;
  // These clients have methods with the right names, but take callbacks or return other results.
  if (hasMethod(pool, 'promise')) return ', not the callback API of mysql2: call promise() on the pool';
  if (hasMethod(pool, 'acquireConnection')) return ', not a pool of the mysql package';
  if (hasMethod(pool, 'importFile')) return ', not a client of the mariadb package';
  if (needed.every((method) => hasMethod(pool, method))) return undefined;
  return hasMethod(pool, 'beginTransaction') ? ', not a single connection: call createPool' : ', from createPool';
}
