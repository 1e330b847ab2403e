/** Tests the PostgreSQL guard with one fence per domain. */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { borrow } from '../../../src/guard/postgres/borrow.js';
import {
  type FencedTransaction,
  postgresFence,
  type PostgresPool,
  type PostgresFence,
} from '../../../src/guard/postgres/index.js';
import { type Pool, POSTGRES } from '../../servers/postgres.js';
import { TcpProxy } from '../../support/tcp-proxy.js';
import { until } from '../../support/until.js';
import { viaJson } from '../json.js';
import { D, lease, PROD } from '../lease.js';
import { FencedDatabase } from './database.js';
import { checkFenced } from '../fenced-store.js';

const set = (qty: number, id = 1) => `update stock set qty = ${qty} where id = ${id}`;
const put = (qty: number) => (tx: FencedTransaction) => tx.query(set(qty)).then(() => undefined);

describe('validation', () => {
  const unreachable = () => Promise.reject(new Error('the database must not be reached'));
  const pool: PostgresPool = { connect: unreachable, query: unreachable };
  it('rejects invalid options and lists every problem', () => {
    const wrong = { limitMs: 99, isolation: 'read uncommitted' as 'serializable' };
    expect(() => postgresFence(pool, wrong)).toThrow(/limitMs must be .* not 99; isolation must be one of/);
    expect(() => postgresFence(pool, { limitMs: 3_600_001 })).toThrow(TypeError);
  });
  it('rejects an invalid lease before it reaches the database', async () => {
    const fence = postgresFence(pool);
    await expect(fence.run({ ...lease(1), token: 0n, cluster: '' }, () => 1)).rejects.toThrow(
      /token must .* cluster must/,
    );
    await expect(fence.run([], () => 1)).rejects.toThrow(/needs at least one lease/);
    await expect(fence.run([lease(1), lease(2)], () => 1)).rejects.toThrow(/takes only one lease per domain/);
  });
});

const WAITS = "select count(*) from pg_locks where locktype = 'advisory' and not granted";

