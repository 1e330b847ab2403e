/** Measures one update of many rows in a protected MySQL or MariaDB table, relative to a table without protection. */
import { runnerImport } from 'vite';
import { mysql } from '../../dist/cli/admin/mysql/store.js';
import { mysqlFence } from '../../dist/guard/mysql/index.js';
import { median } from './stats.js';

const ROWS = 20_000;
const ROUNDS = 11;
const LEASES = ['tenant/0', 'tenant/1'].map((domain) => ({ domain, token: 1n, cluster: 'bench', incarnation: 'a' }));

/** The argument of `fencing_protect_all_sql`, without the table. */
const VARIANTS = {
  'one domain': { domain: 'tenant/0' },
  'domain column': { domain_column: 'tenant' },
  'a named column': { domain_column: 'tenant', columns: ['qty'] },
  'a column that is not named': { domain_column: 'tenant', columns: ['id'] },
  'two domains in alternate rows': { domain_column: 'mixed' },
};

/** @returns {Promise<object[]>} */
export async function benchMysqlBulk() {
  /** @type {{ module: any }} */
  const { module } = await runnerImport('./test/support/third-party/mariadb.ts');
  const table = [];
  for (const kind of [module.MYSQL, ...module.MARIADB]) {
    if (kind.program === undefined) {
      table.push({ resource: kind.name });
      continue;
    }
    // The tests' small redo log would slow the unprotected update, and flatter the ratio.
    const settings = kind.product === 'MySQL' ? ['innodb-redo-log-capacity=100M'] : [];
    const server = await module.MariadbServer.start(kind, settings);
    try {
      table.push(...(await measure(server, `${kind.name}, ${ROWS} rows`)));
    } finally {
      await server[Symbol.asyncDispose]();
    }
  }
  return table;
}

/**
 * @param {any} server
 * @param {string} resource
 */
async function measure(server, resource) {
  const rows = Array.from({ length: ROWS }, (_, id) => `(${id}, 'tenant/0', 'tenant/${id % 2}', 0)`);
  server.apply(`${mysql.migration().sql}
    create table plain (id int primary key, tenant varchar(50), mixed varchar(50), qty int);
    insert into plain values ${rows.join()}; create table parts like plain; insert into parts select * from plain`);
  const guard = mysqlFence(server.pool(), { limitMs: 600_000 });
  const timed = (/** @type {string} */ name) =>
    guard.fenced(LEASES, async (tx) => {
      const start = performance.now();
      await tx.change(`update ${name} set qty = qty + 1`);
      return performance.now() - start;
    });
  const table = [];
  for (const [variant, protection] of Object.entries(VARIANTS)) {
    server.apply(
      server.apply(`call fencing_protect_all_sql('${JSON.stringify([{ table: 'parts', ...protection }])}')`),
    );
    const ratios = [];
    for (let round = 0; round < ROUNDS; round++) ratios.push((await timed('parts')) / (await timed('plain')));
    table.push({ resource, variant, 'cost against plain': median(ratios).toFixed(2) });
  }
  return table;
}
