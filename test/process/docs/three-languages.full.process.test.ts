/** Runs the workers of docs/three-languages.md through the faults of that page, with the dashboard open. */
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, it } from 'vitest';
import { issue } from '../../../src/cli/cert/authority.js';
import { connect } from '../../../src/client/index.js';
import type { ProcessNode } from '../../../src/testing/processes/nodes.js';
import { CURRENT } from '../../compat/build.js';
import { POSTGRES, PostgresServer } from '../../servers/postgres.js';
import { SERVER, TEST_CA, writeCertificateFiles } from '../../support/certificates.js';
import { UserProject } from '../../support/snippets.js';
import { until } from '../../support/until.js';
import { ProcessCluster } from '../harness/cluster.js';
import { chromiumMissing, openTab } from '../dashboard/browser.js';
import { buildProgram, goMissing } from '../go/toolchain.js';
import { Worker } from '../languages/worker.js';
import { installedWheel, pythonMissing } from '../python/environment.js';

const PAGE = readFileSync('docs/three-languages.md', 'utf8');
const block = (language: string): string => new RegExp(`^\`\`\`${language}\n(.*?)^\`\`\`$`, 'ms').exec(PAGE)?.[1] ?? '';

it('three workers share one lease over TLS, and the database rejects each stale one', async (context) => {
  const missing = pythonMissing ?? goMissing ?? chromiumMissing;
  if (missing !== undefined) context.skip(missing);
  const postgres = POSTGRES.find(({ bin }) => bin !== undefined) ?? context.skip('needs PostgreSQL');

  await using wheel = await installedWheel();
  await using program = await buildProgram(block('go'));
  await using project = await UserProject.create();
  symlinkSync(resolve('node_modules/pg'), join(project.home, 'node_modules/pg'));
  writeFileSync(join(project.home, 'worker.py'), block('python'));
  writeFileSync(join(project.home, 'worker.mjs'), block('js'));
  expect(await project.typeErrors([block('js')])).toEqual([[]]);

  await using server = await PostgresServer.start(postgres);
  const { host, port, user, database } = server.connection;
  await CURRENT.command(['fence', 'migrate', '--at', `postgres://${user}@${host}:${port}/${database}`], project.home);
  const pool = server.pool();
  await pool.query(block('sql'));

  const { caFile, certFile, keyFile } = writeCertificateFiles(await issue(TEST_CA, SERVER));
  await using cluster = await ProcessCluster.create({ config: { clientCertFile: certFile, clientKeyFile: keyFile } });
  for (const node of cluster.nodes) cluster.start(node);
  const endpoints = cluster.endpoints;
  await using client = connect({ endpoints, tls: { caFile } });
  const environment = {
    ...{ PGHOST: host, PGPORT: String(port), PGUSER: user, PGDATABASE: database },
    FENCEPOST_CA_FILE: caFile,
    FENCEPOST_ENDPOINTS: endpoints.join(),
    FENCEPOST_API_ENDPOINTS: cluster.nodes.map(({ apiAddress }) => apiAddress).join(),
  };
  const start = (command: string): Worker => new Worker(`cd '${project.home}' && exec ${command}`, environment);
  const rows = async () =>
    (await pool.query('select worker, token from payments order by id')).rows as { worker: string; token: string }[];
  const untilWrites = async (worker: string): Promise<void> => {
    const before = (await rows()).length;
    await until(`a row of ${worker}`, async () => (await rows()).slice(before).some((row) => row.worker === worker));
  };
  const untilQueued = (length: number): Promise<unknown> =>
    until(`${length} waiters`, async () => (await client.get('payments')).queueLength === length);
  /** A pause within a transaction would end in a closed connection, not in a rejection. */
  const pauseBetweenWrites = (worker: Worker): Promise<unknown> =>
    until('a pause between two writes', async () => {
      const busy =
        "select from pg_stat_activity where state <> 'idle' and backend_type = 'client backend' and pid <> pg_backend_pid()";
      worker.signal('SIGSTOP');
      if ((await pool.query(busy)).rows.length === 0) return true;
      worker.signal('SIGCONT');
      return false;
    });

  await using python = start(`'${wheel.python}' worker.py`);
  await untilWrites('python');
  await using go = start(`'${program.path}'`);
  await untilQueued(1);
  await using typescript = start(`'${process.execPath}' worker.mjs`);
  await untilQueued(2);

  await client.transferLeadership('n1');
  const [leader, follower] = cluster.nodes as [ProcessNode, ProcessNode];
  await using tab = await openTab(`https://${follower.apiAddress}/#domain=payments`, { ignoreHTTPSErrors: true });
  await tab.untilText('#current', /Holder python /);
  await tab.untilText('#queue li', /^go .*\ntypescript /);

  await cluster.kill(leader);
  await tab.untilText('#leader .value', /^n[23]$/);
  await tab.untilText('#members tr', /n1 unreachable/);
  await untilWrites('python');
  expect((await client.get('payments')).lease?.holder).toBe('python');

  for (const [stale, successor, error] of [
    [python, 'go', 'StaleTokenError'],
    [go, 'typescript', 'stale'],
  ] as const) {
    await pauseBetweenWrites(stale);
    await untilWrites(successor);
    stale.signal('SIGCONT');
    expect(await stale.ended()).toMatchObject({ code: 1, errors: expect.stringContaining(error) as unknown });
  }

  await tab.untilText('.tenures tbody tr', /^typescript .*\ngo .* expired\npython .* expired$/);
  await tab.untilText('#loss-count .value', /^2$/);
  const written = await rows();
  const tenures = [...new Set(written.map((row) => `${row.token} ${row.worker}`))];
  expect(tenures.map((tenure) => tenure.split(' ')[1])).toEqual(['python', 'go', 'typescript']);
  const tokens = written.map((row) => Number(row.token));
  expect(tokens).toEqual(tokens.toSorted((a, b) => a - b));
  expect([typescript.running, tab.problems]).toEqual([true, []]);
});
