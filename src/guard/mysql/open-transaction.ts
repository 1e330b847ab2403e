/**
 * Warns if the guard is about to end a transaction of its caller. A rejection could hit a correct program, because these
 * servers do not tell an application whether its transaction has only read. The checks ignore their own errors: on a broken
 * connection, the guard's first statement fails too.
 */
import { EventEmitter } from 'node:events';
import { REPORT_PREFIX, reportIn, type TransactionAdapter } from '../core/adapter.js';
import type { MysqlConnection, MysqlPool } from './transaction.js';

/** The protocol's flag SERVER_STATUS_IN_TRANS. */
const IN_TRANSACTION = 1;

/** A savepoint raises this counter once for each storage engine that the transaction has used. */
const ENGINE_SAVEPOINTS = `select cast(concat('${REPORT_PREFIX}', variable_value) as char) as report
  from /*M! information_schema.session_status */ /*!80029 performance_schema.session_status */
  where variable_name = 'Handler_savepoint'`;

const checked = new WeakSet();
let hasWarned = false;

function warn(): void {
  if (hasWarned) return;
  hasWarned = true;
  process.emitWarning(
    'fencepost: the MySQL guard got a transaction that was already in use. The guard ends it, with any locks and ' +
      'writes of the caller. Call the guard outside other transactions.',
  );
}

/** Takes a connection for a transaction of the guard. */
export async function borrow(pool: MysqlPool): Promise<MysqlConnection> {
  const connection = await pool.getConnection();
  // The driver's own pool lends a connection to one user at a time, so only a wrapper costs a round trip.
  if (pool instanceof EventEmitter) return connection;
  const [header] = await connection.query({ sql: 'do 0' }).catch(() => []);
  const { serverStatus = 0 } = (header ?? {}) as { readonly serverStatus?: number };
  if ((serverStatus & IN_TRANSACTION) !== 0) warn();
  return connection;
}

/** Checks only the first transaction of an adapter, because the check takes three round trips. */
export async function warnIfNested<Tx>(adapter: TransactionAdapter<Tx>, tx: Tx): Promise<void> {
  if (checked.has(adapter)) return;
  checked.add(adapter);
  if (await hasUsedTables(adapter, tx).catch(() => false)) warn();
}

async function hasUsedTables<Tx>(adapter: TransactionAdapter<Tx>, tx: Tx): Promise<boolean> {
  const before = reportIn(await adapter.execute(tx, ENGINE_SAVEPOINTS));
  await adapter.execute(tx, 'savepoint fencing_probe');
  return reportIn(await adapter.execute(tx, ENGINE_SAVEPOINTS)) !== before;
}
