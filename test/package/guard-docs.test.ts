/** Type-checks the code blocks of the README and the guards' pages, and runs each on its real resource. */
import { readdirSync, readFileSync } from 'node:fs';
import { mkdir, symlink, writeFile } from 'node:fs/promises';
import { join, relative, resolve } from 'node:path';
import { startTestServer, type TestServer } from 'fencepost/testing';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createTable, DYNAMODB, DynamoServer, openDynamo } from '../servers/dynamodb.js';
import { MARIADB, MariadbServer } from '../servers/mariadb.js';
import { POSTGRES, PostgresServer } from '../servers/postgres.js';
import { RedisCluster } from '../servers/redis-cluster.js';
import { REDIS, REDIS_MISSING, RedisServer } from '../servers/redis.js';
import { MINIO } from '../servers/s3.js';
import { SQLITE } from '../servers/sqlite.js';
import { type Need, type ExampleSetup, EXAMPLE_SETUPS } from '../support/guard-examples.js';
import { MailServer } from '../support/mail-server.js';
import { freePorts } from '../support/ports.js';
import { snippetsIn, UserProject } from '../support/snippets.js';

/** These pages have tests of their own, which pause a holder: see `test/guard/postgres` and `test/guard/mysql`. */
const TESTED_ELSEWHERE = ['orms.md', 'mysql-orms.md', 'other-issuers.md'];
const PAGES = [
  ...readdirSync('docs/guards')
    .filter((name) => !TESTED_ELSEWHERE.includes(name))
    .map((name) => `docs/guards/${name}`),
  'README.md',
].map((page) => ({
  page,
  text: readFileSync(page, 'utf8'),
}));
const TEXT = PAGES.map(({ text }) => text).join('\n');
/** Declarations for drivers without types. */
const SHIMS = "declare module 'pg';\ndeclare module 'better-sqlite3';\n";
const NPM = resolve('test/servers/node_modules');
/** The drivers that the blocks import. */
const DRIVERS = ['@aws-sdk', 'better-sqlite3', 'ioredis', 'mysql2', 'pg'];
/** Options for AWS clients that call a local server. */
const AWS = "region: 'local', credentials: { accessKeyId: 'test', secretAccessKey: 'test' }";
/** The lease that the blocks assume. */
const GIVEN = `const lease = { domain: 'orders/eu', token: 1_796_000_000_000_040n, cluster: 'prod', incarnation: '${'a'.repeat(32)}' };\n`;
/** The JavaScript and TypeScript blocks. Other blocks are blanked, which keeps the line numbers. */
const scripts = PAGES.flatMap(({ page, text }) =>
  snippetsIn(text.replace(/^```(?!ts\n|js\n)\S+\n.*?^```$/gms, (all) => all.replace(/.+/g, ''))).map((snippet) => ({
    ...snippet,
    page,
  })),
);
const [postgres] = POSTGRES;
const [sqlite] = SQLITE;
const [mariadb] = MARIADB;
const missing: Readonly<Record<Need, string | undefined>> = {
  dynamodb: DYNAMODB.isHere ? undefined : DYNAMODB.name,
  mariadb: mariadb?.program === undefined ? mariadb?.name : undefined,
  postgres: postgres?.bin === undefined ? postgres?.name : undefined,
  redis: REDIS_MISSING,
  s3: MINIO.isHere ? undefined : MINIO.name,
  sqlite: sqlite?.open === undefined ? sqlite?.name : undefined,
};

/** Wraps a block in a function, because blocks contain `return`. */
function programOf(code: string, { given, show }: ExampleSetup): string {
  if (code.includes('declare const')) return code;
  const [imports, rest] = [/^import .*\n/gm, /^(?!import ).*\n/gm].map((lines) => (code.match(lines) ?? []).join(''));
  return (
    `/// <reference path="./shims.d.ts" />\n${imports}${given.startsWith('import') ? '' : GIVEN}${given}` +
    `${given.startsWith('import') ? GIVEN : ''}async function block() {\n${rest}${show}\n}\nawait block();\nprocess.exit();\n`
  );
}

