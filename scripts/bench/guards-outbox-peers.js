/** Measures the outbox beside two job queues on the same PostgreSQL server. The receiver responds at once. */
import { postgres } from '../../dist/cli/admin/postgres/store.js';
import { outboxDispatcher } from '../../dist/guard/postgres/outbox.js';
import { installPeers, openGraphile, openPgBoss, receiverOf } from './guards-peers.js';
import { alternate } from './guards-rounds.js';
import { startPostgres } from './guards-sql.js';

const LEASE = { domain: 'outbox/pay', token: 1n, cluster: 'bench', incarnation: 'a'.repeat(32) };

/** @typedef {import('./guards-peers.js').Queue} Queue */

/** @returns {Promise<object[]>} */
export async function benchOutboxPeers() {
  installPeers();
  const { kind, server } = await startPostgres({ prefersNewer: true });
  const create = async (/** @type {string} */ database) => {
    await server.pool().query(`create database ${database}`);
    return server.pool({ database, max: 16, idleTimeoutMillis: 0 });
  };
  try {
    const outbox = await openOutbox(await create('outbox'));
    const graphile = await openGraphile(await create('graphile'));
    const boss = await openPgBoss(await create('boss'));
    /** @type {(load: string, count: number, domain: string | null, title: string, peer: Queue, own: Queue) => Promise<object[]>} */
    const compare = async (load, count, domain, title, peer, own) => {
      const ways = { [title]: () => peer(count, domain), outbox: () => own(count, domain) };
      const rows = await alternate(server.pid, count, ways);
      return rows.map((row) => ({ resource: `${kind.name}, ${load}`, ...row }));
    };
    const table = [
      ...(await compare('one domain', 600, "'order'", graphile.title, graphile.queue(1), outbox(16))),
      ...(await compare('100 domains', 1_500, "'order' || n % 100", graphile.title, graphile.queue(16), outbox(16))),
      ...(await compare('a domain each, 16 at once', 3_000, null, boss.title, boss.queue(16), outbox(16))),
      ...(await compare(
        'a domain each, 500 at once',
        10_000,
        null,
        graphile.title,
        graphile.queue(16, 500),
        outbox(500),
      )),
    ];
    await boss.close();
    return table;
  } finally {
    await server[Symbol.asyncDispose]();
  }
}

/**
 * @param {import('../../dist/guard/postgres/outbox.js').PostgresPool} pool
 * @returns {Promise<(concurrency: number) => Queue>}
 */
async function openOutbox(pool) {
  await pool.query(postgres.migration().sql);
  return (concurrency) => async (count, domain) => {
    await pool.query(`insert into fencing.outbox (queue, domain, token, payload, cancel_if_superseded)
      select 'pay', ${domain ?? 'gen_random_uuid()'}, 1, '{}', false from generate_series(1, ${count}) n; analyze`);
    return () => {
      const stop = new AbortController();
      const deliver = receiverOf(count, () => stop.abort());
      return outboxDispatcher(pool, { queue: 'pay', deliver, concurrency, stopGraceMs: 1_000 }).run(LEASE, stop.signal);
    };
  };
}
