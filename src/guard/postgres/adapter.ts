/** The PostgreSQL guard for the transactions of another library, such as an ORM. */
import type { TransactionAdapter, TransactionFence } from '../core/adapter.js';
import { leasesOf } from '../core/fence.js';
import { fencedSql } from '../core/fenced-sql.js';
import { observerOf, type ObserverOptions } from '../core/observer.js';
import { FenceError } from '../core/sql-errors.js';
import { checkOptions, DEFAULT_LIMIT_MS } from '../core/sql.js';
import { checkAdapter } from '../core/orm.js';
import { isPgClient, surviveLostConnections } from './borrow.js';
import { MIN_LIMIT_MS } from './enter.js';
import { adapterDriver } from './fenced.js';
import { Transactions } from './statements.js';

/** Options for {@link postgresTransactions} and {@link postgresOrm}. */
export interface PostgresTransactionsOptions extends ObserverOptions {
  /**
   * How long a transaction may block the next holder once it has locked the fence, in milliseconds: an integer from
   * 100 to 3 600 000. Default: the lease's TTL in `fenced`, and otherwise 3 000.
   *
   * The server ends a transaction that takes longer, even if this process is paused. PostgreSQL before 17 cannot limit
   * a whole transaction. There `advance` limits each statement and each idle period to a third of this value.
   */
  readonly limitMs?: number;
  /**
   * The `pg.Pool` or `pg.Client` under Kysely or under an adapter. The guard listens for its errors, which would
   * otherwise end the process when the server closes a connection. Kysely's main object requires this option, because
   * Kysely neither listens nor exposes its pool. The main objects of the other libraries do not need it.
   */
  readonly pool?: unknown;
}

/**
 * Creates a guard from an adapter, for a library that {@link postgresOrm} does not know, or to choose an isolation level.
 * It uses the same fences as {@link postgresFence}. `docs/guards/orms.md` has an example. If the library uses `pg`, also
 * pass the option `pool`. Throws a TypeError if the adapter or an option is invalid.
 *
 * At `repeatable read` and `serializable`, the fence must be raised before the transaction takes its snapshot. `fenced`
 * does that in a separate transaction. `advance` cannot, so call `fenced` with empty work once for each new lease.
 */
export function postgresTransactions<Tx>(
  adapter: TransactionAdapter<Tx>,
  options: PostgresTransactionsOptions = {},
): TransactionFence<Tx> {
  checkAdapter('PostgreSQL', adapter);
  const { limitMs = DEFAULT_LIMIT_MS } = options;
  checkOptions(limitMs, 'read committed', MIN_LIMIT_MS);
  const observe = observerOf(options);
  if (isPgClient(options.pool)) surviveLostConnections(options.pool);
  const transactions = new Transactions(adapter, limitMs);

  return {
    fenced: fencedSql(adapterDriver(adapter, transactions), options),
    async advance(tx, given) {
      const leases = leasesOf(given);
      const outcome = observe(leases, await transactions.advance(tx, leases));
      if (outcome.status !== 'applied') throw new FenceError(outcome);
    },
  };
}
