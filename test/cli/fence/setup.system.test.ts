/** Tests the setup of a PostgreSQL database as a team would do it: by `DATABASE_URL`, without a project, via a pooler. */
import { tmpdir } from 'node:os';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { outcomeOf } from '../../../src/guard/core/fenced.js';
import { postgresFence } from '../../../src/guard/postgres/index.js';
import { PGBOUNCER, PgBouncer } from '../../support/third-party/pgbouncer.js';
import { POSTGRES, PostgresServer } from '../../support/third-party/postgres.js';
import { run } from '../kit.js';

const LEASE = { domain: 'orders/eu', token: 5n, cluster: 'prod', incarnation: 'a' };

/** Runs `fencepost fence …` in a folder that has no driver. */
const fence = (line: string, url?: string) =>
  run(`fence ${line}`, undefined, { folder: tmpdir(), environment: { DATABASE_URL: url } });

describe('without a server', () => {
  it('migrate --print needs at most a scheme, and defaults to PostgreSQL', async () => {
    const postgres = (await fence('migrate --print --at postgres://db/shop')).out;
    const mysql = (await fence('migrate --print --at mysql://db/shop')).out;
    expect(postgres).not.toBe(mysql);
    // Knex and SQLAlchemy would take these for placeholders.
    expect(/\?|(?<![:\w]):\w+/.exec(postgres)?.[0]).toBeUndefined();
    expect((await fence('migrate --print --protect stock=a')).out).toMatch(
      /protect_all\(E'\[{"table":"stock","domain":"a"}]'\);$/,
    );
    expect(await fence('migrate --print')).toMatchObject({ code: 0, out: postgres });
    expect(await fence('migrate --print --at mysql')).toMatchObject({ code: 0, out: mysql });
    expect(await fence('migrate --print', 'mysql2://db/shop')).toMatchObject({ code: 0, out: mysql });
    expect(await fence('migrate --print --at postgres', 'mysql://db/shop')).toMatchObject({ code: 0, out: postgres });
  });

  it.each(['ssl-mode=DISABLED', 'sslmode=disable', 'useSSL=false'])('a MySQL address may have %s', async (off) => {
    expect((await fence('migrate --print', `mysql://db/shop?${off}`)).code).toBe(0);
  });

  it.each([
    ['show', undefined, '--at is missing: give the address of the resource'],
    ['show', 'mongodb://ops:secret@db/shop', 'DATABASE_URL must be one of'],
    ['migrate --print --at oracle', undefined, '--at must be one of'],
    ['show', 'mysql://ops:secret@db/shop?ssl-mode=REQUIRED', 'DATABASE_URL has a TLS parameter that mysql2 ignores'],
    ['show', 'mysql://ops:secret@db/shop?tls=true', 'DATABASE_URL has a TLS parameter that mysql2 ignores'],
    ['show', 'redis://:secret@cache?ssl=true', 'DATABASE_URL has a TLS parameter, but no TLS'],
    ['show --grant app', 'postgres://db/shop', '--grant applies only to migrate'],
    ['migrate --protect stock', 'postgres://db/shop', '--protect "stock" must be TABLE=DOMAIN'],
    ['migrate --protect stock=orders/*', 'postgres://db/shop', 'has an invalid domain'],
    ['migrate --protect stock=a --protect stock=b', 'postgres://db/shop', 'names its table again'],
    ['migrate --only-columns stock=qty', 'postgres://db/shop', 'needs --protect or --protect-column'],
    ['migrate --protect stock=a --only-columns stock=qty,', 'postgres://db/shop', 'must be TABLE=COLUMNS'],
    ['migrate --protect stock=a --only-operations stock=select', 'postgres://db/shop', 'only insert, update, delete'],
    ['migrate --protect t=a --only-columns t=qty --only-operations t=insert', 'postgres://db/shop', 'needs update'],
    ['prune order/ --note why', 'postgres://db/shop', '--older-than is missing'],
    ['prune order/* --older-than 30d --note why', 'postgres://db/shop', 'leave out the *'],
    ['allow-issuer order/ --note why', 'postgres://db/shop', 'the issuer is missing'],
    ['migrate --protect stock=a', 'redis://db', 'only PostgreSQL, MySQL and MariaDB have protected tables'],
    ['migrate --print --protect stock=a', 'mysql://db/shop', 'omit --print'],
    ['migrate --grant app', 'redis://db', '--grant applies only to PostgreSQL, MySQL and MariaDB'],
    [`migrate --grant ${'a'.repeat(64)}`, 'postgres://db/shop', '--grant must be the name of a role, of 1 to 63 bytes'],
  ])('%s with %s is a usage error', async (line, url, problem) => {
    const { code, err } = await fence(line, url);
    expect(code).toBe(2);
    expect(err).toContain(problem);
    expect(err).not.toContain('secret');
  });
});

