/** Follows the adoption guide beside running writers, and the recipes for psql. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { runInThisContext } from 'node:vm';
import { startTestServer } from 'fencepost/testing';
import { expect, it, onTestFinished, type TestContext } from 'vitest';
import { connect } from '../../../../src/client/index.js';
import { postgresFence } from '../../../../src/guard/postgres/index.js';
import { refused } from '../../../guard/postgres/database.js';
import { POSTGRES, PostgresServer } from '../../../support/third-party/postgres.js';
import { endWithTest, temporaryFolder } from '../../../support/cleanup.js';
import { blocksIn, readPlace } from '../../../support/snippets.js';
import { until } from '../../../support/until.js';
import { scratchDatabase } from '../../../cli/drill/database.js';
import { Child } from '../../../support/processes/child.js';

const GUIDE = readFileSync('docs/guides/adopt.md', 'utf8');
const [ROLES = '', OBSERVE = '', CLEAR = '', REPORT = '', ENFORCE = ''] = blocksIn(GUIDE, 'sql');
const ACCOUNTS = "create table accounts as select 'books' as code, 0 as balance, '' as note";
const OLD_WORKER = `do $$ declare seen int; begin
  perform pg_advisory_xact_lock(hashtext('books')); select balance into seen from accounts; perform pg_sleep(0.002);
  update accounts set balance = seen + 10; end $$`;

async function prepare(context: TestContext) {
  const kind = POSTGRES.find(({ bin }) => bin !== undefined) ?? context.skip('apt-get install postgresql');
  const server = endWithTest(await PostgresServer.start(kind));
  const { pool, env } = await scratchDatabase(server, `${ACCOUNTS}; ${ROLES}`);
  await pool.query("select fencing.grant_access('app')");
  const cluster = await startTestServer();
  onTestFinished(() => cluster.stop());
  const balance = async () => (await pool.query<{ balance: number }>('table accounts')).rows[0]?.balance;
  return { owner: pool, app: server.pool({ database: env.PGDATABASE, user: 'app' }), env, cluster, balance };
}

it('the adoption guide fails no writer and loses no update', async (context) => {
  const { owner, app, cluster, balance } = await prepare(context);
  await using client = connect({ endpoints: cluster.endpoints });
  const [text = ''] = blocksIn(GUIDE, 'js');
  const workerOf = (body: string) => {
    const run = runInThisContext(`async (client, guard, code) => {${body}}`) as (
      ...parts: unknown[]
    ) => Promise<unknown>;
    return () => run(client, postgresFence(app), 'books');
  };
  const [old, both, fenced] = [() => app.query(OLD_WORKER), workerOf(text), workerOf(text.replace(/.*advisory.*/, ''))];
  let jobs = 0;
  const deploy = async (sql: string, ...workers: (() => Promise<unknown>)[]): Promise<void> => {
    const state = { running: true };
    const loops = workers.map(async (work) => {
      for (; state.running; jobs++) await work().then(() => app.query('update accounts set note = random()'));
    });
    await owner.query(sql);
    const goal = jobs + 20;
    await Promise.all([...loops, until('twenty jobs', () => jobs > goal).finally(() => (state.running = false))]);
  };

  await deploy(OBSERVE, old, old);
  await deploy('', old, both);
  expect((await owner.query(REPORT)).rows).toMatchObject([{ operation: 'UPDATE', role: 'app' }]);
  await deploy(CLEAR, both, both);
  expect((await owner.query(REPORT)).rows).toEqual([]);
  await deploy(ENFORCE, both, both);
  await deploy('', both, fenced);
  await refused(old(), 'FT002');
  await refused(app.query('delete from fencing.fence'), '42501');
  expect(await balance()).toBe(10 * jobs);
});

it('psql writes in maintenance, or under a lease that the fence checks', async (context) => {
  const { owner, env, cluster, balance } = await prepare(context);
  await owner.query(ENFORCE);
  const [, variable = ''] = /`(PGOPTIONS=.*?)`/.exec(readFileSync('docs/guides/migrations.md', 'utf8')) ?? [];
  const maintenance = `${variable} psql -v ON_ERROR_STOP=1 -f change.sql`;
  const recipe = readPlace('docs/guides/run.md # psql through a pooler, or on unprotected tables');
  const [script = '', leased = ''] = blocksIn(recipe, 'sh', 'sql');
  const cwd = temporaryFolder();
  writeFileSync(join(cwd, 'fence.sql'), script);
  writeFileSync(join(cwd, 'change.sql'), 'update accounts set balance = balance + 1;');
  const sh = (line: string, PGUSER: string) =>
    new Child('sh', ['-c', line.replace(/^fencepost/, `'${process.execPath}' '${resolve('dist/cli/main.js')}'`)], {
      cwd,
      env: { ...env, PGUSER, PATH: process.env['PATH'], FENCEPOST_ENDPOINTS: cluster.endpoints.join() },
    }).success();

  await sh(maintenance, 'postgres');
  await sh(leased, 'app');
  await owner.query("select fencing.advance('books', fencing.highest('books') + 1e12::bigint)");
  await expect(sh(leased, 'app')).rejects.toThrow('is stale');
  expect(await balance()).toBe(2);
});
