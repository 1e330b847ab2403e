/** Tests that `fencepost fence doctor` on PostgreSQL reports each problem only while it exists. */
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { postgres } from '../../../src/cli/admin/postgres/store.js';
import { FencedDatabase } from '../../guard/postgres/database.js';
import { newPool, OLDEST_POSTGRES, POSTGRES, PostgresServer } from '../../support/third-party/postgres.js';
import { until } from '../../support/until.js';
import { addressOf, doctor, fence, FOLDER } from './support.js';
import { describeEach } from '../../support/matrix.js';

const { version: VERSION } = postgres.migration();
const PROTECT = "select fencing.protect('stock', domain => 'orders/eu', mode => 'enforce')";
const OBSERVE = "select fencing.protect('stock', domain => 'orders/eu', mode => 'observe')";
const BY_COLUMN = "select fencing.protect('stock', domain_column => 'domain', mode => 'enforce', columns => '{qty}')";
const UNPROTECT = "select fencing.unprotect('stock')";
const SWAP = 'alter table stock rename to parts; create table stock (like parts including all)';
const ADD_PARENT =
  'create table parts (like stock) partition by list (id); alter table parts attach partition stock default';
const TIMEOUT = "alter role app set idle_in_transaction_session_timeout = '10s'";
const SLOT = "select pg_create_physical_replication_slot('standby')";
const NO_SLOT = "select pg_drop_replication_slot('standby')";
const RELOAD = 'select pg_reload_conf()';
/** Keeps a session's commits from waiting for a synchronous standby that does not exist. */
const NOT_WAITING = 'set synchronous_commit = local';

/** The statements that cause a problem, those that fix it, and the findings in between as `code subject`. */
const FAULTS: readonly (readonly [make: string[], repair: string[], found: string[]])[] = [
  [
    ['alter table stock disable trigger fencing_writes'],
    ['alter table stock enable always trigger fencing_writes'],
    ['trigger-disabled public.stock'],
  ],
  [['alter table stock enable replica trigger fencing_truncate'], [PROTECT], ['trigger-disabled public.stock']],
  [['alter table stock enable trigger fencing_writes'], [PROTECT], ['trigger-not-always public.stock']],
  [['drop trigger fencing_writes on stock'], [PROTECT], ['trigger-missing public.stock']],
  [[BY_COLUMN, 'drop trigger fencing_rows on stock'], [BY_COLUMN], ['trigger-missing public.stock']],
  [[BY_COLUMN, 'alter table stock rename domain to region'], [PROTECT], ['column-missing public.stock']],
  [[BY_COLUMN, 'alter table stock drop qty'], [PROTECT], ['column-missing public.stock']],
  [['drop trigger fencing_truncate on stock'], [PROTECT], ['truncate-unprotected public.stock']],
  [
    [
      'create table parts (domain text, id int) partition by list (id)',
      "select fencing.protect('parts', domain_column => 'domain', mode => 'enforce')",
      'create table parts_2 partition of parts for values in (2)',
    ],
    ["select fencing.protect('parts', domain_column => 'domain', mode => 'enforce')"],
    ['truncate-unprotected public.parts_2'],
  ],
  [
    ['create table heir () inherits (stock)'],
    [PROTECT],
    ['trigger-missing public.heir', 'truncate-unprotected public.heir'],
  ],
  [
    [OBSERVE, 'update stock set qty = 1', 'update stock set qty = 2'],
    ['truncate fencing.observation'],
    ['observed public.stock'],
  ],
  [
    [OBSERVE, 'update stock set qty = 1', "select fencing.unprotect('stock')"],
    ['truncate fencing.observation'],
    ['observed public.stock'],
  ],
  [[SWAP], [PROTECT], ['trigger-missing public.stock']],
  [[SWAP, 'drop table parts', postgres.migration().sql], [UNPROTECT], ['trigger-missing public.stock']],
  [[ADD_PARENT, PROTECT], [PROTECT.replace('stock', 'parts')], ['parent-unprotected public.parts']],
  [[ADD_PARENT], [UNPROTECT, PROTECT], ['parent-unprotected public.parts']],
  [
    // Before version 4 of the schema, the grant was enough.
    ['alter function fencing.reset security definer', 'grant execute on function fencing.reset to app'],
    [postgres.migration().sql],
    ['role-resets app'],
  ],
  [
    ['grant update (token) on fencing.fence to app'],
    ['revoke update on fencing.fence from app'],
    ['role-writes-fences app'],
  ],
  [['create role boss login superuser'], ['drop role boss'], ['role-superuser boss']],
  [['create role bosses superuser', 'grant bosses to app'], ['drop role bosses'], ['role-superuser app']],
  [['alter table stock owner to app'], ['alter table stock owner to postgres'], ['role-owner app']],
  [
    ['create role keepers', 'grant keepers to app', 'alter table stock owner to keepers'],
    ['alter table stock owner to postgres', 'drop role keepers'],
    ['role-owner app'],
  ],
  [['grant delete on fencing.fence to app'], ['revoke delete on fencing.fence from app'], ['role-writes-fences app']],
  [['grant pg_write_all_data to app'], ['revoke pg_write_all_data from app'], ['role-writes-fences app']],
  [
    ['grant set on parameter session_replication_role to app', 'alter table stock enable trigger fencing_writes'],
    ['revoke set on parameter session_replication_role from app', PROTECT],
    ['role-replica app', 'trigger-not-always public.stock'],
  ],
  [['alter system set fsync = off', RELOAD], ['alter system reset fsync', RELOAD], ['not-durable fsync']],
  [
    ['alter system set full_page_writes = off', RELOAD],
    ['alter system reset full_page_writes', RELOAD],
    ['not-durable full_page_writes'],
  ],
  [[SLOT], [NO_SLOT], ['asynchronous-replication synchronous_standby_names']],
  [
    [SLOT],
    ["alter system set synchronous_standby_names = '*'", RELOAD],
    ['asynchronous-replication synchronous_standby_names'],
  ],
  [
    ['alter role app set synchronous_commit = off'],
    ['alter role app reset synchronous_commit'],
    ['asynchronous-commit role app'],
  ],
  [
    ['alter database postgres set synchronous_commit = false'],
    ['alter database postgres reset synchronous_commit'],
    ['asynchronous-commit database postgres'],
  ],
  [
    ['alter system set synchronous_commit = off', RELOAD],
    ['alter system reset synchronous_commit', RELOAD],
    ['asynchronous-commit server'],
  ],
  [
    ["alter system set synchronous_standby_names = '*'", RELOAD, SLOT, 'alter role app set synchronous_commit = local'],
    ['alter role app reset synchronous_commit'],
    ['asynchronous-commit role app'],
  ],
  [
    ['update fencing.settings set version = 0'],
    [`update fencing.settings set version = ${VERSION}`],
    ['version-behind fencing'],
  ],
  [
    ['update fencing.settings set version = 99'],
    [`update fencing.settings set version = ${VERSION}`],
    ['version-ahead fencing'],
  ],
  [
    ["insert into fencing.fence (domain, token) values ('orders/eu', 4611686018427387904)"],
    ["select fencing.reset('orders/eu', 5, 'mended')"],
    ['fence-beyond-floor orders/eu'],
  ],
];

