/** Tests `fencepost run --fence` with psql. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { freePort } from '../../../src/testing/processes/ports.js';
import { FULL_TAG } from '../../support/gate.js';
import { commandOf } from '../../support/processes/package.js';
import { TcpProxy } from '../../support/tcp-proxy.js';
import { POSTGRES } from '../../support/third-party/postgres.js';
import { FenceStage, psql, UPDATE } from './fence-stage.js';
import { describeEach } from '../../support/matrix.js';

const PAUSE = String.raw`\! echo paused; sleep 600`;
const LOCK_ROW = 'select from stock where id = 1 for update';
const FULL = { tags: [FULL_TAG] };

describeEach(POSTGRES)('$name', (kind) => {
  describe.skipIf(kind.bin === undefined)('run --fence', () => {
    const stage = new FenceStage(kind);

    async function pauseAfter(statements: string[], variables = {}): Promise<void> {
      const paused = stage.run(psql(...statements, PAUSE), { variables });
      await paused.untilOutput(/paused/);
      await stage.depose(paused);
    }

    /** Opens a transaction that holds the fence, and that no successor can end. */
    async function blockFence() {
      const blocker = await stage.db.pool.connect();
      onTestFinished(() => {
        blocker.release(true);
      });
      await blocker.query(`begin; select fencing.advance('${stage.domain}', ${Date.now()}000 - 3600000000)`);
      return blocker;
    }
    const isRaiseWaiting = async () =>
      (await stage.db.one('select count(*)::int from pg_locks where not granted')) !== 0;

    it("keeps the caller's options and name, and the lease of an enclosing run", async () => {
      await stage.db.pool.query(`create table parts (id int); grant all on parts to app;
        select fencing.protect('parts', 'inner', null, 'enforce')`);
      const inner = [process.execPath, commandOf(), 'run', 'inner', '--fence', 'postgres://', '--'];
      const program = psql(UPDATE, 'insert into parts values (1)', 'show work_mem', 'show application_name');
      const variables = { PGOPTIONS: '-c work_mem=7MB', PGAPPNAME: 'nightly' };
      const { stdout, stderr } = await stage.run([...inner, ...program], { variables }).success();
      expect(stdout).toMatch(/^7MB\nfence:\w{12} fence:\w{12} nightly\n$/);
      expect([stderr, await stage.updates()]).toEqual(['', 1]);
    });

    it('rejects the write of an earlier run, although its successor has not written', async () => {
      const { stdout } = await stage.run(['printenv', 'PGOPTIONS']).success();
      const successor = await stage.run(['env', `PGOPTIONS=${stdout.trim()}`, ...psql(UPDATE)]).result();
      expect(successor.stderr).toContain('is stale');
      expect(await stage.updates()).toBe(0);
    });

    it('lets a transaction outlast the TTL', FULL, async () => {
      await stage.run(psql('begin', UPDATE, String.raw`\! sleep 7`, UPDATE, 'commit'), { ttl: '6s' }).success();
      expect(await stage.updates()).toBe(2);
    });

    it.each([
      ['has written', ['begin', "set application_name = 'own'", UPDATE]],
      ['has only locked a row', ['begin', LOCK_ROW]],
      ['has an advisory lock', ['select pg_advisory_lock(7)']],
    ])('ends the session of a paused program that %s', async (_, statements) => {
      await pauseAfter(statements);
      const { stderr } = await stage.run(psql('select pg_advisory_lock(7)', UPDATE)).success();
      expect([stderr, await stage.updates()]).toEqual(['', 1]);
    });

    it("spares another domain's program, and starts none for a domain without a table", async () => {
      await pauseAfter(['begin', LOCK_ROW]);
      const lock = () => stage.start(['lock', 'other', '--fence', stage.url, '--', 'echo', 'ran']);
      const { code, stdout, stderr } = await lock().result();
      expect([code, stdout]).toEqual([125, '']);
      expect(stderr).toMatch(/No table of .* is protected for other, so .* include jobs.* --protect TABLE=other/);
      await stage.db.pool.query(
        "create table parts (id int); select fencing.protect('parts', 'other', null, 'enforce')",
      );
      await lock().success();
      await expect(stage.db.pool.query(`${LOCK_ROW} nowait`)).rejects.toMatchObject({ code: '55P03' });
    });

    it('fails for a table that the program has rebuilt, and starts nothing until its remedy is run', async () => {
      await stage.db.pool.query(`create table revenue (who text); create table foreign_table (id int);
        select fencing.protect('revenue', '${stage.domain}', null, 'enforce'), fencing.protect('foreign_table', 'x', null, 'enforce');
        alter table foreign_table disable trigger all`);
      onTestFinished(async () => {
        await stage.db.pool.query(
          "drop table revenue, foreign_table; delete from fencing.protection where table_name <> 'stock'",
        );
      });
      const owner = { variables: { PGUSER: 'postgres' } };
      const rebuild = 'drop table revenue; create table revenue (who text)';
      const { code, stderr } = await stage.run(psql(rebuild, 'select 1 / 0'), owner).result();
      expect(stderr).toMatch(/division by zero.*public.revenue was replaced.*public.revenue: has lost its protection/s);
      expect([code, stderr.includes('foreign_table')]).toEqual([1, false]);

      const next = await stage.run(['sh', '-c', 'echo started']).result();
      expect([next.code, next.stdout]).toEqual([125, '']);
      const [, remedy = ''] = /public.revenue: has lost .* run: (select .*\))/.exec(next.stderr) ?? [];
      await stage.db.pool.query(remedy);
      await expect(stage.db.pool.query("insert into revenue values ('stale')")).rejects.toThrow('is protected');
      const protectedAgain = await stage.run(psql(rebuild, remedy), owner).result();
      expect(protectedAgain.code).toBe(125);
      expect(protectedAgain.stderr).toMatch(/^.*public.revenue was replaced.*\n$/);
    });

    it('names a partition whose trigger the program has disabled', FULL, async () => {
      await stage.db.pool.query(`create table events (domain text) partition by list (domain);
        create table all_events partition of events default; select fencing.protect('events', null, 'domain', 'enforce')`);
      onTestFinished(async () => {
        await stage.db.pool.query("select fencing.unprotect('events'); drop table events");
      });
      const disable = psql('alter table all_events disable trigger user');
      const { stderr } = await stage.run(disable, { variables: { PGUSER: 'postgres' } }).result();
      expect(stderr).toMatch(/public.all_events: trigger \S+ does not fire/);
      await stage.db.pool.query("select fencing.protect('events', null, 'domain', 'enforce')");
      const briefly = psql('alter table stock disable trigger user', 'alter table stock enable trigger user');
      const restore = await stage.run(briefly, { variables: { PGUSER: 'postgres' } }).result();
      expect(restore.stderr).toMatch(/triggers of public.stock were switched.*repeat your fencepost fence migrate/s);
    });

    it('keeps the exit code, and frees the domain at once, if the database falls silent', FULL, async () => {
      const proxy = await TcpProxy.start(stage.db.server.connection.port);
      onTestFinished(() => proxy.close());
      const url = `postgres://app@${proxy.address}/postgres`;
      const command = ['sh', '-c', 'trap "exit 7" USR2; echo $$; while sleep 0.1; do :; done'];
      for (const timeout of ['10m', '2s']) {
        proxy.heal();
        const run = stage.start(['run', stage.domain, '--timeout', timeout, '--fence', url, '--', ...command]);
        await run.untilOutput(/^\d+\n/);
        proxy.silence();
        process.kill(Number(run.stdout), 'SIGUSR2');
        await run.until('the release', async () => (await stage.lease()) === undefined);
        if (timeout === '10m') run.process.kill('SIGTERM');
        const { code, stderr } = await run.result();
        expect([code, stderr.includes('could not be checked')]).toEqual([7, timeout === '2s']);
      }
    });

    it('needs a flag for a table that only observes', FULL, async () => {
      await stage.db.pool.query(`select fencing.protect('stock', '${stage.domain}', null, 'observe')`);
      expect((await stage.run(['true']).result()).stderr).toContain('which needs --fence-observe');
      await stage.start(['run', stage.domain, '--fence', stage.url, '--fence-observe', '--', 'true']).success();
    });

    it('warns of a session that it may not end', FULL, async () => {
      await pauseAfter(['begin', 'select'], { PGUSER: 'postgres' });
      expect((await stage.run(['true']).success()).stderr).toContain('give --fence the role postgres');
    });

    it('warns of an idle session that it cannot recognize', FULL, async () => {
      await pauseAfter([
        "set application_name = 'own'",
        'begin',
        LOCK_ROW,
        'select pg_advisory_xact_lock(7)',
        String.raw`\! sleep 3`,
      ]);
      const { stderr } = await stage.run(['true'], { ttl: '6s' }).success();
      expect(stderr).toMatch(/is idle with locks in public.stock.*is idle with an advisory lock/s);
    });

    it('runs nothing, and frees the domain, if the fence rejects the lease', async () => {
      await stage.db.pool.query(`select fencing.advance('${stage.domain}', 5, 'staging')`);
      const { code, stdout, stderr } = await stage.run(['echo', 'ran']).result();
      expect(stderr).toContain('belongs to staging');
      expect([code, stdout, await stage.lease()]).toEqual([125, '', undefined]);
    });

    it('finds a wrong address before it waits for the lease', FULL, async () => {
      await stage.start(['acquire', stage.domain, '--ttl', '10m']).success();
      await stage.db.pool.query('create role stranger login');
      for (const [url, problem] of [
        [stage.url.replace('app@', 'stranger@'), 'migrate --grant stranger'],
        [`postgres://app:hunter2@127.0.0.1:${await freePort()}/postgres`, 'cannot be reached'],
        [stage.url.replace(/postgres$/, 'template1'), 'run fencepost fence migrate'],
        [`${stage.url}?options=-e`, 'drops the connection option'],
      ] as const) {
        const { code, stderr } = await stage.start(['lock', stage.domain, '--fence', url, '--', 'true']).result();
        expect([code, stderr]).toEqual([125, expect.stringContaining(problem)]);
        expect(stderr).not.toContain('hunter2');
      }
    });

    it('stops waiting for the fence at a signal, and frees the domain', async () => {
      await blockFence();
      const run = stage.run(['echo', 'ran']);
      await run.until('the raise', isRaiseWaiting);
      await run.kill('SIGTERM');
      expect([run.stdout, await stage.lease()]).toEqual(['', undefined]);
    });

    it('campaigns again if a successor has raised the fence first', FULL, async () => {
      const blocker = await blockFence();
      const elect = stage.start(['elect', stage.domain, '--ttl', '10m', '--fence', stage.url, '--', ...psql(UPDATE)]);
      await elect.until('the raise', isRaiseWaiting);
      const token = Number((await stage.lease())?.token);
      await stage.depose(elect);
      await blocker.query(`select fencing.advance('${stage.domain}', ${token + 1}); commit`);
      elect.signal('SIGCONT');
      expect((await elect.success()).stderr).toContain('lost before the command could start');
      expect(await stage.updates()).toBe(1);
    });
  });
});
