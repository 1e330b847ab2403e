/** The MySQL and MariaDB guard for the main object of a known library. */
import type { TransactionFence } from '../core/adapter.js';
import { adapterFor, type Orm, type OrmTransaction } from '../core/orm.js';
import { mysqlTransactions, type MysqlTransactionsOptions } from './adapter.js';

/**
 * Creates a guard from the main object of Drizzle, Kysely, Knex, TypeORM, Sequelize or Prisma 7. The work gets the
 * library's own transaction. The guard uses the same fences as {@link mysqlFence}. Prisma's transaction timeout does not
 * apply, because the guard has its own limit.
 *
 * Throws a TypeError if an option is invalid, or if `db` is a transaction, is for another database or has a driver
 * without transactions.
 *
 * `advance` sets no time limits, because these servers have no settings that end with the transaction.
 */
export function mysqlOrm<Db extends Orm>(
  db: Db,
  options: MysqlTransactionsOptions = {},
): TransactionFence<OrmTransaction<Db>> {
  return mysqlTransactions(adapterFor<OrmTransaction<Db>>('MySQL', db), options);
}
