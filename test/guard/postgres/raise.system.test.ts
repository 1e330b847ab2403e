/** Tests a raise of `fencing.advance` that must wait for an earlier holder. Every client shares this path. */
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { type PoolClient, POSTGRES } from '../../support/third-party/postgres.js';
import { until } from '../../support/until.js';
import { D } from '../lease.js';
import { FencedDatabase } from './database.js';
import { describeEach } from '../../support/matrix.js';

const advance = (token: number) => `select fencing.advance('${D}', ${token})`;

describeEach(POSTGRES)('$name', (kind) => {
  describe.skipIf(kind.bin === undefined)('a waiting raise', () => {
    let db: FencedDatabase;
    let former: PoolClient;

    async function connect(): Promise<PoolClient> {
      const client = (await db.pool.connect()).on('error', () => undefined);
      onTestFinished(() => {
        client.release(true);
      });
      return client;
    }

    async function commitBefore(waiters: number): Promise<void> {
      await until(
        'the waits',
        async () => (await db.one('select count(*)::int from pg_locks where not granted')) === waiters,
      );
      await former.query('commit');
    }

    beforeAll(async () => {
      db = await FencedDatabase.start(kind);
    }, 120_000);
    afterAll(() => db[Symbol.asyncDispose]());
    beforeEach(async () => {
      await db.clear();
      await db.advance(5);
      former = await connect();
      await former.query(`begin; ${advance(5)}; update stock set qty = 1`);
    });

    it('lets the transactions of its token overlap after it', async () => {
      const clients = [await connect(), await connect(), await connect()];
      const entered = clients.map((client) => client.query(`begin; ${advance(6)}`).then(() => client));
      await commitBefore(3);
      await (await Promise.race(entered)).query('commit');
      await Promise.all(entered);
      expect(
        await db.one("select count(*)::int from pg_locks where locktype = 'advisory' and mode = 'ShareLock'"),
      ).toBe(2);
    });

    it.each([
      ['cannot commit reads of an old snapshot', 'select from stock', '40001'],
      ['commits alone with an old snapshot', 'select', undefined],
    ])('%s', async (_, work, code) => {
      const sql = `begin isolation level repeatable read; ${advance(6)}; ${work}; commit`;
      const failure = (await connect()).query(sql).then(
        () => undefined,
        (error: unknown) => (error as { code: string }).code,
      );
      await commitBefore(1);
      expect(await failure).toBe(code);
      // Otherwise a busy stale holder would make every repetition fail too.
      expect(await db.tryAdvance(5)).toMatchObject({ status: 'stale', fence: '6' });
      await db.pool.query(sql);
    });

    it('ends a busy holder at its limit', async () => {
      await former.query('select fencing.limit_transaction(3000)');
      const busy = async () => {
        for (;;) await former.query('select pg_sleep(0.02)');
      };
      await Promise.all([expect(busy()).rejects.toThrow(), db.advance(6)]);
      expect(await db.one('select min(qty) from stock')).toBe(10);
    });
  });
});
