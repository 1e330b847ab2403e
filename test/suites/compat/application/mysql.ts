/** The seeded application's MySQL or MariaDB. Its owner is `root`, whom no `read_only` setting stops. */
import type * as guards from '../../../../src/guard/mysql/index.js';
import { execute } from '../../../support/processes/child.js';
import { type MariadbKind, MariadbServer, newPool, type PoolConnection } from '../../../support/third-party/mariadb.js';
import { until } from '../../../support/until.js';
import type { Database, Product, Query, Result } from './database.js';

const COLUMNS =
  'id int primary key, domain varchar(20), balance int default 0, version int default 0, name text, photo blob';
/** The flags of `mysqldump`. The first dump has the triggers, but not the procedures that they call. */
const DUMPS: Record<string, string> = {
  tables: '--single-transaction',
  schema: '--single-transaction --routines --no-data',
  everything: '--single-transaction --routines',
};
const SETTINGS = ['innodb-flush-log-at-trx-commit=2', 'character-set-server=utf8mb4', 'sync-binlog=0'];

function queryOn(client: Pick<PoolConnection, 'query'>): Query {
  return async (sql, values) => {
    const [result] = await client.query(sql, values);
    if (Array.isArray(result)) return { rows: result as Result['rows'], rowCount: result.length };
    return { rows: [], rowCount: result.affectedRows };
  };
}

function connect({ connection }: MariadbServer, database: string): Database {
  const owner = newPool({ ...connection, database, connectionLimit: 1 });
  const app = newPool({ ...connection, database, user: 'app', charset: 'utf8mb4', connectionLimit: 20 });
  return {
    address: `mysql://root@${connection.host}:${connection.port}/${database}`,
    query: queryOn(app),
    asOwner: queryOn(owner),
    async session(work) {
      const client = await app.getConnection();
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
      const { mysqlFence } = build.load('fencepost/guard/mysql') as typeof guards;
      const usual = mysqlFence(app, { limitMs: 60_000 });
      const serializable = mysqlFence(app, { limitMs: 60_000, isolation: 'serializable' });
      return {
        fenced: (leases, work, isolation) =>
          (isolation === undefined ? usual : serializable).fenced(leases, (tx) =>
            work((sql, values) => tx.query(sql, values)),
          ),
      };
    },
    async hasCommand() {
      return (await queryOn(owner)("select 1 from dual where is_used_lock('fencing_migrate')")).rowCount === 1;
    },
    async [Symbol.asyncDispose]() {
      await Promise.all([owner.end(), app.end()]);
    },
  };
}

export async function startMysql(kind: MariadbKind): Promise<Product> {
  const isMysql = kind.product === 'MySQL';
  const [primary, replica] = await Promise.all([
    MariadbServer.start(kind, [...SETTINGS, 'server-id=1', 'log-bin=binlog']),
    MariadbServer.start(kind, [...SETTINGS, 'server-id=2', 'read-only']),
  ]);
  const { host, port } = primary.connection;
  replica.apply('drop database app');
  replica.apply(
    isMysql
      ? `change replication source to source_host = '${host}', source_port = ${port}, source_user = 'root'; start replica`
      : `change master to master_host = '${host}', master_port = ${port}, master_user = 'root'; start replica`,
    '',
  );
  primary.apply('create user app; create table marker (id int primary key)');
  const admin = queryOn(primary.pool());
  const replicaAdmin = queryOn(replica.pool({ database: 'mysql' }));
  const login = `--no-defaults --host=${host} --port=${port} --user=root`;
  let markers = 0;
  return {
    observed: [],
    // The server rolls such a transaction back as a deadlock, during any DDL.
    toleratesUnguardedReads: false,
    dumps: Object.keys(DUMPS),
    upsert: (assignments) => `on duplicate key update ${assignments}`,
    async create(name) {
      await admin(`create database ${name}`);
      return connect(primary, name);
    },
    definitionOf: (table) => [`create table ${table} (${COLUMNS})`],
    async load(dump, from, to) {
      const dumper = isMysql ? `${primary.client}dump` : 'mariadb-dump';
      const pipe = `${dumper} ${login} ${DUMPS[dump]} ${from} | ${primary.client} ${login} ${to}`;
      await execute('bash', ['-o', 'pipefail', '-c', pipe]);
    },
    async replicaOf(name) {
      await admin('insert into marker values (?)', [++markers]);
      await until('the replica', async () => {
        const [status] = (await replicaAdmin('show replica status')).rows;
        if (status?.['Last_Error'] !== '')
          throw new Error(`replication has stopped: ${String(status?.['Last_Error'])}`);
        const marked = await replicaAdmin('select 1 from app.marker where id = ?', [markers]).catch(() => undefined);
        return marked?.rowCount === 1;
      });
      return connect(replica, name);
    },
    async [Symbol.asyncDispose]() {
      await replica[Symbol.asyncDispose]();
      await primary[Symbol.asyncDispose]();
    },
  };
}
