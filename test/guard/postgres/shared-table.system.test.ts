/** Tests what an existing application needs of a protected table: partial protection, maintenance and deploys. */
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { postgres } from '../../../src/cli/admin/postgres/store.js';
import { POSTGRES } from '../../support/third-party/postgres.js';
import { until } from '../../support/until.js';
import { D } from '../lease.js';
import { FencedDatabase, refused } from './database.js';
import { describeEach } from '../../support/matrix.js';

const [FIXED, BY_COLUMN] = [`domain => '${D}'`, "domain_column => 'domain'"];
const PARTITIONED = 'partition by list (id); create table parts_rest partition of parts default';
/** Each combination has other triggers. */
const LAYOUTS = [FIXED, BY_COLUMN].flatMap((by) => [
  { by, name: 'plain', suffix: '' },
  { by, name: 'partitioned', suffix: PARTITIONED },
]);

describeEach(POSTGRES)('$name', (kind) => {
  describe.skipIf(kind.bin === undefined)('a protected table', () => {
    let db: FencedDatabase;
    const run = (sql: string) => db.pool.query(sql);
    const open = async (sql: string, user = 'postgres') => {
      const client = await db.server.pool({ user }).connect();
      onTestFinished(() => {
        client.release(true);
      });
      await client.query(sql);
      return client;
    };

    beforeAll(async () => {
      db = await FencedDatabase.start(kind);
      await run(`${postgres.migration().sql}; create role app login; create role keeper login in role app;
        select fencing.grant_access('app')`);
    }, 120_000);
    afterAll(() => db[Symbol.asyncDispose]());
    beforeEach(() => db.clear());

    describe.each(LAYOUTS)('that is $name, with $by', ({ by, suffix }) => {
      const protect = (more = '', mode = 'enforce') =>
        run(`select fencing.protect('parts', ${by}, mode => '${mode}' ${more})`);
      beforeEach(() =>
        run(`create table parts (id int primary key, domain text, qty int, "dóc %s" json, note text) ${suffix};
          insert into parts values (1, '${D}', 1, '{}'), (2, '${D}', 2, null); grant all on parts to app`),
      );

      it('passes statements that change no row', async () => {
        await run(`alter table stock add primary key (id); insert into stock values (3);
          alter table parts add foreign key (qty) references stock on delete set null`);
        await protect();
        await run(`update parts set qty = 0 where false; insert into parts values (1) on conflict do nothing;
          delete from parts where false; delete from stock where id = 3`);
        await refused(run('delete from stock where id = 1'), 'FT002');
      });

      it('covers only the named columns and operations', async () => {
        await protect(", columns => array['qty', 'dóc %s'], operations => array['update', 'delete']");
        await run(
          `insert into parts values (3, '${D}', 3); update parts set note = 'free', qty = qty, domain = domain`,
        );
        for (const sql of [
          'update parts set qty = 3 - qty where id < 3',
          'update parts set qty = null where id = 2',
          `update parts set "dóc %s" = '[]'`,
          'insert into parts values (1) on conflict (id) do update set qty = 7',
          'delete from parts where id = 3',
        ]) {
          await refused(run(sql), 'FT002');
          await db.write(sql, 5);
        }
        await refused(run('truncate parts'), 'FT002');
        expect(await db.one('select distinct columns from fencing.protected')).toEqual(['dóc %s', 'qty']);
      });

      it('survives a new name and new types, and names a renamed column', async () => {
        await protect(", columns => '{qty}'");
        await run(
          'alter table parts rename to pieces; alter table pieces alter qty type bigint, alter domain type varchar(99)',
        );
        await refused(run('update pieces set qty = 7'), 'FT002');
        await db.write('update pieces set qty = 7', 5);
        await run('alter table pieces rename to parts; alter table parts rename qty to amount');
        await expect(run('update parts set amount = 8')).rejects.toThrow('the column qty, which was renamed');
      });

      it('keeps checking in a session that has written before the columns changed', async () => {
        await protect(", columns => '{qty}'");
        const client = await open('');
        const update = 'update parts set qty = qty + 1';
        for (const change of ['', 'alter table parts alter qty type numeric, alter domain type varchar(99)']) {
          await run(change);
          await client.query(`select fencing.advance('${D}', 5); ${update}`);
          await client.query("update parts set note = 'free'");
          await refused(client.query(update), 'FT002');
        }
        await run('alter table parts rename domain to region; alter table parts drop qty');
        await client.query("set local fencing.maintenance = on; update parts set note = 'migrated'");
      });

      it('can be attached to a protected parent', async () => {
        await protect();
        await run(`drop table stock; create table stock (like parts) partition by list (id);
          select fencing.protect('stock', ${by}, mode => 'enforce'); alter table stock attach partition parts default`);
        await refused(run('update stock set qty = 0'), 'FT002');
        await run(`select fencing.protect('stock', ${by}, mode => 'enforce')`);
        await refused(run('update parts set qty = 0'), 'FT002');
        expect(await db.write('update stock set qty = 0', 5)).toBe(2);
        expect(await db.one("select count(*) from pg_trigger where tgrelid = 'parts'::regclass")).toBe('2');
      });

      it("lets only the table's owner write in maintenance", async () => {
        await run('alter table parts owner to keeper; alter table if exists parts_rest owner to keeper');
        await protect();
        const sql = 'update parts set qty = 0';
        const app = await open('set fencing.maintenance = on', 'app');
        await expect(app.query(sql)).rejects.toThrow("counts only for the table's owner");
        const owner = await open(`begin; set local fencing.maintenance = on; ${sql}; commit`, 'keeper');
        await refused(owner.query(sql), 'FT002');
        await owner.query('set fencing.maintenance = on');
        await refused(owner.query(`set role app; ${sql}`), 'FT002');
        await db.advance(6);
        await refused(owner.query(`select fencing.try_advance('${D}', 5); ${sql}`), 'FT001');
        await owner.query(`select fencing.advance('other', 5); ${sql}; truncate parts`);
      });

      it('checks each statement of a transaction', async () => {
        await protect();
        const client = await open(`begin; select fencing.advance('${D}', 5); update parts set qty = 0`);
        await refused(client.query(`select fencing.try_advance('${D}', 4); update parts set qty = 1`), 'FT001');
      });

      it('counts many writes of a transaction in few updates', async () => {
        await protect('', 'observe');
        const client = await open(`begin; set constraints all immediate;
          do $$ begin for n in 1..200 loop update parts set qty = n where id = 1; end loop; end $$`);
        const { rows } = await client.query(
          "select pg_stat_get_xact_tuples_updated('fencing.observation'::regclass) < 20 as few",
        );
        expect(rows).toEqual([{ few: true }]);
        await client.query('commit');
        expect(await db.one('select count from fencing.observed')).toBe('200');
        expect(await db.one('select count(*) from fencing.tally')).toBe('0');
      });

      it('changes its mode beside a reader, and migrates again beside a writer', async () => {
        await protect('', 'observe');
        const client = await open(
          'begin; select from parts, fencing.protected, fencing.observed, fencing.outbox_set_aside',
        );
        await protect();
        await client.query(
          `select fencing.advance('${D}', 5), fencing.outbox_put('q', '${D}', '1'); update parts set qty = 0`,
        );
        await run(`set local lock_timeout = 1; ${postgres.migration().sql}; select fencing.grant_access('app')`);
        await protect();
      });
    });

    it.each(['', PARTITIONED])('always covers a change of the domain column %s', async (suffix) => {
      await run(`create table parts (id int, domain text) ${suffix};
        select fencing.protect('parts', ${BY_COLUMN}, mode => 'enforce', operations => '{delete}');
        insert into parts values (1, 'a'); update parts set id = 2`);
      for (const domain of ['a', 'b']) await refused(db.write("update parts set domain = 'b'", 5, domain), 'FT002');
      await run('alter table parts rename domain to region');
      await expect(db.write('delete from parts', 5, 'a')).rejects.toThrow('the column domain, which was renamed');
    });

    it.each([FIXED, BY_COLUMN])('stays protected when it becomes a partition, with %s', async (by) => {
      await run(`select fencing.protect('stock', ${by}, mode => 'enforce');
        create table parts (like stock) partition by list (id); alter table parts attach partition stock default`);
      await refused(run('update parts set qty = 0'), 'FT002');
      await run(`select fencing.protect('parts', ${by}, mode => 'enforce')`);
      await refused(run('update stock set qty = 0'), 'FT002');
    });

    it.each([FIXED, BY_COLUMN])('stays protected when it inherits from another table, with %s', async (by) => {
      await run(`select fencing.protect('stock', ${by}, mode => 'enforce');
        create table parts (like stock); alter table stock inherit parts`);
      await refused(run('update parts set qty = 0'), 'FT002');
    });

    it('takes no part of a domain for the whole, and keeps the first claim beside a second', async () => {
      await run(`select fencing.protect('stock', ${BY_COLUMN}, mode => 'enforce')`);
      for (const domain of ['a/b', 'a\nb']) {
        const start = `select fencing.start(60000, '${JSON.stringify([{ domain, token: 5, issuer: 'prod', incarnation: 'i' }])}')`;
        const insert = (value: string) => `insert into stock values (3, '${value}')`;
        await run(start);
        await refused(run(`${start}; ${insert('a')}`), 'FT002');
        await run(`${start}; ${insert(domain)}; select fencing.advance('a', 5); ${insert(domain)}; ${insert('a')};
          select fencing.finish(pg_current_xact_id()::text)`);
      }
    });

    it.each(['loop', 'a"b', '$body$ %s'])('reads a column with the name %s', async (name) => {
      await run(`create table parts ("${name.replace('"', '""')}" text)`);
      await db.one("select fencing.protect('parts', null, $1::text::name, 'enforce', array[$1::text])", [name]);
      await refused(db.write("insert into parts values ('b')", 5, 'a'), 'FT002');
      await db.write("insert into parts values ('a')", 5, 'a');
    });

    it("runs nothing from the writer's search path with the rights of the schema's owner", async () => {
      await run(`select fencing.protect('stock', ${BY_COLUMN}, mode => 'enforce', columns => '{qty}')`);
      const lookalikes = [
        'concat(text)',
        'texteq(text, text)',
        'textne(text, text)',
        'to_json(text)',
        'starts_with(text, text)',
        'current_setting(text, boolean)',
        'pg_current_xact_id()',
        'record_image_eq(record, record)',
      ].map(
        (each) =>
          `create function trap.${each} returns boolean language plpgsql as $$ begin raise 'a lookalike ran'; end $$`,
      );
      const client = await open(`begin; create schema trap; ${lookalikes.join(';')};
        create operator trap.= (function = trap.texteq, leftarg = text, rightarg = text);
        create operator trap.<> (function = trap.textne, leftarg = text, rightarg = text);
        create domain trap.text as int; set local search_path = trap, pg_catalog, public`);
      await client.query(`select fencing.advance('${D}', 5); update stock set qty = 0 where id = 1`);
      await refused(client.query('update stock set qty = 0 where id = 2'), 'FT002');
    });

    it('observes one writer in one row, over all its domains and connections', async () => {
      await run(`select fencing.protect('stock', ${BY_COLUMN}, mode => 'observe')`);
      const observed = async () => (await run('select domain, count from fencing.observed')).rows as unknown;
      await run("insert into stock select n, 'order/0' from generate_series(1, 40) n");
      expect(await observed()).toEqual([{ domain: 'order/0', count: '40' }]);
      for (const order of [1, 2, 2]) await open(`insert into stock values (0, 'order/${order}')`);
      expect(await observed()).toEqual([{ domain: '', count: '43' }]);
      expect(await db.one('select count(*) from fencing.observation')).toBe('1');
    });

    it('observes a writer with an old snapshot, and forgets what a savepoint undoes', async () => {
      await run(`select fencing.protect('stock', ${BY_COLUMN}, mode => 'observe')`);
      const insert = "insert into stock select n, 'a' from generate_series(1, 20) n";
      const client = await open('begin isolation level repeatable read; select');
      await run(insert);
      await client.query(
        `${insert}; savepoint s; delete from stock; rollback to s; delete from stock; ${insert}; commit`,
      );
      expect(await db.one('select json_object_agg(operation, count) from fencing.observed')).toEqual({
        INSERT: 60,
        DELETE: 22,
      });
    });

    it('counts the bulk writes of serializable transactions that overlap, and fails none', async () => {
      await run(`select fencing.protect('stock', ${BY_COLUMN}, mode => 'observe'); analyze fencing.tally`);
      const insert = "insert into stock select n, 'order/' || n from generate_series(1, 40) n";
      const writers = [];
      for (let count = 0; count < 3; count++) writers.push(await open(`begin isolation level serializable; ${insert}`));
      for (const writer of writers) await writer.query('commit');
      expect(await db.one('select count from fencing.observed')).toBe('120');
      expect(await db.one('select count(*) from fencing.tally')).toBe('0');
    });

    it('observes a second domain and a second table late in a transaction', async () => {
      await run(`create table parts (like stock); select fencing.protect('parts', domain => 'a', mode => 'observe'),
        fencing.protect('stock', ${BY_COLUMN}, mode => 'observe')`);
      await run(`insert into stock select n, case when n = 90 then 'b' else 'a' end from generate_series(1, 99) n;
        insert into parts values (1)`);
      const { rows } = await run('select relation, domain from fencing.observed order by 1');
      expect(rows).toEqual([
        { relation: 'public.parts', domain: 'a' },
        { relation: 'public.stock', domain: '' },
      ]);
    });

    it("lets only a table's owner delete its record", async () => {
      await run(`alter table stock owner to keeper; grant execute on function fencing.protect, fencing.unprotect,
        fencing.tables_of, fencing.check_statement, fencing.check_row to keeper`);
      await open("select fencing.protect('stock', domain_column => 'id', mode => 'enforce')", 'keeper');
      expect(await db.one('select is_outdated from fencing.protected_roots()')).toBe(false);
      await open('delete from fencing.own_protection', 'app');
      expect(await db.one('select domain_column from fencing.protection')).toBe('id');
      await open("select fencing.unprotect('stock')", 'keeper');
      expect(await db.one('select count(*) from fencing.protection')).toBe('0');
    });

    it('checks hundreds of domains in a statement, and counts them together in observe mode', async () => {
      await run(`truncate stock; insert into stock select n, 'order/' || n from generate_series(1, 500) n;
        select fencing.protect('stock', ${BY_COLUMN}, mode => 'enforce')`);
      const update = (leases: number) =>
        run(`select fencing.advance(domain, 5) from stock where id <= ${leases}; update stock set qty = 1`);
      expect(await refused(update(499), 'FT002')).toMatchObject({ domain: 'order/500' });
      await update(500);
      await run(`select fencing.protect('stock', ${BY_COLUMN}, mode => 'observe')`);
      await update(50);
      expect(await db.one("select count(*) || ' ' || sum(count) from fencing.observed")).toBe('1 450');
    });

    it('lets writers pass while a migration waits for a busy table, and changes nothing if it gives up', async () => {
      await run(`create table parts (id int); select fencing.protect('stock', ${FIXED}, mode => 'observe')`);
      const holder = await open('begin; update stock set qty = 0 where id = 1');
      const migration = `select fencing.protect_all('[{"table": "parts", "domain": "a"}, {"table": "stock", "domain": "a"}]')`;
      const waits = () =>
        until(
          'the migration waits',
          async () => (await db.one('select true from pg_locks where not granted')) === true,
        );
      const failed = refused(run(migration), '55P03');
      await waits();
      await run('insert into parts values (1); update stock set qty = 0 where id = 2');
      await failed;
      expect(await db.one('select array_agg(distinct mode) from fencing.protected')).toEqual(['observe']);

      const applied = run(migration);
      await waits();
      await holder.query('insert into parts values (2); commit');
      await applied;
      await refused(run('delete from parts'), 'FT002');
    });
  });
});
