/** What each language needs beside `fenced` to guard without Node: the migration, headers and Redis. */
import { expect } from 'vitest';
import type { RedisConnection } from '../../support/third-party/redis.js';
import type { Adapter } from '../../suites/clients/conformance/adapter.js';
import { IS_EXTENDED } from '../../support/gate.js';
import { until } from '../../support/until.js';
import { COUNTERS, type Database } from './database.js';
import { succeeded } from './scenarios.js';
import { headersOf, SHARED, tokenOf } from './stage.js';

/** `connect` starts another adapter. */
export async function migration(adapter: Adapter, database: Database, connect: (url: string) => Promise<Adapter>) {
  await database.one('create database fresh');
  for (const sql of [
    COUNTERS,
    'create table notes (id integer)',
    'grant all on counters to app',
    'grant all on notes to app',
  ])
    await database.one(sql, 'fresh');
  await using app = await connect(database.url('app', 'fresh'));
  const writes = ["insert into counters values (1, 'a/b', 0)", 'insert into notes values (1)'];
  const call = { lease: headersOf('a/b', 1), limitMs: 60_000, steps: writes.map((sql) => ({ sql })) };
  expect((await app.send('fenced', call).result()).message).toMatch(/migrate/i);

  const url = database.url('admin', 'fresh');
  const tables = { protect: { notes: 'a/b' }, protectColumn: { counters: 'domain' } };
  const fields = { url, grant: 'app', ...tables, onlyColumns: {}, onlyOperations: {} };
  const wrong = await adapter.send('migrate', { ...fields, protect: { absent: 'a/b' } }).result();
  expect(wrong.message).toMatch(/absent/);
  succeeded(await adapter.send('migrate', fields).result());
  // MySQL's files would wait for open transactions, so a client must skip them. They would restore this id.
  if (database.dialect === 'mysql') await database.one('update fencing_settings set id = null', 'fresh');
  succeeded(await adapter.send('migrate', fields).result());
  if (database.dialect === 'mysql') expect(await database.one('select id from fencing_settings', 'fresh')).toBeNull();
  for (const sql of writes) await expect(database.one(sql, 'fresh')).rejects.toThrow(/protected/);
  succeeded(await app.send('fenced', call).result());

  const partial = { onlyColumns: { counters: ['n'] }, onlyOperations: { notes: ['update', 'delete'] } };
  expect((await adapter.send('migrate', { ...fields, ...partial, protect: {} }).result()).message).toMatch(/notes/);
  succeeded(await adapter.send('migrate', { ...fields, ...partial }).result());
  for (const sql of ['update counters set id = 2', 'insert into notes values (2)']) await database.one(sql, 'fresh');
  for (const sql of ['update counters set n = 2', 'delete from notes'])
    await expect(database.one(sql, 'fresh')).rejects.toThrow(/protected/);
  const later = database.dialect === 'mysql' ? laterMysqlMigration : laterPostgresMigration;
  await later(adapter, database, { ...fields, protect: {}, protectColumn: {} });
}

/** A migration that names no table still updates the protected ones, each in a transaction of its own. */
async function laterPostgresMigration(adapter: Adapter, database: Database, fields: object): Promise<void> {
  for (const table of ['first', 'second']) {
    await database.one(`create table ${table} (domain text)`, 'fresh');
    await database.one(
      `create trigger fencing_rows after insert on ${table} for each row
        execute function fencing.check_row('enforce', 'column', 'domain')`,
      'fresh',
    );
  }
  // A row's xmin would name a subtransaction.
  for (const sql of [
    'create table upgrades (at xid8)',
    `create function note_upgrade() returns event_trigger language plpgsql security definer as
      'begin insert into public.upgrades values (pg_current_xact_id()); end'`,
    "create event trigger upgrades on ddl_command_end when tag in ('create trigger') execute function note_upgrade()",
  ])
    await database.one(sql, 'fresh');
  succeeded(await adapter.send('migrate', fields).result());
  const transactions = `select count(distinct at) from upgrades`;
  expect(Number(await database.one(transactions, 'fresh'))).toBe(2);

  // Nothing is left to change.
  for (const sql of [
    "create function forbid_ddl() returns event_trigger language plpgsql as 'begin raise ''DDL: %'', tg_tag; end'",
    'create event trigger forbid_ddl on ddl_command_start execute function forbid_ddl()',
  ])
    await database.one(sql, 'fresh');
  succeeded(await adapter.send('migrate', fields).result());
}

/** A migration that names no table still updates the protected ones, and accepts a newer schema that serves it. */
async function laterMysqlMigration(adapter: Adapter, database: Database, fields: object): Promise<void> {
  await database.one('delete from fencing_protection', 'fresh');
  await database.one('update fencing_settings set schema_version = 99', 'fresh');
  succeeded(await adapter.send('migrate', fields).result());
  expect(Number(await database.one('select count(*) from fencing_protection', 'fresh'))).toBe(2);
  expect(await database.one('select id from fencing_settings', 'fresh')).toBeNull();
  if (IS_EXTENDED) await mysqlMigrationBesideReader(adapter, database, fields);
  await database.one('update fencing_settings set version = 99', 'fresh');
  expect((await adapter.send('migrate', fields).result()).message).toMatch(/newer version|version 99/);
}

