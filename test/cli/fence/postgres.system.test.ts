/** Tests `fencepost fence migrate | show | reset` on real PostgreSQL servers, and its error messages. */
import { readdirSync, readFileSync } from 'node:fs';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { postgres } from '../../../src/cli/admin/postgres/store.js';
import { FencedDatabase } from '../../guard/postgres/database.js';
import { POSTGRES } from '../../support/third-party/postgres.js';
import { run } from '../kit.js';
import { addressOf, doctor, fence } from './support.js';
import { describeEach } from '../../support/matrix.js';

const { version: VERSION } = postgres.migration();
const TOKEN = '1796000000000041';
const DATE = '2026-11-30T00:53:20.000Z';

describe('without a server', () => {
  const at = 'postgres://ops:secret@127.0.0.1:1/orders';

  it('migrate --print prints the packaged SQL files, fences first, without connecting', async () => {
    const { code, out } = await fence(`migrate --print --at ${at}`);
    expect(code).toBe(0);
    const first = readFileSync('sql/postgres/fencing.sql', 'utf8').trimEnd();
    expect(out.slice(0, first.length)).toBe(first);
    for (const name of readdirSync('sql/postgres').filter((file) => file.endsWith('.sql')))
      expect(out).toContain(readFileSync(`sql/postgres/${name}`, 'utf8').trimEnd());
    const json: unknown = JSON.parse((await fence('migrate --print --json --at postgres:')).out);
    expect(json).toEqual({ version: VERSION, sql: expect.stringContaining(out) as string });
  });

  it('the error names the unreachable address without the password', async () => {
    const { code, out, err } = await fence(`show --at ${at}`);
    expect({ code, out }).toEqual({ code: 3, out: '' });
    expect(err).toMatch(/^NO_CONNECTION: fence: postgres:\/\/127\.0\.0\.1:1\/orders cannot be reached: .*ECONNREFUSED/);
    expect(err).not.toContain('secret');
  });

  it.each([
    ['ops:secret@:7/orders?host=/no/folder', 7],
    [':7/orders?host=/no/folder', 7],
    ['ops@:7?host=/no/folder', 7],
    ['ops@:/orders?host=/no/folder&port=8', 8],
    ['ops@:7/orders?host=/no/folder&port=8', 8],
  ])('postgres://%s leads to the socket of port %i, as with psql', async (rest, port) => {
    const { code, err } = await fence(`migrate --at postgres://${rest}`);
    expect([code, err]).toEqual([3, expect.stringContaining(`ENOENT /no/folder/.s.PGSQL.${port}`)]);
    expect(err).not.toContain('secret');
  });

  it('the error is a JSON document with --json', async () => {
    const { code, out, err } = await fence(`doctor --json --at ${at}`);
    expect({ code, err }).toEqual({ code: 3, err: '' });
    expect(JSON.parse(out)).toMatchObject({ error: { code: 'NO_CONNECTION', outcome: 'not-done' } });
  });

  it("a project's own driver is preferred, and is named if it is broken", async () => {
    const folder = await mkdtemp(join(tmpdir(), 'fencepost-driver-'));
    await mkdir(join(folder, 'node_modules'));
    await writeFile(join(folder, 'node_modules/pg.js'), "throw new Error('half installed');");
    const { code, err } = await run(`fence show --at ${at}`, undefined, { folder });
    await rm(folder, { recursive: true });
    expect(code).toBe(3);
    expect(err).toContain('NO_DRIVER: fence: the package pg cannot be used: half installed');
  });
});

