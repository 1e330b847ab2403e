/** Tests that PostgreSQL's own tools bring back the rows of a protected table, and its protection. */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { addressOf, doctor, fence } from '../../cli/fence/support.js';
import { POSTGRES } from '../../support/third-party/postgres.js';
import { FencedDatabase, MIGRATION, refused } from './database.js';
import { describeEach } from '../../support/matrix.js';

describeEach(POSTGRES)('$name', (kind) => {
  describe.skipIf(kind.bin === undefined)('a restore', () => {
    let db: FencedDatabase;
    let dump: string;
    let copies = 0;
    const tool = (name: string, ...args: string[]) => execFileSync(join(kind.bin ?? '', name), args, { stdio: 'pipe' });
    const dumpOf = (address: string, ...flags: string[]) =>
      // Newer versions begin and end a dump with a random key.
      String(tool('pg_dump', ...flags, address)).replace(/^\\(un)?restrict .*/gm, '');
    const load = (input: string, address: string, ...flags: string[]) =>
      execFileSync(join(kind.bin ?? '', 'psql'), ['-qX', ...flags, address], { input, stdio: 'pipe' });
    const newCopy = async () => {
      const database = `copy_${++copies}`;
      await db.pool.query(`create database ${database}`);
      return { address: new URL(database, addressOf(db.server)).href, pool: db.server.pool({ database }) };
    };

    beforeAll(async () => {
      db = await FencedDatabase.start(kind);
      await db.clear();
      await db.pool.query(`create table parts (id int, domain text) partition by list (id);
        create table parts_0 partition of parts for values in (0); create table parts_1 partition of parts default;
        insert into parts select n % 2, 'a' from generate_series(1, 1000) n; create role app login; grant all on parts to app;
        select fencing.protect('parts', domain_column => 'domain', mode => 'enforce'),
          fencing.protect('stock', domain => 'a', mode => 'enforce')`);
      dump = join(db.server.dataDir, '..', 'piped.dump');
      writeFileSync(dump, tool('pg_dump', '-Fc', addressOf(db.server)));
    }, 120_000);
    afterAll(() => db[Symbol.asyncDispose]());

    it.each([
      ['in parallel', '', ['--jobs=4']],
      ['after the triggers', '', ['--schema-only', '--data-only']],
      ['after the triggers, under another name', '?application_name=nightly', ['--schema-only', '--data-only']],
    ])('loads every row %s', async (_, parameters, steps) => {
      const { address, pool } = await newCopy();
      for (const flag of steps) tool('pg_restore', flag, '-d', address + parameters, dump);
      const { rows } = await pool.query('select (select count(*) from parts) as parts, count(*) as stock from stock');
      expect(rows).toEqual([{ parts: '1000', stock: '2' }]);
      await refused(pool.query('delete from parts'), 'FT002');
      await pool.query("select fencing.advance('a', 5); delete from parts");
    });

    it('loads the INSERT statements of a dump through psql, and through no other program', async () => {
      const { address, pool } = await newCopy();
      tool('pg_restore', '--schema-only', '-d', address, dump);
      const inserts = dumpOf(addressOf(db.server), '--data-only', '--inserts', '--table=stock');
      load(inserts, address, '--set=ON_ERROR_STOP=1');
      expect((await pool.query('table stock')).rowCount).toBe(2);
      const session = await pool.connect();
      await session.query('set check_function_bodies = false; set row_security = off');
      await refused(session.query('INSERT INTO stock VALUES (3)'), 'FT002').finally(() => {
        session.release(true);
      });
    });

    it('of the tables alone is protected after migrate, which leaves a detached partition free', async () => {
      const { address, pool } = await newCopy();
      await pool.query(MIGRATION);
      load(dumpOf(addressOf(db.server), '--table=public.*'), address);
      expect((await doctor(address)).faults).toContain('trigger-missing public.parts');
      expect(await fence(`migrate --at ${address}`)).toMatchObject({ code: 0 });
      await refused(pool.query('delete from parts_0'), 'FT002');
      await pool.query('alter table parts detach partition parts_0');
      await fence(`migrate --at ${address}`);
      await pool.query('delete from parts_0');
    });

    it('has the same schema for the same migrations', async () => {
      const schemas = new Set<string>();
      for (const { address, pool } of [await newCopy(), await newCopy()]) {
        await pool.query(`${MIGRATION}; create table plain (id int); create table split (id int) partition by list (id);
          select fencing.protect(name::regclass, domain => 'a', mode => 'enforce') from unnest('{plain,split}'::text[]) name`);
        schemas.add(dumpOf(address, '--schema-only'));
      }
      expect(schemas.size).toBe(1);
    });

    it("of a tenant under another name checks both tenants' leases in one statement", async () => {
      const { address, pool } = await newCopy();
      await pool.query(`${MIGRATION}; create schema acme; create table acme.stock as select 1 as id;
        select fencing.protect('acme.stock', domain => 'acme', mode => 'enforce'), fencing.advance('zeta', 6)`);
      load(dumpOf(address, '--schema=acme', '--schema-only').replaceAll('acme', 'zeta'), address);
      const move = `select fencing.advance('acme', 5), fencing.try_advance('zeta', 5);
        with moved as (delete from acme.stock returning id) insert into zeta.stock table moved`;
      await refused(pool.query(move), 'FT001');
    });

    it('lets only the owner load rows, and nobody change them', async () => {
      const as = (user: string) => db.server.pool({ user, application_name: 'pg_restore' });
      await refused(as('app').query("insert into parts values (0, 'a')"), 'FT002');
      await refused(as('postgres').query('delete from parts'), 'FT002');
    });

    it('of one table leaves out its triggers, which doctor reports', async () => {
      const { address } = await newCopy();
      tool('pg_restore', '-d', address, dump);
      expect((await doctor(address)).faults).not.toContain('trigger-missing public.stock');
      tool('pg_restore', '--clean', '--table=stock', '-d', address, dump);
      expect((await doctor(address)).faults).toContain('trigger-missing public.stock');
    });
  });
});
