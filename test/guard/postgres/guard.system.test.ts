/** Runs the shared suite on `postgresFence`, and tests what is specific to PostgreSQL. */
import { afterAll, beforeAll, beforeEach, describe, expect, expectTypeOf, it } from 'vitest';
import { outcomeOf } from '../../../src/guard/core/fenced.js';
import { borrow } from '../../../src/guard/postgres/borrow.js';
import {
  type FencedTransaction,
  postgresFence,
  type PostgresPool,
  type PostgresFence,
} from '../../../src/guard/postgres/index.js';
import { type Pool, POSTGRES } from '../../support/third-party/postgres.js';
import { until } from '../../support/until.js';
import { D, lease } from '../lease.js';
import { type Options, PATIENT, postgresDialect, put, set } from '../sql/dialect.js';
import { describePoolGuard, describeValidation } from '../sql/pool-suite.js';
import { FencedDatabase } from './database.js';
import { describeEach } from '../../support/matrix.js';

const unreachable = () => Promise.reject(new Error('the database must not be reached'));
describeValidation((options) => postgresFence({ connect: unreachable, query: unreachable }, options), 100);

it('does not accept a pool as the handle of a fenced transaction', () => {
  expectTypeOf<Pool>().not.toExtend<FencedTransaction>();
});

describeEach(POSTGRES)('$name', (kind) => {
  describe.skipIf(kind.bin === undefined)('postgresFence', () => {
    let db: FencedDatabase;
    let pool: Pool;

    beforeAll(async () => {
      db = await FencedDatabase.start(kind);
      pool = db.pool;
    }, 120_000);
    afterAll(() => db[Symbol.asyncDispose]());
    beforeEach(() => db.clear());

    const qty = (id = 1) => db.one('select qty from stock where id = $1', [id]);

    describePoolGuard(
      () => postgresDialect(db),
      (options, route) => postgresFence(route ? db.server.pool(route) : pool, options),
    );

    it('accepts a connection whose serializable transaction has only read', async () => {
      const connection = await pool.connect();
      await connection.query('begin isolation level serializable; select from stock');
      const wrapper: PostgresPool = { connect: () => Promise.resolve(connection), query: pool.query.bind(pool) };
      await expect(borrow(wrapper)).resolves.toBe(connection);
      connection.release(true);
    });

    describe('fenced', () => {
      const guardWith = (options: Options = {}, on: PostgresPool = pool) =>
        postgresFence(on, { ...PATIENT, ...options });
      let fence: PostgresFence;
      beforeEach(() => {
        fence = guardWith();
      });

      it('locks several domains in a fixed order, whatever the order of the leases', async () => {
        const asked: string[] = [];
        const connection = {
          getTransactionStatus: () => 'I',
          query: (text: string) => Promise.reject(new Error(String(asked.push(text)))),
          release: () => undefined,
          on: () => undefined,
          removeListener: () => undefined,
        };
        const recording = guardWith({}, { connect: () => Promise.resolve(connection), query: connection.query });
        const leases = ['d/b', 'd/a', 'd/c'].map((domain) => lease(5, { domain }));
        await expect(recording.fenced(leases, () => 1)).rejects.toThrow();
        await expect(recording.fenced([...leases].reverse(), () => 1)).rejects.toThrow();
        const begins = asked.filter((text) => text.startsWith('begin'));
        expect(begins[0]).toMatch(/d\/a.*d\/b.*d\/c/);
        expect(begins[1]).toBe(begins[0]);
      });

      it("advance fences a transaction of the caller's connection", async () => {
        const connection = await db.pool.connect();
        await connection.query('begin');
        await fence.advance(connection, lease(6));
        await connection.query(`${set(6)}; commit; begin`);
        await expect(fence.advance(connection, lease(5))).rejects.toMatchObject({ code: 'FT001' });
        connection.release(true);
        expect(await db.one('select qty from stock where id = 1')).toBe(6);
      });

      it('writes nothing if the work catches the error of a statement', async () => {
        const swallowed = outcomeOf(
          fence.fenced(lease(6), async (tx) => {
            await tx.query(set(6));
            await tx.query('select 1/0').catch(() => undefined);
          }),
        );
        await expect(swallowed).rejects.toThrow(/the work continued: nothing was written/);
        expect([await qty(), (await fence.fence(D))?.token]).toEqual([10, 6n]);
      });

      it('the work may use savepoints, but may not end the transaction', async () => {
        const done = await outcomeOf(
          fence.fenced(lease(5), async (tx) => {
            await tx.query('savepoint s');
            await tx.query('select 1/0').catch(() => undefined);
            await tx.query('rollback to savepoint s');
            await tx.query(set(5));
            const words = [
              'commit',
              ' COMMIT',
              'begin',
              'rollback',
              'end',
              'abort',
              'start transaction',
              "prepare transaction 'x'",
              '/* so /* nested */ much */ commit',
              '-- done\ncommit',
              ' ; commit',
            ];
            for (const word of words)
              await expect(tx.query(word)).rejects.toThrow(/only the guard may begin or end this transaction/);
          }),
        );
        expect([done.status, await qty()]).toEqual(['applied', 5]);
      });

      it('a multi-statement query that ends the transaction throws, and no later write is kept', async () => {
        for (const words of ['commit', 'rollback']) {
          const done = outcomeOf(
            fence.fenced(lease(5), async (tx) => {
              await tx.query(`select 1; ${words}`).catch(() => undefined);
              await tx.query(set(99)).catch(() => undefined);
            }),
          );
          await expect(done).rejects.toThrow(/in a multi-statement query/);
        }
        expect(await qty()).toBe(10);
      });

      it('returns retry when a predecessor locks the fence beyond the limit', async () => {
        const holder = await pool.connect();
        await holder.query('begin');
        await holder.query('select fencing.advance($1, 5)', [D]);
        const outcome = await outcomeOf(guardWith({ limitMs: 200 }).fenced(lease(6), () => undefined));
        expect(outcome).toMatchObject({
          status: 'retry',
          attempts: 5,
          cause: { code: '55P03' },
        });
        await holder.query('rollback');
        holder.release();
      });

      /** Runs two transactions that each change one row and then the other's row, so they deadlock. */
      const crossing = async (guard: PostgresFence, count: (times: number) => void) => {
        let arrived = 0;
        let calls = 0;
        const both = (first: number, second: number) => async (tx: FencedTransaction) => {
          count(++calls);
          await tx.query(`update stock set qty = qty + 1 where id = ${first}`);
          arrived++;
          await until('the other', () => arrived >= 2);
          await tx.query(`update stock set qty = qty + 1 where id = ${second}`);
        };
        return Promise.all([
          outcomeOf(guard.fenced(lease(5), both(1, 2))),
          outcomeOf(guard.fenced(lease(5), both(2, 1))),
        ]);
      };

      it('both transactions of a deadlock are applied, once each', async () => {
        // The first call of a token raises the fence and locks it exclusively.
        await fence.fenced(lease(5), () => undefined);
        let calls = 0;
        const done = await crossing(fence, (times) => (calls = times));
        expect(done.map(({ status }) => status)).toEqual(['applied', 'applied']);
        expect(calls).toBe(3);
        expect([await qty(1), await qty(2)]).toEqual([12, 22]);
      });

      it('a retry after a serialization failure checks the fence again, and returns stale', async () => {
        const strict = guardWith({ isolation: 'repeatable read' });
        await fence.fenced(lease(5), put(5));
        let calls = 0;
        const outcome = await outcomeOf(
          strict.fenced(lease(5), async (tx) => {
            calls++;
            if (calls === 1) await db.pool.query('update stock set qty = 77 where id = 1');
            if (calls === 2) throw new Error('must not be called: the lease is stale');
            const failed = tx.query(set(1));
            // Another transaction raises the fence without waiting for its lock, to stand in for a newer holder.
            await failed.catch(() =>
              db.pool.query("update fencing.fence set token = 6 where domain = 'orders/eu'").catch(() => 0),
            );
            await failed;
          }),
        );
        expect([outcome, calls, await qty()]).toEqual([{ status: 'stale', fence: 6n }, 1, 77]);
      });

      it('returns retry after five failed attempts', async () => {
        const strict = guardWith({ isolation: 'repeatable read' });
        let calls = 0;
        const outcome = await outcomeOf(
          strict.fenced(lease(5), async (tx) => {
            calls++;
            await db.pool.query('update stock set qty = qty + 1 where id = 1');
            await tx.query(set(1));
          }),
        );
        expect(outcome).toMatchObject({ status: 'retry', attempts: 5, cause: { code: '40001' } });
        expect([calls, await qty()]).toEqual([5, 15]);
      });

      it('never writes a lower token after a higher one when holders race', async () => {
        await db.pool.query('create table if not exists parts (at serial, token int)');
        const append = (token: number) =>
          outcomeOf(fence.fenced(lease(token), (tx) => tx.query('insert into parts (token) values ($1)', [token])));
        for (let round = 0; round < 30; round++) {
          const [low, high] = [100 + 2 * round, 101 + 2 * round];
          const outcomes = await Promise.all([append(low), append(low), append(high), append(low), append(high)]);
          expect(outcomes.filter(({ status }) => status !== 'applied' && status !== 'stale')).toEqual([]);
        }
        // The serial number is assigned under the fence, so it orders the transactions of different tokens.
        const tokens = (await db.pool.query<{ token: number }>('select token from parts order by at')).rows.map(
          (row) => row.token,
        );
        expect(tokens.length).toBeGreaterThan(59);
        expect(tokens).toEqual([...tokens].sort((a, b) => a - b));
      });

      it('says what to do when the grants are missing', async () => {
        await db.pool.query('drop role if exists nobody_yet; create role nobody_yet login');
        const stranger = guardWith({}, db.server.pool({ user: 'nobody_yet' }));
        await expect(stranger.fenced(lease(5), () => undefined)).rejects.toThrow(
          /may not use the fencing schema: run .* --grant ROLE/,
        );
      });
    });
  });
});