/** A table that is in use keeps its triggers, and does not fail a migration that has not named it. */
async function mysqlMigrationBesideReader(adapter: Adapter, database: Database, fields: object): Promise<void> {
  // The triggers name their table, so a rename outdates them.
  await database.one('rename table notes to memos', 'fresh');
  const reading = database.one('select sleep(600) from memos limit 1', 'fresh').catch(() => undefined);
  const reader = async () =>
    Number(await database.one("select max(id) from information_schema.processlist where state = 'User sleep'"));
  await until('the reader', async () => (await reader()) > 0);
  const result = await adapter.send('migrate', fields).result();
  await database.one(`kill query ${await reader()}`);
  await reading;
  succeeded(result);
  await expect(database.one('delete from memos', 'fresh')).rejects.toThrow(/writing to notes/);
}

export async function headers(adapter: Adapter): Promise<void> {
  const convert = (fields: object) => adapter.send('headers', fields).result();
  for (const more of [{}, SHARED, { issuer: 'etcd:prod' }, { incarnation: String.raw`a\"b\\c, d` }]) {
    const lease = headersOf('orders/eu#3', 1, more);
    expect((await convert({ lease })).lease).toEqual(lease);
  }
  const { lease } = await convert({ acquire: { domain: 'headers', ttlMs: 60_000, shared: true } });
  expect(lease).toMatchObject({ 'fencing-domain': '"headers"', 'fencing-shared': '"true"' });
  expect((await convert({ lease })).lease).toEqual(lease);

  const wrong: [string, string | undefined][] = [
    ...[undefined, '7', '"07"', '"0"', '"+7"', '"9223372036854775808"', '"1", "2"'].map(
      (text): [string, string | undefined] => ['token', text],
    ),
    ['domain', '"a b"'],
    ['cluster', '""'],
    ['issuer', '"etcd"'],
    ['shared', '"yes"'],
  ];
  for (const [name, text] of wrong) {
    const { message } = await convert({ lease: { ...headersOf('a', 1), [`fencing-${name}`]: text } });
    expect(message?.toLowerCase(), text).toContain(`fencing-${name}`);
  }
}

/** Headers as brokers deliver them: Kafka's list of bytes, and AMQP's map of any values. */
export async function messageHeaders(adapter: Adapter): Promise<void> {
  const lease = headersOf('orders/eu', 1, SHARED);
  const bytes = (name: string, text: string) => ({ name, base64: btoa(text) });
  const valid = Object.entries(lease).map(([name, text]) => bytes(name, text));
  const texts = Object.entries(lease).map(([name, value]) => ({ name, value }));
  const replacing = (header: { name: string; value?: unknown }) => [
    ...valid.filter(({ name }) => name !== header.name),
    header,
  ];
  const token = 'fencing-token';
  /** A case without a problem must yield `lease`. */
  type Case = [title: string, headers: object[] | null, problem?: RegExp];
  const both: Case[] = [
    ['bytes', valid],
    ['upper case', valid.map((header) => ({ ...header, name: header.name.toUpperCase() }))],
    ['other headers', [bytes('trace', '\xff\0'), bytes('trace', ''), { name: 'constructor' }, bytes('', ''), ...valid]],
    ['a null optional header', [...valid, { name: 'fencing-issuer' }]],
    ['a null token', replacing({ name: token }), /Fencing-Token is missing/],
    ['no headers', null, /Fencing-Domain is missing.*Fencing-Token is missing/s],
    ['an empty optional header', replacing(bytes('fencing-shared', '')), /Fencing-Shared.*double quotes/],
    ['a token without quotes', replacing(bytes(token, '7')), /Fencing-Token.*double quotes/],
    ['bytes beyond ASCII', replacing(bytes(token, '"\xb7"')), /Fencing-Token.*double quotes/],
  ];
  const list: Case[] = [
    ['a null beside a value', [...valid, { name: token }]],
    ['a second token', [...valid, bytes('Fencing-Token', '"7"')], /Fencing-Token/],
    ['a repeated lease', [...valid, ...valid], /Fencing-Domain/],
  ];
  const map: Case[] = [
    ['text', texts],
    ['lists of one', texts.map(({ name, value }) => ({ name, value: [value] }))],
    ['an empty list', [...valid, { name: 'fencing-issuer', value: [] }]],
    ['other values', [...valid, { name: 'x-death', value: [{ count: 1 }] }, { name: 'attempt', value: 2 }]],
    ['a second token', replacing({ name: token, value: ['"7"', '"8"'] }), /Fencing-Token/],
    ['a number', replacing({ name: token, value: 7 }), /Fencing-Token.*double quotes/],
    ['a boolean', replacing({ name: 'fencing-shared', value: true }), /Fencing-Shared.*double quotes/],
  ];
  for (const [shape, cases] of Object.entries({ list, map }))
    for (const [title, headers, problem] of [...both, ...cases]) {
      const response = await adapter.send('headers', { shape, headers }).result();
      if (problem === undefined) expect(response, `${shape}: ${title}`).toMatchObject({ lease });
      else expect(response.message, `${shape}: ${title}`).toMatch(problem);
    }
}

