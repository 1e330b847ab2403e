/** Type-checks the code blocks of the README and the guards' pages, of today and of the last release, and runs each on its resource. */
import { readdirSync, readFileSync } from 'node:fs';
import { mkdir, symlink, writeFile } from 'node:fs/promises';
import { basename, join, relative, resolve } from 'node:path';
import { startTestServer, type TestServer } from 'fencepost/testing';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { freePorts } from '../../../src/testing/processes/ports.js';
import { releasedFiles } from '../compat/history.js';
import { LAST_RELEASE } from '../compat/releases.js';
import { createTable, DYNAMODB, DynamoServer, openDynamo } from '../../support/third-party/dynamodb.js';
import { MARIADB, MariadbServer } from '../../support/third-party/mariadb.js';
import { POSTGRES, PostgresServer } from '../../support/third-party/postgres.js';
import { RedisCluster } from '../../support/third-party/redis-cluster.js';
import { REDIS, REDIS_MISSING, RedisServer } from '../../support/third-party/redis.js';
import { MINIO } from '../../support/third-party/s3.js';
import { SQLITE } from '../../support/third-party/sqlite.js';
import { type Need, type ExampleSetup, EXAMPLE_SETUPS } from '../../support/guard-examples.js';
import { MailServer } from '../../support/mail-server.js';
import { blocksIn, placeIn, readPlace, snippetsIn, UserProject } from '../../support/snippets.js';

/** This page has tests of its own, which pause a holder: see `test/guard/postgres` and `test/guard/mysql`. */
const TESTED_ELSEWHERE = ['orms.md'];
const OTHER_PLACES = [
  'docs/guides/services.md # An HTTP service',
  'docs/guides/services.md # A gRPC service',
  'README.md',
];
const CURRENT_PAGES = [...readdirSync('docs/guards').map((name) => `docs/guards/${name}`), ...OTHER_PLACES];

/** The pages of the working tree or of one release. */
interface Edition {
  readonly name: string;
  readonly pages: readonly { readonly page: string; readonly text: string }[];
}

function editionOf(name: string, files: Iterable<readonly [string, string]>): Edition {
  const pages = [...files].map(([page, text]) => ({ page, text }));
  return { name, pages: pages.filter(({ page }) => !TESTED_ELSEWHERE.includes(basename(page))) };
}

function blocksOf({ pages }: Edition, ...languages: readonly string[]): string[] {
  return pages.flatMap(({ text }) => blocksIn(text, ...languages));
}

const CURRENT = editionOf(
  'the working tree',
  CURRENT_PAGES.map((page) => [page, readPlace(page)] as const),
);
const releasedPages = await releasedFiles(LAST_RELEASE, 'docs/guards', 'docs/guides/services.md', 'README.md');
const RELEASED = editionOf(LAST_RELEASE.version, [
  ...[...releasedPages].filter(([page]) => page.startsWith('docs/guards/')),
  ...OTHER_PLACES.map((place) => [place, placeIn(place, (path) => releasedPages.get(path) ?? '')] as const),
]);
const currentBlocks = blocksOf(CURRENT, 'js', 'ts', 'sql');
const hasChanged = (code: string): boolean => !currentBlocks.includes(code);
/** The pages whose blocks share no tables and fences with others, so that a changed block can run alone. */
const STANDALONE = ['docs/guards/custom.md'];

/** Returns the release's pages that must run: none if no block has changed, and all if a block that shares state has. */
function changedPart({ name, pages }: Edition): Edition[] {
  const changed = pages.filter(({ text }) => blocksIn(text, 'js', 'ts', 'sql').some(hasChanged));
  if (changed.length === 0) return [];
  return [{ name, pages: changed.every(({ page }) => STANDALONE.includes(page)) ? changed : pages }];
}

const EDITIONS = [CURRENT, ...changedPart(RELEASED)];

/** The release's blocks that still run but no longer compile, each with the changelog's heading of its upgrade step. */
const NO_LONGER_COMPILE: Readonly<Record<string, string>> = {
  'docs/guards/custom.md:88': "The conformance kit's `open` returns no handle",
};

/** The setups of today's blocks, and of those that only the release has. */
const SETUPS: readonly ExampleSetup[] = [
  ...EXAMPLE_SETUPS,
  {
    block: 'memoryFence(plotter',
    given:
      'const plotter = { at: 1, position: () => plotter.at, moveTo: (to: number, _: object) => { plotter.at = to; } } as ' +
      '{ at: number; position(): number; moveTo(to: number, options: object): void };\n',
    show: 'console.log(plotter.at);',
    prints: /^2$/,
  },
];

/** Declarations for drivers without types. */
const SHIMS = "declare module 'pg';\ndeclare module 'better-sqlite3';\n";
const NPM = resolve('test/support/third-party/node_modules');
/** The drivers that the blocks import. */
const DRIVERS = ['@aws-sdk', 'better-sqlite3', 'ioredis', 'mysql2', 'pg'];
/** Options for AWS clients that call a local server. */
const AWS = "region: 'local', credentials: { accessKeyId: 'test', secretAccessKey: 'test' }";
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
function programOf(code: string, { given, show }: ExampleSetup, lease: string): string {
  if (code.includes('declare const')) return code;
  const [imports, rest] = [/^import .*\n/gm, /^(?!import ).*\n/gm].map((lines) => (code.match(lines) ?? []).join(''));
  return (
    `/// <reference path="./shims.d.ts" />\n${imports}${given.startsWith('import') ? '' : lease}${given}` +
    `${given.startsWith('import') ? lease : ''}async function block() {\n${rest}${show}\n}\nawait block();\nprocess.exit();\n`
  );
}

