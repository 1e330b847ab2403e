/** Tests the MySQL and MariaDB guard that keeps the fence in the row. */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { type FencedLease, type GuardEvent, mysqlRows, type MysqlRows } from '../../../src/guard/mysql/index.js';
import { MARIADB_AND_MYSQL, type Pool, type PoolOptions } from '../../support/third-party/mariadb.js';
import { until } from '../../support/until.js';
import { viaJson } from '../json.js';
import { rowOutcome } from '../outcomes.js';
import { lease as leaseOf } from '../lease.js';
import { FencedDatabase } from './database.js';
import { describeEach } from '../../support/matrix.js';

const TABLE = { table: 'app.Account `x`', key: 'Id' };
const applied = { status: 'applied', value: undefined, earlierIncarnation: undefined };
const lease = (token: number | bigint, cluster = 'prod'): FencedLease =>
  leaseOf(token, { domain: 'account/1', cluster });

describeEach(MARIADB_AND_MYSQL)('$name', (kind) => {
  describe.skipIf(kind.program === undefined)('mysqlRows', () => {
    let db: FencedDatabase;
    let pool: Pool;
    let rows: MysqlRows;

    beforeAll(async () => {
      db = await FencedDatabase.start(kind);
      pool = db.pool;
      rows = mysqlRows(pool, TABLE);
    }, 120_000);
    afterAll(() => db[Symbol.asyncDispose]());
    beforeEach(() => {
      db.server.apply(`
        drop table if exists \`Account \`\`x\`\`\`;
        create table \`Account \`\`x\`\`\` (Id int primary key, balance int, fence_token bigint not null default 0,
          fence_issuer varbinary(512), fence_writes bigint unsigned not null default 0);
        insert into \`Account \`\`x\`\`\` (Id, balance) values (1, 100), (2, 200)`);
    });

    const add = (token: number | bigint, amount: number, id = 1, through = rows) =>
      rowOutcome(
        through.change(lease(token), id, {
          set: 'balance = balance + ?',
          where: 'balance + ? >= 0 or false',
          values: [amount, amount],
        }),
      );
    const balance = (id = 1) => db.one('select balance from `Account ``x``` where Id = ?', [id]);

    const options: [string, PoolOptions][] = [
      ['the default', {}],
      ['not found rows', { flags: ['-FOUND_ROWS'] }],
      ['rows as lists', { rowsAsArray: true }],
      ['rows nested by table', { nestTables: true }],
      ['latin1', { charset: 'LATIN1_SWEDISH_CI' }],
    ];
    it.each(options)(
      '%s: accepts an equal token even if nothing changes, and throws stale for a lower one',
      async (_, more) => {
        const through = mysqlRows(db.server.pool(more), TABLE);
        const token = 2n ** 53n + 1n;
        const strange = (each: bigint) => lease(each, "zwö 鎖 ' \\");
        for (const amount of [1, 1, 0, 0]) {
          const change = { set: 'balance = balance + ?', values: [amount] };
          expect(await rowOutcome(through.change(strange(token), 1, change))).toEqual(applied);
        }
        const late = await rowOutcome(through.change(strange(token - 1n), 1, { set: 'balance = 0' }));
        expect([late, await balance()]).toEqual([{ status: 'stale', fence: token }, 102]);
        expect(await add(token + 1n, 1, 1, through)).toMatchObject({ status: 'rejected', reason: 'issuer' });
        expect(await add(1, 1, 2, through)).toEqual(applied);
      },
    );

    it('throws missing if the row is absent or the condition fails, but stale takes precedence', async () => {
      expect(await add(5, 1, 99)).toEqual({ status: 'missing' });
      expect(await add(5, -101)).toEqual({ status: 'missing' });
      await add(5, 1);
      expect(await add(5, -102)).toEqual({ status: 'missing' });
      expect(await add(4, -102)).toEqual({ status: 'stale', fence: 5n });
      expect(await balance()).toBe(101);
    });

    it('throws for an invalid stored token, and changes nothing', async () => {
      await pool.query('update `Account ``x``` set fence_token = -5 where Id = 1');
      await expect(add(5, 1)).rejects.toThrow(/fence_token of row 1 in .* is -5, which is not a valid fence/);
      expect(await balance()).toBe(100);
    });

    it('rejects another issuer, and a jump', async () => {
      await add(5, 1);
      expect(await rowOutcome(rows.change(lease(9, 'staging'), 1, { set: 'balance = 0' }))).toMatchObject({
        reason: 'issuer',
        message: expect.stringMatching(/row 1 in app\..*: set its fence_token and fence_issuer manually/) as string,
      });
      expect(await add(2n ** 62n, 1)).toMatchObject({ status: 'rejected', reason: 'jump' });
      expect(await balance()).toBe(101);
      expect(await add(631_152_000_000_005n, 1)).toEqual(applied);
    });

    it('takes a stored cluster name for its issuer, and accepts another coordinator', async () => {
      await pool.query("update `Account ``x``` set fence_token = 5, fence_issuer = 'prod' where Id = 1");
      expect([await add(4, 1), await add(6, 1), await balance()]).toEqual([
        { status: 'stale', fence: 5n },
        applied,
        101,
      ]);
      const etcd = { ...lease(7), issuer: 'etcd:prod' };
      expect(await rowOutcome(rows.change(etcd, 1, { set: 'balance = 0' }))).toMatchObject({ reason: 'issuer' });
      expect(await rowOutcome(rows.change(etcd, 2, { set: 'balance = 0' }))).toEqual(applied);
      expect(await add(8, 1, 2)).toMatchObject({ reason: 'issuer' });
    });

    it('reports each operation to the observer once', async () => {
      const events: GuardEvent[] = [];
      const observed = mysqlRows(pool, { ...TABLE, observer: (event) => events.push(event) });
      await observed.open(lease(5), 1);
      await add(4, 1, 1, observed);
      await add(5, 1, 99, observed);
      expect(events.map(({ leases, outcome }) => `${leases[0]?.token} ${outcome.status}`)).toEqual([
        '5 applied',
        '4 stale',
        '5 missing',
      ]);
    });

    it('rejects a connection that would not commit', async () => {
      const manual = db.server.pool({ connectionLimit: 1 });
      await manual.query('set autocommit = 0');
      await expect(add(5, 1, 1, mysqlRows(manual, TABLE))).rejects.toMatchObject({ code: 'UNSAFE_SETUP' });
      await manual.query('commit');
      expect(await balance()).toBe(100);
    });

    it('works on a single connection', async () => {
      const connection = await pool.getConnection();
      expect(await add(5, 1, 1, mysqlRows(connection as unknown as Pool, TABLE))).toEqual(applied);
      connection.release();
    });

    it('raises the fence before a tenure reads the row', async () => {
      const opened = await rowOutcome(rows.open(lease(6), 1));
      expect(viaJson(opened)).toMatchObject({ value: { token: '6' } });
      if (opened.status !== 'applied') throw new Error(opened.status);
      expect(opened.value.row).toEqual({
        Id: 1,
        balance: 100,
        fence_token: '6',
        fence_issuer: Buffer.from('fencepost:prod'),
        fence_writes: 1,
      });
      expect(await add(5, 1)).toEqual({ status: 'stale', fence: 6n });
      const change = { set: 'balance = ?', values: [Number(opened.value.row['balance']) - 1] };
      expect(await opened.value.change(change)).toEqual(applied);
      expect(await balance()).toBe(99);
      expect(await rowOutcome(rows.open(lease(6), 99))).toEqual({ status: 'missing' });
    });

    it('throws stale if a higher token raises the fence before the tenure reads the row', async () => {
      const raced = mysqlRows(
        {
          getConnection: () => pool.getConnection(),
          query: async (statement, values) => {
            if (statement.sql.startsWith('select')) await rowOutcome(rows.open(lease(7), 1));
            return pool.query(statement, values);
          },
        },
        TABLE,
      );
      expect(await rowOutcome(raced.open(lease(6), 1))).toEqual({ status: 'stale', fence: 7n });
    });

    it.each(['read committed', 'repeatable read', 'serializable'])(
      'throws stale for an update that waited behind a raise, in %s',
      async (level) => {
        const strict = db.server.pool({ connectionLimit: 1 });
        await strict.query(`set session transaction isolation level ${level}`);
        const raiser = await pool.getConnection();
        await raiser.query('start transaction');
        await raiser.query('update `Account ``x``` set fence_token = 6 where Id = 1');
        const late = rowOutcome(mysqlRows(strict, TABLE).change(lease(5), 1, { set: 'balance = 0' }));
        await until('the wait for the row', async () => (await db.waiting()) === 1);
        await raiser.query('commit');
        raiser.release();
        expect([await late, await balance()]).toEqual([{ status: 'stale', fence: 6n }, 100]);
      },
    );

    it('makes five attempts when a lock wait times out, then throws', async () => {
      const hasty = db.server.pool({ connectionLimit: 1 });
      await hasty.query('set innodb_lock_wait_timeout = 0');
      const other = await pool.getConnection();
      await other.query('start transaction');
      await other.query('update `Account ``x``` set balance = 1 where Id = 1');
      const outcome = await rowOutcome(mysqlRows(hasty, TABLE).change(lease(5), 1, { set: 'balance = 0' }));
      expect(outcome).toMatchObject({ status: 'retry', attempts: 5, cause: { errno: 1205 } });
      await other.query('rollback');
      other.release();
      expect(await rowOutcome(mysqlRows(hasty, TABLE).change(lease(5), 1, { set: 'balance = 0' }))).toEqual(applied);
    });

    it('rejects an invalid lease, and propagates database errors', async () => {
      await expect(add(0, 1)).rejects.toThrow(/token must be/);
      await expect(rowOutcome(rows.change(lease(5), 1, { set: 'balance = nothing' }))).rejects.toMatchObject({
        code: 'ER_BAD_FIELD_ERROR',
      });
      expect(await balance()).toBe(100);
    });
  });
});
