/** The MySQL and MariaDB guard for the transactions of another library, such as an ORM. */
import type { TransactionAdapter, TransactionFence } from '../core/adapter.js';
import { leasesOf } from '../core/fence.js';
import { fencedSql } from '../core/fenced-sql.js';
import { observerOf, type ObserverOptions } from '../core/observer.js';
import { FenceError } from '../core/sql-errors.js';
import { checkOptions, DEFAULT_LIMIT_MS } from '../core/sql.js';
import { checkAdapter } from '../core/orm.js';
import { MIN_LIMIT_MS } from './enter.js';
import { adapterDriver } from './fenced.js';
import { join } from './join.js';

/** Options for {@link mysqlTransactions} and {@link mysqlOrm}. */
export interface MysqlTransactionsOptions extends ObserverOptions {
  /**
   * How long the work of `fenced` may block the next holder, in milliseconds: an integer from 2 000 to 3 600 000.
   * Default: the lease's TTL, or 3 000 for a lease without one.
   *
   * The guard rolls back work that takes longer. If this process is paused, the server closes its idle connection.
   */
  readonly limitMs?: number;
}

/**
 * Creates a guard from an adapter, for a library that {@link mysqlOrm} does not know, or to choose an isolation level. It
 * uses the same fences as {@link mysqlFence}. `docs/guards/orms.md` has an example. Throws a TypeError if the adapter or
 * an option is invalid.
 *
 * `fenced` commits as soon as the work resolves, so the adapter must begin a top-level transaction, never a nested one.
 * `advance` sets no time limits, because these servers have no settings that end with the transaction.
 */
export function mysqlTransactions<Tx>(
  adapter: TransactionAdapter<Tx>,
  options: MysqlTransactionsOptions = {},
): TransactionFence<Tx> {
  checkAdapter('MySQL', adapter);
  const { limitMs = DEFAULT_LIMIT_MS } = options;
  checkOptions(limitMs, 'repeatable read', MIN_LIMIT_MS);
  const observe = observerOf(options);

  return {
    fenced: fencedSql(adapterDriver(adapter), options),
    async advance(tx, given) {
      const leases = leasesOf(given);
      const outcome = observe(leases, await join(adapter, tx, leases));
      if (outcome.status !== 'applied') throw new FenceError(outcome);
    },
  };
}
