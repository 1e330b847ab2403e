/** The PostgreSQL guard for the main object of a known library. */
import { libraryOf, RECIPES, type TransactionFence } from '../core/adapter.js';
import { adapterFor, type Orm, type OrmTransaction, poolOf } from '../core/orm.js';
import { postgresTransactions, type PostgresTransactionsOptions } from './adapter.js';
import { isPgClient, reclaimLostConnections } from './borrow.js';

/**
 * Creates a guard from the main object of Drizzle, Kysely, Knex, TypeORM, Sequelize, Prisma or postgres.js. The work
 * gets the library's own transaction. The guard uses the same fences as {@link postgresFence}. Kysely also needs the
 * option `pool`. Prisma's transaction timeout does not apply, because the guard has its own limit.
 *
 * The guard returns each lost connection to a `pg` pool. Other code that borrows from that pool must therefore call
 * `client.release`, and not the `done` of the callback form, which would throw after such a loss.
 *
 * Throws a TypeError if an option is invalid, or if `db` is a transaction, is for another database or has a driver
 * without transactions.
 */
export function postgresOrm<Db extends Orm>(
  db: Db,
  options: PostgresTransactionsOptions = {},
): TransactionFence<OrmTransaction<Db>> {
  const adapter = adapterFor<OrmTransaction<Db>>('PostgreSQL', db);
  // The server closes a connection at the guard's limit. Some libraries leave that error event unhandled.
  const pool = [poolOf(db), options.pool].find(isPgClient);
  if (pool === undefined && libraryOf(db) === 'Kysely') {
    throw new TypeError(
      'with Kysely, pass its pg.Pool too, so that a lost connection cannot end the process: ' +
        `postgresOrm(db, { pool }). For another driver, use postgresTransactions: see ${RECIPES}`,
    );
  }
  if (pool === undefined) return postgresTransactions(adapter, options);
  const guard = postgresTransactions(adapter, { ...options, pool });
  reclaimLostConnections(pool);
  return guard;
}
