/** Tests `mysqlTransactions` with an adapter for plain `mysql2`. `orms.full.system.test.ts` runs the recipes for real libraries. */
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { outcomeOf } from '../../../src/guard/core/fenced.js';
import {
  mysqlFence,
  mysqlTransactions,
  type TransactionAdapter,
  type TransactionFence,
} from '../../../src/guard/mysql/index.js';
import { MARIADB_AND_MYSQL, type Pool, type PoolConnection } from '../../support/third-party/mariadb.js';
import { until } from '../../support/until.js';
import { D, lease } from '../lease.js';
import { describeAdapterGuard, joinable } from '../sql/adapter-suite.js';
import { APPLIED, mysqlDialect, PATIENT, put, set } from '../sql/dialect.js';
import { FencedDatabase, series, settingsSql } from './database.js';
import { describeEach } from '../../support/matrix.js';

type Adapter = TransactionAdapter<PoolConnection>;

function adapterOf(pool: Pool, isolation?: string): Adapter {
  return {
    async transaction(work) {
      const connection = await pool.getConnection();
      try {
        if (isolation !== undefined) await connection.query(`set transaction isolation level ${isolation}`);
        await connection.query('start transaction');
        await work(connection);
        await connection.query('commit');
      } catch (error) {
        await connection.query('rollback');
        throw error;
      } finally {
        connection.release();
      }
    },
    execute: (tx, sql) => tx.query(sql),
    write: async (tx, sql, values) => ((await tx.query(sql, [...values]))[0] as { affectedRows: number }).affectedRows,
  };
}

