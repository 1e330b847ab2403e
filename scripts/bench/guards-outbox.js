/** Measures the dispatcher's rate behind a large backlog, relative to a small one. The receiver responds at once. */
import { postgres } from '../../dist/cli/admin/postgres/store.js';
import { outboxDispatcher } from '../../dist/guard/postgres/outbox.js';
import { startPostgres } from './guards-sql.js';
import { median } from './stats.js';

const [SMALL, LARGE] = [1_000, 200_000];
const ROUNDS = 5;
const LEASE = { domain: 'outbox/pay', token: 1n, cluster: 'bench', incarnation: 'a'.repeat(32) };
const DOMAINS = { 'one domain': "'order'", 'a domain for each message': 'gen_random_uuid()' };

/** @returns {Promise<object[]>} */
export async function benchOutbox() {
  const { kind, server } = await startPostgres();
  try {
    await server.pool().query('create database large');
    const [small, large] = [server.pool(), server.pool({ database: 'large' })];
    const table = [];
    for (const [variant, domain] of Object.entries(DOMAINS)) {
      const fill = `insert into fencing.outbox (queue, domain, token, payload, cancel_if_superseded)
        select 'pay', ${domain}, 1, '{}', false from generate_series(1, $1)`;
      for (const pool of [small, large])
        await pool.query(`drop schema if exists fencing cascade; ${postgres.migration().sql}`);
      await large.query(fill, [LARGE - SMALL]);
      const rounds = [];
      for (let round = 0; round < ROUNDS; round++) {
        for (const pool of [small, large]) await pool.query(fill, [SMALL]);
        rounds.push({ few: await rateOf(small), many: await rateOf(large) });
      }
      table.push({
        resource: `${kind.name}, outbox`,
        variant,
        [`messages/s with ${SMALL}`]: median(rounds.map(({ few }) => few)).toFixed(0),
        [`with ${LARGE}`]: median(rounds.map(({ many }) => many)).toFixed(0),
        ratio: median(rounds.map(({ few, many }) => many / few)).toFixed(2),
      });
    }
    return table;
  } finally {
    await server[Symbol.asyncDispose]();
  }
}

/** @param {import('../../dist/guard/postgres/outbox.js').PostgresPool} pool */
async function rateOf(pool) {
  const [stop, start] = [new AbortController(), performance.now()];
  let sent = 0;
  const deliver = () => {
    if (++sent === SMALL) stop.abort();
    return Promise.resolve();
  };
  await outboxDispatcher(pool, { queue: 'pay', deliver }).run(LEASE, stop.signal);
  return (1_000 * sent) / (performance.now() - start);
}
