import { mysql } from '../../../src/cli/admin/mysql/store.js';
import { mysqlFence } from '../../../src/guard/mysql/index.js';
import type { MariadbServer } from '../../support/third-party/mariadb.js';
import { advance, attemptFunction, evasions } from './mysql-evasions.js';
import { COLUMNS, INDEX, LIMIT_MS, prune, type Rows, rowsOf, type Subject } from './subjects.js';

const RESET = 'set @fencing_maintenance = null, @fencing_maintained_event = null, timestamp = default';

let databases = 0;

export function onMysql(server: MariadbServer, schema: string): Promise<Subject> {
  const name = `history_${++databases}`;
  server.apply(`create database ${name}; create user ${name}; grant select, insert, execute on ${name}.* to ${name}`);
  server.apply(`${schema}\ncreate table ledger (${COLUMNS}); ${INDEX}`, name);
  server.apply(attemptFunction(), name);
  for (const procedure of ["fencing_protect_by_column_sql('ledger', 'domain')", 'fencing_enable_floors_sql()'])
    server.apply(server.apply(`call ${procedure}`, name), name);
  const pool = server.pool({ database: name, user: name, multipleStatements: true });
  return Promise.resolve({
    guard(isolation) {
      const guard = mysqlFence(pool, { isolation, limitMs: LIMIT_MS });
      return {
        fenced: (leases, work) => guard.fenced(leases, (tx) => work(rowsOf(tx))),
        write: (lease, sql) => guard.fenced(lease, (tx) => tx.query(sql)),
      };
    },
    async session(work) {
      const connection = await pool.getConnection();
      try {
        return await work(async (sql) => (await connection.query(sql))[0] as Rows);
      } finally {
        for (const sql of ['rollback', RESET]) await connection.query(sql);
        connection.release();
      }
    },
    crash: () => server.kill().then(() => server.run()),
    prune: (prefix) => prune(mysql, `mysql://root@127.0.0.1:${server.connection.port}/${name}`, prefix),
    begin: (level) => [`set transaction isolation level ${level}`, 'begin'],
    advance,
    evasions,
    maintenance: "set @fencing_maintenance = 'on'",
    disconnect: 'kill connection_id()',
    [Symbol.asyncDispose]: () => pool.end(),
  });
}
