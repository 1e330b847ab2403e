/** Checks the Go client, and runs its tests and its manual's examples against real nodes and databases. */
import { cp, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it, type TestContext } from 'vitest';
import type { ProcessNode } from '../../../src/testing/processes/nodes.js';
import { buildRelease } from '../../compat/history.js';
import { RELEASES } from '../../compat/releases.js';
import { MARIADB, type MariadbKind, MYSQL } from '../../servers/mariadb.js';
import { POSTGRES, type PostgresKind } from '../../servers/postgres.js';
import { executableIn } from '../harness/package.js';
import { GoServers } from './servers.js';
import { buildProgram, DRIVER_TESTS, goMissing, goTest, manualBlock, MODULE, run } from './toolchain.js';

const MANY_WAITERS = 'TestClusterQueuesManyWaitersThroughAProxy';
const MODULE_PATH = 'fencepost.invalid/fencepost';
/** Git may use only local repositories, whatever the go tool asks it for. */
const GIT_CONFIG = `[user]
name = test
email = test@fencepost.invalid
[protocol]
allow = never
[protocol "file"]
allow = always
`;
const EVERY_FAULT = 'TestEveryFault';
const STOCK = "create table stock as select 'a' as sku, 5 as qty; grant all on stock to app";

let home: string;
let plain: ProcessNode;
let servers: GoServers;

/** Runs the driver tests on one server of each kind, and returns their names. */
async function testDrivers(
  context: TestContext,
  postgres: readonly PostgresKind[],
  mysql: readonly MariadbKind[],
  ...flags: string[]
): Promise<string[]> {
  const missing = [...postgres, ...mysql].find(({ name }) => name.includes('missing'));
  if (missing !== undefined) context.skip(missing.name);
  const databases = await servers.describeDatabases(postgres, mysql);
  const passed = await goTest(DRIVER_TESTS, { FENCEPOST_TEST_DATABASES: JSON.stringify(databases) }, ...flags);
  expect(passed.filter((name) => name.startsWith('TestAStaleTokenWritesNothing/'))).toHaveLength(2);
  return passed;
}

beforeAll(async () => {
  home = await mkdtemp(join(tmpdir(), 'fencepost-go-'));
  servers = new GoServers(home);
  if (goMissing === undefined) plain = await servers.startNode();
});

beforeEach((context) => {
  if (goMissing !== undefined) context.skip(goMissing);
});

afterAll(async () => {
  await servers[Symbol.asyncDispose]();
  await rm(home, { recursive: true, force: true });
});

