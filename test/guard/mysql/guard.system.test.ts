/** Tests what is specific to the MySQL and MariaDB guard with one fence per domain. The conformance kit tests the rest. */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import {
  type FencedTransaction,
  type GuardEvent,
  mysqlFence,
  type MysqlFence,
  type MysqlFenceOptions,
  mysqlRows,
  SetupError,
} from '../../../src/guard/mysql/index.js';
import { MARIADB_AND_MYSQL, newPool, type Pool, type PoolOptions } from '../../servers/mariadb.js';
import { TcpProxy } from '../../support/tcp-proxy.js';
import { until } from '../../support/until.js';
import { viaJson } from '../json.js';
import { D, lease } from '../lease.js';
import { FencedDatabase, settingsSql } from './database.js';
import { checkFenced } from '../fenced-store.js';

const set = (qty: number, id = 1) => `update stock set qty = ${qty} where id = ${id}`;
const put = (qty: number) => (tx: FencedTransaction) => tx.query(set(qty)).then(() => undefined);
const applied = { status: 'applied', value: undefined, earlierIncarnation: undefined };

describe('validation', () => {
  const unused = () => Promise.reject(new Error('the database was used'));
  const pool = { query: unused, getConnection: unused };
  it('rejects invalid options and lists every problem', () => {
    const wrong = { limitMs: 1_999, isolation: 'read uncommitted' as 'serializable' };
    expect(() => mysqlFence(pool, wrong)).toThrow(/limitMs must be .* not 1999; isolation must be one of/);
    expect(() => mysqlFence(pool, { limitMs: 3_600_001 })).toThrow(TypeError);
  });
  it('rejects an invalid lease before it reaches the database', async () => {
    const fence = mysqlFence(pool);
    await expect(fence.run({ ...lease(1), token: 0n, cluster: '' }, () => 1)).rejects.toThrow(
      /token must .* cluster must/,
    );
    await expect(fence.run([lease(1), lease(2)], () => 1)).rejects.toThrow(/only one lease per domain/);
  });
});

