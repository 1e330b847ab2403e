/** Tests the upgrade from version 7 of the schema, and `migrate` beside a newer version. */
import { execFileSync } from 'node:child_process';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { postgres } from '../../../src/cli/admin/postgres/store.js';
import { addressOf, doctor, fence } from '../../cli/fence/support.js';
import { type Pool, POSTGRES, PostgresServer } from '../../support/third-party/postgres.js';
import { readCompressed } from '../../suites/compat/compressed.js';
import { findCommit } from '../../suites/compat/history.js';
import { LAST_RELEASE } from '../../suites/compat/releases.js';
import { until } from '../../support/until.js';
import { refused } from './database.js';
import { describeEach } from '../../support/matrix.js';

const { sql: MIGRATION, version: VERSION } = postgres.migration();
const VERSION_7 = readCompressed('test/suites/compat/fixtures/format-10/fences/postgres/dump.sql.gz');
const COMMIT_OF_VERSION_8 = '8307a4dc';
const INSERT = "insert into stock values ('new')";
const TRIGGERS = "select tgname from pg_trigger where tgrelid = 'stock'::regclass order by 1";

describeEach(POSTGRES)('$name', (kind) => {
  describe.skipIf(kind.bin === undefined)('migrate', () => {
    let server: PostgresServer;
    let databases = 0;
    const create = async (schema: string) => {
      const database = `versions_${++databases}`;
      await server.pool().query(`create database ${database}`);
      // A dump changes the settings of its session.
      await server.pool({ database }).query(schema);
      return { pool: server.pool({ database }), address: new URL(database, addressOf(server)).href };
    };
    const column = async (pool: Pool, text: string) =>
      (await pool.query<unknown[]>({ text, rowMode: 'array' })).rows.flat();
    const begin = async (pool: Pool, sql: string) => {
      const client = await pool.connect();
      onTestFinished(() => {
        client.release(true);
      });
      await client.query(`begin; ${sql}`);
      return client;
    };
    const expectProtected = async (pool: Pool) => {
      await refused(pool.query("insert into stock values ('probe')"), 'FT002');
      await pool.query("begin; select fencing.advance('probe', 5); insert into stock values ('probe'); rollback");
    };

    beforeAll(async () => {
      server = await PostgresServer.start(kind);
      await server.pool().query('create role old_copy');
    }, 120_000);
    afterAll(() => server[Symbol.asyncDispose]());

    it('records and upgrades the tables of version 7, and keeps their settings', async () => {
      const { pool } = await create(VERSION_7);
      await pool.query(`create table parts (like stock) partition by list (domain);
        create table parts_a partition of parts for values in ('a'); select fencing.protect('parts', null, 'domain', 'enforce')`);
      const settings =
        'select distinct (relation, mode, by, value, active, operations, columns)::text from fencing.protected order by 1';
      const before = await column(pool, settings);
      await pool.query(MIGRATION);
      expect(await column(pool, settings)).toEqual(before);
      expect(await column(pool, 'select table_name from fencing.protection order by 1')).toEqual([
        'ledger',
        'legacy',
        'parts',
        'stock',
        'wallet',
      ]);
      expect(await column(pool, TRIGGERS)).toEqual(['fencing_rows', 'fencing_truncate']);
      await expectProtected(pool);
      await refused(pool.query("insert into parts values ('a')"), 'FT002');
      await pool.query('alter table parts attach partition stock default');
    });

    it('replaces the triggers beside a reader, and drops the old ones in a later run', async () => {
      const { pool, address } = await create(VERSION_7);
      const reader = await begin(pool, 'select from stock, fencing.fence, fencing.settings, fencing.observation');
      await pool.query(MIGRATION);
      expect((await doctor(address)).notes).not.toContain('trigger-outdated public.stock');
      await expectProtected(pool);
      await reader.query('commit');
      await pool.query(MIGRATION);
      expect(await column(pool, TRIGGERS)).toEqual(['fencing_rows', 'fencing_truncate']);
    });

    it('leaves a table to its old triggers while it has a writer, and doctor says so', async () => {
      const { pool, address } = await create(VERSION_7);
      const writer = await begin(pool, `select fencing.advance('new', 5); ${INSERT}`);
      await pool.query(MIGRATION);
      await writer.query("delete from stock where domain = 'new'; commit");
      await expectProtected(pool);
      expect((await doctor(address)).notes).toContain('trigger-outdated public.stock');
      await pool.query(MIGRATION);
      expect((await doctor(address)).notes).not.toContain('trigger-outdated public.stock');
    });

    it('frees each table before it waits for the next, and names the one that stays busy', async () => {
      const { pool, address } = await create(VERSION_7);
      await pool.query(`create table parts (like stock); select fencing.protect('parts', null, 'domain', 'enforce')`);
      await begin(pool, "select fencing.advance('new', 5); insert into parts values ('new')");
      let isDone = false;
      const migration = fence(
        `migrate --protect-column stock=domain --protect-column parts=domain --at ${address}`,
      ).finally(() => (isDone = true));
      const lockedBesideWait = `select held.relation::regclass::text from pg_locks held join pg_locks wanted using (pid)
        where not wanted.granted and held.mode = 'ShareRowExclusiveLock' and held.relation <> wanted.relation`;
      await until('the migration', async () => {
        expect(await column(pool, lockedBesideWait)).toEqual([]);
        return isDone;
      });
      const { code, out } = await migration;
      expect([code, out.match(/^not updated.*/gm)]).toEqual([
        0,
        [expect.stringContaining('public.parts: open transactions use it')],
      ]);
      expect(await column(pool, TRIGGERS)).toEqual(['fencing_rows', 'fencing_truncate']);
    });

    it('prints the settings that it replaces', async () => {
      const { address } = await create(`${MIGRATION}; create table stock (domain text, qty int);
        select fencing.protect('stock', 'a', null, 'observe', '{qty}')`);
      const replaced = async () =>
        /^replaced +(.*)$/m.exec((await fence(`migrate --protect stock=a --at ${address}`)).out)?.[1];
      expect([await replaced(), await replaced()]).toEqual([
        'stock, by the domain a; only the columns qty; in observe mode',
        undefined,
      ]);
    });

    it('protects a new parent under the name of an old one, which can then become its partition', async () => {
      const parent = `create table stock (id int) partition by range (id); select fencing.protect('stock', 'a', null, 'enforce')`;
      const { pool } = await create(`${MIGRATION}; ${parent}; alter table stock rename to old; ${parent}`);
      await pool.query('alter table stock attach partition old default');
    });

    it('locks the fences only after it has waited for the last table', async () => {
      const { pool } = await create(VERSION_7);
      const migration = await begin(pool, MIGRATION);
      await pool.query("set local lock_timeout = 1; select fencing.advance('other', 5)");
      await migration.query("select fencing.protect_all('[]'); commit");
      const constraints =
        "select conname from pg_constraint where conrelid = 'fencing.fence'::regclass and contype in ('c', 't')";
      expect(await column(pool, constraints)).toEqual(['old_snapshot']);
    });

    it('enables no trigger that an operator has disabled', async () => {
      const { pool } = await create(VERSION_7);
      await pool.query(`alter table stock disable trigger user; ${MIGRATION}`);
      expect((await pool.query(INSERT)).rowCount).toBe(1);
    });

    it.for([
      { name: 'version 8', id: COMMIT_OF_VERSION_8 },
      { name: 'the last release', id: LAST_RELEASE.commit },
    ])('upgrades $name beside a producer, and lets an old copy migrate again at its start', async ({ id }, context) => {
      const commit = (await findCommit(id)) ?? context.skip('this checkout has no history');
      const files = ['fencing', 'outbox', 'protect', 'prune'].map((name) => `${commit}:src/guard/postgres/${name}.sql`);
      const oldFiles = execFileSync('git', ['show', ...files], { encoding: 'utf8' });
      const oldMigration = `${oldFiles}; select fencing.grant_access('old_copy')`;
      const { pool } = await create(oldMigration);
      const producer = await begin(pool, "select fencing.advance('a', 5), fencing.enqueue('mail', 'a', '1')");
      await pool.query(MIGRATION);
      await producer.query('commit; begin; set local role old_copy');
      const { rows } = await producer.query("select cause from fencing.outbox_stalls('mail')");
      expect(rows).toEqual([{ cause: 'no_sender' }]);

      const sources = "select prosrc from pg_proc where pronamespace = 'fencing'::regnamespace order by oid";
      const before = await column(pool, sources);
      await pool.query(oldMigration);
      expect(await column(pool, sources)).toEqual(before);
      expect(await column(pool, 'select version from fencing.settings')).toEqual([VERSION]);
    });

    it.each([true, false])(
      'replaces nothing of a newer schema, and passes if that is compatible: %s',
      async (compatible) => {
        const { pool, address } = await create(`${MIGRATION}; create table stock (domain text);
        update fencing.settings set version = version + 1;
        create or replace function fencing.compatible_from(version integer) returns integer
          return ${compatible ? VERSION : VERSION + 1}`);
        const rowVersions = "select xmin from pg_proc where pronamespace = 'fencing'::regnamespace order by oid";
        const before = await column(pool, rowVersions);
        const migrated = pool.query(`${MIGRATION}; select fencing.protect('stock', 'probe', null, 'enforce')`);
        if (compatible) await migrated.then(() => expectProtected(pool));
        else await expect(migrated).rejects.toThrow('newer version');
        expect(await column(pool, rowVersions)).toEqual(before);
        expect((await doctor(address))[compatible ? 'notes' : 'faults']).toContain('version-ahead fencing');
      },
    );
  });
});
