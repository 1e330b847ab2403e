/** Puts together the guard for another library's transactions, on PostgreSQL and MySQL alike. */
import { RECIPES, type TransactionAdapter, type TransactionFence } from './adapter.js';
import { advanceSql, type Joiner } from './advance.js';
import { FencedCalls } from './fenced.js';
import { type Driver, fencedSql } from './fenced-sql.js';
import type { SqlOptions } from './sql.js';
import { checkStatements, sendEach } from './statements.js';

/** Returns the guard. The caller has validated the adapter and the options. */
export function libraryGuard<Tx>(
  adapter: TransactionAdapter<Tx>,
  driver: Driver<Tx>,
  joiner: Joiner<Tx>,
  options: SqlOptions,
): TransactionFence<Tx> {
  const calls = new FencedCalls();
  const fenced = fencedSql(driver, options, calls);
  return {
    fenced,
    advance: advanceSql(joiner, options, calls),
    async write(lease, given) {
      const statements = checkStatements(given);
      const { write } = adapter;
      if (write === undefined) throw new TypeError(`write needs an adapter with the function write: see ${RECIPES}`);
      const counts = await fenced(lease, (tx) => sendEach(statements, (text, values) => write(tx, text, values)));
      return counts.map((rowCount) => ({ rowCount }));
    },
  };
}
