/** Tests the MySQL and MariaDB guard under concurrency: how conflicts end, and who waits for whom. */
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { outcomeOf } from '../../../src/guard/core/fenced.js';
import { type FencedTransaction, mysqlFence, type MysqlFence } from '../../../src/guard/mysql/index.js';
import { MARIADB_AND_MYSQL, type Pool } from '../../support/third-party/mariadb.js';
import { until } from '../../support/until.js';
import { D, lease } from '../lease.js';
import { FencedDatabase, series } from './database.js';
import { describeEach } from '../../support/matrix.js';

describeEach(MARIADB_AND_MYSQL)('$name', (kind) => {
  describe.skipIf(kind.program === undefined)('mysqlFence under concurrency', () => {
    let db: FencedDatabase;
    let pool: Pool;
    let fence: MysqlFence;

    beforeAll(async () => {
      db = await FencedDatabase.start(kind);
      pool = db.pool;
    }, 120_000);
    afterAll(() => db[Symbol.asyncDispose]());
    beforeEach(async () => {
      // A guard of an earlier test would notice that its fences are gone.
      fence = mysqlFence(pool, { limitMs: 60_000 });
      await db.clear();
    });

    const qty = (id = 1) => db.one('select qty from stock where id = ?', [id]);
    const add = (id: number) => `update stock set qty = qty + 1 where id = ${id}`;
    /** Runs a statement in a transaction that stays open until the end of the test. */
    const lockWith = async (sql: string) => {
      const connection = await pool.getConnection();
      onTestFinished(() => {
        connection.destroy();
      });
      await connection.query('start transaction');
      await connection.query(sql);
      return connection;
    };

    it('applies one transaction of a deadlock, and throws in the other without repeating it', async () => {
      // The first call of a token raises the fence and locks it exclusively.
      await fence.fenced(lease(5), () => undefined);
      let arrived = 0;
      let calls = 0;
      const both = (first: number, second: number) => async (tx: FencedTransaction) => {
        calls++;
        await tx.query(add(first));
        arrived++;
        await until('the other', () => arrived >= 2);
        await tx.query(add(second));
      };
      const ends = await Promise.allSettled([fence.fenced(lease(5), both(1, 2)), fence.fenced(lease(5), both(2, 1))]);
      expect(ends.filter(({ status }) => status === 'rejected')).toMatchObject([{ reason: { errno: 1213 } }]);
      expect([calls, await qty(1), await qty(2)]).toEqual([2, 11, 21]);
    });

    it('rejects statements after a deadlock that the work swallows, and commits nothing unfenced', async () => {
      await fence.fenced(lease(5), () => undefined);
      const other = await pool.getConnection();
      await other.query('start transaction');
      // This makes the transaction heavier, so the server picks the guarded one as the deadlock victim.
      await other.query(`insert into stock select seq, null, 0 from ${series(100, 400)}`);
      await other.query(add(2));
      let calls = 0;
      const said: unknown[] = [];
      const done = outcomeOf(
        fence.fenced(lease(5), async (tx) => {
          calls++;
          await tx.query(add(1));
          const crossed = tx.query(add(2)).catch((error: unknown) => said.push(error));
          await until('the wait', async () => (await db.waiting()) === 1);
          await other.query(add(1));
          await crossed;
          await tx.query('update stock set qty = 99 where id = 1').catch((error: unknown) => said.push(error));
        }),
      );
      await expect(done).rejects.toMatchObject({ errno: 1213 });
      await other.query('rollback');
      other.release();
      expect(said).toMatchObject([{ errno: 1213 }, { message: expect.stringMatching(/is rolled back/) as string }]);
      expect([calls, await qty()]).toEqual([1, 10]);
    });

    // MySQL has no snapshot conflicts.
    if (kind.product === 'MariaDB')
      it('throws after a snapshot conflict (1020), even if the work catches it', async () => {
        const strict = db.server.pool({ connectionLimit: 1 });
        await strict.query('set innodb_snapshot_isolation = 1');
        const done = mysqlFence(strict, { limitMs: 60_000 }).fenced(lease(5), async (tx) => {
          await tx.query('select * from stock');
          await pool.query('update stock set qty = 77 where id = 1');
          await tx.query(add(1)).catch(() => undefined);
        });
        await expect(done).rejects.toMatchObject({ errno: 1020 });
        expect(await qty()).toBe(77);
      });

    it('throws when a lock wait of the work times out, and does not repeat the work', async () => {
      const hasty = db.server.pool({ connectionLimit: 1 });
      await hasty.query('set innodb_lock_wait_timeout = 0');
      const other = await lockWith(add(1));
      const work = vi.fn((tx: FencedTransaction) => tx.query(add(1)));
      await expect(mysqlFence(hasty, { limitMs: 60_000 }).fenced(lease(5), work)).rejects.toMatchObject({
        errno: 1205,
      });
      await other.query('rollback');
      expect([work.mock.calls.length, await qty()]).toEqual([1, 10]);
    });

    it('ignores a raise that is rolled back, even in a session that reads uncommitted data', async () => {
      await fence.fenced(lease(5), () => undefined);
      const other = await pool.getConnection();
      await other.query('start transaction');
      await other.query('call fencing_advance(?, 9, null, null)', [D]);
      const dirty = db.server.pool({ connectionLimit: 1 });
      await dirty.query('set session transaction isolation level read uncommitted');
      const outcome = outcomeOf(mysqlFence(dirty, { limitMs: 60_000 }).fenced(lease(5), (tx) => tx.change(add(1))));
      let over = false;
      void outcome.finally(() => (over = true)).catch(() => undefined);
      await until('it waits', async () => over || (await db.waiting()) > 0);
      await other.query('rollback');
      other.release();
      expect(await outcome).toMatchObject({ status: 'applied' });
      expect(await qty()).toBe(11);
    });

    it('serves a waiting raise before later calls with the lower token', async () => {
      await fence.fenced(lease(5), () => undefined);
      const order: string[] = [];
      let release: (() => void) | undefined;
      const first = outcomeOf(fence.fenced(lease(5), () => new Promise<void>((done) => (release = done))));
      await until('the first to be inside', () => release !== undefined);
      const raise = outcomeOf(fence.fenced(lease(6), () => order.push('raise')));
      await until('the raise to wait', async () => (await db.waiting()) === 1);
      const later = outcomeOf(fence.fenced(lease(5), () => order.push('later')));
      await until('the later one to wait', async () => (await db.waiting()) === 2);
      release?.();
      expect([(await first).status, (await raise).status, await later]).toEqual([
        'applied',
        'applied',
        { status: 'stale', fence: 6n },
      ]);
      expect(order).toEqual(['raise']);
    });

    it('never writes a lower token after a higher one when holders race', async () => {
      await pool.query('create table parts (at int auto_increment primary key, token int)');
      const append = (token: number) =>
        outcomeOf(fence.fenced(lease(token), (tx) => tx.query('insert into parts (token) values (?)', [token])));
      for (let round = 0; round < 30; round++) {
        const [low, high] = [100 + 2 * round, 101 + 2 * round];
        const outcomes = await Promise.all([append(low), append(low), append(high), append(low), append(high)]);
        expect(outcomes.filter(({ status }) => status !== 'applied' && status !== 'stale')).toEqual([]);
      }
      // The number is assigned under the fence, so it orders the transactions of different tokens.
      const [found] = await pool.query('select token from parts order by at');
      const tokens = (found as { token: number }[]).map(({ token }) => token);
      expect(tokens.length).toBeGreaterThan(59);
      expect(tokens).toEqual([...tokens].sort((a, b) => a - b));
    });

    it('handles concurrent first writes to several domains without returning retry', async () => {
      const firsts = Array.from({ length: 60 }, (_, at) => lease(60 - at, { domain: `new/${at % 6}` }));
      const outcomes = await Promise.all(firsts.map((each) => outcomeOf(fence.fenced(each, (tx) => tx.query(add(1))))));
      expect(new Set(outcomes.map(({ status }) => status))).toEqual(new Set(['applied', 'stale']));
      for (let at = 0; at < 6; at++) expect((await fence.fence(`new/${at}`))?.token).toBe(BigInt(60 - at));
    });
  });
});
