/** Runs the text of each MySQL recipe in `docs/guards/orms.md` in a holder process that the test pauses. */
import { copyFile, readFile, symlink, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import ts from 'typescript';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { mysql } from '../../../src/cli/admin/mysql/store.js';
import { mysqlFence } from '../../../src/guard/mysql/index.js';
import { execute } from '../../support/processes/child.js';
import { IpcChild } from '../../support/processes/ipc-child.js';
import { MARIADB_AND_MYSQL } from '../../support/third-party/mariadb.js';
import { blocksIn, UserProject } from '../../support/snippets.js';
import { lease } from '../lease.js';
import { declareTx } from '../orm-recipes.js';
import { FencedDatabase } from './database.js';

const NPM = resolve('test/support/third-party/node_modules');
const PACKAGES = ['mysql2', 'drizzle-orm', 'kysely', 'knex', 'typeorm', 'sequelize', '@prisma'];
const PAGE = await readFile('docs/guards/orms.md', 'utf8');

const PRISMA_SCHEMA = `generator client {
  provider = "prisma-client-js"
  output   = "./generated"
}
datasource db {
  provider = "mysql"
}
model stock {
  id  Int @id
  qty Int
}`;

/** `deadlock` does what the server does to the victim of a deadlock. `check_settings` fails on a changed session. */
const PROCEDURES = `delimiter //
create procedure deadlock() begin
  rollback and no chain no release;
  signal sqlstate '40001' set mysql_errno = 1213, message_text = 'Deadlock found';
end //
create procedure check_settings() begin
  if @@session.autocommit = 0 or @@session.net_write_timeout <> @@global.net_write_timeout then
    signal sqlstate '45000' set message_text = 'the settings are changed';
  end if;
end //
grant execute on procedure deadlock to app //
grant execute on procedure check_settings to app //`;

/** The page shows Drizzle, and says that the other libraries' objects work in the same way. */
const [EXAMPLE = '', ...OTHER_EXAMPLES] = blocksIn(PAGE, 'ts').filter((code) => code.includes('mysqlOrm('));
const URL = 'String(process.env.DATABASE_URL)';

/** Returns the page's example, with `setup` in place of the lines that create Drizzle's `db`. */
function withDb(setup: string): string {
  return `${setup}\n${EXAMPLE.replace(/^.*\bdrizzle\b.*\n/gm, '')}`;
}

/** For each library: the code that its recipe assumes, and how an application begins, writes and runs SQL with it. */
const LIBRARIES = [
  {
    name: 'Drizzle',
    type: 'Parameters<Parameters<typeof db.transaction>[0]>[0]',
    recipe: EXAMPLE,
    given:
      "import { int, mysqlTable } from 'drizzle-orm/mysql-core';\nconst stock = mysqlTable('stock', { qty: int() });\n",
    begin: 'db.transaction(work)',
    write: 'tx.update(stock).set({ qty })',
    raw: 'tx.execute(text)',
  },
  {
    name: 'Kysely',
    type: "import('kysely').Transaction<Database>",
    recipe: withDb(`import { Kysely, MysqlDialect } from 'kysely';
import { createPool } from 'mysql2';
const db = new Kysely<Database>({ dialect: new MysqlDialect({ pool: createPool(${URL}) }) });`),
    given: "import { sql as rawSql } from 'kysely';\ninterface Database { stock: { qty: number } }\n",
    begin: 'db.transaction().execute(work)',
    write: "tx.updateTable('stock').set({ qty }).execute()",
    raw: 'rawSql.raw(text).execute(tx)',
  },
  {
    name: 'Knex',
    type: "import('knex').Knex.Transaction",
    recipe: withDb(`import knex from 'knex';
const db = knex({ client: 'mysql2', connection: ${URL} });`),
    given: '',
    begin: 'db.transaction(work)',
    write: "tx('stock').update({ qty })",
    raw: 'tx.raw(text)',
  },
  {
    name: 'TypeORM',
    type: "import('typeorm').EntityManager",
    recipe: withDb(`import { DataSource } from 'typeorm';
const db = await new DataSource({ type: 'mysql', url: ${URL} }).initialize();`),
    given: '',
    begin: 'db.transaction(work)',
    write: "tx.createQueryBuilder().update('stock').set({ qty }).execute()",
    raw: 'tx.query(text)',
  },
  {
    name: 'Sequelize',
    type: "import('sequelize').Transaction",
    recipe: withDb(`import { Sequelize } from 'sequelize';
const db = new Sequelize(${URL}, { logging: false });`),
    given: '',
    begin: 'db.transaction(work)',
    write: "db.getQueryInterface().bulkUpdate('stock', { qty }, {}, { transaction: tx })",
    raw: 'db.query(text, { transaction: tx })',
  },
  {
    name: 'Prisma 7',
    type: "import('./generated/client.js').Prisma.TransactionClient",
    recipe: withDb(`import { PrismaMariaDb } from '@prisma/adapter-mariadb';
import { PrismaClient } from './generated/client.js';
const db = new PrismaClient({ adapter: new PrismaMariaDb(${URL}) });`),
    given: '',
    begin: 'db.$transaction(work)',
    write: 'tx.stock.updateMany({ data: { qty } })',
    raw: 'tx.$queryRawUnsafe(text)',
  },
];
const RECIPES = LIBRARIES.map(({ name, type, recipe, given, begin, write, raw }) => {
  const code = `${given}${recipe}${declareTx(type)}
export { db, guard };
export const begin = (work: (tx: Tx) => Promise<void>) => ${begin};
export const write = (tx: Tx, qty: number) => ${write};
export const raw = (tx: Tx, text: string) => ${raw};\n`;
  return { name, code };
});

type Report =
  | { type: 'ready' }
  | { type: 'inside' }
  | { type: 'done'; status: string; stale?: boolean; message?: string };

describe.skipIf(MARIADB_AND_MYSQL.every(({ program }) => program === undefined))('the recipes for MySQL', () => {
  let project: UserProject;

  beforeAll(async () => {
    project = await UserProject.create();
    for (const name of PACKAGES) await symlink(join(NPM, name), join(project.home, 'node_modules', name));
    await copyFile(join(import.meta.dirname, 'orm-child.mjs'), join(project.home, 'child.mjs'));
    await writeFile(join(project.home, 'schema.prisma'), PRISMA_SCHEMA);
    // Generating a client needs no schema engine. Naming an existing program keeps Prisma from downloading one.
    const env = { ...process.env, CHECKPOINT_DISABLE: '1', PRISMA_SCHEMA_ENGINE_BINARY: '/bin/true' };
    await execute(join(NPM, '.bin/prisma'), ['generate'], { cwd: project.home, env });
    const compilerOptions = { target: ts.ScriptTarget.ESNext, module: ts.ModuleKind.ESNext };
    for (const { name, code } of RECIPES)
      await writeFile(join(project.home, `${name}.mjs`), ts.transpileModule(code, { compilerOptions }).outputText);
  }, 180_000);
  afterAll(() => project[Symbol.asyncDispose]());

  it('cover every MySQL block of the page, and compile', { timeout: 300_000 }, async () => {
    expect(OTHER_EXAMPLES).toEqual([]);
    expect(await project.typeErrors(RECIPES.map(({ code }) => code))).toEqual(RECIPES.map(() => []));
  });

  for (const kind of MARIADB_AND_MYSQL)
    describe.skipIf(kind.program === undefined)(`on ${kind.name}`, () => {
      let db: FencedDatabase;

      beforeAll(async () => {
        db = await FencedDatabase.start(kind);
        await db.clear();
        db.server.apply(`create user app; grant select, update on stock to app;\n${mysql.grant?.('app')}${PROCEDURES}`);
      }, 120_000);
      afterAll(() => db[Symbol.asyncDispose]());
      beforeEach(() => db.clear());

      /** Each test has a higher token. A holder's guard would otherwise notice that the earlier test's fence is gone. */
      let token = 0;
      beforeEach(() => {
        token += 2;
      });

      const stored = () => db.one('select qty from stock where id = 1');

      /** Writes as the next holder. It waits long enough for the server to end a paused transaction. */
      async function succeed(): Promise<void> {
        const successor = mysqlFence(db.pool, { limitMs: 60_000 });
        await successor.fenced(lease(token + 1, { incarnation: 'a' }), (tx) => tx.query('update stock set qty = 6'));
      }

      describe.each(RECIPES)('$name', ({ name }) => {
        let holder: IpcChild<Report, { step: string; token: number; qty: number }>;

        beforeAll(async () => {
          const environment = { DATABASE_URL: `mysql://app@127.0.0.1:${db.server.connection.port}/app` };
          holder = new IpcChild(
            join(project.home, 'child.mjs'),
            { recipe: join(project.home, `${name}.mjs`) },
            environment,
          );
          await holder.next('ready');
        });
        afterAll(() => holder.kill());

        /** Runs a step of the holder under this test's token. */
        function step(which: string, qty = 0) {
          holder.tell({ step: which, token, qty });
          return holder.next('done');
        }

        it('rejects the writes of a holder that was paused between two transactions', async () => {
          await db.protect('fencing_protect', ['stock', 'orders/eu']);
          expect([(await step('fenced', 7)).status, await stored()]).toEqual(['returned', 7]);
          expect([(await step('advance', 2)).status, await stored()]).toEqual(['returned', 2]);
          holder.signal('SIGSTOP');
          await succeed();
          holder.signal('SIGCONT');
          expect(await step('fenced', 4)).toMatchObject({ status: 'threw', stale: true });
          expect(await step('advance', 4)).toMatchObject({ status: 'threw', stale: true });
          expect(await step('callSql')).toMatchObject({ status: 'threw', stale: true });
          expect(await stored()).toBe(6);
        });

        it('admits the successor of a holder that is paused inside a transaction, and that holder survives', async () => {
          const paused = step('pauseInside', 1);
          await holder.next('inside');
          holder.signal('SIGSTOP');
          await succeed();
          holder.signal('SIGCONT');
          expect(await paused).toMatchObject({ status: 'threw', stale: false });
          expect(await step('fenced', 3)).toMatchObject({ status: 'threw', stale: true });
          expect(await stored()).toBe(6);
        });

        it('throws after a deadlock, also if the work swallows it, and leaves no changed setting', async () => {
          expect(await step('conflict')).toMatchObject({ status: 'threw', stale: false });
          expect(await step('swallowConflict', 2)).toMatchObject({ status: 'threw', stale: false });
          expect(await stored()).toBe(10);
          expect(await step('checkSettings')).toEqual({ type: 'done', status: 'returned' });
        });

        it('commits the statements of write, and takes an isolation level', async () => {
          expect([await step('write', 3), await stored()]).toEqual([{ type: 'done', status: 'returned' }, 3]);
          // Sequelize's `raw` needs a transaction.
          if (name !== 'Sequelize') expect(await step('isolate')).toEqual({ type: 'done', status: 'returned' });
        });

        it('commits nothing of work that misses an await', async () => {
          const before = await stored();
          expect(await step('forgetAwait', 1)).toMatchObject({ status: 'threw', stale: false });
          expect(await stored()).toBe(before);
        });

        it('lets no write through a transaction that has ended', async () => {
          const before = await stored();
          expect(await step('writeLate', 1)).toMatchObject({ status: 'threw', stale: false });
          expect(await stored()).toBe(before);
        });

        if (['Drizzle', 'Knex', 'TypeORM', 'Sequelize'].includes(name)) {
          it('rejects advance in a nested transaction', async () => {
            expect(await step('advanceNested')).toMatchObject({ status: 'threw', stale: false });
          });
        }

        // The pools of the other libraries limit the wait for a connection.
        if (['Drizzle', 'Kysely', 'Prisma 7'].includes(name)) {
          it('ends the calls whose work waits for a connection of the pool that they have used up', async () => {
            expect(await step('exhaustPool')).toMatchObject({ status: 'returned' });
          });
        }

        it("names the recipe when a guard for a pool gets the library's own object", async () => {
          for (const misuse of ['misuseFence', 'misuseRows'])
            expect((await step(misuse)).message).toContain(`see the recipe for ${name} in docs/guards/orms.md`);
        });

        it("rejects the library's transaction in place of its main object", async () => {
          expect((await step('misuseTransaction')).message).toContain(
            `takes the main object of ${name}, not a transaction`,
          );
        });
      });
    });
});
