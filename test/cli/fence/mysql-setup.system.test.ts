/** Tests how the fencing schema gets onto MariaDB and MySQL: clients, TLS, grants, upgrades and old servers. */
import { chmod, mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { issue } from '../../../src/cli/cert/authority.js';
import { outcomeOf } from '../../../src/guard/core/fenced.js';
import { serverOf, versionProblem } from '../../../src/cli/admin/mysql/server.js';
import { mysql } from '../../../src/cli/admin/mysql/store.js';
import { mysqlFence } from '../../../src/guard/mysql/index.js';
import { D, lease } from '../../guard/lease.js';
import { MIGRATION } from '../../guard/mysql/database.js';
import { oldSchema } from '../../guard/mysql/old-schemas.js';
import { MARIADB, MARIADB_AND_MYSQL, MariadbServer, MYSQL } from '../../support/third-party/mariadb.js';
import { filesIn, SERVER, TEST_CA, UNTRUSTED_CA, writeCertificateFiles } from '../../support/certificates.js';
import { readCompressed } from '../../suites/compat/compressed.js';
import { doctor, fence, FOLDER } from './support.js';
import { describeEach } from '../../support/matrix.js';

/** A database with version 1 of the procedures, and the protected table `stock`. */
const RELEASED = 'test/suites/compat/fixtures/format-1/fences/mariadb/dump.sql.gz';

describe('without a server', () => {
  it.each([
    ['5.7.44-log', 'MySQL 5.7.44 is not supported: upgrade the server to 8.0.29 or later'],
    ['8.0.3', 'MySQL 8.0.3 is not supported: upgrade the server to 8.0.29 or later'],
    ['10.5.27-MariaDB-log', 'MariaDB 10.5.27 is not supported: upgrade the server to 10.6 or later'],
    ['8.0.29', undefined],
    ['9.1.0-commercial', undefined],
    ['10.11.6-MariaDB-0+deb12u1', undefined],
  ])('the problem of version %s is %s', (version, problem) => {
    expect(versionProblem(serverOf(version))).toBe(problem);
  });

  it.each(['', '@host', 'app@', 'a\nb', 'a\\b', 'a'.repeat(256)])('grant rejects the name %j', (name) => {
    expect(() => mysql.grant?.(name)).toThrow(/must be USER or USER@HOST/);
  });
});

describe.each(MARIADB)('on $name that reports an old version', (kind) => {
  it.skipIf(kind.program === undefined)('migrate creates nothing', async () => {
    await using server = await MariadbServer.start(kind, ['version=10.5.27-MariaDB']);
    const { code, err } = await fence(`migrate --at mysql://root@127.0.0.1:${server.connection.port}/app`);
    expect([code, server.apply('show tables')]).toEqual([3, '']);
    expect(err).toContain('MariaDB 10.5.27 is not supported');
  });
});

describeEach(MARIADB_AND_MYSQL)('on $name', (kind) => {
  describe.skipIf(kind.program === undefined)('the setup', () => {
    let server: MariadbServer;
    let folder: string;

    beforeAll(async () => {
      folder = await mkdtemp(join(tmpdir(), 'fencepost-tls-'));
      // The server may run as another user.
      await chmod(folder, 0o755);
      const { certFile, keyFile } = writeCertificateFiles(await issue(TEST_CA, SERVER), TEST_CA.cert, filesIn(folder));
      server = await MariadbServer.start(kind, [`ssl-cert=${certFile}`, `ssl-key=${keyFile}`]);
    }, 120_000);
    afterAll(async () => {
      await server[Symbol.asyncDispose]();
      await rm(folder, { recursive: true });
    });

    const at = (database: string, user = 'root') =>
      `mysql://${encodeURIComponent(user)}@127.0.0.1:${server.connection.port}/${database}`;
    const guardOf = (database: string, user = 'root') =>
      mysqlFence(server.pool({ database, user }), { limitMs: 60_000 });
    async function migrate(database: string, grantee: string): Promise<void> {
      const store = await mysql.open(at(database), { folder: FOLDER, timeoutMs: 60_000 });
      await store.migrate(grantee).finally(() => store.close());
    }

    it('passes the parameters of the URL to the driver, so that TLS works and verifies the server', async () => {
      server.apply('create database tls; create user secure require ssl; grant all on tls.* to secure');
      const trusting = (ca: string) => `${at('tls', 'secure')}?ssl=${encodeURIComponent(JSON.stringify({ ca }))}`;
      expect((await fence(`migrate --at ${at('tls', 'secure')}`)).err).toContain('Access denied');
      expect((await fence(`migrate --at ${trusting(UNTRUSTED_CA.cert)}`)).err).toMatch(
        /cannot be reached: .*certificate/,
      );
      const byOtherName = trusting(TEST_CA.cert).replace('127.0.0.1', 'localhost');
      expect((await fence(`migrate --at ${byOtherName}`)).err).toContain('does not match');
      expect(await fence(`migrate --at ${trusting(TEST_CA.cert)}`)).toMatchObject({ code: 0 });
      await guardOf('tls').fenced(lease(5), () => undefined);
      const shown = await fence(
        `show --json --at ${trusting(TEST_CA.cert)}&nestTables=true&rowsAsArray=true&typeCast=false`,
      );
      expect(JSON.parse(shown.out)).toMatchObject({ fences: [{ domain: D, token: '5' }] });
    });

    it('grants an application the guard and fence show, but no operator action, and a rerun keeps that', async () => {
      const user = "o'`; x@y";
      server.apply(`create database shop; create user "${user}"@'%'`);
      await migrate('shop', `${user}@%`);
      expect(await fence(`migrate --at ${at('shop')}`)).toMatchObject({ code: 0 });
      const guard = guardOf('shop', user);
      expect((await outcomeOf(guard.fenced(lease(5), () => undefined))).status).toBe('applied');
      expect((await guard.fence(D))?.token).toBe(5n);
      expect((await fence(`show --at ${at('shop', user)}`)).out).toContain(D);
      await expect(guard.reset(lease(4), 'no')).rejects.toMatchObject({ code: 'NOT_GRANTED' });
      const pool = server.pool({ database: 'shop', user });
      await expect(pool.query('update fencing_fence set token = 1')).rejects.toThrow(/denied/);
    });

    it('upgrades version 2, after which EXECUTE on the whole database allows no operator action', async (context) => {
      server.apply('create database wide; create user wide; grant select, execute on wide.* to wide');
      server.apply(await oldSchema(2, context), 'wide');
      const guard = guardOf('wide', 'wide');
      server.apply(`start transaction; call fencing_advance('${D}', 6, null, null); commit`, 'wide');
      await guard.reset(lease(5), 'version 2 allows this');
      expect(await fence(`migrate --at ${at('wide')}`)).toMatchObject({ code: 0 });
      await expect(guard.reset(lease(4), 'no')).rejects.toMatchObject({ code: 'NOT_GRANTED' });
      await expect(guard.allowIssuer(D, 'other', 'no')).rejects.toMatchObject({ code: 'NOT_GRANTED' });
      expect(await outcomeOf(guard.fenced(lease(4), () => undefined))).toEqual({ status: 'stale', fence: 5n });

      // The manual's steps for faster procedures on MySQL. Each step leaves another mix of old and new ones.
      for (const [step, name] of ['enter', 'leave', 'lock', 'prepare'].entries()) {
        server.apply(`drop procedure fencing_${name}`, 'wide');
        await migrate('wide', 'wide');
        const statuses = [];
        for (const token of [4, 5, 6])
          statuses.push((await outcomeOf(guard.fenced(lease(token + step), () => undefined))).status);
        expect(statuses).toEqual(['stale', 'applied', 'applied']);
      }
    });

    it('works for an owner who has privileges only on the database', async () => {
      server.apply(`create database owned; create user owner, worker; grant all on owned.* to owner with grant option;
        create table owned.stock (qty int); grant insert on owned.stock to worker`);
      const store = await mysql.open(at('owned', 'owner'), { folder: FOLDER, timeoutMs: 60_000 });
      const problems = async () => (await doctor(at('owned'))).faults.filter((each) => each.startsWith('account-'));
      await store.migrate();
      expect(await problems()).toEqual(["account-writes-fences 'owner'@'%'"]);
      await store.migrate('worker').finally(() => store.close());
      expect(await problems()).toEqual([]);
      const as = (user: string, sql: string) => server.apply(sql, 'owned', [server.client, `--user=${user}`]);
      as('owner', as('owner', `call fencing_protect_sql('stock', '${D}')`));
      const insert = 'insert into stock values (1)';
      const advanced = `start transaction; call fencing_advance('${D}', 5, null, null); ${insert}; commit`;
      expect(() => as('worker', insert)).toThrow(/FT002/);
      as('worker', advanced);
      if (kind.product === 'MySQL') {
        // Without this grant an advance outlives its transaction, but a stale token still fails.
        expect((await doctor(at('owned'))).faults).toContain('transactions-unknown performance_schema');
        const connection = await server
          .pool({ database: 'owned', user: 'worker', multipleStatements: true })
          .getConnection();
        await connection.query(`${advanced}; ${insert}`);
        await guardOf('owned').fenced(lease(6), () => undefined);
        await expect(connection.query(insert)).rejects.toMatchObject({ sqlState: 'FT001' });
        connection.destroy();
        await guardOf('owned').reset(lease(5), 'for the next check');
        server.apply('grant select on performance_schema.events_transactions_current to owner');
      }
      expect(() => as('worker', `${advanced}; ${insert}`)).toThrow(/FT002/);
    });

    if (kind.product === 'MariaDB')
      it('takes over the procedures and triggers of a dropped owner, but not of another', async () => {
        server.apply(`create database heirs; create user gone, heir; grant all on heirs.* to gone, heir;
          create table heirs.stock (qty int)`);
        const definersAfter = async (user: string) => {
          expect(await fence(`migrate --protect stock=${D} --at ${at('heirs', user)}`)).toMatchObject({ code: 0 });
          return server.apply(`select definer from information_schema.routines where routine_schema = 'heirs'
            union select definer from information_schema.triggers where trigger_schema = 'heirs'`);
        };
        const before = await definersAfter('gone');
        server.apply(server.apply('call fencing_enable_floors_sql()', 'heirs'), 'heirs');
        expect(await definersAfter('heir')).toBe(before);
        server.apply('drop user gone');
        expect(await definersAfter('heir')).toBe(before.replace('gone', 'heir'));
        server.apply(`begin; call fencing_advance('${D}', 5, null, null); insert into stock values (1)`, 'heirs');
      });

    if (kind.product === 'MySQL')
      it("works again after the manual's remedy for a dropped owner", async () => {
        server.apply(`create database orphans; create user departed; grant all on orphans.* to departed;
          create table orphans.stock (qty int)`);
        const setUp = (user: string) => fence(`migrate --protect stock=${D} --at ${at('orphans', user)}`);
        expect(await setUp('departed')).toMatchObject({ code: 0 });
        server.apply('drop user departed');
        expect((await setUp('root')).err).toMatch(/'departed'@'%'.*create that account again/);
        const [remedy = ''] = /^create user 'owner'[^`]*/m.exec(await readFile('docs/guards/mysql.md', 'utf8')) ?? [];
        server.apply(remedy.replaceAll("'owner'", "'departed'").replace('shop', 'orphans'));
        expect(await setUp('root')).toMatchObject({ code: 0 });
        await guardOf('orphans').fenced(lease(5), (tx) => tx.change('insert into stock values (1)'));
        expect(() => server.apply('insert into stock values (2)', 'orphans')).toThrow(/FT002/);
      });

    it('changes nothing for an unknown account, and never creates it', async () => {
      // In this mode, a plain grant on MariaDB creates the account.
      server.apply("create database unknown; set global sql_mode = ''");
      await expect(migrate('unknown', 'nobody')).rejects.toThrow(/the account of --grant must exist/);
      expect(server.apply('show tables', 'unknown')).toBe('');
      expect(() => server.apply(`${MIGRATION}${mysql.grant?.('nobody')}`, 'unknown')).toThrow(/user/);
      expect(server.apply("select user from mysql.user where user = 'nobody'; set global sql_mode = default")).toBe('');
    });

    // With --skip-comments, the client of MySQL 8.4 behaves like that of 8.0.
    const clients = [
      ['mariadb'],
      ...(MYSQL.program === undefined ? [] : [[join(dirname(MYSQL.program), 'mysql'), '--skip-comments']]),
    ];
    it.each(clients.map((client, index) => ({ client, database: `client${index}` })))(
      'works with the printed SQL and the client $client.0',
      async ({ client, database }) => {
        server.apply(`create database ${database}; create user ${database}`);
        for (const sql of [MIGRATION, String(mysql.grant?.(database)), MIGRATION]) server.apply(sql, database, client);
        const limit = kind.product === 'MySQL' ? 'wait_timeout' : 'idle_transaction_timeout';
        const done = await outcomeOf(
          guardOf(database, database).fenced(lease(5), (tx) => tx.query(`select @@${limit} as idle`)),
        );
        expect(done).toMatchObject({ value: { rows: [{ idle: 60 }] } });
      },
    );

    it('stops the SQL before it creates anything if no version comment applies', () => {
      server.apply('create database old');
      const forOlderServer = MIGRATION.replaceAll(/\/\*(?:M!100600|!80029)/g, '/*!999999');
      expect(() => server.apply(forOlderServer, 'old')).toThrow(/needs MariaDB 10.6 or MySQL 8.0.29 or later/);
      expect(server.apply("show tables; show procedure status where db = 'old'", 'old')).toBe('');
    });

    // Version 1 ran only on MariaDB.
    if (kind.product === 'MariaDB')
      it('asks for an upgrade of version 1, which keeps fences and protected tables', async () => {
        server.apply(readCompressed(RELEASED));
        server.apply(`create user app; grant insert on stock to app;
          start transaction; call fencing_advance('bare', 5, 'prod', null); commit`);
        const guard = guardOf('app', 'app');
        const upgraded = lease(5, { domain: 'upgraded' });
        const bare = lease(6, { domain: 'bare' });
        await expect(guard.fenced(bare, () => undefined)).rejects.toThrow('run fencepost fence migrate --grant');
        expect((await fence(`migrate --json --grant app --at ${at('app')}`)).out).toMatch(/"before": ?1/);
        await guard.fenced(upgraded, () => undefined);
        expect(await outcomeOf(guard.fenced({ ...upgraded, token: 4n }, () => undefined))).toEqual({
          status: 'stale',
          fence: 5n,
        });
        expect((await outcomeOf(guard.fenced(bare, () => undefined))).status).toBe('applied');
        const insert = "insert into stock values ('upgraded', '')";
        expect(() => server.apply(insert)).toThrow(/FT002/);
        expect((await outcomeOf(guard.fenced(upgraded, (tx) => tx.change(insert)))).status).toBe('applied');
        expect((await doctor(at('app'))).faults.filter((each) => /^(?:version|procedure|trigger)-/.test(each))).toEqual(
          [],
        );
      });
  });
});
