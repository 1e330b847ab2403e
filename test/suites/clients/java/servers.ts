/** The databases that the tests in `clients/java` use. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { MARIADB, MARIADB_AND_MYSQL, MariadbServer } from '../../../support/third-party/mariadb.js';
import { POSTGRES, PostgresServer } from '../../../support/third-party/postgres.js';
import { ROOT } from '../../../support/processes/package.js';
import { sized } from '../../../support/gate.js';

const TABLES = 'create table writes (domain text); create table stock (sku text, qty integer);';
const POSTGRES_KINDS = sized(POSTGRES.slice(0, 1), POSTGRES);
const MYSQL_KINDS = sized(MARIADB, MARIADB_AND_MYSQL);
export const serversMissing =
  POSTGRES_KINDS.some(({ bin }) => bin === undefined) || MYSQL_KINDS.some(({ program }) => program === undefined);

function urlOf(driver: string, { connection }: PostgresServer | MariadbServer): string {
  return `jdbc:${driver}://${connection.host}:${connection.port}/${connection.database}?user=${connection.user}`;
}

/** Starts the servers, adds them to `started`, and returns their JDBC URLs. */
export async function startDatabases(started: AsyncDisposable[]): Promise<string[]> {
  const schema = async (guard: string): Promise<string> =>
    `${await readFile(join(ROOT, 'sql', guard, 'fencing.sql'), 'utf8')}\n${TABLES}`;
  const urls = [];
  for (const kind of POSTGRES_KINDS) {
    const server = await PostgresServer.start(kind);
    started.push(server);
    await server.pool().query(await schema('postgres'));
    await server.pool().query('create database bare');
    // With autosave, a transaction survives an error. That is the harder case for the guard.
    urls.push(`${urlOf('postgresql', server)}&autosave=always&cleanupSavepoints=true`);
  }
  for (const kind of MYSQL_KINDS) {
    const server = await MariadbServer.start(kind);
    started.push(server);
    server.apply(`${await schema('mysql')} create database bare;`);
    const driver = kind.product.toLowerCase();
    // MariaDB's driver requires TLS by default.
    urls.push(urlOf(driver, server) + (driver === 'mariadb' ? '&sslMode=disable' : ''));
  }
  return urls;
}
