/** Measures one update of many rows in a protected PostgreSQL table, relative to the same table without protection. */
import { postgres } from '../../dist/cli/admin/postgres/store.js';
import { startPostgres } from './guards-sql.js';
import { median } from './stats.js';

const ROWS = 100_000;
const ROUNDS = 5;
const [FIXED, BY_COLUMN] = ["domain => 'tenant/a'", "domain_column => 'tenant'"];
const LEASE = "select fencing.advance('tenant/a', 1)";
const PARTITIONED = 'partition by list (id); create table rest partition of parts default';

/** The arguments of `protect`, the statement before the update, and the end of the table's definition. */
const VARIANTS = {
  'one domain': [`${FIXED}, mode => 'enforce'`, LEASE],
  'one domain, observed': [`${FIXED}, mode => 'observe'`],
  'domain column': [`${BY_COLUMN}, mode => 'enforce'`, LEASE],
  'domain column, observed': [`${BY_COLUMN}, mode => 'observe'`],
  'a domain for each row, observed': ["domain_column => 'id', mode => 'observe'"],
  'a domain for each row, maintenance': [
    "domain_column => 'id', mode => 'enforce'",
    'set local fencing.maintenance = on',
  ],
  'a named column': [`${BY_COLUMN}, mode => 'enforce', columns => '{qty}'`, LEASE],
  'a column that is not named': [`${BY_COLUMN}, mode => 'enforce', columns => '{id}'`],
  'partitioned, one domain': [`${FIXED}, mode => 'enforce'`, LEASE, PARTITIONED],
  'partitioned, domain column': [`${BY_COLUMN}, mode => 'enforce'`, LEASE, PARTITIONED],
  'partitioned, domain column, observed': [`${BY_COLUMN}, mode => 'observe'`, '', PARTITIONED],
};

/** @returns {Promise<object[]>} */
export async function benchBulk() {
  const { kind, server } = await startPostgres();
  try {
    const pool = server.pool({ max: 1 });
    await pool.query(postgres.migration().sql);
    const table = [];
    for (const [variant, [protection, before = '', layout = '']] of Object.entries(VARIANTS)) {
      const timed = async (/** @type {string} */ setup) => {
        await pool.query(`drop table if exists parts; create table parts (id int primary key, tenant text, qty int) ${layout};
          insert into parts select n, 'tenant/a', 0 from generate_series(1, ${ROWS}) n; ${setup}`);
        const start = performance.now();
        await pool.query(`${before}; update parts set qty = qty + 1`);
        return performance.now() - start;
      };
      const ratios = [];
      for (let round = 0; round < ROUNDS; round++)
        ratios.push((await timed(`select fencing.protect('parts', ${protection})`)) / (await timed('')));
      table.push({ resource: `${kind.name}, ${ROWS} rows`, variant, 'cost against plain': median(ratios).toFixed(2) });
    }
    return table;
  } finally {
    await server[Symbol.asyncDispose]();
  }
}