describe("the guards' pages and the README", () => {
  let project: UserProject;
  let server: TestServer;
  let database: PostgresServer | undefined;
  let maria: MariadbServer | undefined;
  let mails: MailServer;
  let port = 0;
  /** Maps the addresses in the blocks to those of this test. */
  const instead = new Map<string, string>();
  const running: AsyncDisposable[] = [];
  const faults = new Map<string, readonly string[]>();
  const staged = scripts
    .map((snippet) => {
      const order = EXAMPLE_SETUPS.findIndex(({ block }) => snippet.code.includes(block));
      return { ...snippet, order, stage: EXAMPLE_SETUPS[order] };
    })
    .sort((left, right) => left.order - right.order);

  beforeAll(async () => {
    [project, server, mails, [port = 0]] = await Promise.all([
      UserProject.create(),
      startTestServer(),
      MailServer.start(),
      freePorts(1),
    ]);
    running.push(project, { [Symbol.asyncDispose]: () => server.stop() }, mails);
    instead.set("['127.0.0.1:7101', '127.0.0.1:7102', '127.0.0.1:7103']", JSON.stringify(server.endpoints));
    // The README's lease comes from another cluster than that of the other blocks, so it needs a fence of its own.
    instead.set("withLease('orders/eu'", "withLease('orders/readme'");
    instead.set('http://stock', `http://127.0.0.1:${port}`).set('PORT', String(port)).set('MAIL', mails.url);
    const modules = join(project.home, 'node_modules');
    await writeFile(join(project.home, 'shims.d.ts'), SHIMS);
    for (const name of DRIVERS) await symlink(join(NPM, name), join(modules, name));
    // The types of Express are a separate package.
    const express = join(modules, 'express');
    await mkdir(express);
    const [main, types] = ['express/index.js', '@types/express/index.d.ts'].map((file) =>
      relative(express, resolve('node_modules', file)),
    );
    await writeFile(join(express, 'package.json'), JSON.stringify({ name: 'express', main, types }));
    const codes = staged.flatMap(({ code, stage }) => (stage === undefined ? [] : [programOf(code, stage)]));
    for (const [at, found] of (await project.typeErrors(codes)).entries()) faults.set(codes[at] ?? '', found);
    await Promise.all([startPostgres(), startMariadb(), startRedis(), startS3(), startDynamo()]);
  }, 180_000);
  afterAll(async () => {
    for (const name of ['PGHOST', 'PGPORT', 'PGUSER', 'PGDATABASE']) Reflect.deleteProperty(process.env, name);
    await Promise.all(running.map((each) => each[Symbol.asyncDispose]()));
  });

  async function startPostgres(): Promise<void> {
    if (postgres === undefined || missing.postgres !== undefined) return;
    running.push((database = await PostgresServer.start(postgres)));
    const { host, port: at, user, database: name } = database.connection;
    // The driver reads these variables.
    Object.assign(process.env, { PGHOST: host, PGPORT: String(at), PGUSER: user, PGDATABASE: name });
    const pool = database.pool();
    for (const file of ['fencing', 'protect', 'outbox']) {
      await pool.query(readFileSync(`src/guard/postgres/${file}.sql`, 'utf8'));
    }
    await pool.query(`
      create table stock (sku text, qty int); insert into stock values ('a', 10);
      create table account (id int, balance bigint); insert into account values (7, 100);
      create table orders (id int, status text); insert into orders values (7, 'paid');
      create table parts (domain text)`);
    await pool.query(sqlOf('alter table account', 'fence_issuer text'));
  }

  async function startMariadb(): Promise<void> {
    if (mariadb === undefined || missing.mariadb !== undefined) return;
    running.push((maria = await MariadbServer.start(mariadb)));
    instead.set("{ database: 'app' }", JSON.stringify(maria.connection));
    for (const file of ['fencing', 'protect']) maria.apply(readFileSync(`src/guard/mysql/${file}.sql`, 'utf8'));
    maria.apply(`
      create table stock (sku varchar(10) primary key, qty int); insert into stock values ('a', 10);
      create table account (id int primary key, balance bigint); insert into account values (7, 100);
      create table parts (domain varchar(100))`);
    maria.apply(sqlOf('alter table account', 'fence_issuer varbinary'));
  }

  async function startRedis(): Promise<void> {
    if (missing.redis !== undefined) return;
    const redis = await RedisServer.start();
    running.push(redis);
    instead.set('new Redis({', `new Redis({ port: ${redis.port},`);
    const cluster = await RedisCluster.start(REDIS);
    running.push(cluster);
    instead.set('port: 7000', `port: ${cluster.port}`);
  }

  async function startS3(): Promise<void> {
    if (missing.s3 !== undefined) return;
    const s3 = await MINIO.start();
    running.push(s3);
    const { config, bucket } = s3.place();
    instead.set("'shop'", `'${bucket}'`).set('new S3({})', `new S3(${JSON.stringify(config)})`);
  }

  async function startDynamo(): Promise<void> {
    if (missing.dynamodb !== undefined) return;
    const dynamo = await DynamoServer.start();
    running.push(dynamo);
    const db = openDynamo(dynamo.url);
    await createTable(db, 'fences', 'domain');
    await createTable(db, 'stock', 'sku');
    await db.putItem({ TableName: 'stock', Item: { sku: { S: 'a' }, qty: { N: '10' } } });
    db.destroy();
    instead.set('new DynamoDB({})', `new DynamoDB({ endpoint: '${dynamo.url}', ${AWS} })`);
  }

  it('have exactly the blocks that this test has setups for', () => {
    const found = EXAMPLE_SETUPS.map(({ block }) => scripts.filter(({ code }) => code.includes(block)).length);
    expect(found).toEqual(EXAMPLE_SETUPS.map(() => 1));
    expect(staged.filter(({ stage }) => stage === undefined).map(({ page, line }) => `${page}:${line}`)).toEqual([]);
  });

  for (const { code, page, line, stage } of staged) {
    if (stage === undefined) continue;
    const lacking = stage.needs === undefined ? undefined : missing[stage.needs];
    const withWhat = lacking === undefined ? '' : `, with ${lacking}`;
    it.skipIf(lacking !== undefined)(`${page}:${line} compiles${withWhat}`, () => {
      expect(faults.get(programOf(code, stage))).toEqual([]);
    });
    if (code.includes('declare const')) continue;
    it.skipIf(lacking !== undefined)(`${page}:${line} runs${withWhat}`, async () => {
      let here = programOf(code, stage);
      for (const [said, other] of instead) here = here.replaceAll(said, other);
      expect((await project.run({ language: 'ts', code: here })).trim()).toMatch(stage.prints);
    });
  }

  it.skipIf(missing.postgres !== undefined)('have PostgreSQL blocks that run unchanged', async () => {
    const pool = database?.pool();
    for (const begin of ['begin;', "select fencing.protect('stock'", 'select * from fencing.outbox_set_aside']) {
      await pool?.query(sqlOf(begin));
    }
    expect(mails.texts).toEqual(['order 7 is on its way']);
  });

  it.skipIf(missing.mariadb !== undefined)('have MariaDB blocks that run unchanged', async () => {
    for (const begin of ['start transaction;', "call fencing_protect('stock'"]) maria?.apply(sqlOf(begin));
    expect((await maria?.pool().query('select qty from stock'))?.[0]).toEqual([{ qty: 8 }]);
  });
});

/** Returns the only SQL block that starts with `begin` and contains `part`. */
function sqlOf(begin: string, part = ''): string {
  const [block, ...more] = [...TEXT.matchAll(/^```sql\n(.*?)^```$/gms)].filter(
    ([, sql]) => sql?.startsWith(begin) === true && sql.includes(part),
  );
  if (block?.[1] === undefined || more.length > 0) throw new Error(`not one block begins with ${begin}`);
  return block[1];
}
