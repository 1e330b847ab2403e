/** Tests `postgresTransactions` with an adapter for `pg`. `orms.full.system.test.ts` runs it with each documented library. */
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import {
  type FencedLease,
  FenceError,
  type GuardEvent,
  isStale,
  type PostgresConnection,
  postgresFence,
  postgresTransactions,
  type TransactionFence,
} from '../../../src/guard/postgres/index.js';
import { POSTGRES } from '../../servers/postgres.js';
import { until } from '../../support/until.js';
import { D } from '../lease.js';
import { FencedDatabase } from './database.js';
import { pgAdapter } from './pg-adapter.js';
import { checkFenced } from '../fenced-store.js';

const lease = (token: number, more: Partial<FencedLease> = {}): FencedLease => ({
  domain: D,
  token: BigInt(token),
  cluster: 'prod',
  incarnation: 'a',
  ...more,
});
const put = (qty: number) => (tx: PostgresConnection) => tx.query(`update stock set qty = ${qty} where id = 1`);
/** Longer than any step of these tests. */
const limitMs = 60_000;

describe.each(POSTGRES)('$name', (kind) => {
  describe.skipIf(kind.bin === undefined)('postgresTransactions', () => {
    let db: FencedDatabase;
    let fence: TransactionFence<PostgresConnection>;

    beforeAll(async () => {
      db = await FencedDatabase.start(kind);
      fence = postgresTransactions(pgAdapter(db.pool), { limitMs });
    }, 120_000);
    afterAll(() => db[Symbol.asyncDispose]());
    beforeEach(() => db.clear());

    const qty = () => db.one('select qty from stock where id = 1');
    const waiters = () => db.one("select count(*)::int from pg_stat_activity where wait_event_type = 'Lock'");

    it.each(['repeatable read', 'serializable'])('at %s, the work sees a commit that it waited for', async (level) => {
      await db.advance(5);
      const earlier = await db.pool.connect();
      await earlier.query(`begin; select fencing.advance('${D}', 5); update stock set qty = 5 where id = 1`);
      const strict = postgresTransactions(pgAdapter(db.pool, level), { limitMs });
      const read = strict.run(lease(6), async (tx) => (await tx.query('select qty from stock where id = 1')).rows);
      await until('the wait for the fence', async () => (await waiters()) === 1);
      await earlier.query('commit');
      earlier.release();
      expect(await read).toMatchObject({ status: 'applied', value: [{ qty: 5 }] });
    });

    it('fenced keeps its promises', () =>
      checkFenced<PostgresConnection>({
        guard: fence,
        lower: ({ token }) => db.one(`update fencing.fence set token = ${token}`),
        write: (tx, value) => put(Number(value))(tx),
        read: qty,
      }));

    it('takes five round trips for one write, where postgresFence takes three', async () => {
      const one = db.server.pool({ max: 1 });
      const connection = await one.connect();
      const query = vi.spyOn(connection, 'query');
      connection.release();
      const adapted = postgresTransactions(pgAdapter(one), { limitMs });
      await adapted.open(lease(5));
      query.mockClear();
      await adapted.run(lease(5), put(5));
      expect(query).toHaveBeenCalledTimes(5);
      query.mockClear();
      await postgresFence(one, { limitMs }).run(lease(5), (tx) => tx.query('update stock set qty = 6'));
      expect(query).toHaveBeenCalledTimes(3);
    });

    it('advance at a stricter level needs an opened lease', async () => {
      const adapter = pgAdapter(db.pool, 'repeatable read');
      const write = () =>
        adapter.transaction(async (tx) => {
          await fence.advance(tx, lease(5));
          await put(5)(tx);
        });
      await expect(write()).rejects.toThrow(/call open with the lease before the transaction begins/);
      await fence.open(lease(5));
      await write();
      expect(await qty()).toBe(5);
    });

    it('advance aborts the transaction of a stale lease, even if the caller catches the error', async () => {
      await fence.open(lease(6));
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

    it('advance reports a rejected lease as an error that is not stale', async () => {
      await fence.open(lease(6));
      const error: unknown = await Promise.resolve(
        pgAdapter(db.pool).transaction((tx) => fence.advance(tx, lease(7, { cluster: 'staging' }))),
      ).catch((cause: unknown) => cause);
      expect(error).toMatchObject({ code: 'FT003', outcome: { status: 'rejected', reason: 'issuer' } });
      expect(isStale(error)).toBe(false);
    });

    it('advance rejects a handle that is not in a transaction', async () => {
      const connection = await db.pool.connect();
      await expect(fence.advance(connection, lease(5))).rejects.toThrow(/needs the handle of an open transaction/);
      connection.release();
    });

    it('runs no work through an adapter that is wrong', async () => {
      const right = pgAdapter(db.pool);
      const connection = await db.pool.connect();
      for (const [wrong, message] of [
        [{ execute: (_: unknown, sql: string) => db.pool.query(sql) }, /execute must run in the transaction/],
        [{ execute: () => Promise.resolve(1) }, /must run the statement and return its rows/],
        [{ transaction: (work: (tx: PostgresConnection) => Promise<void>) => work(connection) }, /in the transaction/],
        [{ transaction: () => Promise.resolve() }, /must begin a new transaction, await the work/],
      ] as const) {
        await expect(postgresTransactions({ ...right, ...wrong }).run(lease(5), put(5))).rejects.toThrow(message);
      }
      connection.release();
      expect(await qty()).toBe(10);
    });

    it('never repeats work that has been committed', async () => {
      const adapter = pgAdapter(db.pool);
      const deadlock = Object.assign(new Error('a hook failed'), { code: '40P01' });
      const hooked = postgresTransactions<PostgresConnection>(
        { ...adapter, transaction: (work) => adapter.transaction(work).then(() => Promise.reject(deadlock)) },
        { limitMs },
      );
      expect((await hooked.run(lease(5), (tx) => tx.query('update stock set qty = qty + 1'))).status).toBe('applied');
      expect(await qty()).toBe(11);
    });

    it('repeats work whose commit failed with a serialization failure', async () => {
      await db.pool.query(`create sequence commits;
        create function fail_once() returns trigger language plpgsql as $$
          begin if nextval('commits') = 1 then raise serialization_failure; end if; return null; end $$;
        create constraint trigger fail_once after update on stock initially deferred
          for each row execute function fail_once()`);
      let attempts = 0;
      expect((await fence.run(lease(5), (tx) => put(++attempts)(tx))).status).toBe('applied');
      expect(await qty()).toBe(2);
    });

    it('takes more leases than a PostgreSQL function takes arguments', async () => {
      const leases = (token: number) => Array.from({ length: 150 }, (_, at) => lease(token, { domain: `d/${at}` }));
      expect((await fence.run(leases(6), put(6))).status).toBe('applied');
      const careless = pgAdapter(db.pool).transaction(async (tx) => {
        await expect(fence.advance(tx, leases(5))).rejects.toMatchObject({ code: 'FT001' });
        await put(5)(tx);
      });
      await expect(careless).rejects.toMatchObject({ code: '25P02' });
      expect(await qty()).toBe(6);
    });

    it('throws if the work ends its own transaction', async () => {
      await expect(fence.run(lease(5), (tx) => tx.query('rollback'))).rejects.toThrow(/ended its transaction/);
    });

    it('returns retry when a predecessor locks the fence beyond the limit', async () => {
      const earlier = await db.pool.connect();
      await earlier.query(`begin; select fencing.advance('${D}', 5)`);
      const outcome = await postgresTransactions(pgAdapter(db.pool), { limitMs: 200 }).open(lease(6));
      await earlier.query('rollback');
      earlier.release();
      expect(outcome).toMatchObject({ status: 'retry', attempts: 1, cause: { code: '55P03' } });
    });

    it('stores text with quotes and placeholders unchanged, and sends no placeholder', async () => {
      const incarnation = `?' $1 :name \\ é 😀`;
      const sent: string[] = [];
      const recording = postgresTransactions<PostgresConnection>({
        ...pgAdapter(db.pool),
        execute: (tx, sql) => (sent.push(sql), tx.query(sql)),
      });
      await recording.open(lease(5, { incarnation }));
      expect(await db.one('select incarnation from fencing.fence')).toBe(incarnation);
      expect(sent.join().replaceAll('::', '')).not.toMatch(/[?$:]/);
    });

    it('reports each outcome of run and advance to the observer', async () => {
      const seen: GuardEvent[] = [];
      const adapter = pgAdapter(db.pool);
      const observed = postgresTransactions(adapter, { limitMs, observer: (event) => seen.push(event) });
      await observed.open(lease(6));
      await observed.run(lease(5), put(5));
      await expect(adapter.transaction((tx) => observed.advance(tx, lease(4)))).rejects.toThrow(/stale/);
      expect(seen.map(({ leases, outcome }) => `${leases[0]?.token} ${outcome.status}`)).toEqual([
        '6 applied',
        '5 stale',
        '4 stale',
      ]);
    });

    it('names the command that sets up a database without the schema', async () => {
      const bare = postgresTransactions(pgAdapter(db.server.pool({ database: 'template1' })));
      await expect(bare.open(lease(5))).rejects.toMatchObject({ code: 'NOT_MIGRATED' });
    });
  });
});
