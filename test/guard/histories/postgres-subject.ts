import { PostgresConnection } from '../../../src/cli/admin/postgres/connection.js';
import { leaseVariables } from '../../../src/cli/admin/postgres/lease-option.js';
import { raiseFence } from '../../../src/cli/admin/postgres/program-fence.js';
import { postgres } from '../../../src/cli/admin/postgres/store.js';
import { postgresFence } from '../../../src/guard/postgres/index.js';
import { FOLDER } from '../../cli/fence/support.js';
import { newPool, type PostgresServer } from '../../support/third-party/postgres.js';
import { COLUMNS, INDEX, LIMIT_MS, prune, rowsOf, type Subject } from './subjects.js';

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
  // A crash also ends the connections that are lent out. Their next query reports it.
  pool.on('connect', (connection) => connection.on('error', () => undefined));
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
      };
    },
    async session(work) {
      const connection = await pool.connect();
      try {
        return await work(rowsOf(connection));
      } finally {
        await connection.query('rollback; reset fencing.maintenance').finally(() => {
          connection.release();
        });
      }
    },
    async program(held, raises, work) {
      const lease = { ...held, issuer: `fencepost:${held.cluster}` };
      const address = `postgres://${name}@127.0.0.1:${server.connection.port}/${name}`;
      if (raises) {
        const connection = new PostgresConnection(address, { folder: FOLDER, timeoutMs: LIMIT_MS });
        await connection
          .open()
          .then(() => raiseFence(connection, lease, { ttlMs: LIMIT_MS, timeoutMs: LIMIT_MS }))
          .finally(() => connection.close());
      }
      // The connection has no mark, so no successor ends it: the fence alone must stop its writes.
      const own = newPool({ connectionString: address, options: leaseVariables(lease, {}).PGOPTIONS });
      own.on('connect', (connection) => connection.on('error', () => undefined));
      await work(rowsOf(own)).finally(() => own.end());
    },
    crash: () => server.crashAndRecover(),
    prune: (prefix) => prune(postgres, `postgres://postgres@127.0.0.1:${server.connection.port}/${name}`, prefix),
    begin: (level) => [`begin isolation level ${level}`],
    advance: ({ domain, token }) => `select fencing.advance('${domain}', ${token}, 'fencepost:prod', 'a')`,
    maintenance: 'set fencing.maintenance = on',
    disconnect: 'select pg_terminate_backend(pg_backend_pid()), pg_sleep(60)',
    [Symbol.asyncDispose]: () => pool.end(),
  };
}