describeEach(POSTGRES)('on $name', (kind) => {
  describe.skipIf(kind.bin === undefined)('fence', () => {
    let db: FencedDatabase;
    let at: string;

    beforeAll(async () => {
      db = await FencedDatabase.start(kind);
      at = addressOf(db.server);
      await db.pool.query('create role app login');
    }, 120_000);
    afterAll(() => db[Symbol.asyncDispose]());
    beforeEach(() => db.clear());

    it('migrate creates the schema, upgrades an older one, rejects a newer one, and reports the versions', async () => {
      await db.pool.query('create database bare');
      const bare = at.replace(/postgres$/, 'bare');
      const first = await fence(`migrate --at ${bare}`);
      expect(first.code).toBe(0);
      expect(first.out).toMatch(
        /^resource {8}PostgreSQL 1\d\.\d+, postgres:\/\/127\.0\.0\.1:\d+\/bare\nversion before {2}none\nversion now {5}\d+$/,
      );
      const pool = db.server.pool({ database: 'bare' });
      await pool.query("select fencing.advance('orders/eu', 5)");
      expect(JSON.parse((await fence(`migrate --json --at ${bare}`)).out)).toMatchObject({
        before: VERSION,
        after: VERSION,
      });
      await pool.query('update fencing.settings set version = 0; drop function fencing.highest');
      expect(JSON.parse((await fence(`migrate --json --at ${bare}`)).out)).toMatchObject({ before: 0, after: VERSION });
      const { rows } = await pool.query(
        "select fencing.highest('orders/eu')::text as token, version from fencing.settings",
      );
      expect(rows).toEqual([{ token: '5', version: VERSION }]);
      await pool.query('update fencing.settings set version = 99');
      const newer = await fence(`migrate --at ${bare}`);
      expect(newer).toMatchObject({ code: 3, out: '' });
      expect(newer.err).toContain('this database has a newer version of fencing');
      expect((await pool.query('select version from fencing.settings')).rows).toEqual([{ version: 99 }]);
      await pool.query('create or replace function fencing.compatible_from(version integer) returns integer return 8');
      expect(JSON.parse((await fence(`migrate --json --at ${bare}`)).out)).toMatchObject({ before: 99, after: 99 });
    });

    it('show lists fences with issuer, incarnation and time, and the counts of observe mode', async () => {
      expect(await fence(`show --at ${at}`)).toMatchObject({
        code: 0,
        out: '',
        err: 'fence show: there is no fence yet',
      });
      await db.tryAdvance(BigInt(TOKEN), 'fencepost:prod', 'f00');
      await db.advance(2n ** 63n - 1n, 'b');
      await db.pool.query("select fencing.protect('stock', domain => 'orders/eu', mode => 'observe')");
      await db.pool.query('update stock set qty = 1');
      const { code, out } = await fence(`show --at ${at}`);
      expect(code).toBe(0);
      const [head, b, eu, empty, observed, row] = out.split('\n').map((line) => line.split(/ {2,}/));
      expect(head).toEqual(['DOMAIN', 'TOKEN', 'TOKEN TIME', 'ISSUER', 'INCARNATION', 'RAISED AT']);
      const time = expect.stringMatching(/^20\d\d-\d\d-\d\dT[\d:]+\.\d{3}Z$/) as string;
      expect(b).toEqual(['b', '9223372036854775807', '-', '-', '-', time]);
      const date = new Date(Number(TOKEN.slice(0, -3))).toISOString();
      expect(eu?.slice(1).join(' ').trim().split(' ')).toEqual([TOKEN, date, 'fencepost:prod', 'f00', time]);
      expect(empty).toEqual(['']);
      expect(observed?.slice(0, 4)).toEqual(['OBSERVED AT', 'OPERATION', 'CODE', 'DOMAIN']);
      expect(row?.slice(0, 5)).toEqual(['public.stock', 'UPDATE', 'FT002', 'orders/eu', 'postgres']);
      const one = await fence(`show orders/eu --json --at ${at}`);
      expect(JSON.parse(one.out)).toMatchObject({
        fences: [
          {
            domain: 'orders/eu',
            token: TOKEN,
            date: DATE,
            issuer: 'fencepost:prod',
            incarnation: 'f00',
            raisedAt: time,
          },
        ],
        observed: [{ relation: 'public.stock', operation: 'UPDATE', code: 'FT002', count: '1' }],
      });
      const other = JSON.parse((await fence(`show b --json --at ${at}`)).out) as { readonly observed: unknown };
      expect(other.observed).toEqual([]);
    });

    it('show and doctor work on a database without table protection', async () => {
      await db.pool.query('create database unprotected');
      const bare = at.replace(/postgres$/, 'unprotected');
      await fence(`migrate --at ${bare}`);
      const pool = db.server.pool({ database: 'unprotected' });
      await pool.query(`select fencing.advance('orders/eu', 5); drop table fencing.observation cascade;
        drop view fencing.protected; drop function fencing.check_statement, fencing.check_row`);
      expect(JSON.parse((await fence(`show --json --at ${bare}`)).out)).toMatchObject({
        fences: [{ domain: 'orders/eu' }],
        observed: [],
      });
      // The test server runs with fsync off.
      expect((await doctor(bare)).faults).toEqual(['not-durable fsync']);
    });

    it('show lists more fences than it reads at once, in order', async () => {
      await db.pool.query("insert into fencing.fence select 'd/' || i, i from generate_series(1, 2500) i");
      const { fences } = JSON.parse((await fence(`show --json --at ${at}`)).out) as {
        readonly fences: readonly { readonly domain: string }[];
      };
      const domains = fences.map(({ domain }) => domain);
      expect(domains).toHaveLength(2_500);
      expect(domains).toEqual(Array.from({ length: 2_500 }, (_, at) => `d/${at + 1}`).sort());
    });

    it('show and reset exit with 1 for a domain without a fence, and reset creates none', async () => {
      for (const line of ['show orders/mars', 'reset orders/mars 5 --note x']) {
        const { code, out, err } = await fence(`${line} --at ${at}`);
        expect({ code, out }).toEqual({ code: 1, out: '' });
        expect(err).toContain('orders/mars has no fence: no token has been recorded for it in this resource');
      }
      expect(JSON.parse((await fence(`show orders/mars --json --at ${at}`)).out)).toMatchObject({ fences: [] });
      expect(JSON.parse((await fence(`reset orders/mars 5 --note x --json --at ${at}`)).out)).toMatchObject({
        reset: false,
      });
      expect(await db.one('select count(*)::int from fencing.fence')).toBe(0);
    });

    it('reset shows the old and new token, records the note, and lets the holder write again', async () => {
      await db.tryAdvance(2n ** 61n, 'fencepost:prod', 'f00');
      expect(await db.tryAdvance(BigInt(TOKEN), 'fencepost:prod', 'f00')).toMatchObject({ status: 'stale' });
      const done = await fence(`reset orders/eu ${TOKEN} --note poisoned --at ${at}`);
      expect(done).toMatchObject({
        code: 0,
        out: `reset        yes
domain       orders/eu
before       2305843009213693952
now          ${TOKEN}
issuer       fencepost:prod
incarnation  f00
note         poisoned`,
        err: `holders of tokens from ${TOKEN} to 2305843009213693952 can write again`,
      });
      const sql = 'select token_before::text, token_after::text, note from fencing.history';
      expect((await db.pool.query(sql)).rows).toEqual([
        { token_before: '2305843009213693952', token_after: TOKEN, note: 'poisoned' },
      ]);
      // The reset has kept the issuer and the incarnation.
      expect(await db.tryAdvance(BigInt(TOKEN), 'fencepost:test', 'f00')).toMatchObject({ status: 'issuer' });
      expect(await db.tryAdvance(BigInt(TOKEN), 'fencepost:prod', 'f01')).toMatchObject({ status: 'incarnation' });
      expect(await db.tryAdvance(BigInt(TOKEN), 'fencepost:prod', 'f00')).toMatchObject({ status: 'applied' });
    });

    it('reset --incarnation makes the fence accept a lease of that incarnation', async () => {
      await db.tryAdvance(2n ** 61n, 'fencepost:prod', 'f00');
      const { out } = await fence(`reset orders/eu ${TOKEN} --note poisoned --incarnation f01 --json --at ${at}`);
      expect(JSON.parse(out)).toMatchObject({
        reset: true,
        before: { token: '2305843009213693952', incarnation: 'f00' },
        after: { token: TOKEN, date: DATE, incarnation: 'f01', issuer: 'fencepost:prod', raisedAt: null },
      });
      expect(await db.tryAdvance(BigInt(TOKEN), 'fencepost:prod', 'f01')).toMatchObject({ status: 'applied' });
    });

    it('reset waits at most --timeout-ms for a locked fence, and then changes nothing', async () => {
      await db.advance(7);
      const client = await db.pool.connect();
      await client.query("begin; select fencing.advance('orders/eu', 7)");
      const { code, err } = await fence(`reset orders/eu 5 --note x --timeout-ms 300 --at ${at}`);
      await client.query('rollback');
      client.release();
      expect(code).toBe(3);
      expect(err).toMatch(/^REFUSED: fence: .*statement timeout; find the lock holder in pg_stat_activity/);
      expect(await db.one("select fencing.highest('orders/eu')::int")).toBe(7);
    });

    it('reset changes nothing when the fence is raised while it waits', async () => {
      await db.advance(7);
      const client = await db.pool.connect();
      await client.query("begin; select fencing.advance('orders/eu', 8)");
      const reset = fence(`reset orders/eu 5 --note x --at ${at}`);
      const waiting =
        "select count(*)::int from pg_stat_activity where application_name = 'fencepost fence' and wait_event_type = 'Lock'";
      while ((await db.one(waiting)) !== 1) continue;
      await client.query('commit');
      client.release();
      expect((await reset).err).toContain('the fence of orders/eu was raised during the reset');
      expect(await db.one("select fencing.highest('orders/eu')::int")).toBe(8);
      expect(await db.one('select count(*)::int from fencing.history')).toBe(0);
    });

    it('says how to migrate a database without the schema, and which role to use if permission is denied', async () => {
      const bare = at.replace(/postgres$/, 'template1');
      for (const line of ['show', 'show orders/eu', 'reset orders/eu 5 --note x']) {
        const { code, err } = await fence(`${line} --at ${bare}`);
        expect(code).toBe(3);
        expect(err).toContain('/template1: this database has no fencing schema: run fencepost fence migrate');
      }
      const app = at.replace('postgres@', 'app@');
      for (const line of ['show', 'doctor', 'migrate', 'reset orders/eu 5 --note x']) {
        const { code, err } = await fence(`${line} --at ${app}`);
        expect(code).toBe(3);
        expect(err).toMatch(/^REFUSED: fence: .*permission denied.*; connect as the owner of the fencing schema/);
      }
    });

    it('reports an unknown role or database', async () => {
      expect((await fence(`show --at ${at.replace('postgres@', 'nobody@')}`)).err).toContain(
        'role "nobody" does not exist',
      );
      expect((await fence(`show --at ${at.replace(/postgres$/, 'nowhere')}`)).err).toContain(
        '"nowhere" does not exist',
      );
    });
  });
});