export async function redis(adapter: Adapter, server: RedisConnection, domain: string): Promise<void> {
  const key = `{${domain}}:n`;
  const fence = `fencepost:fence:{${domain}}`;
  const run = (nth: number, work: object, more?: Record<string, string>) =>
    adapter.send('redis', { lease: headersOf(domain, nth, more), ...work }).result();
  const increment = { commands: [['INCR', key]] };
  const script = (lua: string): object => ({ script: lua, keys: [key], args: ['10'] });

  expect(
    succeeded(
      await run(2, {
        commands: [
          ['INCR', key],
          ['INCRBY', key, '2'],
        ],
      }),
    ),
  ).toEqual([1, 3]);
  await server.send('SCRIPT', 'FLUSH');
  expect(succeeded(await run(2, script("return redis.call('INCRBY', KEYS[1], ARGV[1]) -- $& \\1")))).toBe(13);
  expect(await server.send('HMGET', fence, 'token', 'issuer')).toEqual([tokenOf(2), 'fencepost:prod']);
  expect(await run(1, increment)).toMatchObject({ error: 'stale' });
  expect(await run(3, increment, { cluster: 'other' })).toMatchObject({ error: 'rejected' });
  expect(await run(2, { commands: [['FLUSHALL']] })).toMatchObject({ error: 'failed' });
  expect(
    (
      await run(2, {
        commands: [
          ['HGET', key, 'a'],
          ['INCR', key],
        ],
      })
    ).message,
  ).toMatch(/WRONGTYPE/);

  // A driver would run the script again if it took this error for the server's own.
  for (const end of ["return redis.error_reply('NOSCRIPT mine')", "error({err = 'NOSCRIPT mine'})"])
    for (let call = 0; call < 2; call++)
      expect((await run(2, script(`redis.call('INCR', KEYS[1]) ${end}`))).message).toMatch(/mine/);
  expect(await server.send('GET', key)).toBe('17');

  expect((await run(3, increment, SHARED)).message).toMatch(/shared/);
  expect(succeeded(await run(3, { commands: [['STRLEN', key]] }, SHARED))).toEqual([2]);
  expect(await run(2, increment)).toMatchObject({ error: 'stale' });

  succeeded(await run(4, { commands: [] }));
  await server.send('HSET', fence, 'token', tokenOf(3));
  expect(await run(4, increment)).toMatchObject({ error: 'moved_back' });
  await server.send('DEL', fence);
  expect(await run(4, increment)).toMatchObject({ error: 'moved_back' });
  expect(succeeded(await run(5, increment))).toEqual([18]);
}

/** Needs a guard that has not succeeded yet, and leaves the server's settings as they were. */
export async function unsafeRedis(adapter: Adapter, server: RedisConnection): Promise<void> {
  for (const [name, unsafe, safe] of [
    ['maxmemory-policy', 'allkeys-lru', 'noeviction'],
    ['appendfsync', 'everysec', 'always'],
  ] as const) {
    await server.send('CONFIG', 'SET', name, unsafe);
    const { message } = await adapter
      .send('redis', { lease: headersOf('unsafe', 1), commands: [['INCR', 'n']] })
      .result();
    expect(message).toMatch(new RegExp(`${name}.*cache`, 'is'));
    await server.send('CONFIG', 'SET', name, safe);
  }
  expect(await server.send('DBSIZE')).toBe(0);
}

/** The fences have different hash slots, so this needs a single server. */
export async function severalOnRedis(adapter: Adapter, server: RedisConnection): Promise<void> {
  const run = (...leases: object[]) => adapter.send('redis', { leases, commands: [['INCR', 'both']] }).result();
  expect(succeeded(await run(headersOf('b', 5), headersOf('a', 1, SHARED)))).toEqual([1]);
  expect(await run(headersOf('b', 4), headersOf('a', 2))).toMatchObject({ error: 'stale' });
  expect(succeeded(await run(headersOf('a', 1)))).toEqual([2]);
  expect((await run(headersOf('b', 6, SHARED), headersOf('a', 1, SHARED))).message).toMatch(/shared/);
  await server.send('DEL', 'fencepost:fence:{b}');
  const { error, message } = await run(headersOf('b', 6), headersOf('a', 1));
  expect([error, message]).toEqual(['moved_back', expect.stringContaining(tokenOf(6))]);
}
