/** The MySQL and MariaDB guards for the transactions of another library, such as an ORM. */
import type { TransactionAdapter, TransactionFence } from '../core/adapter.js';
import { libraryGuard } from '../core/library-guard.js';
import type { ObserverOptions } from '../core/observer.js';
import { adapterFor, checkAdapter, type Orm, type OrmTransaction } from '../core/orm.js';
import { checkOptions, type Isolation } from '../core/sql.js';
import { joinerOf, MIN_LIMIT_MS } from './enter.js';
import { adapterDriver } from './fenced.js';

/** Options for {@link mysqlTransactions} and {@link mysqlOrm}. */
export interface MysqlTransactionsOptions extends ObserverOptions {
  /**
   * How long a transaction may block the next holder, in milliseconds: an integer from 2 000 to 3 600 000. Default: the
   * lease's TTL, or 3 000 for a lease without one.
   *
   * The guard rolls back work that takes longer. If this process is paused, the server closes its idle connection.
   */
  readonly limitMs?: number;
  /** The isolation level of `fenced` and `write`. Default: the level at which the library begins a transaction. */
  readonly isolation?: Isolation;
}

/**
 * Creates a guard from the main object of Drizzle, Kysely, Knex, TypeORM, Sequelize or Prisma 7. The work gets the
 * library's own transaction. The guard uses the same fences as {@link mysqlFence}. Prisma's transaction timeout does not
 * apply, because the guard has its own limit.
 *
 * Throws a TypeError if an option is invalid, or if `db` is a transaction, is for another database or has a driver
 * without transactions. Throws a {@link GuardError} if `db` has a query cache, or a single connection instead of a pool.
 */
export function mysqlOrm<Db extends Orm>(
  db: Db,
  options: MysqlTransactionsOptions = {},
): TransactionFence<OrmTransaction<Db>> {
  return guardOf(adapterFor<OrmTransaction<Db>>('MySQL', db), options, false);
}

/**
 * Creates a guard from an adapter, for a library that {@link mysqlOrm} does not know. It uses the same fences as
 * {@link mysqlFence}. `docs/guards/orms.md` has an example. Throws a TypeError if the adapter or an option is invalid.
 *
 * `fenced` commits as soon as the work resolves. It therefore rejects a transaction that has already used a table, and
 * takes two further round trips to find that out.
 */
export function mysqlTransactions<Tx>(
  adapter: TransactionAdapter<Tx>,
  options: MysqlTransactionsOptions = {},
): TransactionFence<Tx> {
  checkAdapter('MySQL', adapter);
  return guardOf(adapter, options, true);
}

function guardOf<Tx>(
  adapter: TransactionAdapter<Tx>,
  options: MysqlTransactionsOptions,
  mayBeNested: boolean,
): TransactionFence<Tx> {
  checkOptions(options, MIN_LIMIT_MS);
  const driver = adapterDriver(adapter, { isolation: options.isolation, mayBeNested });
  return libraryGuard(adapter, driver, joinerOf(adapter), options);
}
