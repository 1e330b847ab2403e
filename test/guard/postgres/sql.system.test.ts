/** Tests advancing a fence through plain SQL, as a client in any language does. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { postgres } from '../../../src/cli/admin/postgres/store.js';
import { type PoolClient, POSTGRES } from '../../support/third-party/postgres.js';
import { until } from '../../support/until.js';
import { D } from '../lease.js';
import { readCompressed } from '../../suites/compat/compressed.js';
import { FencedDatabase, MIGRATION, MIGRATIONS, refused } from './database.js';
import { describeEach } from '../../support/matrix.js';

describeEach(POSTGRES)('$name', (kind) => {
  describe.skipIf(kind.bin === undefined)('fencing.sql', () => {
    let db: FencedDatabase;

    beforeAll(async () => {
      db = await FencedDatabase.start(kind);
    }, 120_000);
    afterAll(() => db[Symbol.asyncDispose]());
    beforeEach(() => db.clear());

    it('can be applied again without data loss, but not over a newer version', async () => {
      await db.advance(7);
      await Promise.all([db.pool.query(MIGRATION), db.pool.query(MIGRATION)]);
      expect(await db.one('select fencing.highest($1)', [D])).toBe('7');
      await db.pool.query('update fencing.settings set version = version + 1');
      await expect(db.pool.query(MIGRATION)).rejects.toThrow(/newer version/);
      await db.pool.query('update fencing.settings set version = version - 1');
    });

    it('upgrades a version 1 database and keeps its fences, notes and protected tables', async () => {
      await db.pool.query('create database old');
      const old = db.server.pool({ database: 'old', max: 1 });
      await old.query(readFileSync(join(import.meta.dirname, 'fencing-1.sql'), 'utf8'));
      await old.query(`
        create table stock (domain text, qty int); insert into stock values ('orders/eu', 10);
        select fencing.advance('orders/eu', 9), fencing.reset('orders/eu', 7, 'wrong client'),
          fencing.protect('stock', domain_column => 'domain', mode => 'enforce')`);
      const [first, second] = MIGRATIONS;
      await expect(old.query(second)).rejects.toThrow(/apply fencing.sql of the same package first/);
      await old.query(first);
      await refused(old.query('update stock set qty = 0'), 'FT002');
      await old.query(second);
      await refused(old.query('update stock set qty = 0'), 'FT002');
      await refused(old.query("select fencing.advance('orders/eu', 6)"), 'FT001');
      await old.query("begin; select fencing.advance('orders/eu', 7); update stock set qty = 1; commit");
      const facts = `select version, note, qty, to_regproc('fencing.note_claim') as helper
        from fencing.settings, fencing.history, stock`;
      const { version } = postgres.migration();
      expect((await old.query(facts)).rows).toEqual([{ version, note: 'wrong client', qty: 1, helper: null }]);
    });

    it('keeps the grants of version 5, and upgrades a table beside its reader and holder', async () => {
      await db.pool.query('create database five');
      const connect = (user = 'postgres') => db.server.pool({ database: 'five', user, max: 1 });
      await connect().query(readCompressed('test/suites/compat/fixtures/format-8/fences/postgres/dump.sql.gz'));
      await connect()
        .query(`create role shop login; alter table stock owner to shop; select fencing.grant_access('shop');
        grant execute on function fencing.protect, fencing.tables_of, fencing.check_statement, fencing.check_row to shop`);
      const start = `select fencing.start(60000, '[{"domain": "new", "token": 5}]')`;
      const holder = await connect('shop').connect();
      await holder.query(`begin; ${start}; table stock`);
      await connect().query(postgres.migration().sql);
      await connect('shop').query("select fencing.protect('stock', domain_column => 'domain', mode => 'enforce')");
      const finish = 'select fencing.finish(pg_current_xact_id()::text)';
      await holder.query(`insert into stock values ('new'); ${finish}; commit;
        ${start}; delete from stock where domain = 'new'; ${finish}`);
      await refused(holder.query('delete from stock'), 'FT002');
      holder.release();
    });

    // These dumps hold the schemas of releases 0.1.0 and 0.2.0.
    it.each([1, 4])("lets a superuser upgrade another role's schema and tables of data format %i", async (format) => {
      const name = `format_${format}`;
      await db.pool.query(`create role ${name} login`);
      await db.pool.query(`create database ${name} owner ${name}`);
      const connect = (user: string) => db.server.pool({ database: name, user });
      await connect(name).query(
        readCompressed(`test/suites/compat/fixtures/format-${format}/fences/postgres/dump.sql.gz`),
      );
      await connect('postgres').query(postgres.migration().sql);
      const owner = connect(name);
      await owner.query('alter table stock add doc json');
      const insert = String.raw`insert into stock values ('new', '', '"\u0000"')`;
      await refused(owner.query(insert), 'FT002');
      await owner.query(`select fencing.advance('new', 5, 'prod'); ${insert}; select fencing.reset('new', 4, 'test')`);
      await owner.query(postgres.migration().sql);
    });

    // These dumps hold the schemas of releases 0.2.0 and 0.3.0.
    it.each([4, 6])('honours a grant on outbox_retry after the migration of data format %i', async (format) => {
      const name = `retry_${format}`;
      await db.pool.query(`create role ${name} login`);
      await db.pool.query(`create database ${name}`);
      const connect = (user: string) => db.server.pool({ database: name, user });
      const [owner, operator] = [connect('postgres'), connect(name)];
      await owner.query(readCompressed(`test/suites/compat/fixtures/format-${format}/fences/postgres/dump.sql.gz`));
      const id = '4d2b4f0e-8a35-4c5e-9d0b-0c1a7f3b2e61';
      await owner.query(`
        grant usage on schema fencing to ${name};
        grant execute on function fencing.outbox_retry, fencing.reset to ${name};
        insert into fencing.outbox (id, queue, domain, token, payload, cancel_if_superseded, state)
          values ('${id}', 'mail', 'a', 1, '1', false, 'parked')`);
      await owner.query(postgres.migration().sql);
      await operator.query('select fencing.outbox_retry($1)', [id]);
      const { rows } = await owner.query('select state from fencing.outbox where id = $1', [id]);
      expect(rows).toEqual([{ state: 'pending' }]);
      await refused(operator.query("select fencing.reset('a', 1, 'why')"), '42501');
    });

    it("keeps the operator's functions from a role that has every grant but is not the owner", async () => {
      await db.pool.query('create role keeper login; create role worker login');
      await db.pool.query('create database generous owner keeper');
      await db.server.pool({ database: 'generous', user: 'keeper' }).query(`
        alter default privileges grant all on functions to worker;
        alter default privileges grant all on tables to worker;
        ${postgres.migration().sql}
        select fencing.grant_access('worker'), fencing.advance('a', 5)`);
      const worker = db.server.pool({ database: 'generous', user: 'worker' });
      const calls = ["reset('a', 1, 'why')", "allow_issuer('a', 'other', 'why')"];
      for (const call of calls) await refused(worker.query(`select fencing.${call}`), '42501');
      await db.pool.query('grant keeper to worker');
      for (const call of calls) await worker.query(`select fencing.${call}`);
    });

    describe('advance', () => {
      it('treats a semaphore slot as a separate domain', async () => {
        await db.advance(5, 'gpu#0');
        await db.advance(4, 'gpu#1');
        await refused(db.advance(4, 'gpu#0'), 'FT001');
        await refused(db.one("select fencing.reset('gpu#0', 0, 'no token')"), '22023');
        expect(await db.one("select fencing.reset('gpu#0', 3, 'wrong client')")).toBe('5');
        expect(await db.advance(4, 'gpu#0')).toBe('4');
        expect(await db.one("select fencing.highest('gpu')")).toBeNull();
      });

      it('accepts a first, equal or higher token, and fails with FT001 and a DETAIL for a lower one', async () => {
        expect(await db.one('select fencing.highest($1)', [D])).toBeNull();
        for (const token of [5, 5, 6, 6]) expect(await db.advance(token)).toBe(String(token));
        expect(await refused(db.advance(5), 'FT001')).toEqual({ domain: D, presented: 5, highest: 6 });
        expect(await db.one('select fencing.highest($1)', [D])).toBe('6');
        expect(await db.advance(1, 'orders/us')).toBe('1');
      });

      it.each([2n ** 53n, 2n ** 63n - 2n])('compares all bits, at %s', async (token) => {
        await db.advance(token + 1n);
        await refused(db.advance(token), 'FT001');
        expect(await db.advance(token + 1n)).toBe(String(token + 1n));
      });

      it('rejects an invalid domain or token', async () => {
        for (const [domain, token] of [
          ['', '1'],
          ['x'.repeat(256), '1'],
          [null, '1'],
          [D, '0'],
          [D, null],
        ]) {
          await refused(db.one('select fencing.advance($1, $2)', [domain, token]), '22023');
        }
      });

      it('rejects another issuer until an operator allows it, and then keeps the token order', async () => {
        await db.tryAdvance(5, 'fencepost:prod', 'a');
        expect(await db.tryAdvance(9, 'fencepost:staging', 'c')).toMatchObject({ status: 'issuer', fence: '5' });
        expect(await db.tryAdvance(1, 'fencepost:staging', 'c')).toMatchObject({ status: 'issuer' });
        await refused(db.one("select fencing.advance($1, 9, 'fencepost:staging')", [D]), 'FT003');
        expect(await db.one("select fencing.allow_issuer($1, 'fencepost:staging', 'moved')", [D])).toBe(true);
        expect(await db.one("select fencing.allow_issuer('nobody', 'fencepost:staging', 'moved')")).toBe(false);
        expect(await db.tryAdvance(4, 'fencepost:staging', 'c')).toMatchObject({ status: 'stale', fence: '5' });
        expect(await db.tryAdvance(9, 'fencepost:staging', 'c')).toMatchObject({ status: 'applied', fence: '9' });
        expect(await db.tryAdvance(10, 'fencepost:prod', 'a')).toMatchObject({ status: 'issuer' });
      });

      it('reports a higher token of another incarnation once, and rejects an equal one', async () => {
        await db.tryAdvance(5, 'fencepost:prod', 'a');
        expect(await db.tryAdvance(5, 'fencepost:prod', 'b')).toMatchObject({ status: 'incarnation' });
        await refused(db.one("select fencing.advance($1, 5, 'fencepost:prod', 'b')", [D]), 'FT004');
        expect(await db.tryAdvance(6, 'fencepost:prod', 'b')).toMatchObject({ earlier_incarnation: 'a' });
        expect(await db.tryAdvance(6, 'fencepost:prod', 'b')).toMatchObject({ earlier_incarnation: null });
        expect(await db.tryAdvance(5, 'fencepost:prod', 'a')).toMatchObject({ status: 'stale' });
      });

      it('compares issuer and incarnation only if given, and stores them once they are', async () => {
        await db.advance(5);
        expect(await db.tryAdvance(5, 'fencepost:prod', 'a')).toMatchObject({ status: 'applied' });
        await db.advance(5);
        expect(await db.tryAdvance(5, 'fencepost:prod', 'b')).toMatchObject({ status: 'incarnation' });
        await db.advance(6);
        expect(await db.tryAdvance(7, 'fencepost:staging')).toMatchObject({ status: 'issuer' });
      });

      it('raises no fence without its settings row, because jumps would be uncapped', async () => {
        await db.advance(5);
        await db.pool.query('delete from fencing.settings');
        await refused(db.advance(2n ** 62n), 'P0001');
        await db.pool.query(MIGRATION);
        await refused(db.advance(2n ** 62n), 'FT005');
        expect(await db.advance(5)).toBe('5');
      });

      it('rejects a poison token, and reset repairs a fence that accepted one', async () => {
        await db.advance(1_796_000_000_000_041n);
        await refused(db.advance(2n ** 62n), 'FT005');
        await db.advance(1_796_000_000_000_041n + 631_152_000_000_000n);
        await db.advance(2n ** 62n, 'poisoned');
        await refused(db.advance(5, 'poisoned'), 'FT001');
        await refused(db.one("select fencing.reset('poisoned', 5, ' ')"), '22023');
        expect(await db.one("select fencing.reset('poisoned', 5, 'wrong client')")).toBe((2n ** 62n).toString());
        expect(await db.advance(6, 'poisoned')).toBe('6');
        expect(await db.one("select note from fencing.history where domain = 'poisoned'")).toBe('wrong client');
      });
    });

    describe('the lock', () => {
      const waiting = (client: PoolClient) =>
        until('a wait for a lock', async () => {
          const { processID } = client as unknown as { processID: number };
          const sql = "select wait_event_type = 'Lock' from pg_stat_activity where pid = $1";
          return (await db.one(sql, [processID])) === true;
        });
      const using = async <T>(count: number, work: (...clients: PoolClient[]) => Promise<T>): Promise<T> => {
        const clients = await Promise.all(Array.from({ length: count }, () => db.pool.connect()));
        try {
          return await work(...clients);
        } finally {
          for (const client of clients) client.release(true);
        }
      };
      const claim = (client: PoolClient, token: number) => client.query('select fencing.advance($1, $2)', [D, token]);

      it('is shared by holders of one token, blocks a raise, and does not block a stale token', async () => {
        await db.advance(5);
        await using(4, async (a = none(), b = none(), raiser = none(), late = none()) => {
          for (const each of [a, b, raiser]) await each.query('begin');
          await claim(a, 5);
          await claim(b, 5);
          const raised = claim(raiser, 6);
          await waiting(raiser);
          await refused(claim(late, 4), 'FT001');
          await a.query('commit');
          await b.query('commit');
          await raised;
          await raiser.query('commit');
          await refused(claim(a, 5), 'FT001');
        });
      });

      it('serves a waiting raise before later holders, so they cannot starve it', async () => {
        await db.advance(5);
        await using(3, async (holder = none(), raiser = none(), late = none()) => {
          await holder.query('begin');
          await claim(holder, 5);
          const raised = claim(raiser, 6);
          await waiting(raiser);
          const refusal = refused(claim(late, 5), 'FT001');
          await waiting(late);
          await holder.query('commit');
          await raised;
          await refusal;
        });
      });

      it.each(['repeatable read', 'serializable'])(
        'fails a transaction whose snapshot predates a raise, in %s',
        async (level) => {
          await db.advance(5);
          await using(1, async (old = none()) => {
            await old.query(`begin isolation level ${level}`);
            await old.query('select count(*) from stock');
            await db.advance(6);
            await refused(claim(old, 5), '40001');
            await old.query('rollback');
            await old.query(`begin isolation level ${level}`);
            await refused(claim(old, 5), 'FT001');
            await old.query('rollback');
            await old.query(`begin isolation level ${level}`);
            await claim(old, 6);
            await old.query('commit');
          });
        },
      );

      it('admits a waiting holder when a raise is rolled back', async () => {
        await db.advance(5);
        await using(2, async (raiser = none(), holder = none()) => {
          await raiser.query('begin');
          await claim(raiser, 6);
          const passed = claim(holder, 5);
          await waiting(holder);
          await raiser.query('rollback');
          await passed;
        });
      });
    });

    it('limits how long a stalled client can block its successor', async () => {
      const { rows } = await db.pool.query<{ version: string; part: number }>(
        "select current_setting('server_version_num') as version, fencing.limit_transaction(3000) as part",
      );
      expect(rows[0]?.part).toBe(Number(rows[0]?.version) >= 170_000 ? 3_000 : 1_000);
      const client = await db.pool.connect();
      client.on('error', () => undefined);
      await client.query('begin');
      await client.query('select fencing.advance($1, 5)', [D]);
      await client.query('select fencing.limit_transaction(30)').catch(() => undefined);
      // The client stalls. The server ends its transaction and admits the successor.
      expect(await db.advance(6)).toBe('6');
      await expect(client.query('commit')).rejects.toThrow();
      client.release(true);
      await refused(db.one('select fencing.limit_transaction(0)'), '22023');
    });
  });
});

function none(): never {
  throw new Error('no client');
}
