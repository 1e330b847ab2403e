/** Tests the PostgreSQL guard with the pools, roles, settings and SQL clients of a real application. */
import { readFileSync } from 'node:fs';
import pg from 'pg';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { outcomeOf } from '../../../src/guard/core/fenced.js';
import { outboxDispatcher } from '../../../src/guard/postgres/outbox.js';
import {
  type FencedLease,
  type GuardEvent,
  postgresFence,
  type PostgresPool,
  postgresRows,
} from '../../../src/guard/postgres/index.js';
import { POSTGRES } from '../../support/third-party/postgres.js';
import { until } from '../../support/until.js';
import { D } from '../lease.js';
import { rowOutcome } from '../outcomes.js';
import { FencedDatabase, refused } from './database.js';
import { describeEach } from '../../support/matrix.js';

const lease = (token: number, more: Partial<FencedLease> = {}): FencedLease => ({
  domain: D,
  token: BigInt(token),
  cluster: 'prod',
  incarnation: 'a',
  ...more,
});
const PAGE = readFileSync('docs/guards/postgres.md', 'utf8');
/** Longer than any step of these tests. */
const limitMs = 60_000;

/** Blocks the event loop, as a long computation does. */
function block(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

it('a guard rejects a single connection, or an object that is not a pool', () => {
  expect(() => postgresFence(new pg.Client() as unknown as PostgresPool)).toThrow(/takes a pg.Pool, not a pg.Client/);
  for (const wrong of [undefined, 'postgres://db/shop', {}] as unknown as PostgresPool[]) {
    expect(() => postgresFence(wrong)).toThrow(/takes a pg.Pool.*docs\/guards\/orms.md/);
    expect(() => postgresRows(wrong, { table: 't', key: 'id' })).toThrow(/^postgresRows takes a pg.Pool/);
    expect(() => outboxDispatcher(wrong, { queue: 'q', deliver: () => Promise.resolve() })).toThrow(/^outboxDisp/);
  }
});

describeEach(POSTGRES)('$name', (kind) => {
  describe.skipIf(kind.bin === undefined)('postgresFence', () => {
    let db: FencedDatabase;
    let major: number;

    beforeAll(async () => {
      db = await FencedDatabase.start(kind);
      major = Math.floor(Number(await db.one('show server_version_num')) / 10_000);
    }, 120_000);
    afterAll(() => db[Symbol.asyncDispose]());
    beforeEach(() => db.clear());

    const qty = () => db.one('select qty from stock where id = 1');

    it("emits no error on the pool when the server's timeout arrives after the guard's", async () => {
      const pool = db.server.pool();
      const errors: unknown[] = [];
      let removed = false;
      pool.on('error', (error) => errors.push(error)).on('remove', () => (removed = true));
      // Timers fire before sockets are read, so the guard times out while the server's error waits in the socket.
      const slow = outcomeOf(
        postgresFence(pool, { limitMs: 300 }).fenced(
          lease(5),
          () =>
            new Promise(() => {
              setImmediate(block, 1_000);
            }),
        ),
      );
      await expect(slow).rejects.toMatchObject({ code: 'WORK_TIMEOUT' });
      await until('the end of the connection', () => removed);
      expect(errors).toEqual([]);
    });

    it("throws the same error when the server's timeout arrives first", async () => {
      const slow = outcomeOf(
        postgresFence(db.pool, { limitMs: 300 }).fenced(lease(5), () => {
          // Which timer wins on a real statement is a race, so the work throws the server's error itself.
          block(400);
          throw Object.assign(new Error('canceling statement'), { code: '57014' });
        }),
      );
      await expect(slow).rejects.toMatchObject({ code: 'WORK_TIMEOUT', cause: { code: '57014' } });
    });

    it('throws the same error when work that blocked the event loop returns', async () => {
      const slow = outcomeOf(
        postgresFence(db.pool, { limitMs: 300 }).fenced(lease(5), async (tx) => {
          await tx.query('update stock set qty = 0');
          block(600);
        }),
      );
      await expect(slow).rejects.toMatchObject({ code: 'WORK_TIMEOUT' });
      expect(await qty()).toBe(10);
    });

    it.each(['read committed', 'serializable'] as const)(
      'throws the same error when the server ends the transaction before the work starts, at %s',
      async (isolation) => {
        const pool = db.server.pool().on('connect', (client) => {
          const query = client.query.bind(client);
          const ended = new Promise((resolve) => client.once('end', resolve));
          Object.assign(client, { query: (text: string) => query(text).finally(() => ended) });
        });
        const fence = postgresFence(pool, { limitMs: 600, isolation });
        await expect(fence.fenced(lease(5), () => undefined)).rejects.toMatchObject({ code: 'WORK_TIMEOUT' });
      },
    );

    it('ends a paused transaction at its own limit although the role has a higher one', async () => {
      const setting = major >= 17 ? 'transaction_timeout' : 'idle_in_transaction_session_timeout';
      const paused = await db.server.pool({ options: `-c ${setting}=1h` }).connect();
      paused.on('error', () => undefined);
      await paused.query(`begin; select fencing.enter(300, '${D}', 5, null, null)`);
      expect(
        (await outcomeOf(postgresFence(db.pool, { limitMs: 30_000 }).fenced(lease(6), () => undefined))).status,
      ).toBe('applied');
      paused.release(true);
    });

    it('limits a joined transaction to 3 s, whatever the TTL', async () => {
      const client = await db.pool.connect();
      await client.query('begin');
      const long = { ...lease(5), ttlMs: 600_000 };
      await postgresFence(db.pool).advance(client, long);
      const setting = major >= 17 ? 'transaction_timeout' : 'idle_in_transaction_session_timeout';
      const { rows } = await client.query('select setting::int from pg_settings where name = $1', [setting]);
      await client.query('rollback');
      client.release();
      expect(rows).toEqual([{ setting: 3_000 }]);
    });

    it('keeps the first limit of a transaction when a higher one follows', async () => {
      const paused = await db.pool.connect();
      paused.on('error', () => undefined);
      await paused.query(`begin; select fencing.enter(900, '${D}', 5, null, null), fencing.limit_transaction(3600000)`);
      expect(
        (await outcomeOf(postgresFence(db.pool, { limitMs: 30_000 }).fenced(lease(6), () => undefined))).status,
      ).toBe('applied');
      paused.release(true);
    });

    it('keeps a lower lock_timeout', async () => {
      const fence = postgresFence(db.server.pool({ options: '-c lock_timeout=200ms' }), { limitMs });
      const shown = await outcomeOf(
        fence.fenced([lease(5), lease(5, { domain: 'b' })], (tx) => tx.query('show lock_timeout')),
      );
      expect(shown).toMatchObject({ value: { rows: [{ lock_timeout: '200ms' }] } });
    });

    it.each([
      ['after an error that a savepoint recovered', 'select 1; commit'],
      ['before a statement that fails', 'select 1; commit; select 1 / 0'],
    ])('stops work that commits in a multi-statement query %s', async (_, committing) => {
      const careless = outcomeOf(
        postgresFence(db.pool, { limitMs }).fenced(lease(5), async (tx) => {
          for (const sql of ['savepoint a', 'select 1 / 0', 'rollback to a', committing, 'update stock set qty = 0'])
            await tx.query(sql).catch(() => undefined);
        }),
      );
      await expect(careless).rejects.toThrow(/in a multi-statement query/);
      expect(await qty()).toBe(10);
    });

    it('returns missing for a change that matches no row after an error that a savepoint recovered', async () => {
      const outcome = await outcomeOf(
        postgresFence(db.pool, { limitMs }).fenced(lease(5), async (tx) => {
          for (const sql of ['update stock set qty = 0', 'savepoint a', 'select 1 / 0', 'rollback to a'])
            await tx.query(sql).catch(() => undefined);
          await tx.change('delete from stock where id = 99').catch(() => undefined);
        }),
      );
      expect(outcome).toEqual({ status: 'missing' });
      expect(await qty()).toBe(10);
    });

    it('names the recipes when an ORM passes its query object to tx', async () => {
      const run = outcomeOf(
        postgresFence(db.pool).fenced(lease(5), (tx) => tx.query({ text: 'select 1' } as unknown as string)),
      );
      await expect(run).rejects.toThrow(/use postgresTransactions: see docs\/guards\/orms.md/);
    });

    it('shares a fence with SQL clients that spell the issuer as the bare cluster name', async () => {
      const fence = postgresFence(db.pool, { limitMs });
      await db.tryAdvance(5, 'prod', 'a');
      expect((await outcomeOf(fence.fenced(lease(5), () => undefined))).status).toBe('applied');
      expect((await outcomeOf(fence.fenced(lease(4), () => undefined))).status).toBe('stale');
      expect((await outcomeOf(fence.fenced(lease(6), () => undefined))).status).toBe('applied');
      expect(await db.tryAdvance(7, 'prod', 'a')).toMatchObject({ status: 'applied' });
      expect((await fence.fence(D))?.issuer).toBe('fencepost:prod');
      for (const other of ['staging', 'etcd:prod'])
        expect(await db.tryAdvance(8, other, 'a')).toMatchObject({ status: 'issuer' });
    });

    it('accepts both spellings and other issuers in a row, and reports outcomes to the observer', async () => {
      await db.pool.query(`alter table stock add fence_token bigint not null default 0, add fence_issuer text;
        update stock set fence_token = 5, fence_issuer = 'prod' where id = 1`);
      const seen: GuardEvent[] = [];
      const rows = postgresRows(db.pool, { table: 'stock', key: 'id', observer: (event) => seen.push(event) });
      await rowOutcome(rows.open(lease(4), 1));
      await rowOutcome(rows.open(lease(5), 1));
      await rowOutcome(rows.open(lease(6, { issuer: 'etcd:prod' }), 1));
      await rowOutcome(rows.open(lease(6, { issuer: 'etcd:prod' }), 2));
      expect(seen.map(({ outcome }) => outcome.status)).toEqual(['stale', 'applied', 'rejected', 'applied']);
      expect(await db.one('select fence_issuer from stock where id = 2')).toBe('etcd:prod');
    });

    it('moves a fence to another kind of issuer, and reports outcomes to the observer', async () => {
      const seen: string[] = [];
      const fence = postgresFence(db.pool, { limitMs, observer: ({ outcome }) => seen.push(outcome.status) });
      await fence.fenced(lease(5), () => undefined);
      await expect(fence.fenced(lease(6, { issuer: 'etcd:prod' }), () => undefined)).rejects.toThrow('belongs to');
      await fence.allowIssuer(D, 'etcd:prod', 'moved');
      await fence.fenced(lease(6, { issuer: 'etcd:prod' }), () => undefined);
      expect(seen).toEqual(['applied', 'rejected', 'applied']);
    });

    it("lets a table's owner protect it with the documented grants", async () => {
      const grants = /^```sql\n(grant usage on schema fencing to shop_owner.*?)^```$/ms.exec(PAGE)?.[1];
      await db.pool.query(`create role shop_owner login; alter table stock owner to shop_owner; ${grants}`);
      const owner = db.server.pool({ user: 'shop_owner' });
      await owner.query("select fencing.protect('stock', domain => 'orders/eu', mode => 'enforce')");
      await refused(owner.query('update stock set qty = 0'), 'FT002');
      await owner.query("select fencing.unprotect('stock'); update stock set qty = 0");
    });

    it('protects by a generated column only if the column is stored', async () => {
      const protect = (column: string) =>
        db.pool.query("select fencing.protect('stock', domain_column => $1, mode => 'enforce')", [column]);
      await db.pool.query('alter table stock add kept text generated always as (domain) stored');
      await protect('kept');
      if (major >= 18) {
        await db.pool.query('alter table stock add computed text generated always as (domain) virtual');
        await expect(protect('computed')).rejects.toThrow(/column computed of .* is virtual/);
      }
      expect(await db.write('update stock set qty = 0 where id = 1', 5)).toBe(1);
    });
  });
});
