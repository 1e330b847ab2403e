import { randomUUID } from 'node:crypto';
import type { PostgresServer } from '../../support/third-party/postgres.js';
import { fencepost } from '../../support/processes/package.js';

/** Creates a migrated database with the tables of `sql`. `env` leads a worker of any language to it. */
export async function scratchDatabase(server: PostgresServer, sql: string) {
  const database = randomUUID();
  await server.pool().query(`create database "${database}"`);
  const pool = server.pool({ database });
  await pool.query(sql);
  const { host, port, user } = server.connection;
  const JDBC_URL = `jdbc:postgresql://${host}:${port}/${database}?user=${user}`;
  const env = { PGHOST: host, PGPORT: String(port), PGUSER: user, PGDATABASE: database, JDBC_URL };
  await fencepost(['fence', 'migrate', '--at', 'postgres://'], { env }).success();
  return { pool, env };
}