describeEach(MARIADB_AND_MYSQL)('$name', (kind) => {
  describe.skipIf(kind.program === undefined)('mysqlTransactions', () => {
    let db: FencedDatabase;
    let adapter: Adapter;

    beforeAll(async () => {
      db = await FencedDatabase.start(kind);
      adapter = adapterOf(db.pool);
    }, 120_000);
    afterAll(() => db[Symbol.asyncDispose]());
    beforeEach(() => db.clear());

    const qty = () => db.one('select qty from stock where id = 1');
    const highest = (domain = D) => db.one('select token from fencing_fences where domain = ?', [domain]);

    describeAdapterGuard(
      () => mysqlDialect(db),
      (isolation, route) => adapterOf(route ? db.server.pool(route) : db.pool, isolation),
      mysqlTransactions,
    );

    describe('fenced', () => {
      const guardOf = (on: Adapter) => mysqlTransactions(on, PATIENT);
      let fence: TransactionFence<PoolConnection>;
      beforeEach(() => {
        fence = guardOf(adapter);
      });

      it('rejects a transaction in which the adapter has used a table', async () => {
        const after = (sql: string) => {
          const transaction: Adapter['transaction'] = (work) =>
            adapter.transaction((tx) => tx.query(sql).then(() => work(tx)));
          return guardOf({ ...adapter, transaction });
        };
        await after('set @tenant = 1').fenced(lease(5), put(5));
        await expect(after(set(1)).fenced(lease(5), put(6))).rejects.toMatchObject({ code: 'UNSAFE_USE' });
        expect(await qty()).toBe(5);
      });

      it('lets no statement write between its commit and that of the library', async () => {
        const transaction: Adapter['transaction'] = (work) =>
          adapter.transaction(async (tx) => {
            await work(tx);
            await tx.query(set(1)).catch(() => undefined);
          });
        await guardOf({ ...adapter, transaction }).fenced(lease(5), put(5));
        expect(await qty()).toBe(5);
      });

      describe('under a token that equals the fence', () => {
        /** Returns both guards on one connection, with the fence raised. */
        const opened = async () => {
          const one = db.server.pool({ connectionLimit: 1 });
          const guard = guardOf(adapterOf(one));
          await guard.fenced(lease(5, { incarnation: 'a' }), () => undefined);
          const pooled = mysqlFence(one, PATIENT);
          return {
            one,
            adapted: () => outcomeOf(guard.fenced(lease(5, { incarnation: 'a' }), put(5))),
            pooled: () => outcomeOf(pooled.fenced(lease(5, { incarnation: 'a' }), (tx) => tx.query(set(5)))),
          };
        };

        it('takes nine round trips for one write, where mysqlFence takes three, and few statements', async () => {
          const { one, adapted, pooled } = await opened();
          const costOf = async (counter: string, run: () => Promise<unknown>) => {
            const read = async () =>
              Number(((await one.query('show status like ?', [counter]))[0] as { Value: string }[])[0]?.Value);
            const before = await read();
            await run();
            // The second read counts itself.
            return (await read()) - before - 1;
          };
          expect([await costOf('Questions', adapted), await costOf('Questions', pooled)]).toEqual([9, 3]);
          // This counter includes the statements of procedures.
          expect(await costOf('Queries', adapted)).toBeLessThan(145);
          expect(await costOf('Queries', pooled)).toBeLessThan(130);
        });

        it('may write to a protected table', async () => {
          await db.protect('fencing_protect', ['stock', D]);
          expect(await (await opened()).adapted()).toEqual(APPLIED);
        });

        it.each([
          ['issuer', 'fencepost:PROD'],
          ['issuer', 'fencepost:prod '],
          ['incarnation', 'A'],
          ['incarnation', 'a '],
        ])('is rejected if the %s of the fence is "%s"', async (reason, stored) => {
          const { adapted, pooled } = await opened();
          await db.pool.query('update fencing_fence set ?? = ?', [reason, stored]);
          expect([await adapted(), await pooled()]).toMatchObject([{ reason }, { reason }]);
        });
      });

      it('leaves no changed setting and no claim on the connection, whatever the outcome', async () => {
        await db.protect('fencing_protect', ['stock', D]);
        const one = db.server.pool({ connectionLimit: 1 });
        const state = async () => (await one.query(`${settingsSql(kind)}, connection_id() as id`))[0];
        const before = await state();
        const guard = mysqlTransactions(adapterOf(one));
        const operations = [
          () => outcomeOf(guard.fenced(joinable(5), put(5))),
          () => outcomeOf(guard.fenced(joinable(4), put(4))),
          () => expect(guard.fenced(joinable(5), (tx) => tx.query('select nothing'))).rejects.toThrow(/nothing/),
          () => adapterOf(one).transaction((tx) => guard.advance(tx, joinable(5)).then(() => put(55)(tx))),
        ];
        for (const operation of operations) {
          await operation();
          expect(await state()).toEqual(before);
          await expect(one.query(set(0))).rejects.toMatchObject({ sqlState: 'FT002' });
        }
        expect(await qty()).toBe(55);
      });

      it('closes the connection if the library rolls back without the guard', async () => {
        let id: unknown;
        const done = outcomeOf(
          fence.fenced(lease(5), async (tx) => {
            id = tx.threadId;
            await tx.query(set(5));
            await tx.query('rollback');
          }),
        );
        await expect(done).rejects.toThrow();
        const connected = 'select count(*) from information_schema.processlist where id = ?';
        await until('the end of the connection', async () => (await db.one(connected, [id])) === 0);
        expect(await qty()).toBe(10);
      });

      it('throws and writes nothing if the work swallows a deadlock and continues', async () => {
        const other = await db.pool.getConnection();
        await other.query('start transaction');
        // This makes the transaction heavier, so the server picks the guarded one as the deadlock victim.
        await other.query(`insert into stock select seq, null, 0 from ${series(100, 400)}`);
        await other.query(set(0, 2));
        const done = outcomeOf(
          fence.fenced(lease(5), async (tx) => {
            await tx.query(set(5));
            const crossed = expect(tx.query(set(5, 2))).rejects.toMatchObject({ errno: 1213 });
            await until('the wait', async () => (await db.waiting()) === 1);
            await other.query(set(0));
            await crossed;
            await other.query('rollback');
            await tx.query(set(99));
          }),
        );
        await expect(done).rejects.toThrow(/the transaction ended during the guarded work/);
        other.release();
        expect([await qty(), await highest()]).toEqual([10, 5]);
      });

      it("does not lock the fence while a holder pauses before its library's commit", async () => {
        await fence.fenced(lease(5), () => undefined);
        const pausing = guardOf({
          ...adapter,
          transaction: (work) =>
            adapter.transaction(async (tx) => {
              await work(tx);
              expect(await outcomeOf(fence.fenced(lease(6), put(6)))).toEqual(APPLIED);
            }),
        });
        expect([await outcomeOf(pausing.fenced(lease(5), put(5))), await qty()]).toEqual([APPLIED, 6]);
      });

      it('rolls back a statement that failed work sends late', async () => {
        await fence.fenced(lease(5), () => undefined);
        const late = guardOf({
          ...adapter,
          transaction: (work) => adapter.transaction((tx) => work(tx).finally(() => put(1)(tx))),
        });
        await expect(late.fenced(lease(5), () => Promise.reject(new Error('failed')))).rejects.toThrow('failed');
        expect(await qty()).toBe(10);
      });

      it('does not repeat writes that DDL committed before it timed out', async () => {
        const reader = await db.pool.getConnection();
        onTestFinished(() => {
          reader.destroy();
        });
        await reader.query('start transaction');
        await reader.query('select * from stock');
        const run = outcomeOf(
          guardOf(adapterOf(db.server.pool())).fenced(lease(5), async (tx) => {
            await tx.query('set lock_wait_timeout = 1');
            await tx.query('update stock set qty = qty + 1');
            await tx.query('truncate stock');
          }),
        );
        await expect(run).rejects.toThrow(/Lock wait timeout/);
        expect(await qty()).toBe(11);
      });

      it('keeps the full spelling of an issuer when an SQL client gives the bare name', async () => {
        await fence.fenced(lease(5), () => undefined);
        await adapter.transaction(async (tx) => {
          await tx.query("call fencing_advance(?, 6, 'prod', null)", [D]);
        });
        expect(await db.one('select issuer from fencing_fences')).toBe('fencepost:prod');
      });

      it('returns retry when a predecessor locks the fence for too long', { tags: ['full'] }, async () => {
        const hasty = db.server.pool({ connectionLimit: 1 });
        await hasty.query('set innodb_lock_wait_timeout = 1');
        await mysqlFence(db.pool, PATIENT).fenced(lease(5), async () => {
          expect(await outcomeOf(guardOf(adapterOf(hasty)).fenced(lease(6), () => undefined))).toMatchObject({
            status: 'retry',
            attempts: 5,
            cause: { errno: 1205 },
          });
        });
        expect(await highest()).toBe(5);
      });

      it('rejects an adapter that does not keep to its contract, and writes nothing', async () => {
        const manual = db.server.pool({ connectionLimit: 1 });
        await manual.query('set autocommit = 0');
        const wrong: [Partial<Adapter>, RegExp][] = [
          [{ execute: (_, sql) => db.pool.query(sql) }, /handle of an open transaction/],
          [{ execute: (_, sql) => manual.query(sql) }, /handle of an open transaction/],
          [{ execute: (tx, sql) => tx.query(sql).then(() => undefined) }, /return its rows/],
          [{ transaction: () => Promise.resolve() }, /await the work/],
        ];
        for (const [part, message] of wrong)
          await expect(guardOf({ ...adapter, ...part }).fenced(lease(5), put(5))).rejects.toThrow(message);
        await expect(fence.advance(db.pool as unknown as PoolConnection, lease(5))).rejects.toThrow(TypeError);
        expect(() => guardOf(db.pool as unknown as Adapter)).toThrow(/takes an adapter/);
        expect([await qty(), await highest()]).toEqual([10, undefined]);
      });
    });
  });
});
