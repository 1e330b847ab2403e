/** The PostgreSQL guards for the transactions of another library, such as an ORM. */
import { libraryOf, RECIPES, type TransactionAdapter, type TransactionFence } from '../core/adapter.js';
import { checkPooled } from '../core/hazards.js';
import { libraryGuard } from '../core/library-guard.js';
import type { ObserverOptions } from '../core/observer.js';
import { adapterFor, checkAdapter, type Orm, type OrmTransaction, poolOf } from '../core/orm.js';
import { checkOptions, type Isolation } from '../core/sql.js';
import { isPgPool, reclaimLostConnections, surviveLostConnections } from './borrow.js';
import { adapterDriver } from './fenced.js';
import { Statements } from './statements.js';
import { MIN_LIMIT_MS } from './transaction.js';

/** Options for {@link postgresTransactions} and {@link postgresOrm}. */
export interface PostgresTransactionsOptions extends ObserverOptions {
  /**
   * How long a transaction may block the next holder once it has locked the fence, in milliseconds: an integer from
   * 100 to 3 600 000. Default: the lease's TTL, or 3 000 for `advance` and for a lease without a TTL.
   *
   * The server ends a transaction that takes longer, even if this process is paused.
   */
  readonly limitMs?: number;
  /** The isolation level of `fenced` and `write`. Default: the level at which the library begins a transaction. */
  readonly isolation?: Isolation;
  /**
   * The `pg.Pool` under Kysely or under an adapter. The guard listens for its errors, which would otherwise end the
   * process when the server closes a connection. Kysely's main object requires this option, because Kysely neither
   * listens nor exposes its pool. The main objects of the other libraries do not need it.
   */
  readonly pool?: unknown;
}

/**
 * Creates a guard from the main object of Drizzle, Kysely, Knex, TypeORM, Sequelize, Prisma or postgres.js. The work
 * gets the library's own transaction. The guard uses the same fences as {@link postgresFence}. Kysely also needs the
 * option `pool`. Prisma's transaction timeout does not apply, because the guard has its own limit.
 *
 * The guard returns each lost connection to a `pg` pool. Other code that borrows from that pool must therefore call
 * `client.release`, and not the `done` of the callback form, which would throw after such a loss.
 *
 * Throws a TypeError if an option is invalid, or if `db` is a transaction, is for another database or has a driver
 * without transactions. Throws a {@link GuardError} if `db` has a query cache, or a single connection instead of a pool.
 */
export function postgresOrm<Db extends Orm>(
  db: Db,
  options: PostgresTransactionsOptions = {},
): TransactionFence<OrmTransaction<Db>> {
  const adapter = adapterFor<OrmTransaction<Db>>('PostgreSQL', db);
  // The server closes a connection at the guard's limit. Some libraries leave that error event unhandled.
  const pool = [poolOf(db), options.pool].find(isPgPool);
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

/**
 * Creates a guard from an adapter, for a library that {@link postgresOrm} does not know. It uses the same fences as
 * {@link postgresFence}. `docs/guards/orms.md` has an example. If the library uses `pg`, also pass the option `pool`.
 * Throws a TypeError if the adapter or an option is invalid, and a {@link GuardError} if `pool` is a single connection.
 */
export function postgresTransactions<Tx>(
  adapter: TransactionAdapter<Tx>,
  options: PostgresTransactionsOptions = {},
): TransactionFence<Tx> {
  checkAdapter('PostgreSQL', adapter);
  checkOptions(options, MIN_LIMIT_MS);
  checkPooled(options.pool);
  const pool = isPgPool(options.pool) ? options.pool : undefined;
  if (pool !== undefined) surviveLostConnections(pool);
  const statements = new Statements(adapter);
  const driver = adapterDriver(adapter, statements, { source: pool ?? adapter, isolation: options.isolation });
  return libraryGuard(adapter, driver, statements, options);
}