describe('the Go client', () => {
  it('passes go test -race, with plaintext, TLS, bearer tokens and mutual TLS', async () => {
    const nodes = await servers.describeNodes(plain);
    const passed = await goTest(
      MODULE,
      { FENCEPOST_TEST_NODES: JSON.stringify(nodes) },
      `-skip=${MANY_WAITERS}|${EVERY_FAULT}`,
    );
    expect(passed).toContain('TestClusterChecksBearerTokensOverTLS');
  });

  it('queues many waiters through proxies with and without upgrades', { tags: ['full'] }, async () => {
    const variables = { FENCEPOST_TEST_NODES: JSON.stringify({ plain: plain.apiAddress }) };
    expect(await goTest(MODULE, variables, `-run=${MANY_WAITERS}`)).toContain(MANY_WAITERS);
  });

  it('injects every fault with fenceposttest', { tags: ['full'] }, async () => {
    const variables = { FENCEPOST_TEST_COMMAND: await executableIn(home) };
    expect(await goTest(join(MODULE, 'fenceposttest'), variables)).toContain(EVERY_FAULT);
  });

  it('works with a node of release 0.2.0', { tags: ['full'] }, async (context) => {
    const old = await servers.startNode({}, (await buildRelease(RELEASES[1], context)).root);
    const variables = { FENCEPOST_TEST_NODES: JSON.stringify({ plain: old.apiAddress, old: true }) };
    const passed = await goTest(MODULE, variables, '-run=^TestCluster', '-skip=TLS|Certificate|WrongPort');
    expect(passed).toContain(MANY_WAITERS);
  });

  it('passes gofmt and go vet, and requires no other module', async () => {
    expect(
      await run(['gofmt', '-l', '.', '../../scripts/bench', '../../test/process/drill', import.meta.dirname]),
    ).toBe('');
    // Otherwise `go vet` would report its downloads.
    await run(['go', 'list', '-test', '-deps', './...'], DRIVER_TESTS);
    for (const folder of [MODULE, DRIVER_TESTS]) expect(await run(['go', 'vet', '-race', './...'], folder)).toBe('');
    expect(await run(['go', 'list', '-m', 'all'])).toBe('fencepost.invalid/fencepost\n');
  });

  it('fails the run if a Go test is skipped', async () => {
    await expect(goTest(DRIVER_TESTS, {})).rejects.toThrow('needs real databases');
  });

  it('fences transactions on PostgreSQL and MariaDB', (context) => testDrivers(context, POSTGRES.slice(0, 1), MARIADB));

  it.for([
    ['PostgreSQL and MariaDB', POSTGRES.slice(0, 1), MARIADB],
    ['a newer PostgreSQL and MySQL', POSTGRES.slice(1), [MYSQL]],
  ] as const)('also fences pgx and GORM on %s', { tags: ['full'] }, async ([, postgres, mysql], context) => {
    const passed = await testDrivers(context, postgres, mysql, '-tags=full', '-vet=all');
    expect(passed).toEqual(expect.arrayContaining(['TestLibraryPgx/PostgreSQL', 'TestLibraryGorm']));
  });

  it("runs the manual's examples, installed by the manual's commands", async (context) => {
    const kind = POSTGRES.find(({ bin }) => bin !== undefined) ?? context.skip('apt-get install postgresql');
    const { pool, app } = await servers.startPostgres(kind);
    await pool.query(STOCK);
    const outputs = [];
    for (const source of ['Hold a lease', 'Fence a transaction', 'Elect a leader'].map(manualBlock)) {
      await using program = await buildProgram(source);
      outputs.push(await run([program.path], home, { FENCEPOST_API_ENDPOINTS: plain.apiAddress, DATABASE_URL: app }));
    }
    expect(outputs).toEqual([
      expect.stringMatching(/working under token \d{16}\n$/),
      '',
      expect.stringMatching(/job 2 under token \d{16}\n.*the election ended: <nil>\n/s),
    ]);
    const { rows } = await pool.query('select qty, domain from stock, fencing.fence');
    expect(rows).toEqual([{ qty: 4, domain: 'stock' }]);
  });

  it("runs the manual's examples when the go tool fetches it from a git URL", { tags: ['full'] }, async (context) => {
    const kind = POSTGRES.find(({ bin }) => bin !== undefined) ?? context.skip('apt-get install postgresql');
    const { pool, app } = await servers.startPostgres(kind);
    await pool.query(STOCK);
    const [source, project] = [join(home, 'source'), join(home, 'project')];
    const variables = {
      // The manual's commands write to these two files.
      GIT_CONFIG_GLOBAL: join(home, 'gitconfig'),
      GOENV: join(home, 'goenv'),
      FENCEPOST_API_ENDPOINTS: plain.apiAddress,
      FENCEPOST_TEST_COMMAND: await executableIn(home),
      DATABASE_URL: app,
    };
    await writeFile(variables.GIT_CONFIG_GLOBAL, GIT_CONFIG);
    await writeFile(variables.GOENV, await run(['sh', '-c', 'cat "$(go env GOENV)" 2>/dev/null || true']));
    const shell = (script: string, folder = project): Promise<string> => run(['sh', '-ec', script], folder, variables);
    // A new repository also has the uncommitted changes.
    await cp(MODULE, join(source, 'clients/go'), { recursive: true });
    await shell('git init --initial-branch main; git add .; git commit --message client', source);

    // The project starts with the pinned drivers, but without the client.
    await mkdir(project);
    for (const file of ['go.mod', 'go.sum']) await cp(join(DRIVER_TESTS, file), join(project, file));
    await shell(`go mod edit -module project -droprequire ${MODULE_PATH} -dropreplace ${MODULE_PATH}`);
    await writeFile(join(project, 'main.go'), manualBlock('Fence a transaction'));
    const callers = await readFile(join(import.meta.dirname, 'manual_test.go'), 'utf8');
    const functions = ['pgx and GORM', 'Run a group', 'Test your application'].map(manualBlock);
    await writeFile(join(project, 'main_test.go'), [callers, ...functions].join('\n'));
    await shell(manualBlock('From a git URL').replace('/path/to/fencepost', source));
    await rm(source, { recursive: true });

    expect(await shell(`go list -m ${MODULE_PATH}`)).toMatch(/=> \S+ v0\.0\.0-\d{14}-\w{12}\n/);
    await shell('go run -race .');
    expect(await goTest(project, variables, '-vet=all')).toEqual(['TestManual', 'TestALossStopsTheWork']);
    const { rows } = await pool.query('select qty, domain from stock, fencing.fence');
    expect(rows).toEqual([{ qty: 2, domain: 'stock' }]);
  });
});
