/** The databases that the tests in `clients/java` use. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { MARIADB_AND_MYSQL, MariadbServer } from '../../../support/third-party/mariadb.js';
import { POSTGRES, PostgresServer } from '../../../support/third-party/postgres.js';
import { ROOT } from '../../../support/processes/package.js';

const TABLES = 'create table writes (domain text); create table stock (sku text, qty integer);';
export const serversMissing =
  POSTGRES.some(({ bin }) => bin === undefined) || MARIADB_AND_MYSQL.some(({ program }) => program === undefined);

function urlOf(driver: string, { connection }: PostgresServer | MariadbServer): string {
  return `jdbc:${driver}://${connection.host}:${connection.port}/${connection.database}?user=${connection.user}`;
}

/** Starts the servers, adds them to `started`, and returns their JDBC URLs. */
export async function startDatabases(started: AsyncDisposable[]): Promise<string[]> {
  const schema = async (guard: string): Promise<string> =>
    `${await readFile(join(ROOT, 'src/guard', guard, 'fencing.sql'), 'utf8')}\n${TABLES}`;
  const urls = [];
  for (const kind of POSTGRES) {
    const server = await PostgresServer.start(kind);
    started.push(server);
    await server.pool().query(await schema('postgres'));
    await server.pool().query('create database bare');
    // With autosave, a transaction survives an error. That is the harder case for the guard.
    urls.push(`${urlOf('postgresql', server)}&autosave=always&cleanupSavepoints=true`);
  }
  for (const kind of MARIADB_AND_MYSQL) {
    const server = await MariadbServer.start(kind);
    started.push(server);
    server.apply(`${await schema('mysql')} create database bare;`);
    urls.push(urlOf(kind.product.toLowerCase(), server));
  }
  return urls;
}
