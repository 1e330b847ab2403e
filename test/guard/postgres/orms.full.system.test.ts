/** Runs the text of each PostgreSQL recipe in `docs/guards/orms.md` through PgBouncer, in a holder process that the test pauses. */
import { copyFile, readFile, symlink, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { startTestServer } from 'fencepost/testing';
import ts from 'typescript';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { postgresFence } from '../../../src/guard/postgres/index.js';
import { fence as command } from '../../cli/fence/support.js';
import { execute } from '../../support/processes/child.js';
import { IpcChild } from '../../support/processes/ipc-child.js';
import { PGBOUNCER, PgBouncer } from '../../support/third-party/pgbouncer.js';
import { NEWER_POSTGRES, type Pool, PostgresServer } from '../../support/third-party/postgres.js';
import { blocksIn, UserProject } from '../../support/snippets.js';
import { until } from '../../support/until.js';
import { editionsOf, TODAY } from '../../suites/compat/editions.js';
import { declareTx, recipesOf } from '../orm-recipes.js';

const NPM = resolve('test/support/third-party/node_modules');
const PACKAGES = ['pg', 'drizzle-orm', 'kysely', 'knex', 'typeorm', 'sequelize', 'postgres', 'postgres3', '@prisma'];
const PAGE = await readFile('docs/guards/orms.md', 'utf8');
const EDITIONS = await editionsOf('docs/guards/orms.md', 'ts');

/** Returns the first block of `language` after `marker`. */
function blockAfter(marker: string, language = 'ts'): string {
  const [, code] = new RegExp(`^\`\`\`${language}\\n(.*?)^\`\`\`$`, 'ms').exec(PAGE.split(marker)[1] ?? '') ?? [];
  if (code === undefined) throw new Error(`no block follows ${marker}`);
  return code;
}

const DRIZZLE_TABLE = `import { integer, pgTable, text } from 'drizzle-orm/pg-core';
const stock = pgTable('stock', { sku: text(), qty: integer() });\n`;
const PRISMA_SCHEMA = `generator client {
  provider = "prisma-client-js"
  output   = "./generated"
}
datasource db {
  provider = "postgresql"
}
model stock {
  sku String @id
  qty Int
}`;
const PRISMA_CONTRACT = `import { defineContract, postgres18, postgresDriver } from '@prisma/orm-postgres/contract-builder';
const requiredCapabilities = [...postgres18, ...postgresDriver];
export const contract = defineContract({ requiredCapabilities }, ({ field, model, type }) => ({
  models: {
    Stock: model('Stock', {
      fields: { sku: field.column(type.String()).id(), qty: field.column(type.Int()) },
    }).sql({ table: 'stock' }),
  },
}));`;

/** For each library: the code that its recipe assumes, and how an application begins, writes and runs SQL with it. */
const LIBRARIES = [
  {
    name: 'Drizzle',
    type: 'Parameters<Parameters<typeof db.transaction>[0]>[0]',
    given: DRIZZLE_TABLE,
    begin: 'db.transaction(work)',
    write: 'tx.update(stock).set({ qty })',
    raw: 'tx.execute(text)',
  },
  {
    name: 'Kysely',
    type: "import('kysely').Transaction<Database>",
    given: "import { sql as rawSql } from 'kysely';\ninterface Database { stock: { qty: number } }\n",
    begin: 'db.transaction().execute(work)',
    write: "tx.updateTable('stock').set({ qty }).execute()",
    raw: 'rawSql.raw(text).execute(tx)',
  },
  {
    name: 'Knex',
    type: "import('knex').Knex.Transaction",
    given: '',
    begin: 'db.transaction(work)',
    write: "tx('stock').update({ qty })",
    raw: 'tx.raw(text)',
  },
  {
    name: 'TypeORM',
    type: "import('typeorm').EntityManager",
    given: '',
    begin: 'db.transaction(work)',
    write: "tx.createQueryBuilder().update('stock').set({ qty }).execute()",
    raw: 'tx.query(text)',
  },
  {
    name: 'Sequelize',
    type: "import('sequelize').Transaction",
    given: '',
    begin: 'db.transaction(work)',
    write: "db.getQueryInterface().bulkUpdate('stock', { qty }, {}, { transaction: tx })",
    raw: 'db.query(text, { transaction: tx })',
  },
  {
    name: 'Prisma 8',
    type: 'Parameters<Parameters<typeof db.transaction>[0]>[0]',
    given: 'const template = (text: string) => Object.assign([text], { raw: [text] });\n',
    begin: 'db.transaction(work)',
    write: "tx.orm.public.Stock.where({ sku: 'a' }).updateAll({ qty })",
    raw: 'tx.execute(tx.raw.sql(template(text)).affectedCount().build())',
  },
  {
    name: 'Prisma 7',
    type: "import('./generated/client.js').Prisma.TransactionClient",
    given: '',
    begin: 'db.$transaction(work)',
    write: 'tx.stock.updateMany({ data: { qty } })',
    raw: 'tx.$queryRawUnsafe(text)',
  },
  {
    name: 'postgres.js',
    type: "import('postgres').TransactionSql",
    given: '',
    begin: 'db.begin(work)',
    write: 'tx`update stock set qty = ${qty}`',
    raw: 'tx.unsafe(text)',
  },
];
const DRIZZLE_RECIPE = blockAfter('### Drizzle\n');

/** Returns the recipe for Drizzle with a client that the application has made itself. */
function drizzleOn(driver: string, client: string): string {
  return client + DRIZZLE_RECIPE.replace('node-postgres', driver).replace(/drizzle\(.*\)/, 'drizzle(client)');
}

const postgresJs = (name: string): string =>
  `import postgres from '${name}';\nconst client = postgres(String(process.env.DATABASE_URL), { prepare: false });\n`;

/** The page's adapter, and setups that the page allows without showing them. */
const MORE_DRIZZLE = [
  { version: 'today, with an adapter', recipe: blockAfter('## Another library') },
  { version: 'today, on postgres.js', recipe: drizzleOn('postgres-js', postgresJs('postgres')) },
  {
    version: 'today, on a pool in use',
    recipe: drizzleOn(
      'node-postgres',
      `import pg from 'pg';\nconst client = new pg.Pool({ connectionString: process.env.DATABASE_URL });
      await Promise.all([client.query('select'), client.query('select')]);\n`,
    ),
  },
];

const RECIPES = LIBRARIES.flatMap(({ name, type, given, begin, write, raw }) =>
  [...recipesOf(EDITIONS, name), ...(name === 'Drizzle' ? MORE_DRIZZLE : [])].map(({ version, recipe }) => {
    const code = `${given}${recipe}${declareTx(type)}
export { db, guard };
export const begin = (work: (tx: Tx) => Promise<void>) => ${begin};
export const write = (tx: Tx, qty: number) => ${write};
export const raw = (tx: Tx, text: string) => ${raw};\n`;
    return { name, version, code };
  }),
);

const DRIZZLE = DRIZZLE_TABLE + DRIZZLE_RECIPE;
const WITH_LEASE = DRIZZLE + blockAfter('## 3.');
const WITH_ADVANCE = `${DRIZZLE}const lease = { domain: 'orders/eu', token: 1n, cluster: 'testing', incarnation: 'a' };
${blockAfter('If your code or framework')}`;

interface Task {
  step: string;
  token: number;
  qty: number;
}

type Report =
  | { type: 'ready' }
  | { type: 'inside' }
  | { type: 'done'; status: string; stale?: boolean; message?: string };

describe.skipIf(NEWER_POSTGRES.bin === undefined || !PGBOUNCER.isHere)(
  `the recipes, on ${NEWER_POSTGRES.name} and ${PGBOUNCER.name}`,
  () => {
    let server: PostgresServer;
    let pooler: PgBouncer;
    let project: UserProject;
    let admin: Pool;

    beforeAll(async () => {
      [server, project] = await Promise.all([PostgresServer.start(NEWER_POSTGRES), UserProject.create()]);
      pooler = await PgBouncer.start(server);
      admin = server.pool();
      await admin.query(`create role app login;
      create table stock (sku text primary key, qty int); insert into stock values ('a', 10); grant all on stock to app;
      create function conflict() returns int language plpgsql as $$ begin raise serialization_failure; end $$`);
      expect(await command(`migrate --grant app --at ${pooler.url()}`)).toMatchObject({ code: 0 });
      for (const name of PACKAGES) await symlink(join(NPM, name), join(project.home, 'node_modules', name));
      await copyFile(join(import.meta.dirname, 'orm-child.mjs'), join(project.home, 'child.mjs'));
      await writeFile(join(project.home, 'schema.prisma'), PRISMA_SCHEMA);
      // The compiler reads the first file, and Node the second.
      for (const name of ['contract.ts', 'contract.js']) await writeFile(join(project.home, name), PRISMA_CONTRACT);
      // Generating a client needs no schema engine. Naming an existing program keeps Prisma from downloading one.
      const env = { ...process.env, CHECKPOINT_DISABLE: '1', PRISMA_SCHEMA_ENGINE_BINARY: '/bin/true' };
      await execute(join(NPM, '.bin/prisma'), ['generate'], { cwd: project.home, env });
    }, 180_000);
    afterAll(async () => {
      await pooler[Symbol.asyncDispose]();
      await Promise.all([server[Symbol.asyncDispose](), project[Symbol.asyncDispose]()]);
    });
    beforeEach(() =>
      admin.query("select fencing.unprotect('stock'); truncate fencing.fence; update stock set qty = 10"),
    );

    /** Each test has a higher token. A holder's guard would otherwise notice that the earlier test's fence is gone. */
    let token = 0;
    beforeEach(() => {
      token += 2;
    });

    function directUrl(): string {
      const { host, port, database } = server.connection;
      return `postgres://app@${host}:${port}/${database}`;
    }

    const stored = async () => (await admin.query<{ qty: number }>('select qty from stock')).rows[0]?.qty;

    /** Writes as the next holder. It waits long enough for the server to end a paused transaction. */
    async function succeed(): Promise<void> {
      const lease = { domain: 'orders/eu', token: BigInt(token + 1), cluster: 'prod', incarnation: 'a' };
      const successor = postgresFence(pooler.pool('app'), { limitMs: 60_000 });
      await successor.fenced(lease, (tx) => tx.query('update stock set qty = 6'));
    }

    it('cover every PostgreSQL block of the page, and compile', { timeout: 300_000 }, async () => {
      // The ORM test in `test/guard/mysql` covers the other blocks.
      const blocks = blocksIn(PAGE, 'ts').filter((code) => !code.includes('mysqlOrm('));
      expect(blocks).toHaveLength(LIBRARIES.length + 3);
      const codes = [...RECIPES.map(({ code }) => code), WITH_LEASE, WITH_ADVANCE];
      expect(await project.typeErrors(codes)).toEqual(codes.map(() => []));
    });

    it('protect an application that follows steps 1 to 3', async () => {
      await using cluster = await startTestServer();
      const run = (code: string) =>
        project.run({
          language: 'ts',
          code: `process.env.DATABASE_URL = '${pooler.url('app')}';\n${code}await db.$client.end();`,
        });
      expect(await command(`${/migrate --grant .*/.exec(PAGE)?.[0]} --at ${pooler.url()}`)).toMatchObject({ code: 0 });
      expect(await run(WITH_LEASE.replace(/\['127.*?\]/, JSON.stringify(cluster.endpoints)))).toBe('');
      expect(await run(WITH_ADVANCE)).toBe('stale\n');
      const outside = WITH_LEASE.replace(/\['127.*?\]/, JSON.stringify(cluster.endpoints)).replace(
        'tx.update(stock).set({ qty: 9 })',
        'db.update(stock).set({ qty: 1 })',
      );
      await expect(run(outside)).rejects.toThrow(/FT002/);
      expect(await stored()).toBe(9);
    });

    /** Runs `body` with a `pool` of one connection, a `lease`, and `attempt`, which prints how a call has ended. */
    function withPool(body: string): Promise<string> {
      const code = `import { drizzle } from 'drizzle-orm/node-postgres';
        import knex from 'knex';
        import pg from 'pg';
        import { postgresOrm } from 'fencepost/guard/postgres';
        ${DRIZZLE_TABLE}
        const pool = new pg.Pool({ connectionString: '${directUrl()}', max: 1 });
        const lease = { domain: 'orders/eu', token: 1n, cluster: 'prod', incarnation: 'a' };
        const attempt = (call) => Promise.resolve(call).then(() => console.log('applied'), () => console.log('threw'));
        ${body}
        await pool.end();`;
      return project.run({ language: 'js', code });
    }

    it('send no query of Drizzle that was built in the work, but is awaited after it', async () => {
      const output = await withPool(`let outer, inner;
        await postgresOrm(drizzle(pool)).fenced(lease, async (tx) => {
          outer = tx.update(stock).set({ qty: 1 });
          await tx.transaction(async (nested) => void (inner = nested.update(stock).set({ qty: 2 })));
        });
        await attempt(outer);
        await attempt(inner);`);
      expect([output, await stored()]).toEqual(['threw\nthrew\n', 10]);
    });

    it('reject a single connection under Drizzle', async () => {
      const output = await withPool(
        `try { postgresOrm(drizzle(new pg.Client())); } catch ({ code }) { console.log(code); }`,
      );
      expect(output).toBe('UNSAFE_SETUP\n');
    });

    it('give back a connection that fails while Drizzle begins the transaction', async () => {
      const output = await withPool(`const guard = postgresOrm(drizzle(pool));
        pool.once('acquire', (client) => client.query('select pg_terminate_backend(pg_backend_pid())').catch(() => {}));
        await attempt(guard.fenced(lease, () => {}));
        await attempt(guard.fenced(lease, () => {}));`);
      expect(output).toBe('threw\napplied\n');
    });

    it("let Knex lose a connection of the application's own pool", async () => {
      const output = await withPool(`const guard = postgresOrm(knex({ client: 'pg', connectionPool: pool }));
        const lost = new Promise((resolve) => pool.once('acquire', (client) => client.once('end', resolve)));
        await attempt(guard.fenced({ ...lease, ttlMs: 500 }, () => lost));
        await attempt(guard.fenced(lease, () => {}));`);
      expect(output).toBe('threw\napplied\n');
    });

    it("keep the extensions of Prisma 7's client", { timeout: 300_000 }, async () => {
      const extension = "$extends({ model: { stock: { unit: () => 'kg' as const } } })";
      const code = `process.env.DATABASE_URL = '${pooler.url('app')}';
        ${blockAfter('### Prisma 7\n').replace('Orm(db)', () => `Orm(db.${extension})`)}
        const lease = { domain: 'orders/eu', token: 1n, cluster: 'prod', incarnation: 'a' };
        console.log((await guard.fenced(lease, (tx) => tx.stock.unit())) satisfies 'kg');
        await db.$disconnect();`;
      expect(await project.typeErrors([code])).toEqual([[]]);
      expect(await project.run({ language: 'ts', code })).toBe('kg\n');
    });

    const ON_VERSION_3 = [
      ['directly', blockAfter('### postgres.js\n').replace("'postgres'", "'postgres3'"), 'db'],
      ['under Drizzle', drizzleOn('postgres-js', postgresJs('postgres3')), 'client'],
    ] as const;

    it.each(ON_VERSION_3)('reject postgres.js 3 %s, before the work runs', async (_, recipe, driver) => {
      const code = `process.env.DATABASE_URL = '${pooler.url('app')}';\n${recipe}
        const lease = { domain: 'orders/eu', token: 1n, cluster: 'prod', incarnation: 'a' };
        await guard.fenced(lease, () => console.log('ran')).catch((error) => console.log(error.message));
        await ${driver}.end();`;
      expect(await project.run({ language: 'ts', code })).toMatch(/^postgres.js 3 .*npm install postgres@4\n$/);
    });

    describe.each(RECIPES)('$name of $version', ({ name, version, code }) => {
      let holder: IpcChild<Report, Task>;
      let recipe: string;

      beforeAll(async () => {
        recipe = join(project.home, `recipe-${name}-${version}.mjs`);
        const compilerOptions = { target: ts.ScriptTarget.ESNext, module: ts.ModuleKind.ESNext };
        await writeFile(recipe, ts.transpileModule(code, { compilerOptions }).outputText);
        // Prisma 8 sends the startup parameter `options`, which this version of PgBouncer rejects.
        const url = name === 'Prisma 8' ? directUrl() : pooler.url('app');
        // With one connection, postgres.js reconnects the very object that an ended transaction still refers to.
        const environment = { DATABASE_URL: url, PGMAX: '1' };
        holder = new IpcChild(join(project.home, 'child.mjs'), { recipe }, environment);
        await holder.next('ready');
      });
      afterAll(() => holder.kill());

      /** Runs a step of the holder under this test's token. */
      function step(name: string, qty = 0) {
        holder.tell({ step: name, token, qty });
        return holder.next('done');
      }

      it('rejects the writes of a holder that was paused between two transactions', async () => {
        expect(await step('fenced', 7)).toMatchObject({ status: 'returned' });
        expect(await stored()).toBe(7);
        expect(await step('advance', 2)).toMatchObject({ status: 'returned' });
        expect(await stored()).toBe(2);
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
        await until('the end of the work', async () => (await step('settled')).status === 'settled');
        expect(await step('fenced', 3)).toMatchObject({ status: 'threw', stale: true });
        expect(await stored()).toBe(6);
      });

      it('retries a serialization failure, and never reports a failed transaction as applied', async () => {
        expect(await step('conflictOnce', 1)).toMatchObject({ status: 'returned' });
        expect(await step('swallowError', 2)).toMatchObject({ status: 'threw', stale: false });
        expect(await stored()).toBe(1);
      });

      if (version.startsWith(TODAY)) {
        it('survives the loss of its connections, in the work and while they are idle', async () => {
          // The pooler would hide the loss of an idle connection.
          const environment = { DATABASE_URL: directUrl(), PGAPPNAME: 'direct' };
          const direct = new IpcChild<Report, Task>(join(project.home, 'child.mjs'), { recipe }, environment);
          const perform = (which: string, qty: number) => {
            direct.tell({ step: which, token, qty });
            return direct.next('done');
          };
          const terminate = async (): Promise<void> => {
            const sessions =
              "select pg_terminate_backend(pid, 10000) from pg_stat_activity where application_name = 'direct'";
            expect((await admin.query(sessions)).rowCount).toBeGreaterThan(0);
          };
          // The library may try a closed connection once before it notices the loss.
          const recover = (qty: number) =>
            until('a write', async () => (await perform('fenced', qty)).status === 'returned');
          try {
            await direct.next('ready');
            const waiting = perform('waitInside', 1);
            await direct.next('inside');
            await terminate();
            direct.signal('SIGCONT');
            expect(await waiting).toMatchObject({ status: 'threw', stale: false });
            await recover(2);
            await terminate();
            await recover(3);
            expect(await stored()).toBe(3);
          } finally {
            await direct.kill();
          }
        });
      }

      if (name === 'Prisma 7' && version === TODAY) {
        it("lets the work outlast Prisma's default timeout", async () => {
          expect(await step('slowWork', 1)).toMatchObject({ status: 'returned' });
          expect(await stored()).toBe(1);
        });
      }

      if (name === 'Drizzle' && version === TODAY) {
        it('rejects a call inside the work of another guard of the same object', async () => {
          expect((await step('nested', 1)).message).toContain('inside the work of another fenced');
        });
      }

      if (name === 'Kysely') {
        it('throws if the work returns a query that has not run', async () => {
          expect((await step('forgetExecute', 1)).message).toContain('end it with .execute()');
        });
      }

      if (version.startsWith(TODAY)) {
        if (!version.includes('adapter'))
          it('commits the statements of write', async () => {
            expect([await step('write', 3), await stored()]).toEqual([{ type: 'done', status: 'returned' }, 3]);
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
      }

      // The pools of the other libraries limit the wait for a connection.
      if (version === TODAY && ['Drizzle', 'Kysely', 'Prisma 8', 'Prisma 7'].includes(name)) {
        it('ends the calls whose work waits for a connection of the pool that they have used up', async () => {
          expect(await step('exhaustPool')).toMatchObject({ status: 'returned' });
        });
      }

      it("names the recipe when a guard for a pool or an adapter gets the library's own object", async () => {
        for (const misuse of ['misusePool', 'misuseAdapter'])
          expect((await step(misuse)).message).toContain(`see the recipe for ${name} in docs/guards/orms.md`);
      });

      it("rejects the library's transaction in place of its main object", async () => {
        expect((await step('misuseTransaction')).message).toContain(
          `takes the main object of ${name}, not a transaction`,
        );
      });
    });
  },
);
