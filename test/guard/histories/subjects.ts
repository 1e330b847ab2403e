/** The databases of the seeded histories. Each has the protected table `ledger`, and a role for the application. */
import type { FenceStore, ResourceKind } from '../../../src/guard/admin/store.js';
import { NotAppliedError } from '../../../src/guard/core/fenced.js';
import { FenceError } from '../../../src/guard/core/sql-errors.js';
import type { Outcome } from '../../../src/guard/core/types.js';
import { mysql } from '../../../src/guard/mysql/admin/store.js';
import { mysqlFence } from '../../../src/guard/mysql/index.js';
import { postgres } from '../../../src/guard/postgres/admin/store.js';
import { postgresFence } from '../../../src/guard/postgres/index.js';
import { FOLDER } from '../../cli/fence/support.js';
import type { MariadbServer } from '../../servers/mariadb.js';
import { newPool, type PostgresServer } from '../../servers/postgres.js';

export const LEVELS = ['read committed', 'repeatable read', 'serializable'] as const;
type Level = (typeof LEVELS)[number];
type Rows = readonly Readonly<Record<string, unknown>>[];
export type Query = (sql: string) => Promise<Rows>;
type Work = (query: Query) => Promise<unknown>;

export interface Lease {
  readonly domain: string;
  readonly token: bigint;
  readonly cluster: string;
  readonly incarnation: string;
  readonly shared?: boolean;
}

export interface Subject extends AsyncDisposable {
  /** Returns a new guard, whose memory of tokens cannot hide a fault of the SQL. */
  guard(level: Level): {
    fenced(leases: readonly Lease[], work: Work): Promise<unknown>;
    write(lease: Lease, sql: string): Promise<unknown>;
    run(lease: Lease, work: Work): Promise<unknown>;
  };
  /** Lends a connection, and then rolls it back. */
  session<T>(work: (query: Query) => Promise<T>): Promise<T>;
  prune(prefix: string): Promise<unknown>;
  begin(level: Level): string[];
  advance(lease: Lease): string;
  readonly maintenance: string;
  readonly disconnect: string;
}

const LIMIT_MS = 60_000;
const COLUMNS = 'id serial primary key, domain varchar(99), token int, began int';
const INDEX = 'create index by_domain on ledger (domain, token)';
let databases = 0;

export async function onPostgres(server: PostgresServer, schema: string): Promise<Subject> {
  const name = `history_${++databases}`;
  const admin = server.pool({ idleTimeoutMillis: 1 });
  await admin.query(`create database ${name}`);
  await server.pool({ database: name, idleTimeoutMillis: 1 })
    .query(`${schema}; create table ledger (${COLUMNS}); ${INDEX};
    create role ${name} login; grant all on ledger, ledger_id_seq to ${name};
    select fencing.grant_access('${name}'), fencing.protect('ledger', domain_column => 'domain', mode => 'enforce')`);
  const pool = newPool({ ...server.connection, database: name, user: name });
  return {
    guard(isolation) {
      const guard = postgresFence(pool, { isolation, limitMs: LIMIT_MS });
      return {
        fenced: (leases, work) => guard.fenced(leases, (tx) => work(rowsOf(tx))),
        async write(lease, text) {
          // The batch of a known token differs from that of a new one.
          if (lease.token % 2n === 0n) await guard.write(lease, [{ text: 'select' }]);
          await guard.write(lease, [{ text }]);
        },
        run: (lease, work) => guard.run(lease, (tx) => work(rowsOf(tx))).then(requireApplied),
      };
    },
    async session(work) {
      const connection = await pool.connect();
      try {
        return await work(rowsOf(connection));
      } finally {
        await connection.query('rollback; reset fencing.maintenance');
        connection.release();
      }
    },
    prune: (prefix) => prune(postgres, `postgres://postgres@127.0.0.1:${server.connection.port}/${name}`, prefix),
    begin: (level) => [`begin isolation level ${level}`],
    advance: ({ domain, token }) => `select fencing.advance('${domain}', ${token}, 'fencepost:prod', 'a')`,
    maintenance: 'set fencing.maintenance = on',
    disconnect: 'select pg_terminate_backend(pg_backend_pid()), pg_sleep(60)',
    [Symbol.asyncDispose]: () => pool.end(),
  };
}

export function onMysql(server: MariadbServer, schema: string): Promise<Subject> {
  const name = `history_${++databases}`;
  server.apply(`create database ${name}; create user ${name}; grant select, insert, execute on ${name}.* to ${name}`);
  server.apply(`${schema}\ncreate table ledger (${COLUMNS}); ${INDEX}`, name);
  for (const procedure of ["fencing_protect_by_column_sql('ledger', 'domain')", 'fencing_enable_floors_sql()'])
    server.apply(server.apply(`call ${procedure}`, name), name);
  const pool = server.pool({ database: name, user: name });
  return Promise.resolve({
    guard(isolation) {
      const guard = mysqlFence(pool, { isolation, limitMs: LIMIT_MS });
      return {
        fenced: (leases, work) => guard.fenced(leases, (tx) => work(rowsOf(tx))),
        write: (lease, sql) => guard.fenced(lease, (tx) => tx.query(sql)),
        run: (lease, work) => guard.run(lease, (tx) => work(rowsOf(tx))).then(requireApplied),
      };
    },
    async session(work) {
      const connection = await pool.getConnection();
      try {
        return await work(async (sql) => (await connection.query(sql))[0] as Rows);
      } finally {
        for (const sql of ['rollback', 'set @fencing_maintenance = null']) await connection.query(sql);
        connection.release();
      }
    },
    prune: (prefix) => prune(mysql, `mysql://root@127.0.0.1:${server.connection.port}/${name}`, prefix),
    begin: (level) => [`set transaction isolation level ${level}`, 'begin'],
    advance: ({ domain, token }) => `call fencing_advance('${domain}', ${token}, 'fencepost:prod', 'a')`,
    maintenance: "set @fencing_maintenance = 'on'",
    disconnect: 'kill connection_id()',
    [Symbol.asyncDispose]: () => pool.end(),
  });
}

function rowsOf(tx: { query(sql: string): Promise<{ readonly rows: Rows }> }): Query {
  return async (sql) => (await tx.query(sql)).rows;
}

async function prune(kind: ResourceKind, address: string, prefix: string): Promise<void> {
  const store = (await kind.open(address, { folder: FOLDER, timeoutMs: LIMIT_MS })) as Required<FenceStore>;
  await store.prune({ prefix, olderThanMs: 0, note: 'a history' }).finally(() => store.close());
}

function requireApplied(outcome: Outcome<unknown>): void {
  if (outcome.status === 'retry' || outcome.status === 'missing') throw new NotAppliedError(outcome);
  if (outcome.status !== 'applied') throw new FenceError(outcome);
}
