/** Runs the recipes for migrations and rolled-back tests in TypeScript, Go and Java. */
import { copyFile, mkdir, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { blocksIn, readPlace, UserProject } from '../../support/snippets.js';
import { DRIVER_TESTS, goMissing, goTest, MODULE, run } from '../../suites/clients/go/toolchain.js';
import { execute } from '../../support/processes/child.js';
import { ENVIRONMENT, ROOT } from '../../support/processes/package.js';
import { javaFlags, JUNIT } from '../../suites/clients/java/libraries.js';
import { javaMissing } from '../../suites/clients/java/toolchain.js';
import { type Database, SERVERS } from './database.js';

const NPM = join(ROOT, 'test/support/third-party/node_modules');
const PLACES = ['docs/guides/migrations.md # Recipes', 'docs/test-your-application.md # Tests that roll back'];
const BLOCKS = PLACES.flatMap((place) => blocksIn(readPlace(place), 'sql', 'ts', 'go', 'java'));
/** The first line of each block names its file. */
const block = (name: string): string =>
  BLOCKS.find((code) => code.split('\n')[0]?.endsWith(name)) ?? expect.unreachable(`The pages have no ${name}.`);

/** A second test could not insert this row if the first had committed. */
const INSERT = 'insert into ledger values (2, 10)';

const PRISMA_SCHEMA = `generator client {
  provider = "prisma-client-js"
  output   = "./generated"
}
datasource db {
  provider = "postgresql"
}
model ledger {
  id      Int @id
  balance Int?
}`;

const knexTests = (url: string): string => `${block('rolled-back.ts')}
import knex from 'knex';
const db = knex({ client: 'pg', connection: '${url}' });
for (const token of [1n, 2n])
  await rolledBack(db, async (guard, outer) => {
    const lease = { domain: 'books', token, cluster: 'test', incarnation: 'a', ttlMs: 600_000 };
    await guard.fenced(lease, (tx) => tx.raw('${INSERT}'));
    console.log((await outer('ledger')).length);
  });
await db.destroy();`;

const goTests = (url: string): string => `package main
import ("context"; "testing"; "time"; "fencepost.invalid/fencepost"; "fencepost.invalid/fencepost/sqlfence"
  "github.com/jackc/pgx/v5"; "github.com/jackc/pgx/v5/pgxpool")
${block('rolledback_test.go')}
func insert(t *testing.T, token int64) {
  ctx := context.Background()
  pool, _ := pgxpool.New(ctx, "${url}")
  guard, outer := rolledBack(t, pool)
  lease := fencepost.LeaseInfo{Domain: "books", Token: token, Issuer: "fencepost:test", Incarnation: "a", TTL: time.Hour}
  if _, err := guard.Write(ctx, lease, sqlfence.Statement{SQL: "${INSERT}"}); err != nil { t.Fatal(err) }
  if err := outer.QueryRow(ctx, "select from ledger where id = 2").Scan(); err != nil { t.Fatal(err) }
}
func TestFirst(t *testing.T) { insert(t, 1) }
func TestSecond(t *testing.T) { insert(t, 2) }`;

const springTests = (url: string): string => `import static org.junit.jupiter.api.Assertions.*;
import dev.fencepost.Grant;
import org.springframework.context.annotation.*;
import org.springframework.jdbc.support.JdbcTransactionManager;
${block('RolledBackTest.java')}
@org.springframework.test.context.junit.jupiter.SpringJUnitConfig
class LedgerTest extends RolledBackTest {
  @Configuration static class Beans {
    @Bean DataSource source() { return new org.springframework.jdbc.datasource.DriverManagerDataSource("${url}"); }
    @Bean JdbcTransactionManager manager() { return new JdbcTransactionManager(source()); }
    @Bean FenceTemplate guard() { return new FenceTemplate(manager()); }
  }
  FencedLease lease(long token) { return FencedLease.of(new Grant("books", token, "fencepost:test", "a")); }
  @org.junit.jupiter.api.RepeatedTest(2) void inserts(@Autowired DataSource source) {
    assertEquals(1, guard.fenced(lease(2), () -> new org.springframework.jdbc.core.JdbcTemplate(source).update("${INSERT}")));
    assertThrows(dev.fencepost.jdbc.FenceRejectedException.class, () -> guard.fenced(lease(1), () -> 0));
  }
}`;

const FLYWAY = `class Migrate { public static void main(String[] args) {
  org.flywaydb.core.Flyway.configure().dataSource(args[0], null, null).locations("filesystem:migration")
    .baselineOnMigrate(true).load().migrate(); } }`;

const server = SERVERS.find(({ dialect, missing }) => dialect === 'postgres' && !missing);

describe.skipIf(server === undefined)('the recipe (needs PostgreSQL)', () => {
  let database: Database;
  let project: UserProject;
  const save = (name: string, text: string) => writeFile(join(project.home, name), text);
  const link = (name: string) => symlink(join(NPM, name), join(project.home, 'node_modules', name));
  const balances = () => database.one('select array_agg(balance order by id) from ledger');
  const jdbcUrl = (user: 'app' | 'admin') =>
    database.url(user).replace(/\w+:\/\/(\w+)@(.*)/, 'jdbc:postgresql://$2?user=$1');

  beforeAll(async () => {
    database = await (server ?? expect.unreachable()).start();
    return () => database[Symbol.asyncDispose]();
  });
  beforeEach(async () => {
    await database.one(`do $$ begin drop table if exists ledger; create table ledger (id integer primary key, balance integer);
      insert into ledger values (1, null); grant all on ledger to app;
      perform fencing.protect('ledger', domain => 'books', mode => 'enforce'); end $$`);
    project = await UserProject.create();
    return () => project[Symbol.asyncDispose]();
  });

  it('for Prisma backfills and seeds', async () => {
    await link('@prisma');
    await save('schema.prisma', PRISMA_SCHEMA);
    // Prisma's schema engine is in no package registry, so the client sends the migration's statements.
    const env = { ...ENVIRONMENT, CHECKPOINT_DISABLE: '1', PRISMA_SCHEMA_ENGINE_BINARY: '/bin/true' };
    await execute(join(NPM, '.bin/prisma'), ['generate'], { cwd: project.home, env });
    const code = `process.env.OWNER_URL = '${database.url('admin')}'; ${block('seed.ts')}
      const plain = new PrismaClient({ adapter: new PrismaPg({ connectionString: process.env.OWNER_URL, max: 1 }) });
      for (const sql of ${JSON.stringify(block('migration.sql').split(';').slice(0, -1))}) await plain.$executeRawUnsafe(sql);
      await plain.$disconnect();`;
    await project.run({ language: 'ts', code });
    expect(await balances()).toEqual([0, 100]);
  });

  it('for Knex rolls back', async () => {
    await link('knex');
    const code = knexTests(database.url('app'));
    expect(await project.typeErrors([code])).toEqual([[]]);
    expect(await project.run({ language: 'ts', code })).toBe('2\n2\n');
    expect(await balances()).toEqual([null]);
  });

  it.skipIf(goMissing)('for pgx rolls back', async () => {
    for (const file of ['go.mod', 'go.sum']) await copyFile(join(DRIVER_TESTS, file), join(project.home, file));
    await save('main_test.go', goTests(database.url('app')));
    await run(['go', 'mod', 'edit', '-replace', `fencepost.invalid/fencepost=${MODULE}`], project.home);
    expect(await goTest(project.home, {})).toHaveLength(2);
    expect(await balances()).toEqual([null]);
  });

  it.skipIf(javaMissing)('for Spring rolls back', async () => {
    const flags = await javaFlags(['org.springframework:spring-test', 'org.mockito:mockito-core']);
    const options = { cwd: project.home, env: ENVIRONMENT };
    await save('LedgerTest.java', springTests(jdbcUrl('app')));
    await execute('javac', [...flags.slice(-2), 'LedgerTest.java'], options);
    const { stdout } = await execute(
      'java',
      [...flags, ...JUNIT, '--class-path=.', '--select-class=LedgerTest'],
      options,
    );
    expect(stdout).toContain(' 2 tests successful');
    expect(await balances()).toEqual([null]);
  });

  it.skipIf(javaMissing)('for Flyway backfills', async () => {
    const flags = await javaFlags(['org.flywaydb:flyway-database-postgresql']);
    await mkdir(join(project.home, 'migration'));
    await save('migration/beforeEachMigrate.sql', block('beforeEachMigrate.sql'));
    await save('migration/V2__Backfill.sql', 'update ledger set balance = 0');
    await save('Migrate.java', FLYWAY);
    await execute('java', [...flags, 'Migrate.java', jdbcUrl('admin')], { cwd: project.home, env: ENVIRONMENT });
    expect(await balances()).toEqual([0]);
  });
});