const [kind] = POSTGRES;

describe.skipIf(kind?.bin === undefined || !PGBOUNCER.isHere)(`on ${kind?.name} through ${PGBOUNCER.name}`, () => {
  let server: PostgresServer;
  let pooler: PgBouncer;

  beforeAll(async () => {
    if (kind === undefined) throw new Error('no server');
    server = await PostgresServer.start(kind);
    // With one server connection, the next client gets whatever the command has left behind.
    pooler = await PgBouncer.start(server, 1);
    await server.pool().query(`create role app login; create role "Odd';role" login`);
  }, 120_000);
  afterAll(async () => {
    await pooler[Symbol.asyncDispose]();
    await server[Symbol.asyncDispose]();
  });

  it('migrate --grant changes nothing for an unknown role', async () => {
    const { code, err } = await fence('migrate --grant ap', pooler.url());
    expect(code).toBe(3);
    expect(err).toContain('role ap does not exist: create it first');
    await expect(postgresFence(pooler.pool('app')).fenced(LEASE, () => undefined)).rejects.toMatchObject({
      code: 'NOT_MIGRATED',
    });
  });

  it('migrate --grant lets the role use the guard and read the fences, but not lower one', async () => {
    const guard = postgresFence(pooler.pool('app'));
    await fence('migrate', pooler.url());
    await expect(guard.fenced(LEASE, () => undefined)).rejects.toMatchObject({ code: 'NOT_GRANTED' });
    const { out } = await fence(
      'migrate --grant app --json',
      pooler.url().replace('postgres:', 'postgresql+psycopg2:'),
    );
    expect(JSON.parse(out)).toMatchObject({ granted: 'app' });
    expect((await outcomeOf(guard.fenced(LEASE, () => undefined))).status).toBe('applied');
    expect(await fence('show', pooler.url('app'))).toMatchObject({
      code: 0,
      out: expect.stringContaining('orders/eu') as string,
    });
    expect((await fence('reset orders/eu 1 --note x', pooler.url('app'))).err).toContain('permission denied');
    await expect(pooler.pool('app').query('update fencing.fence set token = 1')).rejects.toThrow('permission denied');
  });

  it("migrate --print --grant prints SQL that treats the role's name as text", async () => {
    await server.pool().query((await fence("migrate --print --grant Odd';role")).out);
    expect(
      (await outcomeOf(postgresFence(server.pool({ user: "Odd';role" })).fenced(LEASE, () => undefined))).status,
    ).toBe('applied');
  });

  it("no subcommand changes the settings of the pooler's connection", async () => {
    const pool = pooler.pool();
    const settings = async () =>
      (await pool.query<object>("select current_setting('search_path') a, current_setting('statement_timeout') b"))
        .rows;
    const before = await settings();
    for (const line of ['migrate', 'show', 'reset orders/eu 4 --note x', 'doctor']) {
      expect((await fence(line, pooler.url())).out).toMatch(/orders\/eu|PostgreSQL/);
      expect(await settings()).toEqual(before);
    }
    expect(before).toEqual([{ a: '"$user", public', b: '0' }]);
  });
});