describe.each(EDITIONS)("the guards' pages and the README of $name", (edition) => {
  // The blocks of a release get the token as JSON has it, so that the guards meet both forms on real resources.
  const token = edition === CURRENT ? '1_796_000_000_000_040n' : "'1796000000000040'";
  const lease = `const lease = { domain: 'orders/eu', token: ${token}, cluster: 'prod', incarnation: '${'a'.repeat(32)}' };\n`;
  /** The JavaScript and TypeScript blocks. Other blocks are blanked, which keeps the line numbers. */
  const scripts = edition.pages.flatMap(({ page, text }) =>
    snippetsIn(text.replace(/^```(?!ts\n|js\n)\S+\n.*?^```$/gms, (all) => all.replace(/.+/g, ''))).map((snippet) => ({
      ...snippet,
      page,
    })),
  );
  const needsServers = edition.pages.some(({ page }) => !STANDALONE.includes(page));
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
      const order = SETUPS.findIndex(({ block }) => snippet.code.includes(block));
      return { ...snippet, order, stage: SETUPS[order] };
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
    instead.set('client = connect()', `client = connect({ endpoints: ${JSON.stringify(server.endpoints)} })`);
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
    const codes = staged.flatMap(({ code, stage }) => (stage === undefined ? [] : [programOf(code, stage, lease)]));
    for (const [at, found] of (await project.typeErrors(codes)).entries()) faults.set(codes[at] ?? '', found);
    if (needsServers) await Promise.all([startPostgres(), startMariadb(), startRedis(), startS3(), startDynamo()]);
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
      await pool.query(readFileSync(`sql/postgres/${file}.sql`, 'utf8'));
    }
    await pool.query(`
      create table stock (sku text, qty int); insert into stock values ('a', 10);
      create table account (id int, balance bigint); insert into account values (7, 100);
      create table orders (id int, status text); insert into orders values (7, 'paid');
      create table parts (domain text)`);
    await pool.query(sqlOf(edition, 'alter table account', 'fence_issuer text'));
    for (const sql of blocksOf(edition, 'sql'))
      if (sql.startsWith('create table applied_message')) await pool.query(sql);
  }

  async function startMariadb(): Promise<void> {
    if (mariadb === undefined || missing.mariadb !== undefined) return;
    running.push((maria = await MariadbServer.start(mariadb)));
    instead.set("{ database: 'app' }", JSON.stringify(maria.connection));
    for (const file of ['fencing', 'protect']) maria.apply(readFileSync(`sql/mysql/${file}.sql`, 'utf8'));
    maria.apply(`
      create table stock (sku varchar(10) primary key, qty int); insert into stock values ('a', 10);
      create table account (id int primary key, balance bigint); insert into account values (7, 100);
      create table parts (domain varchar(100))`);
    maria.apply(sqlOf(edition, 'alter table account', 'fence_issuer varbinary'));
  }

  async function startRedis(): Promise<void> {
    if (missing.redis !== undefined) return;
    const redis = await RedisServer.start();
    running.push(redis);
    instead.set('new Redis({', `new Redis({ port: ${redis.port},`);
    if (!scripts.some(({ code }) => code.includes('port: 7000'))) return;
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
    if (edition === CURRENT) expect(found).toEqual(EXAMPLE_SETUPS.map(() => 1));
    expect(staged.filter(({ stage }) => stage === undefined).map(({ page, line }) => `${page}:${line}`)).toEqual([]);
  });

  for (const { code, page, line, stage } of staged) {
    if (stage === undefined) continue;
    const lacking = stage.needs === undefined ? undefined : missing[stage.needs];
    const withWhat = lacking === undefined ? '' : `, with ${lacking}`;
    const upgradeStep = edition === CURRENT ? undefined : NO_LONGER_COMPILE[`${page}:${line}`];
    if (upgradeStep === undefined) {
      it.skipIf(lacking !== undefined)(`${page}:${line} compiles${withWhat}`, () => {
        expect(faults.get(programOf(code, stage, lease))).toEqual([]);
      });
    } else {
      it(`${page}:${line} needs the upgrade step "${upgradeStep}"`, () => {
        expect(faults.get(programOf(code, stage, lease))?.length).toBeGreaterThan(0);
      });
    }
    if (code.includes('declare const')) continue;
    it.skipIf(lacking !== undefined)(`${page}:${line} runs${withWhat}`, async () => {
      let here = programOf(code, stage, lease);
      for (const [said, other] of instead) here = here.replaceAll(said, other);
      expect((await project.run({ language: 'ts', code: here })).trim()).toMatch(stage.prints);
    });
  }

  if (!needsServers) return;

  it.skipIf(missing.postgres !== undefined)('have PostgreSQL blocks that run unchanged', async () => {
    const pool = database?.pool();
    for (const begin of ['begin', "select fencing.protect('stock'", 'select * from fencing.outbox_set_aside']) {
      await pool?.query(sqlOf(edition, begin));
    }
    expect(mails.texts).toEqual(['order 7 is on its way']);
  });

  it.skipIf(missing.mariadb !== undefined)('have MariaDB blocks that run unchanged', async () => {
    for (const begin of ['start transaction;', "call fencing_protect('stock'"]) maria?.apply(sqlOf(edition, begin));
    expect((await maria?.pool().query('select qty from stock'))?.[0]).toEqual([{ qty: 8 }]);
  });
});

/** Returns the only SQL block that starts with `begin` and contains `part`. */
function sqlOf(edition: Edition, begin: string, part = ''): string {
  const [block, ...more] = blocksOf(edition, 'sql').filter((sql) => sql.startsWith(begin) && sql.includes(part));
  if (block === undefined || more.length > 0) throw new Error(`not one block begins with ${begin}`);
  return block;
}
