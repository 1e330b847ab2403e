/** Tests that `migrate` runs DDL only to change something, and that it needs no more privileges than that takes. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { addressOf, doctor, fence } from '../../cli/fence/support.js';
import { readCompressed } from '../../suites/compat/compressed.js';
import { describeEach } from '../../support/matrix.js';
import { POSTGRES, PostgresServer } from '../../support/third-party/postgres.js';

const VERSION_7 = readCompressed('test/suites/compat/fixtures/format-10/fences/postgres/dump.sql.gz');
const FLAGS = '--grant app --protect books=a --protect-column parts=domain';
const TABLES = `create table public.books (id int); create table public.parts (domain text) partition by list (domain);
  create table public.parts_a partition of public.parts default`;
/** A sequence also counts the statements that are rolled back. */
const COUNT_DDL = `create sequence public.ddl;
  create function public.count_ddl() returns event_trigger language plpgsql security definer
    as 'begin perform nextval(''public.ddl''); end';
  create event trigger count_ddl on ddl_command_start execute function public.count_ddl()`;
const STATE = `
  select concat(pg_get_functiondef(p.oid), p.proowner,
      array(select unnest(coalesce(p.proacl, acldefault('f', p.proowner)))::text order by 1)) as line
    from pg_proc p where p.pronamespace = 'fencing'::regnamespace
  union all select concat(c.relname, a.attname, a.attacl,
      array(select unnest(coalesce(c.relacl, acldefault('r', c.relowner)))::text order by 1))
    from pg_class c join pg_attribute a on a.attrelid = c.oid
    where c.relnamespace = 'fencing'::regnamespace and not a.attisdropped
  union all select array(select unnest(nspacl)::text order by 1)::text from pg_namespace where nspname = 'fencing'
  union all select tgname from pg_trigger
  union all select version::text from fencing.settings
  union all select table_name from fencing.protection
  union all select domain from fencing.outbox_turn
  order by 1`;
const DAMAGE = [
  'drop function fencing.prune',
  "create or replace function fencing.finish(started text) returns boolean language plpgsql as 'begin return true; end'",
  'alter function fencing.judge security invoker',
  'alter function fencing.outbox_claim reset search_path',
  'alter function fencing.highest immutable',
  'alter function fencing.try_advance strict',
  'alter function fencing.admit owner to app',
  'drop table fencing.history',
  'drop sequence fencing.flushed',
  'drop view fencing.outbox_set_aside',
  'drop trigger old_snapshot on fencing.fence',
  'drop trigger add_tally on fencing.tally',
  'drop trigger fencing_truncate on books',
  'alter table fencing.settings drop id',
  'delete from fencing.settings',
  'delete from fencing.protection',
  'delete from fencing.outbox_turn',
  'grant all on all functions in schema fencing to public',
  'grant update (token) on fencing.fence to public',
  'grant all on fencing.protection to public; grant create on schema fencing to public',
  'revoke all on all functions in schema fencing from public, app',
  'revoke all on all tables in schema fencing from public, app; revoke all on schema fencing from public, app',
];

describeEach(POSTGRES)('$name', (kind) => {
  describe.skipIf(kind.bin === undefined)('a repeated migrate', () => {
    let server: PostgresServer;

    async function create(database: string, schema: string, user = 'postgres') {
      await server.pool().query(`create database ${database}`);
      // A dump changes the settings of its session.
      await server.pool({ database }).query(`${schema}; ${TABLES}; ${COUNT_DDL}`);
      const pool = server.pool({ database });
      const address = Object.assign(new URL(database, addressOf(server)), { username: user }).href;
      const ddlCount = async () => Number((await pool.query<{ n: string }>("select nextval('ddl') as n")).rows[0]?.n);
      /** Returns the number of DDL statements. */
      const migrate = async () => {
        const before = await ddlCount();
        expect(await fence(`migrate ${FLAGS} --at ${address}`)).toMatchObject({ code: 0, err: '' });
        return (await ddlCount()) - before - 1;
      };
      return { pool, address, migrate };
    }

    beforeAll(async () => {
      server = await PostgresServer.start(kind);
      await server.pool().query('create role app; create role owner login');
    }, 120_000);
    afterAll(() => server[Symbol.asyncDispose]());

    it.each([
      ['installation', ''],
      ['upgrade', VERSION_7],
    ])('runs no DDL after the %s', async (name, schema) => {
      const { migrate } = await create(name, schema);
      expect(await migrate()).toBeGreaterThan(100);
      expect(await migrate()).toBe(0);
    });

    it('repairs the objects, their rights and their rows, and then runs no DDL again', async () => {
      const { pool, migrate } = await create('damaged', '');
      await migrate();
      await pool.query("select fencing.advance('a', 5), fencing.enqueue('mail', 'a', '1')");
      const state = async () => (await pool.query<{ line: string }>(STATE)).rows.map(({ line }) => line);
      const healthy = await state();
      for (const damage of DAMAGE) {
        await pool.query(damage);
        await migrate();
        expect(await state(), damage).toEqual(healthy);
      }
      expect(await migrate()).toBe(0);
    });

    it('shows that a schema tool has dropped the schema, which only its owner can', async () => {
      const { pool, address, migrate } = await create('tool', '');
      await migrate();
      await pool.query('alter table books owner to owner');
      const drop = 'drop schema fencing cascade';
      await expect(server.pool({ database: 'tool', user: 'owner' }).query(drop)).rejects.toThrow('must be owner');
      await pool.query(drop);
      expect((await doctor(address)).faults).toEqual(['not-migrated fencing']);
      expect((await fence(`migrate --at ${address}`)).out).toContain('version before  none');
    });

    it('needs no privilege on the database once the role owns the schema', async () => {
      const { pool, address, migrate } = await create('foreign_database', '', 'owner');
      await pool.query(['books', 'parts', 'parts_a'].map((name) => `alter table ${name} owner to owner`).join(';'));
      const remedy = 'create schema fencing authorization owner';
      const { err } = await fence(`migrate --at ${address}`);
      expect(err).toContain(remedy);
      expect(err).not.toContain('--grant');
      await pool.query(remedy);
      await migrate();
      expect(await migrate()).toBe(0);
    });
  });
});
