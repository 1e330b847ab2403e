/** Tests the raise that waits for no disk. The server's log writer is paused, so only a commit can flush the log. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type Pool, POSTGRES } from '../../support/third-party/postgres.js';
import { until } from '../../support/until.js';
import { FencedDatabase } from './database.js';
import { describeEach } from '../../support/matrix.js';

const start = (token: number, more = {}) =>
  `select fencing.start(60000, '${JSON.stringify([{ domain: 'a', token, issuer: 'fencepost:prod', incarnation: 'i', ...more }])}')`;
const FINISH = 'select fencing.finish(pg_current_xact_id()::text)';

describeEach(POSTGRES)('$name', (kind) => {
  describe.skipIf(kind.bin === undefined)('the short path of fencing.start', () => {
    let db: FencedDatabase;
    let reader: Pool;
    let writer: number;
    let token = 0;
    const position = () => db.one('select pg_current_wal_insert_lsn()');
    const isDurable = (at: unknown) => db.one('select pg_current_wal_flush_lsn() >= $1', [at]);

    beforeAll(async () => {
      db = await FencedDatabase.start(kind, [
        'fsync=off',
        'autovacuum=off',
        'bgwriter_lru_maxpages=0',
        'wal_writer_delay=10s',
      ]);
      reader = db.server.pool({ max: 1 });
      writer = Number(await db.one("select pid from pg_stat_activity where backend_type = 'walwriter'"));
      // The process must hold no lock when it stops.
      await until(
        'an idle log writer',
        async () =>
          (await db.one('select wait_event from pg_stat_activity where pid = $1', [writer])) === 'WalWriterMain',
      );
      process.kill(writer, 'SIGSTOP');
    }, 120_000);
    afterAll(() => {
      process.kill(writer, 'SIGCONT');
      return db[Symbol.asyncDispose]();
    });

    it('lets the first calls of a token overlap', async () => {
      const clients = await Promise.all(Array.from({ length: 6 }, () => db.pool.connect()));
      for (let round = 0; round < 20; round++) {
        const sql = `begin; ${start(++token, { domain: 'c', raise: true })}; commit and chain; ${start(token, { domain: 'c' })}`;
        await Promise.all(clients.map((client) => client.query(sql)));
        await Promise.all(clients.map((client) => client.query(`${FINISH}; commit`)));
      }
      for (const client of clients) client.release();
      expect(await db.one("select fencing.highest('c')::int")).toBe(token);
    });

    it.each([
      ['fenced', () => `${start(token)}; ${FINISH}`],
      ['a shared lease', () => `${start(token, { shared: true })}; ${FINISH}`],
      ['advance', () => `select fencing.advance('a', ${token})`],
      ['a read-only transaction', () => `set transaction read only; select fencing.advance('a', ${token})`],
    ])('leaves the flush to the first commit that relies on the raise: %s', async (_, read) => {
      await db.one(start(++token, { raise: true }));
      const raised = await position();
      await reader.query(`begin; ${read()}; rollback`);
      expect(await isDurable(raised)).toBe(false);
      await reader.query(read());
      expect(await isDurable(raised)).toBe(true);

      await db.one(start(token, { domain: 'b', raise: true }));
      const unrelated = await position();
      await reader.query(read());
      expect(await isDurable(unrelated)).toBe(false);
    });
  });
});
