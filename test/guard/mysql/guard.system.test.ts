/** Runs the shared suite on `mysqlFence`, and tests what is specific to MySQL and MariaDB. */
import { afterAll, beforeAll, beforeEach, describe, expect, expectTypeOf, it } from 'vitest';
import {
  type FencedTransaction,
  mysqlFence,
  type MysqlFence,
  mysqlRows,
  SetupError,
} from '../../../src/guard/mysql/index.js';
import { MARIADB_AND_MYSQL, newPool, type Pool, type PoolOptions } from '../../support/third-party/mariadb.js';
import { describeCalls, through } from '../calls.js';
import { D, lease } from '../lease.js';
import { APPLIED, mysqlDialect, PATIENT, put, set } from '../sql/dialect.js';
import { describePoolGuard, describeValidation } from '../sql/pool-suite.js';
import { FencedDatabase, settingsSql } from './database.js';
import { describeEach } from '../../support/matrix.js';

const unreachable = () => Promise.reject(new Error('the database must not be reached'));
describeValidation((options) => mysqlFence({ getConnection: unreachable, query: unreachable }, options), 2_000);

it('does not accept a pool as the handle of a fenced transaction', () => {
  expectTypeOf<Pool>().not.toExtend<FencedTransaction>();
});

describeEach(MARIADB_AND_MYSQL)('$name', (kind) => {
  describe.skipIf(kind.program === undefined)('mysqlFence', () => {
    let db: FencedDatabase;
    let pool: Pool;

    beforeAll(async () => {
      db = await FencedDatabase.start(kind);
      pool = db.pool;
    }, 120_000);
    afterAll(() => db[Symbol.asyncDispose]());
    beforeEach(() => db.clear());

    const qty = (id = 1) => db.one('select qty from stock where id = ?', [id]);
    const statementLimit = (seconds: number) =>
      kind.product === 'MySQL' ? `max_execution_time = ${seconds * 1_000}` : `max_statement_time = ${seconds}`;

    describePoolGuard(
      () => mysqlDialect(db),
      (options, route) => mysqlFence(route ? db.server.pool(route) : pool, options),
    );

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

    describeCalls('%s', (call) => {
      const guardOn = (on: Pool, options = PATIENT) => through(call, mysqlFence(on, options));
      let fence: MysqlFence;
      beforeEach(() => {
        fence = guardOn(pool);
      });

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
          const one = guardOn(db.server.pool(more));
          const token = 2n ** 53n + 1n;
          const strange = { cluster: `o'ne \\ "zwö" 鎖`, incarnation: "'; drop table stock; -- " };
          for (let times = 0; times < 3; times++) expect(await one.run(lease(token, strange), put(7))).toEqual(APPLIED);
          expect(await one.run(lease(token - 1n, strange), put(8))).toEqual({ status: 'stale', fence: token });
          const issuer = `fencepost:${strange.cluster}`;
          expect(await one.fence(D)).toEqual({ token, issuer, incarnation: strange.incarnation });
          // The statement matches a row but changes nothing.
          expect(await one.run(lease(token, strange), (tx) => tx.change(set(7)).then(() => undefined))).toEqual(
            APPLIED,
          );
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
          expect(await guardOn(one).run(lease(5), put(5))).toEqual(APPLIED);
          await guardOn(one).run(lease(4), put(4));
          // This statement fails inside a transaction.
          await one.query('set transaction read write');
          expect((await one.query(settingsSql(kind)))[0]).toEqual(before);
          expect(await qty()).toBe(5);
        });
      });

      it('a caught error undoes only its statement', async () => {
        const caught = fence.run(lease(6), async (tx) => {
          await tx.query('insert into stock (id) values (1)').catch(() => undefined);
          await tx.query(set(66));
        });
        expect([await caught, await qty()]).toEqual([APPLIED, 66]);
      });

      it('reports an ignored insert as missing', async () => {
        const ignored = 'insert ignore into stock (id) values (1), (2)';
        expect(await fence.run(lease(5), (tx) => tx.change(ignored))).toEqual({ status: 'missing' });
      });

      it('statements return rows, counts and insert ids, and procedures their first result set', async () => {
        db.server.apply('drop table if exists parts; drop procedure if exists two');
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
        await pool.query('create procedure if not exists sly() commit');
        const done = fence.run(lease(5), async (tx) => {
          await tx.query(set(5));
          await tx.query('call sly()');
          await tx.query(set(55));
        });
        await expect(done).rejects.toThrow(
          call === 'fenced'
            ? /committed some of the writes/
            : /ended the transaction: earlier writes were committed under the fence/,
        );
        expect([await qty(), (await fence.fence(D))?.token]).toEqual([5, 5n]);
      });

      it('a multi-statement query throws, and nothing is kept', async () => {
        const several = guardOn(db.server.pool({ multipleStatements: true }));
        await expect(several.run(lease(5), (tx) => tx.query(`${set(5)}; ${set(6)}`))).rejects.toThrow(
          /one statement at a time/,
        );
        const hidden = several.run(lease(5), (tx) => tx.query(`${set(5)}; ${set(6)}`).catch(() => undefined));
        await expect(hidden).rejects.toThrow(/one statement at a time/);
        expect(await qty()).toBe(10);
      });

      it('work that blocks the event loop until the server closes the connection times out', async () => {
        const slow = guardOn(pool, { limitMs: 2_000 }).run(lease(5), async (tx) => {
          await tx.query(set(5));
          Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, call === 'fenced' ? 3_000 : 1_500);
        });
        await expect(slow).rejects.toMatchObject({ code: 'WORK_TIMEOUT' });
        expect(await qty()).toBe(10);
      });

      it('says what to do when the procedures or their grants are missing', async () => {
        const user = `stranger_${call}`;
        db.server.apply(`create user ${user}; grant select on app.stock to ${user}`);
        await expect(guardOn(db.server.pool({ database: 'mysql' })).fence(D)).rejects.toThrow(SetupError);
        const stranger = guardOn(db.server.pool({ user }));
        const message = expect.stringContaining('fencepost fence migrate --grant') as string;
        await expect(stranger.open(lease(5))).rejects.toMatchObject({ code: 'NOT_GRANTED', message });
        for (const name of [call === 'fenced' ? 'fencing_start' : 'fencing_enter', 'fencing_leave', 'fencing_show'])
          db.server.apply(`grant execute on procedure app.${name} to ${user}`);
        expect(await stranger.run(lease(5), () => undefined)).toEqual(APPLIED);
        expect((await stranger.fence(D))?.token).toBe(5n);
        await expect(stranger.reset(lease(4), 'no')).rejects.toThrow(/Only the owner may call reset/);
      });
    });

    describe('only run', { tags: ['full'] }, () => {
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
        expect([await qty(), await mysqlFence(pool).fence(D)]).toEqual([7, undefined]);
      });

      it('says that the work gets only a part of the limit', async () => {
        const slow = mysqlFence(pool, { limitMs: 2_000 }).run(lease(5), () => new Promise(() => undefined));
        await expect(slow).rejects.toThrow('within 500 ms (limitMs is 2000, of which the work gets only a share');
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
    });
  });
});