describe.each(POSTGRES)('$name', (kind) => {
  describe.skipIf(kind.bin === undefined)('postgresFence', () => {
    let db: FencedDatabase;
    let pool: Pool;
    let fence: PostgresFence;

    beforeAll(async () => {
      db = await FencedDatabase.start(kind);
      pool = db.pool;
      fence = postgresFence(pool);
    }, 120_000);
    afterAll(() => db[Symbol.asyncDispose]());
    beforeEach(() => db.clear());

    const qty = (id = 1) => db.one('select qty from stock where id = $1', [id]);

    it('accepts a connection whose serializable transaction has only read', async () => {
      const connection = await pool.connect();
      await connection.query('begin isolation level serializable; select from stock');
      const wrapper: PostgresPool = { connect: () => Promise.resolve(connection), query: pool.query.bind(pool) };
      await expect(borrow(wrapper)).resolves.toBe(connection);
      connection.release(true);
    });

    it('fenced commits nothing of work that forgot an await', async () => {
      const call = postgresFence(pool, { limitMs: 60_000 }).fenced(lease(5), async (tx) => {
        await tx.change(set(1));
        tx.change(set(1, 404)).catch(() => undefined);
      });
      await expect(call).rejects.toThrow('Await every statement');
      expect(await qty()).toBe(10);
    });

    it('fenced rejects a call inside its work, but not one that the work leaves for later', async () => {
      const guard = () => postgresFence(pool, { limitMs: 60_000 });
      const inner = () => guard().fenced(lease(5), put(1));
      await expect(guard().fenced(lease(5), inner)).rejects.toThrow('inside the work of another');
      expect(await qty()).toBe(10);
      const outer: Promise<{ later: Promise<void> }> = guard().fenced(lease(5), () => ({ later: outer.then(inner) }));
      const { later } = await outer;
      await later;
      expect(await qty()).toBe(1);
    });

    it('fenced rejects work that is no function', () =>
      expect(fence.fenced(lease(5), Promise.resolve() as never)).rejects.toThrow('the work must be a function'));

    it('fenced keeps its promises', () =>
      checkFenced<FencedTransaction>({
        guard: postgresFence(pool, { limitMs: 60_000 }),
        lower: ({ token }) => db.one(`update fencing.fence set token = ${token}`),
        write: (tx, value) => put(Number(value))(tx),
        read: qty,
      }));

    it('fenced with a shared and an exclusive lease writes only in the domain of the latter', async () => {
      await db.one("select fencing.protect('stock', domain_column => 'domain', mode => 'enforce')");
      const leases = [lease(5), lease(5, { domain: 'orders/us', shared: true })];
      const guard = postgresFence(pool, { limitMs: 60_000 });
      await guard.fenced(leases, put(1));
      await expect(guard.fenced(leases, (tx) => tx.query('update stock set qty = 2'))).rejects.toThrow(
        /shared|protected/,
      );
      expect(await qty()).toBe(1);
    });

    it('applies a first, equal or higher token, and does not call the work of a lower one', async () => {
      expect(await fence.fence(D)).toBeUndefined();
      const applied = { status: 'applied', value: undefined, earlierIncarnation: undefined };
      for (const token of [5, 5, 6]) expect(await fence.run(lease(token), put(token))).toEqual(applied);
      let called = false;
      const late = await fence.run(lease(5), () => {
        called = true;
      });
      expect(late).toEqual({ status: 'stale', fence: 6n });
      expect([called, await qty()]).toEqual([false, 6]);
      expect(await fence.fence(D)).toEqual({ token: 6n, issuer: 'fencepost:prod', incarnation: PROD.incarnation });
    });

    it('raises the fence when a tenure opens, which ends the tenure of a lower token', async () => {
      const first = await fence.open(lease(5));
      const second = await fence.open(lease(6));
      expect(viaJson([second, await fence.fence(lease(6).domain)])).toMatchObject([
        { value: { token: '6' } },
        { token: '6' },
      ]);
      if (first.status !== 'applied' || second.status !== 'applied') throw new Error('not opened');
      expect(await first.value.run(put(5))).toEqual({ status: 'stale', fence: 6n });
      const read = await second.value.run(
        async (tx) => (await tx.query('select qty from stock where id = $1', [1])).rows,
      );
      expect(read).toMatchObject({ status: 'applied', value: [{ qty: 10 }] });
      expect(await fence.open(lease(5))).toEqual({ status: 'stale', fence: 6n });
    });

    it('keeps issuer and incarnation apart, and quotes unusual cluster names safely', async () => {
      const strange = { cluster: `o'ne \\ "two"`, incarnation: `'; drop table stock; --` };
      await fence.run(lease(5, strange), put(5));
      expect(await fence.fence(D)).toEqual({
        token: 5n,
        issuer: `fencepost:${strange.cluster}`,
        incarnation: strange.incarnation,
      });
      expect(await fence.run(lease(9), put(9))).toMatchObject({ status: 'rejected', reason: 'issuer' });
      expect(await fence.allowIssuer(D, 'prod', 'moved')).toBe(true);
      expect(await fence.allowIssuer('nobody', 'prod', 'moved')).toBe(false);
      expect(await fence.run(lease(4), put(4))).toMatchObject({ status: 'stale' });
      expect(await fence.run(lease(5), put(5))).toMatchObject({ status: 'rejected', reason: 'incarnation' });
      expect(await fence.run(lease(6), put(6))).toMatchObject({ earlierIncarnation: strange.incarnation });
      expect(await fence.run(lease(6), put(7))).toMatchObject({ status: 'applied', earlierIncarnation: undefined });
    });

    it('raises the fences of several domains all or not at all', async () => {
      const us = (token: number) => lease(token, { domain: 'orders/us' });
      await fence.run(us(7), put(7));
      expect(await fence.run([us(6), lease(5)], put(1))).toEqual({ status: 'stale', fence: 7n });
      expect(await fence.fence(D)).toBeUndefined();
      expect((await fence.run([us(8), lease(5)], put(1))).status).toBe('applied');
      expect([(await fence.fence(D))?.token, (await fence.fence('orders/us'))?.token]).toEqual([5n, 8n]);
    });

    it('counts the wait for a second fence against the time limit of the first', async () => {
      const leases = [lease(6), lease(6, { domain: 'orders/us' })];
      const holder = await pool.connect();
      await holder.query('begin');
      await holder.query("select fencing.advance('orders/us', 5)");
      const short = await postgresFence(pool, { limitMs: 400 }).run(leases, () => undefined);
      expect(short).toMatchObject({ status: 'retry', attempts: 5, cause: { code: '55P03' } });
      // Another call returns the time that is left for the work.
      const sql = "select (fencing.enter(60000, 'orders/us', 6, null, null) ->> 'work_ms')::int as limited";
      const outcome = postgresFence(pool, { limitMs: 60_000 }).run(
        leases,
        async (tx) => (await tx.query(sql)).rows[0]?.['limited'],
      );
      await until('it waits', async () => Number(await db.one(WAITS)) > 0);
      await holder.query('select pg_sleep(0.2)');
      await holder.query('commit');
      holder.release();
      const done = await outcome;
      if (done.status !== 'applied') throw new Error(done.status);
      const { rows } = await pool.query<{ whole: boolean }>(
        "select current_setting('server_version_num')::int >= 170000 as whole",
      );
      expect(done.value).toBeLessThan(rows[0]?.whole === true ? 59_900 : 19_967);
    });

    it('locks several domains in a fixed order, whatever the order of the leases', async () => {
      const asked: string[] = [];
      const connection = {
        query: (text: string) => Promise.reject(new Error(String(asked.push(text)))),
        release: () => undefined,
        on: () => undefined,
        removeListener: () => undefined,
      };
      const recording = postgresFence({ connect: () => Promise.resolve(connection), query: connection.query });
      const leases = ['b', 'a', 'c'].map((domain) => lease(5, { domain }));
      await expect(recording.run(leases, () => 1)).rejects.toThrow();
      await expect(recording.run([...leases].reverse(), () => 1)).rejects.toThrow();
      const begins = asked.filter((text) => text.startsWith('begin'));
      expect(begins[0]).toMatch(/'a', 5.*'b', 5.*'c', 5/);
      expect(begins[1]).toBe(begins[0]);
    });

    describe('atomicity', () => {
      it('work that throws or has a failed statement, even a caught one, changes neither data nor fence', async () => {
        await fence.run(lease(5), put(5));
        const failing = fence.run(lease(6), async (tx) => {
          await tx.query(set(6));
          throw new Error('no paper');
        });
        await expect(failing).rejects.toThrow('no paper');
        await expect(fence.run(lease(6), (tx) => tx.query('select 1/0'))).rejects.toMatchObject({ code: '22012' });
        const swallowed = fence.run(lease(6), async (tx) => {
          await tx.query(set(6));
          await tx.query('select 1/0').catch(() => undefined);
        });
        await expect(swallowed).rejects.toThrow(/the work continued: nothing was written/);
        expect([await qty(), (await fence.fence(D))?.token]).toEqual([5, 5n]);
      });

      it('a change that matches no row returns missing, even if the work catches it', async () => {
        const both = async (tx: FencedTransaction): Promise<void> => {
          await tx.query(set(1));
          await tx.change(set(1, 99));
        };
        expect(await fence.run(lease(5), both)).toEqual({ status: 'missing' });
        expect(await fence.run(lease(5), (tx) => both(tx).catch(() => undefined))).toEqual({ status: 'missing' });
        expect([await qty(), await fence.fence(D)]).toEqual([10, undefined]);
        expect((await fence.run(lease(5), (tx) => tx.change(set(1)).then(() => undefined))).status).toBe('applied');
      });

      it('the work may use savepoints, but may not end the transaction', async () => {
        const done = await fence.run(lease(5), async (tx) => {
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
        });
        expect([done.status, await qty()]).toEqual(['applied', 5]);
      });

      it('a multi-statement query that ends the transaction throws, and no later write is kept', async () => {
        for (const words of ['commit', 'rollback']) {
          const done = fence.run(lease(5), async (tx) => {
            await tx.query(`select 1; ${words}`).catch(() => undefined);
            await tx.query(set(99)).catch(() => undefined);
          });
          await expect(done).rejects.toThrow(/in a multi-statement query/);
        }
        expect(await qty()).toBe(10);
      });

      it('a handle throws after its run, and a pool is not accepted as a handle', async () => {
        let kept: FencedTransaction | undefined;
        await fence.run(lease(5), (tx) => {
          kept = tx;
        });
        await expect(kept?.query(set(1))).rejects.toThrow(/has ended/);
        const deduct = (tx: FencedTransaction) => tx.query(set(1));
        // @ts-expect-error a pool is not fenced
        expect(() => deduct(undefined as unknown as Pool)).toThrow();
      });

      it('a run whose connection is killed throws, writes nothing and does not crash the process', async () => {
        const ended = fence.run(lease(5), async (tx) => {
          await tx.query(set(5));
          const { rows } = await tx.query('select pg_backend_pid() as pid');
          await db.one('select pg_terminate_backend($1)', [rows[0]?.['pid']]);
          await until('the end of the backend', async () => {
            return (
              (await db.one('select count(*)::int from pg_stat_activity where pid = $1', [rows[0]?.['pid']])) === 0
            );
          });
        });
        await expect(ended).rejects.toThrow();
        expect([await qty(), await fence.fence(D)]).toEqual([10, undefined]);
      });
    });

    describe('limits', () => {
      it('work that takes too long times out, and its successor is admitted', async () => {
        const short = postgresFence(pool, { limitMs: 300 });
        let release: (() => void) | undefined;
        const slow = short.run(lease(5), async (tx) => {
          await tx.query(set(5));
          await new Promise<void>((done) => (release = done));
          await tx.query(set(55));
        });
        await expect(slow).rejects.toThrow(/did not finish within .*limitMs is 300/);
        release?.();
        expect((await fence.run(lease(6), put(6))).status).toBe('applied');
        expect(await qty()).toBe(6);
      });

      it('a statement that takes too long is ended by the server', async () => {
        const short = postgresFence(pool, { limitMs: 300 });
        await expect(short.run(lease(5), (tx) => tx.query('select pg_sleep(60)'))).rejects.toThrow();
        await until('the end of the statement', async () => {
          const sql =
            "select count(*)::int from pg_stat_activity where query like '%pg_sleep(60)%' and pid <> pg_backend_pid()";
          return (await db.one(`${sql} and state = 'active'`)) === 0;
        });
        expect(await fence.fence(D)).toBeUndefined();
      });

      it('a run times out when responses stop arriving, and its successor is admitted', async () => {
        const proxy = await TcpProxy.start(db.server.connection.port);
        const far = db.server.pool({ port: proxy.port });
        const cut = postgresFence(far, { limitMs: 300 }).run(lease(5), async (tx) => {
          await tx.query(set(5));
          proxy.block('toClient');
          await tx.query(set(55));
        });
        await expect(cut).rejects.toThrow(/did not finish within/);
        expect((await fence.run(lease(6), put(6))).status).toBe('applied');
        expect(await qty()).toBe(6);
        await proxy.close();
      });

      it('lower session limits are kept, and the limits of a run do not leak into the pool', async () => {
        const one = db.server.pool({ max: 1, options: '-c statement_timeout=250ms' });
        const shown =
          "select current_setting('statement_timeout') as s, current_setting('idle_in_transaction_session_timeout') as i, " +
          "current_setting('transaction_timeout', true) as t";
        const inside = await postgresFence(one, { limitMs: 900 }).run(
          lease(5),
          async (tx) => (await tx.query(shown)).rows[0],
        );
        const { rows } = await one.query<{ readonly t: string | null }>(shown);
        const whole = rows[0]?.t !== null;
        expect(inside).toMatchObject({
          value: whole ? { s: '250ms', i: '0', t: '900ms' } : { s: '250ms', i: '300ms', t: null },
        });
        expect((await one.query(shown)).rows[0]).toEqual({ s: '250ms', i: '0', t: whole ? '0' : null });
      });

      it('a run returns retry when a predecessor locks the fence beyond the limit', async () => {
        const holder = await pool.connect();
        await holder.query('begin');
        await holder.query('select fencing.advance($1, 5)', [D]);
        const outcome = await postgresFence(pool, { limitMs: 200 }).open(lease(6));
        expect(outcome).toMatchObject({ status: 'retry', attempts: 1, cause: { code: '55P03' } });
        await holder.query('rollback');
        holder.release();
      });
    });

    describe('retries', () => {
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
        return Promise.all([guard.run(lease(5), both(1, 2)), guard.run(lease(5), both(2, 1))]);
      };

      it('both transactions of a deadlock are applied, once each', async () => {
        // The first run of a token raises the fence and locks it exclusively.
        await fence.open(lease(5));
        let calls = 0;
        const patient = postgresFence(pool, { limitMs: 60_000 });
        const done = await crossing(patient, (times) => (calls = times));
        expect(done.map(({ status }) => status)).toEqual(['applied', 'applied']);
        expect(calls).toBe(3);
        expect([await qty(1), await qty(2)]).toEqual([12, 22]);
      });

      it('a retry after a serialization failure checks the fence again, and returns stale', async () => {
        const strict = postgresFence(pool, { isolation: 'repeatable read', limitMs: 60_000 });
        await fence.run(lease(5), put(5));
        let calls = 0;
        const outcome = await strict.run(lease(5), async (tx) => {
          calls++;
          if (calls === 1) await db.pool.query('update stock set qty = 77 where id = 1');
          if (calls === 2) throw new Error('must not be called: the lease is stale');
          const failed = tx.query(set(1));
          // Another transaction raises the fence without waiting for its lock, to stand in for a newer holder.
          await failed.catch(() =>
            db.pool.query("update fencing.fence set token = 6 where domain = 'orders/eu'").catch(() => 0),
          );
          await failed;
        });
        expect([outcome, calls, await qty()]).toEqual([{ status: 'stale', fence: 6n }, 1, 77]);
      });

      it.each(['repeatable read', 'serializable'] as const)(
        'work in %s reads what its predecessor committed while the raise waited for it',
        async (isolation) => {
          await fence.open(lease(5));
          const holder = await pool.connect();
          await holder.query('begin');
          await holder.query('select fencing.advance($1, 5)', [D]);
          await holder.query(set(3));
          const read = 'select qty from stock where id = 1';
          const strict = postgresFence(pool, { isolation, limitMs: 60_000 });
          const done = strict.run(lease(6), async (tx) => (await tx.query(read)).rows[0]);
          await until('the raise waits', async () => Number(await db.one(WAITS)) > 0);
          await holder.query('commit');
          holder.release();
          expect(await done).toMatchObject({ status: 'applied', value: { qty: 3 } });
        },
      );

      it('a run returns retry after five failed attempts', async () => {
        const strict = postgresFence(pool, { isolation: 'repeatable read', limitMs: 60_000 });
        let calls = 0;
        const outcome = await strict.run(lease(5), async (tx) => {
          calls++;
          await db.pool.query('update stock set qty = qty + 1 where id = 1');
          await tx.query(set(1));
        });
        expect(outcome).toMatchObject({ status: 'retry', attempts: 5, cause: { code: '40001' } });
        expect([calls, await qty()]).toEqual([5, 15]);
      });
    });

    it('never writes a lower token after a higher one when holders race', async () => {
      await db.pool.query('create table if not exists parts (at serial, token int)');
      const append = (token: number) =>
        fence.run(lease(token), (tx) => tx.query('insert into parts (token) values ($1)', [token]));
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

    it('says what to do when the schema or its grants are missing', async () => {
      await db.pool.query('drop role if exists nobody_yet; create role nobody_yet login');
      const stranger = postgresFence(db.server.pool({ user: 'nobody_yet' }));
      await expect(stranger.open(lease(5))).rejects.toThrow(/may not use the fencing schema: run .* --grant ROLE/);
      await db.pool.query('create database bare');
      await expect(postgresFence(db.server.pool({ database: 'bare' })).open(lease(5))).rejects.toThrow(
        /is missing from this database: run fencepost fence migrate/,
      );
    });
  });
});
