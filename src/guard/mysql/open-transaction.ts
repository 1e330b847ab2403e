/**
 * Rejects a call that would end a transaction of its caller. These servers do not tell an application whether its
 * transaction has only read.
 */
import { EventEmitter } from 'node:events';
import { REPORT_PREFIX, reportIn, type TransactionAdapter } from '../core/adapter.js';
import { GuardError } from '../core/guard-error.js';
import { type MysqlConnection, type MysqlPool, withSetupAdvice } from './transaction.js';

/** The protocol's flag SERVER_STATUS_IN_TRANS. */
const IN_TRANSACTION = 1;

function openTransactionError(): GuardError {
  return new GuardError(
    'UNSAFE_USE',
    'the guard got a transaction that is already in use, and would end it. End that transaction first, move its ' +
      'statements into the work, or join it with advance',
  );
}

/** Takes a connection for a transaction of the guard. */
export async function borrow(pool: MysqlPool): Promise<MysqlConnection> {
  const connection = await pool.getConnection();
  // The driver's own pool lends a connection to one user at a time, so only a wrapper costs a round trip.
  if (pool instanceof EventEmitter) return connection;
  const [header] = await connection.query({ sql: 'do 0' }).catch((error: unknown) => {
    connection.destroy();
    throw error;
  });
  const { serverStatus = IN_TRANSACTION } = (header ?? {}) as { readonly serverStatus?: number };
  if ((serverStatus & IN_TRANSACTION) === 0) return connection;
  connection.release();
  throw openTransactionError();
}

/** Throws if an adapter's supposedly new transaction has already used a table. */
export async function checkUnused<Tx>(adapter: TransactionAdapter<Tx>, tx: Tx): Promise<void> {
  await withSetupAdvice(adapter.execute(tx, 'call fencing_probe()'));
  const used = await adapter.execute(
    tx,
    `select cast(concat('${REPORT_PREFIX}', @fencing_used + 0) as char) as report`,
  );
  if (reportIn(used) !== 0) throw openTransactionError();
}
