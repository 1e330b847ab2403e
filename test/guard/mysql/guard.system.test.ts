/** Runs the shared suite on `mysqlFence`, and tests what is specific to MySQL and MariaDB. */
import { afterAll, beforeAll, beforeEach, describe, expect, expectTypeOf, it } from 'vitest';
import { outcomeOf } from '../../../src/guard/core/fenced.js';
import {
  type FencedTransaction,
  mysqlFence,
  type MysqlFence,
  mysqlRows,
  SetupError,
} from '../../../src/guard/mysql/index.js';
import { MARIADB_AND_MYSQL, newPool, type Pool, type PoolOptions } from '../../support/third-party/mariadb.js';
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

    it("advance fences a transaction of the caller's connection", async () => {
      const fence = mysqlFence(pool, PATIENT);
      const connection = await pool.getConnection();
      for (const sql of ['set session wait_timeout = 60', 'begin']) await connection.query(sql);
      await fence.advance(connection, lease(6));
      for (const sql of [set(6), 'commit', 'begin']) await connection.query(sql);
      await expect(fence.advance(connection, lease(5))).rejects.toMatchObject({ code: 'FT001' });
      connection.destroy();
      expect(await db.one('select qty from stock where id = 1')).toBe(6);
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

    describe('fenced', () => {
      const guardOn = (on: Pool, options = PATIENT) => mysqlFence(on, options);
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
          for (let times = 0; times < 3; times++)
            expect(await outcomeOf(one.fenced(lease(token, strange), put(7)))).toEqual(APPLIED);
          expect(await outcomeOf(one.fenced(lease(token - 1n, strange), put(8)))).toEqual({
            status: 'stale',
            fence: token,
          });
          const issuer = `fencepost:${strange.cluster}`;
          expect(await one.fence(D)).toEqual({ token, issuer, incarnation: strange.incarnation });
          // The statement matches a row but changes nothing.
          expect(
            await outcomeOf(one.fenced(lease(token, strange), (tx) => tx.change(set(7)).then(() => undefined))),
          ).toEqual(APPLIED);
          expect(await outcomeOf(one.fenced(lease(token, strange), (tx) => tx.change(set(7, 99))))).toEqual({
            status: 'missing',
          });
          expect(await qty()).toBe(7);
        });

        it('restores the session settings, and discards a transaction that was left open', async () => {
          const one = db.server.pool({ connectionLimit: 1 });
          await one.query(
            `set autocommit = 0, innodb_lock_wait_timeout = 7, completion_type = 'CHAIN', ${statementLimit(20)}`,
          );
          const [before] = await one.query(settingsSql(kind));
          await one.query(set(99));
          expect(await outcomeOf(guardOn(one).fenced(lease(5), put(5)))).toEqual(APPLIED);
          await expect(guardOn(one).fenced(lease(4), put(4))).rejects.toThrow('stale');
          // This statement fails inside a transaction.
          await one.query('set transaction read write');
          expect((await one.query(settingsSql(kind)))[0]).toEqual(before);
          expect(await qty()).toBe(5);
        });
      });

      it('a caught error undoes only its statement', async () => {
        const caught = outcomeOf(
          fence.fenced(lease(6), async (tx) => {
            await tx.query('insert into stock (id) values (1)').catch(() => undefined);
            await tx.query(set(66));
          }),
        );
        expect([await caught, await qty()]).toEqual([APPLIED, 66]);
      });

      it('reports an ignored insert as missing', async () => {
        const ignored = 'insert ignore into stock (id) values (1), (2)';
        expect(await outcomeOf(fence.fenced(lease(5), (tx) => tx.change(ignored)))).toEqual({ status: 'missing' });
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
        expect(await outcomeOf(fence.fenced(lease(5), work))).toMatchObject({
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
        const done = await outcomeOf(
          fence.fenced(lease(5), async (tx) => {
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
          }),
        );
        expect([done.status, await qty()]).toEqual(['applied', 5]);
      });

      it('a commit inside a procedure throws, and no later write is kept', async () => {
        await pool.query('create procedure if not exists sly() commit');
        const done = outcomeOf(
          fence.fenced(lease(5), async (tx) => {
            await tx.query(set(5));
            await tx.query('call sly()');
            await tx.query(set(55));
          }),
        );
        await expect(done).rejects.toThrow(/committed some of the writes/);
        expect([await qty(), (await fence.fence(D))?.token]).toEqual([5, 5n]);
      });

      it('a multi-statement query throws, and nothing is kept', async () => {
        const several = guardOn(db.server.pool({ multipleStatements: true }));
        await expect(several.fenced(lease(5), (tx) => tx.query(`${set(5)}; ${set(6)}`))).rejects.toThrow(
          /one statement at a time/,
        );
        const hidden = outcomeOf(
          several.fenced(lease(5), (tx) => tx.query(`${set(5)}; ${set(6)}`).catch(() => undefined)),
        );
        await expect(hidden).rejects.toThrow(/one statement at a time/);
        expect(await qty()).toBe(10);
      });

      it('work that blocks the event loop until the server closes the connection times out', async () => {
        const slow = outcomeOf(
          guardOn(pool, { limitMs: 2_000 }).fenced(lease(5), async (tx) => {
            await tx.query(set(5));
            Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3_000);
          }),
        );
        await expect(slow).rejects.toMatchObject({ code: 'WORK_TIMEOUT' });
        expect(await qty()).toBe(10);
      });

      it('says what to do when the procedures or their grants are missing', async () => {
        const user = 'stranger';
        db.server.apply(`create user ${user}; grant select on app.stock to ${user}`);
        await expect(guardOn(db.server.pool({ database: 'mysql' })).fence(D)).rejects.toThrow(SetupError);
        const stranger = guardOn(db.server.pool({ user }));
        const message = expect.stringContaining('fencepost fence migrate --grant') as string;
        await expect(stranger.fenced(lease(5), () => undefined)).rejects.toMatchObject({
          code: 'NOT_GRANTED',
          message,
        });
        for (const name of ['fencing_start', 'fencing_leave', 'fencing_show'])
          db.server.apply(`grant execute on procedure app.${name} to ${user}`);
        expect(await outcomeOf(stranger.fenced(lease(5), () => undefined))).toEqual(APPLIED);
        expect((await stranger.fence(D))?.token).toBe(5n);
        await expect(stranger.reset(lease(4), 'no')).rejects.toThrow(/Only the owner may call reset/);
      });
    });
  });
});
