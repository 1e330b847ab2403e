/** Measures the database's CPU time for a transaction under a new lease, against a token column that is checked by hand. */
import { runnerImport } from 'vite';
import { sqlFilesOf } from '../../dist/cli/admin/schema.js';
import { mysqlFence } from '../../dist/guard/mysql/index.js';
import { postgresFence } from '../../dist/guard/postgres/index.js';
import { alternate } from './guards-rounds.js';
import { startPostgres } from './guards-sql.js';

const JOBS = 400;
const ORDERS = Array.from({ length: 100 }, (_, at) => `order/${at}`);
const TABLES = ['plain', 'guarded']
  .map(
    (table) => `create table ${table} (id varchar(40) primary key, total integer, token bigint);
      insert into ${table} values ${ORDERS.map((id) => `('${id}', 0, 0)`).join()};`,
  )
  .join('\n');

/** @returns {Promise<object[]>} */
export async function benchPostgresCpu() {
  const { kind, server } = await startPostgres({ prefersNewer: true });
  try {
    const pool = server.pool({ idleTimeoutMillis: 0 });
    await pool.query(`${sqlFilesOf('postgres').join('\n')}; ${TABLES}
      select fencing.protect('guarded', null, 'id', 'enforce'); analyze`);
    const driver = {
      takeOut: () => pool.connect(),
      fence: postgresFence(pool),
      sqlOf: (/** @type {string} */ sql) => sql,
    };
    return await compare(kind.name, server.pid, driver);
  } finally {
    await server[Symbol.asyncDispose]();
  }
}

/** @returns {Promise<object[]>} */
export async function benchMysqlCpu() {
  /** @type {{ module: any }} */
  const { module } = await runnerImport('./test/support/third-party/mariadb.ts');
  const table = [];
  for (const kind of module.MARIADB_AND_MYSQL) {
    if (kind.program === undefined) continue;
    const server = await module.MariadbServer.start(kind, []);
    try {
      server.apply(`${sqlFilesOf('mysql').join('\n')}\n${TABLES}`);
      server.apply(server.apply(`call fencing_protect_all_sql('[{"table": "guarded", "domain_column": "id"}]')`));
      const pool = server.pool();
      const sqlOf = (/** @type {string} */ sql) => sql.replace(/\$\d/g, '?');
      const driver = { takeOut: () => pool.getConnection(), fence: mysqlFence(pool), sqlOf };
      table.push(...(await compare(kind.name, server.pid, driver)));
    } finally {
      await server[Symbol.asyncDispose]();
    }
  }
  return table;
}

/**
 * Each job reads and updates one row. `takeOut` takes a connection, and `sqlOf` adapts the placeholders to the driver.
 * @param {string} name
 * @param {number | undefined} pid
 * @param {{ takeOut: () => Promise<any>, fence: any, sqlOf: (sql: string) => string }} driver
 */
async function compare(name, pid, { takeOut, fence, sqlOf }) {
  let lastToken = 0;
  /** @type {(job: (id: string, token: number) => Promise<unknown>) => import('./guards-rounds.js').Way} */
  const repeated = (job) => () =>
    Promise.resolve(async () => {
      for (let at = 0; at < JOBS; at++) await job(ORDERS[at % ORDERS.length] ?? '', ++lastToken);
    });
  const rows = await alternate(pid, JOBS, {
    'token column': repeated(async (id, token) => {
      const tx = await takeOut();
      await tx.query('begin');
      await tx.query(sqlOf('select total from plain where id = $1 and token <= $2 for update'), [id, token]);
      await tx.query(sqlOf('update plain set total = total + 1, token = $1 where id = $2'), [token, id]);
      await tx.query('commit');
      tx.release();
    }),
    fenced: repeated((id, token) => {
      const lease = { domain: id, token: BigInt(token), cluster: 'bench', incarnation: 'a'.repeat(32) };
      return fence.fenced(lease, async (/** @type {any} */ tx) => {
        await tx.query(sqlOf('select total from guarded where id = $1 for update'), [id]);
        await tx.query(sqlOf('update guarded set total = total + 1 where id = $1'), [id]);
      });
    }),
  });
  return rows.map((row) => ({ resource: `${name}, a new lease`, ...row }));
}
