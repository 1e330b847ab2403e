import type { PostgresConnection, PostgresPool, TransactionAdapter } from '../../../src/guard/postgres/index.js';

/** An adapter for `pg` itself, which behaves like that of an ORM: it trusts the commit, and rolls back on an error. */
export function pgAdapter(pool: PostgresPool, isolation = 'read committed'): TransactionAdapter<PostgresConnection> {
  return {
    async transaction(work) {
      const connection = await pool.connect();
      const ignore = () => undefined;
      connection.on('error', ignore);
      try {
        await connection.query(`begin isolation level ${isolation}`);
        await work(connection);
        await connection.query('commit');
      } catch (error) {
        await connection.query('rollback').catch(() => undefined);
        connection.release(true);
        throw error;
      }
      connection.removeListener('error', ignore);
      connection.release();
    },
    execute: (connection, sql) => connection.query(sql),
    write: async (connection, sql, values) => (await connection.query(sql, [...values])).rowCount ?? 0,
  };
}
