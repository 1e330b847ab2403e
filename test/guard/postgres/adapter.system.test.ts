/** Tests `postgresTransactions` with an adapter for `pg`. `orms.full.system.test.ts` runs it with each documented library. */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { outcomeOf } from '../../../src/guard/core/fenced.js';
import {
  FenceError,
  type PostgresConnection,
  postgresTransactions,
  type TransactionAdapter,
  type TransactionFence,
} from '../../../src/guard/postgres/index.js';
import { POSTGRES } from '../../support/third-party/postgres.js';
import { D, lease } from '../lease.js';
import { describeAdapterGuard } from '../sql/adapter-suite.js';
import { PATIENT, postgresDialect, put } from '../sql/dialect.js';
import { FencedDatabase } from './database.js';
import { pgAdapter } from './pg-adapter.js';
import { describeEach } from '../../support/matrix.js';

describeEach(POSTGRES)('$name', (kind) => {
  describe.skipIf(kind.bin === undefined)('postgresTransactions', () => {
    let db: FencedDatabase;
    let fence: TransactionFence<PostgresConnection>;

    beforeAll(async () => {
      db = await FencedDatabase.start(kind);
    }, 120_000);
    afterAll(() => db[Symbol.asyncDispose]());
    beforeEach(async () => {
      fence = postgresTransactions(pgAdapter(db.pool), PATIENT);
      await db.clear();
    });

    const qty = () => db.one('select qty from stock where id = 1');

    describeAdapterGuard(
      () => postgresDialect(db),
      (isolation, route) => pgAdapter(route ? db.server.pool(route) : db.pool, isolation),
      postgresTransactions,
    );

    it('advance at a stricter level needs an earlier call of fenced', async () => {
      const adapter = pgAdapter(db.pool, 'repeatable read');
      const write = () =>
        adapter.transaction(async (tx) => {
          await fence.advance(tx, lease(5));
          await put(5)(tx);
        });
      await expect(write()).rejects.toThrow(/call fenced with empty work before the transaction begins/);
      await fence.fenced(lease(5), () => undefined);
      await write();
      expect(await qty()).toBe(5);
    });

    it('advance aborts the transaction of a stale lease, even if the caller catches the error', async () => {
      await fence.fenced(lease(6), () => undefined);
      let caught: unknown;
      const careless = pgAdapter(db.pool).transaction(async (tx) => {
        caught = await fence.advance(tx, lease(5)).catch((error: unknown) => error);
        await put(5)(tx);
      });
      await expect(careless).rejects.toMatchObject({ code: '25P02' });
      expect(caught).toBeInstanceOf(FenceError);
      expect(caught).toMatchObject({ code: 'FT001', outcome: { status: 'stale', fence: 6n } });
      expect(await qty()).toBe(10);
    });

    it('advance rejects a savepoint, also under a token that the fence already has', async () => {
      await fence.fenced(lease(5), () => undefined);
      const nested = pgAdapter(db.pool).transaction((tx) =>
        tx.query('savepoint a').then(() => fence.advance(tx, lease(5))),
      );
      await expect(nested).rejects.toMatchObject({ code: 'UNSAFE_USE' });
    });

    it('advance lets nothing commit after the rollback of its savepoint', async () => {
      const careless = pgAdapter(db.pool).transaction(async (tx) => {
        await tx.query('savepoint a');
        await fence.advance(tx, lease(5)).catch(() => tx.query('rollback to a').catch(() => undefined));
        await put(5)(tx);
      });
      await expect(careless).rejects.toMatchObject({ code: '25P02' });
      expect(await qty()).toBe(10);
    });

    it('fenced reports a commit by the work as LEFT_TRANSACTION', async () => {
      const committing = fence.fenced(lease(5), (tx) => put(5)(tx).then(() => tx.query('commit')));
      await expect(committing).rejects.toMatchObject({ code: 'LEFT_TRANSACTION' });
      expect(await qty()).toBe(10);
    });

    it('advance rejects a handle that is not in a transaction', async () => {
      const connection = await db.pool.connect();
      await expect(fence.advance(connection, lease(5))).rejects.toThrow(/needs the handle of an open transaction/);
      connection.release();
    });

    describe('fenced', () => {
      const guardOn = (adapter: TransactionAdapter<PostgresConnection> = pgAdapter(db.pool), options = PATIENT) =>
        postgresTransactions(adapter, options);

      it('runs no work through an adapter that is wrong', async () => {
        const right = pgAdapter(db.pool);
        const connection = await db.pool.connect();
        for (const [wrong, message] of [
          [{ execute: (_: unknown, sql: string) => db.pool.query(sql) }, /execute must run in the transaction/],
          [{ execute: () => Promise.resolve(1) }, /must run the statement and return its rows/],
          [
            { transaction: (work: (tx: PostgresConnection) => Promise<void>) => work(connection) },
            /in the transaction/,
          ],
          [{ transaction: () => Promise.resolve() }, /must .*await the work/],
        ] as const) {
          await expect(guardOn({ ...right, ...wrong }).fenced(lease(5), put(5))).rejects.toThrow(message);
        }
        connection.release();
        expect(await qty()).toBe(10);
      });

      it('repeats work whose commit failed with a serialization failure', async () => {
        await db.pool.query(`drop sequence if exists commits; create sequence commits;
        create or replace function fail_once() returns trigger language plpgsql as $$
          begin if nextval('commits') = 1 then raise serialization_failure; end if; return null; end $$;
        create constraint trigger fail_once after update on stock initially deferred
          for each row execute function fail_once()`);
        let attempts = 0;
        expect((await outcomeOf(guardOn().fenced(lease(5), (tx) => put(++attempts)(tx)))).status).toBe('applied');
        expect(await qty()).toBe(2);
      });

      it('takes more leases than a PostgreSQL function takes arguments', async () => {
        const leases = (token: number) => Array.from({ length: 150 }, (_, at) => lease(token, { domain: `d/${at}` }));
        expect((await outcomeOf(guardOn().fenced(leases(6), put(6)))).status).toBe('applied');
        const careless = pgAdapter(db.pool).transaction(async (tx) => {
          await expect(fence.advance(tx, leases(5))).rejects.toMatchObject({ code: 'FT001' });
          await put(5)(tx);
        });
        await expect(careless).rejects.toMatchObject({ code: '25P02' });
        expect(await qty()).toBe(6);
      });

      it('rejects a transaction that has already written, and commits nothing of it', async () => {
        const adapter = pgAdapter(db.pool);
        const transaction: typeof adapter.transaction = (work) =>
          adapter.transaction((tx) => put(1)(tx).then(() => work(tx)));
        await expect(guardOn({ ...adapter, transaction }).fenced(lease(5), () => 1)).rejects.toMatchObject({
          code: 'UNSAFE_USE',
        });
        expect(await qty()).toBe(10);
      });

      it('throws if the work ends its own transaction', async () => {
        await expect(guardOn().fenced(lease(5), (tx) => tx.query('rollback'))).rejects.toThrow(
          /(ended its|left its fenced) transaction/,
        );
      });

      it('returns retry when a predecessor locks the fence beyond the limit', async () => {
        const earlier = await db.pool.connect();
        await earlier.query(`begin; select fencing.advance('${D}', 5)`);
        const outcome = await outcomeOf(
          guardOn(pgAdapter(db.pool), { limitMs: 200 }).fenced(lease(6), () => undefined),
        );
        await earlier.query('rollback');
        earlier.release();
        expect(outcome).toMatchObject({
          status: 'retry',
          attempts: 5,
          cause: { code: '55P03' },
        });
      });

      it('stores text with quotes and placeholders unchanged, and sends no placeholder', async () => {
        const incarnation = `?' $1 :name \\ é 😀`;
        const sent: string[] = [];
        const recording = guardOn({
          ...pgAdapter(db.pool),
          execute: (tx, sql) => (sent.push(sql), tx.query(sql)),
        });
        await recording.fenced(lease(5, { incarnation }), () => undefined);
        expect(await db.one('select incarnation from fencing.fence')).toBe(incarnation);
        expect(sent.join().replaceAll('::', '')).not.toMatch(/[?$:]/);
      });
    });
  });
});
