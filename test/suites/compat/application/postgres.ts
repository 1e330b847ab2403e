/** The seeded application's PostgreSQL. */
import { join } from 'node:path';
import type * as guards from '../../../../src/guard/postgres/index.js';
import { execute } from '../../../support/processes/child.js';
import { newPool, type PostgresKind, PostgresServer } from '../../../support/third-party/postgres.js';
import { until } from '../../../support/until.js';
import type { Database, Product, Query, Result } from './database.js';

const COLUMNS = 'id int primary key, domain text, balance int default 0, version int default 0, name text, photo bytea';
/** The flags of `pg_dump`. The first dump leaves out the guard's schema, as a copy for staging would. */
const DUMPS: Record<string, string> = {
  tables: '--table=public.*',
  schema: '--schema-only',
  everything: '--inserts --rows-per-insert=1000',
};

function queryOn(client: { query(sql: string, values?: unknown[]): Promise<Result> }): Query {
  return (sql, values) => {
    let count = 0;
    return client.query(
      sql.replaceAll('?', () => `$${++count}`),
      values,
    );
  };
}

function addressOf({ connection }: PostgresServer, database: string): string {
  return `postgres://owner@${connection.host}:${connection.port}/${database}`;
}

function connect(server: PostgresServer, database: string): Database {
  const owner = newPool({ ...server.connection, database, user: 'owner' });
  const app = newPool({ ...server.connection, database, user: 'app', max: 20 });
  return {
    address: addressOf(server, database),
    query: queryOn(app),
    asOwner: queryOn(owner),
    async session(work) {
      const client = await app.connect();
      try {
        return await work(queryOn(client));
      } catch (error) {
        await client.query('rollback');
        throw error;
      } finally {
        client.release();
      }
    },
    guardOf(build) {
      const { postgresFence } = build.load('fencepost/guard/postgres') as typeof guards;
      const usual = postgresFence(app, { limitMs: 60_000 });
      const serializable = postgresFence(app, { limitMs: 60_000, isolation: 'serializable' });
      return {
        fenced: (leases, work, isolation) =>
          (isolation === undefined ? usual : serializable).fenced(leases, (tx) => work(queryOn(tx))),
      };
    },
    async hasCommand() {
      return (
        (await owner.query("select from pg_stat_activity where application_name = 'fencepost fence'")).rowCount !== 0
      );
    },
    async [Symbol.asyncDispose]() {
      await Promise.all([owner.end(), app.end()]);
    },
  };
}

export async function startPostgres(kind: PostgresKind): Promise<Product> {
  const primary = await PostgresServer.start(kind);
  const admin = primary.pool();
  await admin.query('create role owner login; create role app login');
  const replica = await primary.standby();
  const replicaAdmin = replica.pool();
  return {
    observed: ['audit', 'visit'],
    toleratesUnguardedReads: true,
    dumps: Object.keys(DUMPS),
    upsert: (assignments) => `on conflict (id) do update set ${assignments}`,
    async create(name) {
      await admin.query(`create database ${name} owner owner`);
      return connect(primary, name);
    },
    definitionOf(table) {
      if (table !== 'invoice' && table !== 'ledger') return [`create table ${table} (${COLUMNS})`];
      const partitions = [0, 1].map(
        (at) => `create table ${table}_${at} partition of ${table} for values with (modulus 2, remainder ${at})`,
      );
      return [`create table ${table} (${COLUMNS}) partition by hash (id)`, ...partitions];
    },
    async load(dump, from, to, migrate) {
      if (dump === 'tables') await migrate();
      const [dumper, loader] = ['pg_dump', 'psql'].map((program) => join(kind.bin ?? '', program));
      const pipe = `${dumper} ${DUMPS[dump]} ${addressOf(primary, from)} | ${loader} -qX ${addressOf(primary, to)}`;
      await execute('bash', ['-o', 'pipefail', '-fc', pipe]);
    },
    async replicaOf(name) {
      const { rows } = await admin.query<{ end: string }>('select pg_current_wal_flush_lsn() as end');
      const caughtUp = 'select where pg_last_wal_replay_lsn() >= $1';
      await until('the standby', async () => (await replicaAdmin.query(caughtUp, [rows[0]?.end])).rowCount === 1);
      return connect(replica, name);
    },
    async [Symbol.asyncDispose]() {
      await replica[Symbol.asyncDispose]();
      await primary[Symbol.asyncDispose]();
    },
  };
}
