/** The PostgreSQL database of the workload `jobs`. Every commit is synced to disk. */
import { chownSync, copyFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { postgres } from '../../../dist/cli/admin/postgres/store.js';
import { importTestModule } from '../builds.js';

const ORDERS = 10_000;
const TABLES = `create table orders (id text primary key, total int not null, token bigint not null);
  insert into orders select 'bench/' || n, 0, 0 from generate_series(0, ${ORDERS - 1}) n;
  create table plain_orders (like orders including all); insert into plain_orders table orders;
  select fencing.protect('orders', domain_column => 'id', mode => 'enforce'); analyze orders, plain_orders`;

/** @typedef {Awaited<ReturnType<typeof startOrders>>} Orders */

/**
 * Starts the newest installed server, or throws an error that says what is missing.
 * @param {import('../setting.js').Setting} setting
 */
export async function startOrders({ route, tls }) {
  const { POSTGRES, PostgresServer } = await importTestModule('support/third-party/postgres.ts');
  const kind = POSTGRES.findLast((/** @type {any} */ each) => each.bin !== undefined) ?? POSTGRES[0];
  const server = await PostgresServer.start(kind, ['max_connections=300']);
  const admin = server.pool();
  const show = async (/** @type {string} */ name) => (await admin.query(`show ${name}`)).rows[0][name];
  if (tls !== undefined) {
    const data = await show('data_directory');
    for (const [name, file] of Object.entries({ 'server.crt': tls.certFile, 'server.key': tls.keyFile })) {
      copyFileSync(file, join(data, name));
      chownSync(join(data, name), statSync(data).uid, statSync(data).gid);
    }
    for (const sql of ['alter system set ssl = on', 'select pg_reload_conf()']) await admin.query(sql);
  }
  console.log(`jobs: PostgreSQL ${await show('server_version')}`);
  const address = await route(`127.0.0.1:${server.connection.port}`);
  return {
    /**
     * Each system gets a database of its own, because the tokens of two clusters are not comparable.
     * @param {string} database
     */
    async create(database) {
      await admin.query(`create database "${database}"`);
      const pool = server.pool({ database });
      await pool.query(`${postgres.migration().sql}; ${TABLES}`);
      const one = async (/** @type {string} */ sql) => (await pool.query(`select (${sql}) as value`)).rows[0].value;
      return {
        url: `postgresql://${address}/${database}?user=postgres&sslmode=${tls ? 'require' : 'disable'}`,
        /** @returns {Promise<number[]>} */
        pids: () => one('select array_agg(pid) from pg_stat_activity'),
        /** @returns {Promise<number>} */
        total: () => one('select sum(total)::int from (table orders union all table plain_orders) o'),
      };
    },
    stop: () => server[Symbol.asyncDispose](),
  };
}