describeEach(POSTGRES)('fence doctor on $name', (kind) => {
  describe.skipIf(kind.bin === undefined)('findings', () => {
    let db: FencedDatabase;
    let at: string;
    const all = async (statements: readonly string[]): Promise<void> => {
      for (const sql of statements) {
        const before = sql === RELOAD ? await loadedAt() : undefined;
        await db.pool.query(sql);
        // A new connection sees the change only after the server has reloaded its configuration.
        while (before !== undefined && (await loadedAt()) === before) await sleep(10);
      }
    };
    /** When the server last loaded its configuration, as a new connection sees it. */
    const loadedAt = async (): Promise<string | undefined> => {
      const pool = newPool(db.server.connection);
      const { rows } = await pool.query<{ at: string }>('select pg_conf_load_time()::text as at');
      await pool.end();
      return rows[0]?.at;
    };

    beforeAll(async () => {
      db = await FencedDatabase.start(kind, ['wal_level=logical']);
      at = addressOf(db.server);
      await all(['create role app login', 'grant usage on schema fencing to app']);
      await db.pool.query('grant execute on function fencing.advance, fencing.enter to app');
    }, 120_000);
    afterAll(() => db[Symbol.asyncDispose]());

    beforeEach(async () => {
      await db.pool.query(NOT_WAITING);
      await all(['alter system reset all', RELOAD, TIMEOUT]);
      await db.pool.query('select pg_drop_replication_slot(slot_name) from pg_replication_slots');
      await db.clear();
      await db.pool.query(PROTECT);
    });

    it('a correct server has no problems: the exit code is 0, and unavoidable risks are notes', async () => {
      const { code, faults, notes } = await doctor(at);
      expect({ code, faults, notes }).toEqual({ code: 0, faults: [], notes: ['role-superuser postgres'] });
    });

    it.each([
      ['trigger-missing', 'create table "Odd\'s" (id int, domain text, qty int)'],
      ['table-missing', ''],
    ])('prints the statement that ends the finding %s', async (code, replacement) => {
      onTestFinished(() => all([`drop table if exists "Odd's"`]));
      await all([
        `create table "Odd's" (like stock)`,
        `select fencing.protect('"Odd''s"', null, 'domain', 'enforce', '{qty}', '{update}')`,
        `drop table "Odd's"; ${replacement}`,
      ]);
      const find = async () => {
        const store = await postgres.open(at, { folder: FOLDER, timeoutMs: 60_000 });
        const { findings } = await store.diagnose().finally(() => store.close());
        return findings.find((each) => each.code === code);
      };
      const finding = await find();
      expect(finding?.subject).toBe(`public."Odd's"`);
      await all([finding?.message.split('run: ')[1] ?? '']);
      expect(await find()).toBeUndefined();
    });

    it.each([
      [UNPROTECT, PROTECT, 'no-protected-tables database'],
      ['alter table stock rename to parts', postgres.migration().sql, 'table-unrecorded public.parts'],
      [
        'create publication moved for table stock',
        'alter publication moved add table fencing.fence',
        'publication-without-fences moved',
      ],
    ])('notes the result of %s', async (make, repair, note) => {
      onTestFinished(() => all(['drop publication if exists moved']));
      await all([make]);
      expect((await doctor(at)).notes).toContain(note);
      await all([repair]);
      expect((await doctor(at)).notes).not.toContain(note);
    });

    // PostgreSQL 15 added grants on parameters.
    const hasParameterGrants = kind !== OLDEST_POSTGRES;
    const possibleFaults = FAULTS.filter(([make]) => hasParameterGrants || !make.join().includes('on parameter'));

    it.each(possibleFaults.map(([make, repair, found]) => ({ make, repair, found })))(
      'finds $found, case %$',
      async ({ make, repair, found }) => {
        await all(make);
        const with_ = await doctor(at);
        expect(with_).toMatchObject({ code: 1, faults: found });
        await all(repair);
        // The fix clears every finding, so the findings had no other cause.
        expect(await doctor(at)).toMatchObject({ code: 0, faults: [] });
      },
    );

    it.each([
      ['alter role app reset idle_in_transaction_session_timeout', TIMEOUT],
      [
        "alter role app in database postgres set idle_in_transaction_session_timeout = '0s'",
        'alter role app in database postgres reset idle_in_transaction_session_timeout',
      ],
      [
        'alter role app reset idle_in_transaction_session_timeout',
        "alter system set idle_in_transaction_session_timeout = '1min'",
      ],
    ])('notes a missing timeout after %s, until %s', async (make, repair) => {
      await all([make]);
      expect((await doctor(at)).notes).toContain('no-timeout app');
      await all([repair, RELOAD]);
      expect((await doctor(at)).notes).not.toContain('no-timeout app');
    });

    it('accepts the documented setup, but not an application with the rights of the owner', async () => {
      await all(['create role owner login', 'create role worker login', 'create database shop owner owner']);
      const as = (role: string) => `postgres://${role}@127.0.0.1:${db.server.connection.port}/shop`;
      await fence(`migrate --at ${as('owner')}`);
      await db.server.pool({ user: 'owner', database: 'shop' }).query(`create table stock (); ${PROTECT}`);
      expect(await doctor(as('owner'))).toMatchObject({ code: 1, faults: ['role-owner owner'] });
      await fence(`migrate --grant worker --at ${as('owner')}`);
      for (const role of ['owner', 'worker']) {
        const { code, notes } = await doctor(as(role));
        expect(code).toBe(0);
        expect(notes).toContain('role-owner owner');
      }
      await all(['grant owner to worker']);
      expect(await doctor(as('owner'))).toMatchObject({ code: 1, faults: ['role-owner worker'] });
    });

    it('does not take a logical replica without a slot for a standby', async () => {
      const replica = await db.server.pool({ connectionString: `${at}?replication=database` }).connect();
      const { faults } = await doctor(at);
      replica.release(true);
      expect(faults).toEqual([]);
    });

    it('reports a foreign table that inherits from a protected one', async () => {
      await db.pool.query(`create foreign data wrapper unused; create server unused foreign data wrapper unused;
        create foreign table far () inherits (stock) server unused`);
      expect((await doctor(at)).faults).toContain('trigger-missing public.far');
      if (await db.one("select current_setting('server_version_num')::int < 160000")) {
        await expect(all([PROTECT])).rejects.toThrow('TRUNCATE of the foreign table public.far');
        await db.pool.query('alter foreign table far no inherit stock');
      }
      await all([PROTECT]);
      expect((await doctor(at)).faults).toEqual([]);
    });

    it('notes a table that only observes', async () => {
      await db.pool.query(OBSERVE);
      expect((await doctor(addressOf(db.server))).notes).toContain('observing public.stock');
    });

    it('gives a subscriber advice that lets replication pass and still rejects local writes', async () => {
      await all(['create publication p for table stock']);
      await using subscriber = await PostgresServer.start(kind, ['wal_retrieve_retry_interval=100ms']);
      const [copy, there] = [subscriber.pool(), addressOf(subscriber)];
      await copy.query(`${postgres.migration().sql}
        create table stock (id int, domain text, qty int) partition by list (id);
        create table rest partition of stock default; ${PROTECT}`);
      await copy.query(`create subscription s connection '${at}' publication p`);
      const holds = (count: number) =>
        until(`${count} rows`, async () => (await copy.query('select from stock')).rowCount === count);
      try {
        expect(await doctor(there)).toMatchObject({ code: 1, faults: ['subscription s'] });
        await copy.query(PROTECT);
        expect(await doctor(there)).toMatchObject({ code: 0, notes: ['role-superuser postgres', 'subscription s'] });
        await holds(2);
        await db.write('truncate stock; insert into stock values (3)', 5);
        await holds(1);
        await expect(copy.query('delete from rest')).rejects.toMatchObject({ code: 'FT002' });
      } finally {
        await copy.query('drop subscription s');
      }
    });

    it('reports an asynchronous standby, but not a synchronous one', async () => {
      await using standby = await db.server.standby();
      const streams = "select count(*)::int from pg_stat_replication where state = 'streaming'";
      while ((await db.one(streams)) !== 1) await sleep(10);
      expect(await doctor(at)).toMatchObject({
        code: 1,
        faults: ['asynchronous-replication synchronous_standby_names'],
      });
      expect((await doctor(addressOf(standby))).faults).toContain('standby server');
      await all(["alter system set synchronous_standby_names = 'standby'", RELOAD]);
      while ((await db.one('select sync_state from pg_stat_replication')) !== 'sync') await sleep(10);
      expect(await doctor(at)).toMatchObject({ code: 0, faults: [] });
      // Commits would otherwise block once the standby has stopped.
      await all(['alter system reset synchronous_standby_names', RELOAD]);
    });

    it('reports only the missing schema for a database without it', async () => {
      await db.pool.query('create database bare');
      expect(await doctor(at.replace(/postgres$/, 'bare'))).toMatchObject({
        code: 1,
        faults: ['not-migrated fencing'],
        report: { fences: null, floors: [] },
      });
    });

    if (hasParameterGrants)
      it('a role that may set session_replication_role is only a note while all triggers always fire', async () => {
        await db.pool.query('grant set on parameter session_replication_role to app');
        const { code, notes } = await doctor(at);
        await db.pool.query('revoke set on parameter session_replication_role from app');
        expect({ code, notes }).toEqual({ code: 0, notes: ['role-replica app', 'role-superuser postgres'] });
      });

    it('reports the writes that observe mode counted, with role, code and domain', async () => {
      await all([OBSERVE, 'update stock set qty = 1', 'update stock set qty = 2']);
      const { report } = await doctor(at);
      const seen = report.findings.find(({ code }) => code === 'observed');
      expect(seen?.message).toMatch(/rejected 2 × UPDATE by postgres with FT002, domain orders\/eu, last at 20/);
    });

    it('accepts transaction_timeout in place of the idle timeout on PostgreSQL 17 and later', async () => {
      await db.pool.query('alter role app reset idle_in_transaction_session_timeout');
      const can = await db.one("select current_setting('server_version_num')::int >= 170000");
      if (can !== true) return;
      expect((await doctor(at)).notes).toContain('no-timeout app');
      await db.pool.query("alter role app set transaction_timeout = '30s'");
      const limited = await doctor(at);
      await db.pool.query('alter role app reset transaction_timeout');
      expect(limited.notes).not.toContain('no-timeout app');
    });
  });
});
