/** Tests the procedures and protected tables through plain SQL, as a client in any language uses them. */
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { outcomeOf } from '../../../src/guard/core/fenced.js';
import { mysqlFence } from '../../../src/guard/mysql/index.js';
import { MARIADB_AND_MYSQL, type Pool, type PoolConnection } from '../../support/third-party/mariadb.js';
import { D, lease } from '../lease.js';
import { FencedDatabase, MIGRATION, MIGRATIONS, series } from './database.js';
import { describeEach } from '../../support/matrix.js';

/** Returns the SQLSTATE of the error, or `passed`. */
const stateOf = (work: Promise<unknown>): Promise<unknown> =>
  work.then(
    () => 'passed',
    (error: unknown) => (error as { sqlState?: unknown }).sqlState,
  );

describeEach(MARIADB_AND_MYSQL)('$name', (kind) => {
  describe.skipIf(kind.program === undefined)('fencing.sql', () => {
    let db: FencedDatabase;
    let pool: Pool;
    /** A single connection, which a pool would hand from client to client. */
    let connection: PoolConnection;

    beforeAll(async () => {
      db = await FencedDatabase.start(kind);
      pool = db.pool;
    }, 120_000);
    afterAll(() => db[Symbol.asyncDispose]());
    beforeEach(async () => {
      await db.clear();
      connection = await pool.getConnection();
      return () => {
        connection.destroy();
      };
    });

    const advance = (token: number | bigint, domain = D, issuer?: string, incarnation?: string) =>
      connection.query('call fencing_advance(?, ?, ?, ?)', [domain, token.toString(), issuer, incarnation]);
    /** Advances the fence in its own transaction. */
    const advanced = async (...args: Parameters<typeof advance>) => {
      await connection.query('start transaction');
      try {
        await advance(...args);
      } finally {
        await connection.query('commit');
      }
    };
    const highest = (domain: string = D) => db.one('select token from fencing_fences where domain = ?', [domain]);
    const qty = () => db.one('select qty from stock where id = 1');

    it('stores no fence on a read-only server, although its owner could', async () => {
      await pool.query('set global read_only = on');
      onTestFinished(async () => {
        await pool.query('set global read_only = off');
      });
      const leases = JSON.stringify([{ domain: D, token: '5' }]);
      await expect(advanced(5)).rejects.toMatchObject({ errno: 1290 });
      for (const call of ["fencing_enter(9000, 'read committed', ?)", 'fencing_start(9000, ?, null, false)'])
        await expect(connection.query(`call ${call}`, [leases]), call).rejects.toMatchObject({ errno: 1290 });
      expect(await db.one('select count(*) from fencing_fence')).toBe(0);
    });

    it('can be applied repeatedly, but not over a newer version', async () => {
      await advanced(5);
      db.server.apply(MIGRATION);
      expect(await highest()).toBe(5);
      await pool.query('update fencing_settings set version = 99');
      expect(() => {
        db.server.apply(MIGRATION);
      }).toThrow(/newer version of fencing/);
      await pool.query('update fencing_settings set version = 5');
      expect(await db.one('select max_jump from fencing_settings')).toBe(631_152_000_000_000);
    });

    it('is required by protect.sql in the same version, and works without protect.sql', async () => {
      const [first, second] = MIGRATIONS;
      const refused = /apply fencing.sql of the same package first/;
      await pool.query('create database plain');
      expect(() => {
        db.server.apply(`use plain\n${second}`);
      }).toThrow(refused);
      await pool.query('update fencing_settings set version = 0');
      expect(() => {
        db.server.apply(second);
      }).toThrow(refused);
      await pool.query('update fencing_settings set version = 5');
      db.server.apply(`use plain\n${first}`);
      const plain = db.server.pool({ database: 'plain' });
      expect((await outcomeOf(mysqlFence(plain).fenced(lease(5), () => undefined))).status).toBe('applied');
    });

    it('accepts a first, equal or higher token, and fails with a distinct code for each rejection', async () => {
      for (const token of [5, 5, 6]) await advanced(token, D, 'fencepost:prod', 'a');
      expect(await stateOf(advanced(5, D, 'fencepost:prod', 'a'))).toBe('FT001');
      expect(await stateOf(advanced(7, D, 'fencepost:dev', 'a'))).toBe('FT003');
      expect(await stateOf(advanced(6, D, 'fencepost:prod', 'b'))).toBe('FT004');
      expect(await stateOf(advanced(631_152_000_000_007n, D, 'fencepost:prod', 'a'))).toBe('FT005');
      expect(await stateOf(advanced(0))).toBe('22023');
      expect(await highest()).toBe(6);
      // An omitted issuer or incarnation is not compared.
      expect(await stateOf(advanced(6))).toBe('passed');
      expect(await stateOf(advanced(6, D, 'fencepost:prod', 'a'))).toBe('passed');
    });

    it('takes a bare cluster name for its issuer, whichever client comes first', async () => {
      const { incarnation } = lease(5);
      const fence = mysqlFence(pool, { limitMs: 60_000 });
      await advanced(5, D, 'prod', incarnation);
      expect(await outcomeOf(fence.fenced(lease(4), () => undefined))).toEqual({ status: 'stale', fence: 5n });
      for (const token of [5, 6])
        expect((await outcomeOf(fence.fenced(lease(token), () => undefined))).status).toBe('applied');
      expect(await stateOf(advanced(5, D, 'prod', incarnation))).toBe('FT001');
      expect(await stateOf(advanced(7, D, 'prod', incarnation))).toBe('passed');
      for (const other of ['dev', 'Prod', 'etcd:prod']) expect(await stateOf(advanced(8, D, other))).toBe('FT003');
    });

    it('rejects an advance outside a transaction, which would end at once', async () => {
      expect(await stateOf(advance(5))).toBe('FT006');
      await connection.query('set autocommit = 0');
      expect(await stateOf(advance(5))).toBe('passed');
    });

    it('distinguishes domains by case, accents and trailing spaces', async () => {
      await advanced(9, 'a');
      for (const name of ['A', 'a ', 'á']) expect(await stateOf(advanced(1, name))).toBe('passed');
      expect(await highest('a')).toBe(9);
    });

    it('enters and claims a domain outside ASCII, also under an equal token', async () => {
      const domain = 'é鎖😀';
      const leases = JSON.stringify([{ domain, token: '5', issuer: 'etcd:prod', incarnation: domain }]);
      for (let times = 0; times < 2; times++) {
        await connection.query("call fencing_enter(60000, 'repeatable read', ?)", [leases]);
        expect(await stateOf(connection.query("call fencing_judge('stock', ?)", [domain]))).toBe('passed');
        await connection.query('call fencing_leave(true)');
      }
    });

    it('claims the exclusive leases of a list, and replaces the claim of a raised one', async () => {
      const domains = ['a', 'b"\\', 'c', 'é鎖😀'];
      const leases = domains.map((domain) => ({
        domain,
        token: '5',
        issuer: 'prod',
        incarnation: 'é',
        shared: domain === 'c',
      }));
      const start = () => connection.query('call fencing_start(60000, ?, null, false)', [JSON.stringify(leases)]);
      await start();
      await connection.query('call fencing_leave(true)');
      await start();
      await advance(6, 'a');
      const states = domains.map((domain) => stateOf(connection.query("call fencing_judge('stock', ?)", [domain])));
      expect(await Promise.all(states)).toEqual(['passed', 'passed', 'FT002', 'passed']);
    });

    describe('an early raise', () => {
      const LEASE = { domain: D, token: '6', issuer: 'fencepost:prod', incarnation: 'a', shared: false, raise: true };
      /** Returns the report of a start whose work fails. */
      const startAndFail = async (changes: object = {}): Promise<unknown> => {
        await connection.query('call fencing_start(9000, ?, null, false)', [
          JSON.stringify([{ ...LEASE, ...changes }]),
        ]);
        await connection.query('call fencing_leave(false)');
        const [rows] = await connection.query('select cast(@fencing_report as char) as report');
        return JSON.parse(String((rows as { report: string }[])[0]?.report));
      };

      it.each([
        ['a higher token', {}, { status: 'ready', durable: true, fences: ['6'], earlier: null }, 6],
        ['a new incarnation', { incarnation: 'b' }, { status: 'ready', durable: true, earlier: 'a' }, 6],
        ['the same token', { token: '5' }, { status: 'ready', durable: false }, 5],
        ['a lower token', { token: '4' }, { status: 'stale', durable: false, fences: ['5'] }, 5],
        ['another issuer', { issuer: 'fencepost:test' }, { status: 'issuer', durable: false }, 5],
        ['a jump', { token: String(2n ** 62n) }, { status: 'jump', durable: false }, 5],
        ['a lease that does not ask for it', { raise: undefined }, { status: 'raised', durable: false }, 5],
      ])('is decided in one call, for %s', async (_, changes, report, fence) => {
        await advanced(5, D, LEASE.issuer, LEASE.incarnation);
        expect(await startAndFail(changes)).toMatchObject(report);
        expect(await highest()).toBe(fence);
      });

      it('creates the first fence of a domain', async () => {
        expect(await startAndFail()).toMatchObject({ status: 'ready', durable: true });
        expect(await highest()).toBe(6);
      });

      it('fails on a read-only server', async () => {
        await advanced(5, D, LEASE.issuer, LEASE.incarnation);
        await pool.query('set global read_only = on');
        onTestFinished(async () => {
          await pool.query('set global read_only = off');
        });
        await expect(startAndFail()).rejects.toMatchObject({ errno: 1290 });
        expect(await highest()).toBe(5);
      });
    });

    it('raises no fence without its settings row, because jumps would be uncapped', async () => {
      await advanced(5);
      await pool.query('delete from fencing_settings');
      expect(await stateOf(advanced(2n ** 62n))).toBe('45000');
      db.server.apply(MIGRATION);
      expect(await stateOf(advanced(2n ** 62n))).toBe('FT005');
      expect(await highest()).toBe(5);
    });

    it('rolls back a raise with its transaction', async () => {
      await connection.query('start transaction');
      await advance(5);
      await connection.query('rollback');
      expect(await highest()).toBeUndefined();
    });

    it('records the reason and the account for reset and allow_issuer', async () => {
      await advanced(9, D, 'fencepost:prod', 'a');
      expect(await stateOf(pool.query("call fencing_reset(?, 5, ' ', null, null)", [D]))).toBe('22023');
      await pool.query("call fencing_reset(?, 5, 'wrong client', null, null)", [D]);
      await pool.query("call fencing_allow_issuer(?, 'fencepost:new', 'moved')", [D]);
      const [history] = await pool.query(
        'select account, token_before, token_after, issuer_after, note from fencing_history order by id',
      );
      expect(history).toMatchObject([
        { token_before: 9, token_after: 5, note: 'wrong client', account: expect.stringContaining('root') as string },
        { token_before: 5, token_after: 5, issuer_after: Buffer.from('fencepost:new'), note: 'moved' },
      ]);
      expect(await stateOf(advanced(6, D, 'fencepost:prod'))).toBe('FT003');
      expect(await stateOf(advanced(6, D, 'fencepost:new'))).toBe('passed');
    });

    describe('a protected table', () => {
      beforeEach(() => db.protect('fencing_protect', ['stock', D]));
      const write = () => stateOf(connection.query('update stock set qty = qty + 1 where id = 1'));

      it('rejects every kind of row write without an advance, even with IGNORE', async () => {
        for (const sql of [
          "insert into stock values (3, 'orders/eu', 1)",
          "insert ignore into stock values (3, 'orders/eu', 1)",
          "insert into stock values (1, 'orders/eu', 1) on duplicate key update qty = 1",
          "replace into stock values (1, 'orders/eu', 1)",
          'update stock set qty = 0',
          'update ignore stock set qty = 0',
          'delete from stock',
          'delete stock from stock join (select 1) x',
        ])
          expect(await stateOf(connection.query(sql)), sql).toBe('FT002');
        expect(await qty()).toBe(10);
        expect(await db.one('select count(*) from fencing_protected')).toBe(3);
        await db.protect('fencing_unprotect', ['stock']);
        expect(await write()).toBe('passed');
      });

      it('accepts many rows and statements after an advance of its own domain only', async () => {
        await connection.query('start transaction');
        await advance(5, 'orders/us');
        expect(await write()).toBe('FT002');
        await advance(5);
        expect([await write(), await write()]).toEqual(['passed', 'passed']);
        await connection.query(`insert into stock select seq, null, 0 from ${series(10, 20)}`);
        await connection.query('commit');
        expect(await qty()).toBe(12);
      });

      it.each([
        ['commit', ['commit']],
        ['rollback', ['rollback']],
        ['a transaction that begins', ['start transaction']],
        ['autocommit that is set', ['set autocommit = 0', 'commit', 'set autocommit = 1']],
      ])('does not leak an advance to the next client of the connection after %s', async (_, ends) => {
        await connection.query('start transaction');
        await advance(5);
        expect(await write()).toBe('passed');
        for (const sql of ends) await connection.query(sql);
        expect(await write()).toBe('FT002');
        await connection.query('start transaction');
        expect(await write()).toBe('FT002');
      });

      it('rejects writes once enabling autocommit has ended the transaction', async () => {
        await connection.query('set autocommit = 0');
        await advance(5);
        expect(await write()).toBe('passed');
        await connection.query('set autocommit = 1');
        expect(await write()).toBe('FT002');
      });

      it('checks the fence at each statement, so a leftover variable admits no stale token', async () => {
        await connection.query('start transaction');
        await advance(5);
        // This statement commits the transaction implicitly.
        await connection.query('create table other (i int)');
        // Only MySQL notices that.
        const isMysql = kind.product === 'MySQL';
        expect(await write()).toBe(isMysql ? 'FT002' : 'passed');
        await mysqlFence(pool).fenced(lease(6), () => undefined);
        expect(await write()).toBe(isMysql ? 'FT002' : 'FT001');
        expect(await qty()).toBe(isMysql ? 10 : 11);
      });

      it('rejects writes on a connection after a mysqlFence run has ended', async () => {
        const one = db.server.pool({ connectionLimit: 1 });
        const sql = 'update stock set qty = qty + 1 where id = 1';
        for (let times = 0; times < 2; times++)
          expect((await outcomeOf(mysqlFence(one).fenced(lease(5), (tx) => tx.change(sql)))).status).toBe('applied');
        expect(await stateOf(one.query(sql))).toBe('FT002');
        expect((await outcomeOf(mysqlFence(one).fenced(lease(4), () => undefined))).status).toBe('stale');
        expect(await stateOf(one.query(sql))).toBe('FT002');
        expect(await qty()).toBe(12);
      });

      it('with a domain column requires an advance of the old and new domain of each row', async () => {
        await db.protect('fencing_protect_by_column', ['stock', 'domain']);
        await connection.query('start transaction');
        await advance(5);
        expect(await write()).toBe('passed');
        const move = "update stock set domain = 'orders/us' where id = 1";
        expect(await stateOf(connection.query(move))).toBe('FT002');
        expect(await stateOf(connection.query('update stock set qty = 0'))).toBe('FT002');
        expect(await stateOf(connection.query('insert into stock values (5, null, 0)'))).toBe('FT002');
        await advance(5, 'orders/us');
        expect(await stateOf(connection.query(move))).toBe('passed');
      });

      it('with a domain column distinguishes case, accents and spaces within one statement', async () => {
        await db.protect('fencing_protect_by_column', ['stock', 'domain']);
        await connection.query('start transaction');
        await advance(5);
        for (const other of ['ORDERS/EU', 'orders/eu ', 'orders/éu'])
          for (const sql of [
            "insert into stock values (7, 'orders/eu', 1), (8, ?, 1)",
            'update stock set domain = ? where id = 1',
          ])
            expect(await stateOf(connection.query(sql, [other])), `${sql} ${other}`).toBe('FT002');
      });

      it.each(['virtual', 'stored'])('reads the domain from a %s generated column', async (storage) => {
        const table = `${storage} \`parts\``;
        await pool.query(
          `create table ?? (region varchar(2), domain varchar(20) as (concat('orders/', region)) ${storage})`,
          [table],
        );
        await db.protect('fencing_protect_by_column', [table, 'domain']);
        await connection.query('start transaction');
        await advance(5);
        const state = (sql: string) => stateOf(connection.query(sql, [table]));
        expect(await state("insert into ?? (region) values ('eu')")).toBe('passed');
        expect(await state("update ?? set region = 'us'")).toBe('FT002');
        expect(await state("update ?? set region = 'eu'")).toBe('passed');
        expect(await state('delete from ??')).toBe('passed');
        await connection.query('rollback');
        await pool.query('drop table ??', [table]);
      });

      it('can be changed by piping the statements of the _sql procedures into a client', async () => {
        const pipe = (call: string) => db.server.apply(db.server.apply(`call ${call}`));
        pipe("fencing_unprotect_sql('stock')");
        expect(await write()).toBe('passed');
        pipe("fencing_protect_by_column_sql('stock', 'domain')");
        expect(await write()).toBe('FT002');
        expect(() => pipe("fencing_protect_by_column_sql('stock', 'typo')")).toThrow(/one of its columns/);
        expect(() => pipe("fencing_protect_sql('stock', 'a b')")).toThrow(/valid Fencepost domain/);
        pipe("fencing_protect_sql('stock', 'orders/us')");
        await connection.query('start transaction');
        await advance(5, 'orders/us');
        expect([await write(), await db.one('select count(*) from fencing_protected')]).toEqual(['passed', 3]);
      });

      if (kind.product === 'MySQL')
        it('names the _sql procedures, because those of MySQL cannot change triggers', async () => {
          for (const call of ["protect('stock', 'a')", "protect_by_column('stock', 'domain')", "unprotect('stock')"])
            await expect(pool.query(`call fencing_${call}`)).rejects.toThrow(`fencing_${call.split('(')[0]}_sql`);
          expect(await write()).toBe('FT002');
        });

      it('checks the fence even if the session clock is frozen', async () => {
        await connection.query('set timestamp = 1700000000');
        await connection.query('start transaction');
        await advance(5);
        expect(await write()).toBe('passed');
        await connection.query('commit');
        await mysqlFence(pool).fenced(lease(6), () => undefined);
        expect(await write()).toBe('FT001');
        expect(await qty()).toBe(11);
      });

      it('does not cover TRUNCATE or foreign key cascades, as documented', async () => {
        await pool.query('create table child (id int, foreign key (id) references stock (id) on delete cascade)');
        await pool.query('insert into child values (1)');
        await db.protect('fencing_protect', ['child', 'orders/us']);
        await connection.query('start transaction');
        await advance(5);
        expect(await stateOf(connection.query('delete from stock where id = 1'))).toBe('passed');
        await connection.query('commit');
        expect(await db.one('select count(*) from child')).toBe(0);
        expect(await stateOf(connection.query('truncate child'))).toBe('passed');
        await pool.query('drop table child');
      });
    });
  });
});
