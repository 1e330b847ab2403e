/** Takes a connection for a transaction of the guard. PostgreSQL ignores a second BEGIN, but not the COMMIT after it. */
import type { EventEmitter } from 'node:events';
import { hasMethod } from '../core/has-method.js';
import {
  codeOf,
  IN_FAILED_TRANSACTION,
  isEmitter,
  openTransactionError,
  type PostgresConnection,
  type PostgresPool,
  warnOfLostConnections,
} from './transaction.js';

/** Returns a row in a transaction with writes or locks. The two times are equal only in a transaction's first query. */
const HOLDS_ANYTHING = `select where statement_timestamp() <> transaction_timestamp() and (
  pg_current_xact_id_if_assigned() is not null or exists (select from pg_locks
    where pid = pg_backend_pid() and locktype in ('advisory', 'relation') and mode not in ('AccessShareLock', 'SIReadLock')))`;

const ignore = (): undefined => undefined;

function ignoreErrorsOf(connection: unknown): void {
  if (isEmitter(connection) && !connection.listeners('error').includes(ignore)) connection.on('error', ignore);
}

/**
 * Takes a connection whose loss cannot end the process. A `pg` pool removes its own listener before its promise resolves,
 * and the same packet can already hold the server's shutdown message. The connection's next statement then fails.
 */
export function takeConnection(pool: PostgresPool): Promise<PostgresConnection> {
  ignoreErrorsOfLent(pool);
  return pool.connect();
}

/** Unlike `connect`, the event `acquire` also reaches the connections that the pool has opened earlier. */
function ignoreErrorsOfLent(pool: object): void {
  if (isEmitter(pool) && !pool.listeners('acquire').includes(ignoreErrorsOf)) pool.on('acquire', ignoreErrorsOf);
}

/** Whether `value` has the methods of a `pg` pool. */
export function isPgPool(value: unknown): value is EventEmitter {
  return isEmitter(value) && hasMethod(value, 'connect') && hasMethod(value, 'query');
}

/** Keeps the loss of a connection from ending the process, for a pool that another library uses. */
export function surviveLostConnections(pool: EventEmitter): void {
  warnOfLostConnections(pool);
  ignoreErrorsOfLent(pool);
}

/** Makes a pool free the place of each lost connection. A borrower's `done` from the callback of `connect` then throws. */
export function reclaimLostConnections(pool: EventEmitter): void {
  if (!pool.listeners('acquire').includes(reclaimIfLost)) pool.on('acquire', reclaimIfLost);
}

function reclaimIfLost(connection: unknown): void {
  if (isEmitter(connection) && !connection.listeners('error').includes(reclaim)) connection.on('error', reclaim);
}

/**
 * Frees the place of a lost connection in its pool. Its borrower may never do that: Drizzle keeps a connection whose
 * `begin` has failed, and a work may be waiting for another connection of the same pool.
 */
function reclaim(this: { release(error: Error): void }, error: Error): void {
  try {
    this.release(error);
    // The pool gives each borrower a new `release`, which throws at its second call.
    this.release = ignore;
  } catch {
    // The connection was idle, so the pool has removed it.
  }
}

/** Throws if the connection is in a transaction with writes or locks, and leaves that transaction open. */
export async function borrow(pool: PostgresPool): Promise<PostgresConnection> {
  const connection: PostgresConnection & { getTransactionStatus?(): unknown } = await takeConnection(pool);
  if (connection.getTransactionStatus?.() === 'I') return connection;
  connection.on('error', ignore);
  const held = await connection.query(HOLDS_ANYTHING).catch((error: unknown) => {
    // A failed transaction can commit nothing. The guard's first statement fails too, and the guard then cleans up.
    if (codeOf(error) === IN_FAILED_TRANSACTION) return undefined;
    connection.release(true);
    throw error;
  });
  connection.removeListener('error', ignore);
  if (held?.rowCount !== 1) return connection;
  connection.release(false);
  throw openTransactionError();
}

/** Ends the use of a connection. One that is not reusable is destroyed, which rolls back whatever it is doing. */
type GiveBack = (state: { readonly reusable: boolean }) => void;

/** Calls `lost` if the connection fails before the returned function gives it back to its pool. */
export function watchUntilGivenBack(
  connection: PostgresConnection,
  lost: (error: Error) => void = () => undefined,
): GiveBack {
  connection.on('error', lost);
  return ({ reusable }) => {
    if (reusable) {
      connection.removeListener('error', lost);
      connection.release(false);
      return;
    }
    connection.release(true);
    // The server's own timeout may still be on its way. `pg` would emit that error on the pool, where it ends the
    // process unless the application listens for it.
    connection.removeAllListeners?.('error');
    connection.on('error', ignore);
  };
}
