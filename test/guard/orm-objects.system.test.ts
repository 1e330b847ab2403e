/** Tests which objects and types the guards for ORMs accept. No test connects to a server. */
import { symlink } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { mysqlTransactions } from '../../src/guard/mysql/index.js';
import { postgresTransactions } from '../../src/guard/postgres/index.js';
import { UserProject } from '../support/snippets.js';

const NPM = resolve('test/support/third-party/node_modules');
const PACKAGES = ['pg', 'mysql2', 'drizzle-orm', 'kysely', 'knex', 'typeorm', 'sequelize', 'postgres'];
const GUARDS = `import { mysqlOrm, mysqlTransactions } from 'fencepost/guard/mysql';
import { postgresFence, postgresOrm, postgresTransactions } from 'fencepost/guard/postgres';\n`;

const LIBRARIES = `import { drizzle as onMysql } from 'drizzle-orm/mysql2';
import { drizzle as onPg } from 'drizzle-orm/node-postgres';
import { withReplicas } from 'drizzle-orm/pg-core';
import { drizzle as onProxy } from 'drizzle-orm/pg-proxy';
import { drizzle as onSqlite } from 'drizzle-orm/sqlite-proxy';
import knex from 'knex';
import { Kysely, MysqlDialect, PostgresDialect, SqliteDialect } from 'kysely';
import pg from 'pg';
import postgres from 'postgres';
import { Sequelize } from 'sequelize';
import { DataSource } from 'typeorm';
const pool = new pg.Pool();
const foreignPool = { connect() {}, query() {}, on() {}, listeners: () => [] };
const kysely = (Dialect) => new Kysely({ dialect: new Dialect({ pool }) });\n`;

/** Each call, and a part of its error message. */
const CALLS = {
  'postgresOrm(onMysql.mock())': 'this Drizzle object is for MySQL: use mysqlOrm',
  'postgresOrm(kysely(MysqlDialect), { pool })': 'this Kysely object is for MySQL',
  "postgresOrm(knex({ client: 'mysql2' }))": 'this Knex object is for MySQL',
  "postgresOrm(new DataSource({ type: 'mariadb' }))": 'this TypeORM object is for MySQL',
  "postgresOrm(new Sequelize({ dialect: 'mysql' }))": 'this Sequelize object is for MySQL',
  'mysqlOrm(onPg(pool))': 'this Drizzle object is for PostgreSQL: use postgresOrm',
  'mysqlOrm(kysely(PostgresDialect))': 'this Kysely object is for PostgreSQL',
  "mysqlOrm(knex({ client: 'pg' }))": 'this Knex object is for PostgreSQL',
  "mysqlOrm(new DataSource({ type: 'postgres' }))": 'this TypeORM object is for PostgreSQL',
  "mysqlOrm(new Sequelize({ dialect: 'postgres' }))": 'this Sequelize object is for PostgreSQL',
  'mysqlOrm(postgres())': 'this postgres.js object is for PostgreSQL',
  'postgresOrm(onSqlite(() => {}))': 'this Drizzle object is for another database',
  'mysqlOrm(kysely(SqliteDialect))': 'this Kysely object is for another database',
  'postgresOrm(onProxy(() => {}))': 'its driver (PgRemoteDatabase) has no transactions',
  'postgresOrm(Object.assign(onPg(pool), { $client: undefined }))': 'Use Drizzle 0.34 or later',
  "postgresOrm(new DataSource({ type: 'postgres' }).manager)": 'takes the main object of TypeORM',
  'postgresOrm(kysely(PostgresDialect))': 'postgresOrm(db, { pool })',
  'postgresOrm(kysely(PostgresDialect), { pool: {} })': 'postgresOrm(db, { pool })',
  // Neon's driver brings its own EventEmitter.
  'postgresOrm(kysely(PostgresDialect), { pool: foreignPool })': 'accepted',
  'postgresFence(Object.assign(new pg.Pool(), { afterCommit() {}, commit() {}, rollback() {} }))': 'accepted',
  'postgresOrm(pool)': 'takes the main object of Drizzle, Kysely',
  'mysqlOrm(undefined)': 'takes the main object of Drizzle, Kysely',
  'postgresOrm(withReplicas(onPg(pool), [onPg.mock()]))': 'accepted',
  'postgresTransactions(onPg(pool))': 'For an ORM, use postgresOrm: see the recipe for Drizzle',
};

