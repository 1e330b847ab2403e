import { readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, expectTypeOf, it } from 'vitest';
import {
  type Fenced,
  type FencedLease,
  type GuardEvent,
  sqliteFence,
  type SqliteFence,
} from '../../../src/guard/sqlite/index.js';
import { SQLITE, type SqliteConnection } from '../../support/third-party/sqlite.js';
import { viaJson } from '../json.js';
import { lease } from '../lease.js';
import { checkFenced } from '../fenced-store.js';
import { outcomeOfSync } from '../outcomes.js';

describe.each(SQLITE)('$name', ({ open }) => {
  describe.skipIf(open === undefined)('sqliteFence', () => {
    let directory: string;
    let file: string;
    let db: SqliteConnection;
    let fence: SqliteFence<SqliteConnection>;
    const others: SqliteConnection[] = [];

    const connect = (): SqliteConnection => {
      if (open === undefined) throw new Error('no driver');
      const connection = open(file);
      connection.exec('pragma synchronous = full');
      others.push(connection);
      return connection;
    };

    beforeEach(async () => {
      directory = await mkdtemp(join(tmpdir(), 'fencepost-sqlite-'));
      file = join(directory, 'orders.db');
      db = connect();
      db.exec('pragma journal_mode = wal');
      db.exec('create table stock (sku text primary key, qty text)');
      fence = sqliteFence(db);
    });
    afterEach(async () => {
      for (const connection of others.splice(0)) connection.close();
      await rm(directory, { recursive: true, force: true });
    });

    const put = (of: FencedLease | readonly FencedLease[], qty: string) =>
      outcomeOfSync(() =>
        fence.fenced(of, (tx) => {
          tx.prepare('insert into stock values (?, ?) on conflict do update set qty = excluded.qty').run('pen', qty);
          return qty;
        }),
      );
    const stock = () => (db.prepare('select qty from stock').get() as { qty: string } | undefined)?.qty;

    it('fenced keeps its promises', () =>
      checkFenced<SqliteConnection>({
        guard: fence,
        lower: (to) => {
          sqliteFence(db).reset(to);
        },
        write: (tx, qty) => tx.prepare("replace into stock values ('pen', ?)").run(qty),
        read: stock,
      }));

    it('stops the statements that follow the end of the transaction, even those prepared earlier', () => {
      put(lease(5), '1');
      const late = db.prepare("update stock set qty = 'late'");
      const swallow = (): void => {
        expect(() => db.exec("insert or rollback into stock values ('pen', '2')")).toThrow('UNIQUE');
      };
      for (const end of [swallow, () => db.exec('commit'), () => db.exec('commit; begin')])
        expect(() =>
          fence.fenced(lease(5), () => {
            end();
            return late.run();
          }),
        ).toThrow('ended during its work');
      expect(stock()).toBe('1');
    });

    it('a reader of fenced takes no write lock', () => {
      const [reader, other] = [lease(5, { shared: true }), sqliteFence(connect())];
      expect(fence.fenced(reader, () => other.fenced(reader, () => 'both'))).toBe('both');
    });

    it('accepts an equal or higher token, and commits fence and data in one transaction', () => {
      expect(put(lease(5), '1')).toEqual({ status: 'applied', value: '1', earlierIncarnation: undefined });
      expect(put(lease(5), '2').status).toBe('applied');
      expect(put(lease(6), '3').status).toBe('applied');
      expect(put(lease(5), 'late')).toEqual({ status: 'stale', fence: 6n });
      expect(stock()).toBe('3');
      expect(fence.fence('orders/eu')).toEqual({ token: 6n, issuer: 'fencepost:prod', incarnation: 'a'.repeat(32) });
      expect(() =>
        fence.fenced(lease(7), (tx) => {
          tx.exec("update stock set qty = 'torn'");
          throw new Error('no paper');
        }),
      ).toThrow('no paper');
      expect(stock()).toBe('3');
      expect(put(lease(6), '4').status).toBe('applied');
    });

    it('has fences and outcomes that survive JSON.stringify', () => {
      fence.fenced(lease(6), () => null);
      expect(viaJson(fence.fence('orders/eu'))).toMatchObject({ token: '6' });
      expect(viaJson(put(lease(5), 'late'))).toEqual({ status: 'stale', fence: '6' });
    });

    it('shares one fence among connections, and returns retry when another holds the write lock', () => {
      const other = connect();
      other.exec('pragma busy_timeout = 0');
      db.exec('pragma busy_timeout = 0');
      expect(outcomeOfSync(() => sqliteFence(other).fenced(lease(6), () => null)).status).toBe('applied');
      expect(put(lease(5), 'late').status).toBe('stale');
      other.exec('begin immediate');
      const busy = put(lease(7), '1');
      expect(busy).toMatchObject({ status: 'retry', attempts: 1 });
      other.exec('rollback');
      expect(put(lease(7), '1').status).toBe('applied');
    });

    it('rolls back and returns retry when a reader blocks the commit', () => {
      db.exec('pragma journal_mode = delete');
      db.exec('pragma busy_timeout = 0');
      put(lease(5), '1');
      const reader = connect();
      reader.exec('begin');
      reader.prepare('select * from stock').get();
      expect(put(lease(6), '2')).toMatchObject({ status: 'retry' });
      reader.exec('commit');
      expect(stock()).toBe('1');
      expect(fence.fence('orders/eu')?.token).toBe(5n);
      expect(put(lease(6), '2').status).toBe('applied');
    });

    it('throws inside a transaction of the caller, and leaves that transaction intact', () => {
      db.exec('begin');
      db.exec("insert into stock values ('mine', '1')");
      expect(() => put(lease(5), '1')).toThrow('within a transaction');
      db.exec('commit');
      expect(stock()).toBe('1');
      expect(put(lease(5), '2').status).toBe('applied');
    });

    it('throws when the work has caught a failure that ended the transaction, and raises nothing', () => {
      put(lease(5), '1');
      const work = (): unknown =>
        outcomeOfSync(() =>
          fence.fenced(lease(6), (tx) => {
            try {
              tx.exec("insert or rollback into stock values ('pen', '2')");
            } catch {
              // The work swallows the error, which real work should not do.
            }
            return null;
          }),
        );
      expect(work).toThrow('no transaction is active');
      expect(fence.fence('orders/eu')?.token).toBe(5n);
    });

    it('rejects an attached file that would commit separately', () => {
      db.exec(`attach (select file || '-other' from pragma_database_list where name = 'main') as other;
        pragma other.journal_mode = wal; create table other.t (n)`);
      const write = () => fence.fenced(lease(5), () => db.exec('insert into other.t values (1)'));
      expect(write).toThrow(/attached file.* is wal/);
      db.exec('pragma main.journal_mode = delete; pragma other.journal_mode = delete');
      write();
      expect(db.prepare('select count(*) as n from other.t').get()).toEqual({ n: 1 });
    });

    it('rejects asynchronous work, and keeps it from writing later', async () => {
      let rest = Promise.resolve();
      const later = async () => {
        await Promise.resolve();
        db.exec("insert into stock values ('pen', 'late')");
      };
      expect(() => fence.fenced(lease(5), later)).toThrow('must be synchronous');
      expect(() => fence.fenced(lease(5), () => (rest = later()))).toThrow('must be synchronous');
      await expect(rest).rejects.toThrow('readonly');
      expect(stock()).toBeUndefined();
      expect(() =>
        fence.fenced(lease(5), function* () {
          yield 1;
        }),
      ).toThrow('returns a generator');
      expect(fence.fence('orders/eu')).toBeUndefined();
    });

    it('rejects another cluster until an operator allows it, and lowers the fence on a reset', () => {
      put(lease(5), '1');
      expect(put(lease(9, { cluster: 'staging' }), '2')).toMatchObject({ status: 'rejected', reason: 'issuer' });
      expect(fence.allowIssuer('nobody', 'staging')).toBe(false);
      expect(fence.allowIssuer('orders/eu', 'staging')).toBe(true);
      expect(put(lease(9, { cluster: 'staging' }), '3').status).toBe('applied');
      fence.reset(lease(7));
      expect(put(lease(6), 'late')).toEqual({ status: 'stale', fence: 7n });
      expect(() => {
        fence.reset(lease(0));
      }).toThrow('token');
      expect(() => put(lease(0), '1')).toThrow('token');
      expect(stock()).toBe('3');
    });

    it('accepts a stored bare cluster name, and a lease of another issuer once it is allowed', () => {
      put(lease(5), '1');
      db.exec("update fencepost_fence set issuer = 'prod'");
      expect([put(lease(5), '2').status, put(lease(4), 'late').status]).toEqual(['applied', 'stale']);
      const foreign = lease(6, { issuer: 'etcd:prod' });
      expect(put(foreign, '3')).toMatchObject({ status: 'rejected', reason: 'issuer' });
      fence.allowIssuer('orders/eu', 'etcd:prod');
      expect(put(foreign, '3').status).toBe('applied');
      expect(fence.fence('orders/eu')).toMatchObject({ token: 6n, issuer: 'etcd:prod' });
      expect(put(lease(7), '4')).toMatchObject({ status: 'rejected', reason: 'issuer' });
    });

    it('reports each outcome to the observer', () => {
      const events: GuardEvent[] = [];
      fence = sqliteFence(db, { observer: (event) => events.push(event) });
      fence.fenced(lease(6), () => null);
      put(lease(5), 'late');
      db.exec('pragma busy_timeout = 0');
      connect().exec('begin immediate');
      put(lease(6), 'blocked');
      expect(events).toMatchObject([
        { leases: [lease(6)], outcome: { status: 'applied' } },
        { leases: [lease(5)], outcome: { status: 'stale', fence: 6n } },
        { leases: [lease(6)], outcome: { status: 'retry' } },
      ]);
    });

    it.each([
      ['synchronous = normal', 'PRAGMA synchronous = FULL'],
      ['synchronous = off', 'PRAGMA synchronous = FULL'],
      ['journal_mode = memory', 'journal_mode is memory'],
    ])('rejects a connection with %s', (setting, says) => {
      db.exec('pragma journal_mode = delete');
      db.exec(`pragma ${setting}`);
      expect(() => sqliteFence(db)).toThrow(says);
    });

    it.each(['synchronous = normal', 'journal_mode = memory'])('rejects a call after a change to %s', (setting) => {
      db.exec('pragma journal_mode = delete');
      const guard = sqliteFence(db);
      db.exec(`pragma ${setting}`);
      expect(() => guard.fenced(lease(5), () => null)).toThrow(expect.objectContaining({ code: 'UNSAFE_SETUP' }));
      expect(guard.fence('orders/eu')).toBeUndefined();
    });

    it('rejects a connection without a journal', () => {
      // The drivers do not allow this setting, so the test fakes it.
      const off = { get: () => ({ journal_mode: 'off' }), run: () => ({ changes: 0 }) };
      const prepare = (sql: string) => (sql === 'pragma journal_mode' ? off : db.prepare(sql));
      expect(() => sqliteFence({ exec: (sql: string) => db.exec(sql), prepare })).toThrow('journal_mode is off');
    });

    it('keeps syncing commits when another connection later switches the file to WAL', () => {
      db.exec('pragma journal_mode = delete');
      // A connection without settings defaults to FULL, which some drivers lower in WAL mode.
      const bare = open?.(file);
      if (bare === undefined) throw new Error('no driver');
      others.push(bare);
      const guard = sqliteFence(bare);
      db.exec('pragma journal_mode = wal');
      expect(outcomeOfSync(() => guard.fenced(lease(5), () => null)).status).toBe('applied');
      expect(bare.prepare('pragma synchronous').get()).toEqual({ synchronous: 3 });
    });

    it.each([
      ['an empty token', "''", 'token is not an integer from 1 to 2^63 - 1'],
      ['a token of 0', '0', 'token is not an integer'],
      ['a token that was a double', '1.7e15', 'token is not an integer'],
      ['a token that is missing', 'null', 'token is not an integer'],
      ['no issuer', "5, ''", 'issuer is not a non-empty string'],
      ['no incarnation', "5, 'fencepost:prod', null", 'incarnation is not a string'],
    ])('rejects a row that is not a valid fence, and leaves it unchanged: %s', (_, values, message) => {
      // This table has no column types, as if it had been created manually.
      db.exec('drop table fencepost_fence');
      db.exec('create table fencepost_fence (domain text primary key, token, issuer, incarnation)');
      const columns = ['domain', 'token', 'issuer', 'incarnation'].slice(0, values.split(',').length + 1).join();
      db.exec(`insert into fencepost_fence (${columns}) values ('orders/eu', ${values})`);
      const row = () => db.prepare('select * from fencepost_fence').get();
      const before = row();
      const guard = sqliteFence(db);
      expect(() => guard.fenced(lease(5), () => null)).toThrow(message);
      expect(() => guard.fence('orders/eu')).toThrow('the row orders/eu of fencepost_fence is not a valid fence');
      expect(row()).toEqual(before);
    });

    it('does not require durability settings of an in-memory database', () => {
      const memory = open?.(':memory:');
      if (memory === undefined) throw new Error('no driver');
      others.push(memory);
      expect(outcomeOfSync(() => sqliteFence(memory).fenced(lease(5), () => null)).status).toBe('applied');
    });

    it('decides like the statement that is documented for other languages', () => {
      const sql = /```sql\n(.*?)```/s.exec(readFileSync('docs/guards/other-stores.md', 'utf8'))?.[1] ?? '';
      const statement = (of: FencedLease) => {
        const values = { domain: of.domain, token: of.token.toString(), incarnation: of.incarnation };
        const text = Object.entries({ ...values, issuer: `fencepost:${of.cluster}` }).reduce(
          (left, [name, value]) => left.replace(`:${name}`, name === 'token' ? value : `'${value}'`),
          sql,
        );
        return db.prepare(text).get() === undefined ? 'refused' : 'applied';
      };
      const far = 631_152_000_000_000;
      const leases = [
        lease(5),
        lease(5),
        lease(5, { incarnation: 'b' }),
        lease(4),
        lease(6, { incarnation: 'b' }),
        lease(6),
        lease(7, { cluster: 'staging' }),
        lease(7 + far),
        lease(6 + far),
      ];
      for (const each of leases) {
        const there = { ...each, domain: 'there' };
        const here = { ...each, domain: 'here' };
        expect([each, statement(there)]).toEqual([each, put(here, '1').status === 'applied' ? 'applied' : 'refused']);
        expect(fence.fence('there')).toEqual(fence.fence('here'));
      }
      expect(fence.fence('there')?.token).toBe(BigInt(6 + far));
      db.exec("update fencepost_fence set issuer = 'prod'");
      const next = lease(7 + far, { domain: 'there' });
      expect([statement({ ...next, cluster: 'staging' }), statement(next)]).toEqual(['refused', 'applied']);
    });

    it('brands the connection type within a run, so that a function can require it', () => {
      const guarded = (tx: Fenced<SqliteConnection>): unknown => tx.prepare('select 1 as one').get();
      expect(outcomeOfSync(() => fence.fenced(lease(5), guarded))).toMatchObject({
        status: 'applied',
        value: { one: 1 },
      });
      expectTypeOf<SqliteConnection>().not.toExtend<Fenced<SqliteConnection>>();
      expectTypeOf<Fenced<SqliteConnection>>().toExtend<SqliteConnection>();
    });
  });
});