describe.each(MARIADB_AND_MYSQL)('$name', (kind) => {
  describe.skipIf(kind.program === undefined)('mysqlFence', () => {
    let db: FencedDatabase;
    let pool: Pool;
    let fence: MysqlFence;

    beforeAll(async () => {
      db = await FencedDatabase.start(kind);
      pool = db.pool;
      fence = mysqlFence(pool);
    }, 120_000);
    afterAll(() => db[Symbol.asyncDispose]());
    beforeEach(() => db.clear());

    const qty = (id = 1) => db.one('select qty from stock where id = ?', [id]);
    const statementLimit = (seconds: number) =>
      kind.product === 'MySQL' ? `max_execution_time = ${seconds * 1_000}` : `max_statement_time = ${seconds}`;
    /** Returns a guard whose work does not time out on a slow machine. */
    const patient = (more: MysqlFenceOptions = {}, through = pool) => mysqlFence(through, { limitMs: 60_000, ...more });

    describe('with any pool options', () => {
      const options: [string, PoolOptions][] = [
        ['the default', {}],
        ['not found rows', { flags: ['-FOUND_ROWS'] }],
        ['big numbers as text', { supportBigNumbers: true, bigNumberStrings: true }],
        ['rows as lists', { rowsAsArray: true }],
        ['several statements', { multipleStatements: true }],
        ['values by its own rule', { typeCast: () => 'something' }],
        ['rows nested by table', { nestTables: true }],
        ['names prefixed by table', { nestTables: '_' }],
        ['latin1', { charset: 'LATIN1_SWEDISH_CI' }],
      ];
      it.each(options)('%s: accepts an equal token and rejects one that is lower by 1', async (_, more) => {
        const one = mysqlFence(db.server.pool(more));
        const token = 2n ** 53n + 1n;
        const strange = { cluster: `o'ne \\ "zwö" 鎖`, incarnation: "'; drop table stock; -- " };
        for (let times = 0; times < 3; times++) expect(await one.run(lease(token, strange), put(7))).toEqual(applied);
        expect(await one.run(lease(token - 1n, strange), put(8))).toEqual({ status: 'stale', fence: token });
        const issuer = `fencepost:${strange.cluster}`;
        expect(await one.fence(D)).toEqual({ token, issuer, incarnation: strange.incarnation });
        // The statement matches a row but changes nothing.
        expect(await one.run(lease(token, strange), (tx) => tx.change(set(7)).then(() => undefined))).toEqual(applied);
        expect(await one.run(lease(token, strange), (tx) => tx.change(set(7, 99)))).toEqual({ status: 'missing' });
        expect(await qty()).toBe(7);
      });

      it('restores the session settings, and discards a transaction that was left open', async () => {
        const one = db.server.pool({ connectionLimit: 1 });
        await one.query(
          `set autocommit = 0, innodb_lock_wait_timeout = 7, completion_type = 'CHAIN', ${statementLimit(20)}`,
        );
        const [before] = await one.query(settingsSql(kind));
        await one.query(set(99));
        expect(await mysqlFence(one).run(lease(5), put(5))).toEqual(applied);
        await mysqlFence(one).run(lease(4), put(4));
        // This statement fails inside a transaction.
        await one.query('set transaction read write');
        expect((await one.query(settingsSql(kind)))[0]).toEqual(before);
        expect(await qty()).toBe(5);
      });
    });

    it('fenced commits nothing of work that forgot an await', async () => {
      const call = mysqlFence(db.pool, { limitMs: 60_000 }).fenced(lease(5), async (tx) => {
        await tx.change(set(1));
        tx.change(set(1, 404)).catch(() => undefined);
      });
      await expect(call).rejects.toThrow('Await every statement');
      expect(await qty()).toBe(10);
    });

    it('fenced rejects a call inside its work, but not one that the work leaves for later', async () => {
      const guard = () => mysqlFence(db.pool, { limitMs: 60_000 });
      const inner = () => guard().fenced(lease(5), put(1));
      await expect(guard().fenced(lease(5), inner)).rejects.toThrow('inside the work of another');
      expect(await qty()).toBe(10);
      const outer: Promise<{ later: Promise<void> }> = guard().fenced(lease(5), () => ({ later: outer.then(inner) }));
      const { later } = await outer;
      await later;
      expect(await qty()).toBe(1);
    });

    it('fenced keeps its promises', () =>
      checkFenced<FencedTransaction>({
        guard: mysqlFence(db.pool, { limitMs: 60_000 }),
        lower: ({ token }) => db.one(`update fencing_fence set token = ${token}`),
        write: (tx, value) => put(Number(value))(tx),
        read: qty,
      }));

    it('rolls back if it cannot read the result of fencing_enter', async () => {
      const one = db.server.pool({ connectionLimit: 1, nestTables: true });
      const [before] = await one.query(settingsSql(kind));
      const ignoringOptions = mysqlFence({
        query: ({ sql }) => one.query(sql),
        async getConnection() {
          const connection = await one.getConnection();
          return {
            query: ({ sql }) => connection.query(sql),
            release: connection.release.bind(connection),
            destroy: connection.destroy.bind(connection),
          };
        },
      });
      await expect(ignoringOptions.open(lease(5))).rejects.toThrow(/fencing_enter/);
      expect((await one.query(settingsSql(kind)))[0]).toEqual(before);
      await one.query(set(7));
      expect([await qty(), await fence.fence(D)]).toEqual([7, undefined]);
    });

    describe('atomicity', () => {
      it('failed work changes neither data nor fence, and a caught error undoes only its statement', async () => {
        await fence.run(lease(5), put(5));
        const failing = fence.run(lease(6), async (tx) => {
          await tx.query(set(6));
          throw new Error('no paper');
        });
        await expect(failing).rejects.toThrow('no paper');
        await expect(fence.run(lease(6), (tx) => tx.query('insert into stock (id) values (1)'))).rejects.toMatchObject({
          code: 'ER_DUP_ENTRY',
        });
        expect([await qty(), (await fence.fence(D))?.token]).toEqual([5, 5n]);
        const caught = fence.run(lease(6), async (tx) => {
          await tx.query('insert into stock (id) values (1)').catch(() => undefined);
          await tx.query(set(66));
        });
        expect([await caught, await qty()]).toEqual([applied, 66]);
      });

      it('a change that matches no row or is ignored returns missing, even if the work catches it', async () => {
        const both = async (tx: FencedTransaction): Promise<void> => {
          await tx.query(set(1));
          await tx.change(set(1, 99));
        };
        expect(await fence.run(lease(5), both)).toEqual({ status: 'missing' });
        expect(await fence.run(lease(5), (tx) => both(tx).catch(() => undefined))).toEqual({ status: 'missing' });
        const ignored = 'insert ignore into stock (id) values (1), (2)';
        expect(await fence.run(lease(5), (tx) => tx.change(ignored))).toEqual({ status: 'missing' });
        expect([await qty(), await fence.fence(D)]).toEqual([10, undefined]);
      });

      it('statements return rows, counts and insert ids, and procedures their first result set', async () => {
        await pool.query('create table parts (id int auto_increment primary key, qty int)');
        await pool.query("create procedure two() begin select 1 as a; select 'b' as b; end");
        const work = async (tx: FencedTransaction) => [
          await tx.query('insert into parts (qty) values (?), (?)', [1, 2]),
          await tx.query('select * from parts order by id'),
          await tx.query('call two()'),
          await tx.query('select 1 from parts where id = 0'),
        ];
        expect(await fence.run(lease(5), work)).toMatchObject({
          value: [
            { rows: [], rowCount: 2, insertId: 1 },
            { rows: [{ id: 1, qty: 1 }, { qty: 2 }], rowCount: 2 },
            { rows: [{ a: 1 }], rowCount: 1 },
            { rows: [], rowCount: 0 },
          ],
        });
      });

      it('the work may use savepoints and temporary tables, but may not end the transaction', async () => {
        const words =
          'commit; COMMIT work;begin;rollback;start transaction;xa commit "x";/* a */ commit;-- a\ncommit;#a\n  commit;--\ncommit;' +
          '/*! commit */;/*M!100100 commit */;create table x (i int);drop table stock;alter table stock add x int;' +
          'truncate stock;rename table stock to x;lock tables stock write;unlock tables;set autocommit = 1;' +
          'set @a = 1, @@autocommit = 1;set session autocommit = 1;set @@session.innodb_lock_wait_timeout = 50;use mysql;' +
          'create or replace table x (i int);create index x on stock (qty);call fencing_leave(true);call `app`.`fencing_leave`(1);' +
          'grant all on *.* to x;analyze table stock;set transaction read only';
        const done = await fence.run(lease(5), async (tx) => {
          await tx.query('savepoint s');
          await tx.query(set(1));
          await tx.query('rollback to savepoint s');
          await tx.query('rollback work to s');
          await tx.query('/* why */ create temporary table t (i int)');
          await tx.query('drop temporary table t');
          await tx.query('set @mine = 1');
          await tx.query(set(5));
          for (const word of words.split(';'))
            await expect(tx.query(word), word).rejects.toThrow(/only the guard may begin or end this transaction/);
        });
        expect([done.status, await qty()]).toEqual(['applied', 5]);
      });

      it('a commit inside a procedure throws, and no later write is kept', async () => {
        await pool.query('create procedure sly() commit');
        const done = patient().run(lease(5), async (tx) => {
          await tx.query(set(5));
          await tx.query('call sly()');
          await tx.query(set(55));
        });
        await expect(done).rejects.toThrow(/ended the transaction: earlier writes were committed under the fence/);
        expect([await qty(), (await fence.fence(D))?.token]).toEqual([5, 5n]);
      });

      it('a multi-statement query throws, and nothing is kept', async () => {
        const several = mysqlFence(db.server.pool({ multipleStatements: true }));
        await expect(several.run(lease(5), (tx) => tx.query(`${set(5)}; ${set(6)}`))).rejects.toThrow(
          /one statement at a time/,
        );
        const hidden = several.run(lease(5), (tx) => tx.query(`${set(5)}; ${set(6)}`).catch(() => undefined));
        await expect(hidden).rejects.toThrow(/one statement at a time/);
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
    });

    it.each(['read committed', 'repeatable read', 'serializable'] as const)(
      'in %s, a successor that had to wait reads what its predecessor committed',
      async (isolation) => {
        const guard = patient({ isolation });
        await guard.run(lease(5), put(5));
        let release: (() => void) | undefined;
        const first = guard.run(lease(5), async (tx) => {
          await new Promise<void>((done) => (release = done));
          await tx.query(set(55));
        });
        await until('the first to be inside', () => release !== undefined);
        const second = guard.run(
          lease(6),
          async (tx) => (await tx.query('select qty from stock where id = 1')).rows[0],
        );
        await until('the second to wait', async () => (await db.waiting()) === 1);
        release?.();
        expect([await first, await second]).toMatchObject([{ status: 'applied' }, { value: { qty: 55 } }]);
      },
    );

    it('a tenure and a fence survive JSON.stringify', async () => {
      expect(viaJson([await fence.open(lease(5)), await fence.fence(lease(5).domain)])).toMatchObject([
        { value: { token: '5' } },
        { token: '5' },
      ]);
    });

    it('runs with an equal token proceed concurrently', async () => {
      await fence.open(lease(5));
      let inside = 0;
      const both = async () => {
        inside++;
        await until('the other to be inside', () => inside === 2);
      };
      const done = await Promise.all([patient().run(lease(5), both), patient().run(lease(5), both)]);
      expect(done).toEqual([applied, applied]);
    });

    describe('limits', () => {
      it('work that takes too long times out, and its successor is admitted', async () => {
        const short = mysqlFence(pool, { limitMs: 2_000 });
        let release: (() => void) | undefined;
        const slow = short.run(lease(5), async (tx) => {
          await tx.query(set(5));
          await new Promise<void>((done) => (release = done));
          await tx.query(set(55));
        });
        await expect(slow).rejects.toThrow(
          /did not finish within 500 ms \(limitMs is 2000, of which the work gets only a share/,
        );
        release?.();
        expect((await fence.run(lease(6), put(6))).status).toBe('applied');
        expect(await qty()).toBe(6);
      });

      it('work that blocks the event loop until the server closes the connection times out', async () => {
        const slow = mysqlFence(pool, { limitMs: 2_000 }).run(lease(5), async (tx) => {
          await tx.query(set(5));
          Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_500);
        });
        await expect(slow).rejects.toMatchObject({ code: 'WORK_TIMEOUT' });
        expect(await qty()).toBe(10);
      });

      it('the server ends a statement that takes too long, and the transaction is rolled back', async () => {
        const slow = patient({ limitMs: 2_000 }).run(lease(5), async (tx) => {
          await tx.query(set(5));
          // MySQL interrupts this statement without an error.
          await tx.query('select sleep(60)');
          await tx.query('select sleep(60)');
        });
        await expect(slow).rejects.toThrow();
        await until('the end of the statement', async () => {
          return (
            (await db.one("select count(*) from information_schema.processlist where info = 'select sleep(60)'")) === 0
          );
        });
        expect([await qty(), await fence.fence(D)]).toEqual([10, undefined]);
      });

      it('a run times out when responses stop arriving, and its successor is admitted', async () => {
        const proxy = await TcpProxy.start(db.server.connection.port);
        const cut = mysqlFence(db.server.pool({ port: proxy.port }), { limitMs: 2_000 }).run(lease(5), async (tx) => {
          await tx.query(set(5));
          proxy.block('toClient');
          await tx.query(set(55));
        });
        await expect(cut).rejects.toThrow(/did not finish within/);
        expect((await fence.run(lease(6), put(6))).status).toBe('applied');
        expect(await qty()).toBe(6);
        await proxy.close();
      });

      it('the session timeouts in a run are derived from limitMs, and lower ones are kept', async () => {
        const isMysql = kind.product === 'MySQL';
        const own = isMysql
          ? '@@wait_timeout i, @@max_execution_time / 1e3 s, @@lock_wait_timeout t'
          : '@@idle_transaction_timeout i, @@idle_write_transaction_timeout w, @@idle_readonly_transaction_timeout r, @@max_statement_time s';
        const shown = `select ${own}, @@innodb_lock_wait_timeout l, greatest(@@net_read_timeout, @@net_write_timeout) n`;
        const inside = async (settings: string) => {
          const one = db.server.pool({ connectionLimit: 1 });
          await one.query(`set ${settings}`);
          const done = await mysqlFence(one, { limitMs: 30_000 }).run(lease(5), (tx) => tx.query(shown));
          return done.status === 'applied' ? done.value.rows[0] : done;
        };
        // A raise and an equal token take different paths through fencing_enter.
        for (const path of ['raise', 'equal'])
          expect(await inside('wait_timeout = 1000'), path).toEqual({
            i: 10,
            s: 10,
            n: 10,
            ...(isMysql ? { t: 10, l: 10 } : { w: 10, r: 10, l: 30 }),
          });
        expect(await inside(`wait_timeout = 9, ${statementLimit(5)}, innodb_lock_wait_timeout = 1`)).toMatchObject({
          i: 9,
          s: 5,
          l: 1,
        });
        // The two specific timeouts of MariaDB override the general one.
        if (!isMysql)
          expect(await inside('idle_transaction_timeout = 8, idle_write_transaction_timeout = 7')).toMatchObject({
            i: 8,
            w: 7,
            r: 8,
          });
      });

      it('a run whose connection is killed throws, writes nothing and does not crash the process', async () => {
        const ended = fence.run(lease(5), async (tx) => {
          await tx.query(set(5));
          const id = Number((await tx.query('select connection_id() as id')).rows[0]?.['id']);
          await pool.query(`kill connection ${id}`);
          await until('the end of the connection', async () => {
            return (await db.one('select count(*) from information_schema.processlist where id = ?', [id])) === 0;
          });
        });
        await expect(ended).rejects.toThrow();
        expect([await qty(), await fence.fence(D)]).toEqual([10, undefined]);
      });
    });

    it('throws a SetupError that names the command when the procedures or their grants are missing', async () => {
      db.server.apply('create database bare; create user stranger; grant select on app.stock to stranger');
      const message = expect.stringContaining('fencepost fence migrate --grant') as string;
      const bare = mysqlFence(db.server.pool({ database: 'bare' }));
      await expect(bare.open(lease(5))).rejects.toMatchObject({ code: 'NOT_MIGRATED', message });
      await expect(bare.fence(D)).rejects.toThrow(SetupError);
      const stranger = mysqlFence(db.server.pool({ user: 'stranger' }));
      await expect(stranger.open(lease(5))).rejects.toMatchObject({ code: 'NOT_GRANTED', message });
      for (const name of ['fencing_enter', 'fencing_leave', 'fencing_show'])
        db.server.apply(`grant execute on procedure app.${name} to stranger`);
      expect(await stranger.run(lease(5), () => undefined)).toEqual(applied);
      expect((await stranger.fence(D))?.token).toBe(5n);
      await expect(stranger.reset(lease(4), 'no')).rejects.toThrow(/Only the owner may call reset/);
    });

    it('rejects a callback pool and a single connection at once', async () => {
      const promised = newPool(db.server.connection);
      const connection = await promised.getConnection();
      const callbacks = promised.pool as unknown as Pool;
      expect(() => mysqlFence(callbacks)).toThrow(/call promise\(\) on the pool/);
      expect(() => mysqlRows(callbacks, { table: 'stock', key: 'id' })).toThrow(/call promise\(\) on the pool/);
      expect(() => mysqlFence(connection as unknown as Pool)).toThrow(/not a single connection/);
      expect(() => mysqlFence(undefined as unknown as Pool)).toThrow(/takes a pool of mysql2\/promise.*see the recipe/);
      connection.release();
      await promised.end();
    });

    it('accepts the tokens of another coordinator, and reports each outcome to the observer', async () => {
      const events: GuardEvent[] = [];
      const observed = patient({ observer: (event) => events.push(event) });
      const etcd = (token: number) => lease(token, { issuer: 'etcd:prod' });
      await observed.open(etcd(5));
      await observed.run(etcd(4), put(4));
      await observed.run(lease(6), put(6));
      await observed.allowIssuer(D, 'zookeeper:prod', 'moved');
      await observed.run(lease(6, { issuer: 'zookeeper:prod' }), put(7));
      expect(events.map(({ outcome }) => outcome.status)).toEqual(['applied', 'stale', 'rejected', 'applied']);
      expect([events[0]?.leases, await qty()]).toMatchObject([[etcd(5)], 7]);
    });
  });
});