/** Uses of the adapter form that an overload can break. */
const ADAPTER_TYPES = `import type { TransactionAdapter, TransactionFence } from 'fencepost/guard/postgres';
type Same<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;
interface Tx { run(text: string): Promise<void> }
declare const adapter: TransactionAdapter<Tx>;
declare const tx: Tx;
declare const untyped: any;
true satisfies Same<Parameters<typeof create>[0], TransactionAdapter<unknown>>;
true satisfies Same<ReturnType<typeof create>, TransactionFence<unknown>>;
true satisfies Same<Parameters<typeof create<Tx>>[0], TransactionAdapter<Tx>>;
true satisfies Same<ReturnType<typeof create<Tx>>, TransactionFence<Tx>>;
const inferred = create(adapter);
true satisfies Same<typeof inferred, TransactionFence<Tx>>;
const inline = create({ transaction: (work) => work(tx), execute: (on: Tx, text: string) => on.run(text) });
true satisfies Same<typeof inline, TransactionFence<Tx>>;
const loose = create<any>({ transaction: (work) => work(tx), execute: (on, text) => on.run(text) });
true satisfies Same<typeof loose, TransactionFence<any>>;
const larger = { ...adapter, unsafe() {}, $with() {}, getRepository() {} };
const extended = create(larger);
true satisfies Same<typeof extended, TransactionFence<Tx>>;
const unknown = create(untyped);
true satisfies Same<typeof unknown, TransactionFence<unknown>>;
const declared: TransactionFence<Tx> = create(untyped);
const settings = { limitMs: 3000, pool: 10 };
create(adapter, settings);
const factory: <T>(adapter: TransactionAdapter<T>) => TransactionFence<T> = create;
const either = (untyped ? mysqlTransactions : postgresTransactions)(adapter, { limitMs: 3000 });
true satisfies Same<typeof either, TransactionFence<Tx>>;
declare function apply<A, R>(make: (argument: A) => R, argument: A): R;
const applied = apply(create, adapter);
true satisfies Same<typeof applied, TransactionFence<Tx>>;
`;

let project: UserProject;

beforeAll(async () => {
  project = await UserProject.create();
  for (const name of PACKAGES) await symlink(join(NPM, name), join(project.home, 'node_modules', name));
});
afterAll(() => project[Symbol.asyncDispose]());

it('a guard says why it cannot use an object', async () => {
  const attempts = Object.keys(CALLS).map(
    (call) => `try { ${call}; console.log('accepted'); } catch (error) { console.log(String(error)); }`,
  );
  const lines = (await project.run({ language: 'js', code: GUARDS + LIBRARIES + attempts.join('\n') })).split('\n');
  for (const [at, [call, part]] of Object.entries(CALLS).entries()) {
    expect.soft(lines[at], call).toMatch(/^(TypeError|accepted)/);
    expect.soft(lines[at], call).toContain(part);
  }
});

it("an adapter that also has a library's methods stays an adapter", async () => {
  const names = ['$with', 'selectDistinct', 'unsafe', 'typed', 'queryBuilder', 'raw', 'getRepository', '$transaction'];
  const reached = new Error("the adapter's own transaction");
  const adapter = {
    ...Object.fromEntries(names.map((name) => [name, () => undefined])),
    transaction: () => Promise.reject(reached),
    execute: () => Promise.resolve(),
  };
  const lease = { domain: 'orders/eu', token: 1n, cluster: 'prod', incarnation: 'a' };
  for (const guard of [postgresTransactions(adapter), mysqlTransactions(adapter)])
    await expect(guard.fenced(lease, () => undefined)).rejects.toBe(reached);
});

it("the adapter form keeps its types, and a transaction keeps Drizzle's schema", { timeout: 120_000 }, async () => {
  const codes = [
    ...['postgresTransactions', 'mysqlTransactions'].map(
      (name) => `${GUARDS}const create = ${name};\n${ADAPTER_TYPES}`,
    ),
    `${GUARDS}import { drizzle } from 'drizzle-orm/node-postgres';
    import { integer, pgTable } from 'drizzle-orm/pg-core';
    const guard = postgresOrm(drizzle('', { schema: { stock: pgTable('stock', { qty: integer().notNull() }) } }));
    const rows = await guard.fenced([], (tx) => tx.query.stock.findMany());
    rows satisfies { qty: number }[];
    // @ts-expect-error -- The schema has no such table.
    await guard.fenced([], (tx) => tx.query.orders.findMany());`,
  ];
  expect(await project.typeErrors(codes)).toEqual(codes.map(() => []));
});
