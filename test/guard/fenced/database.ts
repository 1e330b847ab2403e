/** The databases of the suite. Adapters connect as `app`, which has only the rights that `migrate` grants. */
import { readFileSync } from 'node:fs';
import { grantSql } from '../../../src/cli/admin/mysql/grant.js';
import * as mysql from '../mysql/database.js';
import * as postgres from '../postgres/database.js';
import { MARIADB_AND_MYSQL, type MariadbKind } from '../../support/third-party/mariadb.js';
import { POSTGRES, type PostgresKind } from '../../support/third-party/postgres.js';

export type Dialect = 'postgres' | 'mysql';

export interface Database extends AsyncDisposable {
  readonly dialect: Dialect;
  /** The table of the fences. */
  readonly fences: string;
  url(user: 'app' | 'admin', database?: string): string;
  /** Runs a statement as the superuser, and returns the first column of its first row. */
  one(sql: string, database?: string): Promise<unknown>;
  /** Counts the sessions that wait for the fence of a domain. */
  waiting(domain: string): Promise<number>;
  /** Provides a read-only server with the same data: a standby of PostgreSQL, or the MySQL server itself. */
  readOnlyServer(): Promise<{ readonly port: number } & AsyncDisposable>;
}

const OUTBOX = readFileSync('sql/postgres/outbox.sql', 'utf8');
export const COUNTERS =
  'create table counters (id integer primary key, domain varchar(255) not null, n integer not null)';
/** This table is not protected. */
const PLAIN = 'create table plain (id integer primary key, n integer not null)';
const POSTGRES_SETTINGS = ['fsync=off', 'max_connections=300'];

export async function startPostgres(kind: PostgresKind, settings: readonly string[] = []): Promise<Database> {
  const started = await postgres.FencedDatabase.start(kind, [...POSTGRES_SETTINGS, ...settings]);
  // As the manual recommends, the schema's owner has no rights over the application's sessions.
  await started.pool.query(`drop schema fencing cascade; create role app login; create role keeper;
    grant create on database postgres to keeper; set role keeper; ${postgres.MIGRATION}; ${OUTBOX}; reset role;
    ${COUNTERS}; ${PLAIN}; grant all on counters, plain to app; select fencing.grant_access('app');
    create role tenant role app; grant select, update on counters to tenant;
    select fencing.protect('counters', domain_column => 'domain', mode => 'enforce')`);
  const { host, port } = started.server.connection;
  const one = async (sql: string, database?: string): Promise<unknown> => {
    const pool = database === undefined ? started.pool : started.server.pool({ database });
    return Object.values((await pool.query<Record<string, unknown>>(sql)).rows[0] ?? {})[0];
  };
  return {
    dialect: 'postgres',
    fences: 'fencing.fence',
    url: (user, database = 'postgres') =>
      `postgres://${user === 'app' ? user : 'postgres'}@${host}:${port}/${database}`,
    one,
    waiting: async (domain) =>
      Number(await one(`select count(*) from pg_locks where not granted and objid = hashtext('${domain}')::oid`)),
    async readOnlyServer() {
      const standby = await started.server.standby(POSTGRES_SETTINGS);
      return { port: standby.connection.port, [Symbol.asyncDispose]: () => standby[Symbol.asyncDispose]() };
    },
    [Symbol.asyncDispose]: () => started[Symbol.asyncDispose](),
  };
}

async function startMysql(kind: MariadbKind): Promise<Database> {
  const started = await mysql.FencedDatabase.start(kind);
  started.server.apply(`set global max_connections = 300; create user app; ${COUNTERS}; ${PLAIN};
    grant all on counters to app; grant all on plain to app; ${grantSql('app')}`);
  await started.protect('fencing_protect_by_column', ['counters', 'domain']);
  const { host, port } = started.server.connection;
  const one = async (sql: string, database?: string): Promise<unknown> => {
    const [rows] = await (database === undefined ? started.pool : started.server.pool({ database })).query(sql);
    return Object.values((rows as object[])[0] ?? {})[0];
  };
  return {
    dialect: 'mysql',
    fences: 'fencing_fence',
    url: (user, database = 'app') => `mysql://${user === 'app' ? user : 'root'}@${host}:${port}/${database}`,
    one,
    async readOnlyServer() {
      await one('set global read_only = on');
      return {
        port,
        async [Symbol.asyncDispose]() {
          await one('set global read_only = off');
        },
      };
    },
    async waiting(domain) {
      const locks = `select count(*) from performance_schema.data_locks
        where lock_status = 'WAITING' and lock_data = '0x${Buffer.from(domain).toString('hex').toUpperCase()}'`;
      if (kind.product === 'MySQL') return Number(await one(locks));
      // MariaDB's tables of locks are never refreshed while they are polled.
      const [rows] = await started.pool.query('show engine innodb status');
      const status = (rows as { Status: string }[])[0]?.Status ?? '';
      const waits = status.match(/TRX HAS BEEN WAITING.*\n.*`fencing_fence`.*\n.*\n.*/g) ?? [];
      return waits.filter((wait) => wait.includes(`asc ${domain};`)).length;
    },
    [Symbol.asyncDispose]: () => started[Symbol.asyncDispose](),
  };
}

export const SERVERS = [
  ...POSTGRES.map((kind) => ({
    name: kind.name,
    full: kind.full,
    dialect: 'postgres' as const,
    missing: kind.bin === undefined,
    start: () => startPostgres(kind),
  })),
  ...MARIADB_AND_MYSQL.map((kind) => ({
    name: kind.name,
    full: kind.full,
    dialect: 'mysql' as const,
    missing: kind.program === undefined,
    start: () => startMysql(kind),
  })),
];

/** The tests of library versions need only one server of each dialect. */
export const FIRST_SERVERS = SERVERS.filter(({ dialect }, at) => dialect !== SERVERS[at - 1]?.dialect);
