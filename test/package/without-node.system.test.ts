/** A Python and a Go project follow their manuals, with only the release folder and without Node.js. */
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, it, type TestContext } from 'vitest';
import { GoServers } from '../process/go/servers.js';
import { DRIVER_TESTS, goMissing, manualBlock, MODULE, run } from '../process/go/toolchain.js';
import { Child, execute } from '../process/harness/child.js';
import { ENVIRONMENT } from '../process/harness/package.js';
import { PACKAGE, pythonWith, sitePackages } from '../process/python/environment.js';
import { POSTGRES } from '../servers/postgres.js';
import { blocksIn } from '../support/snippets.js';
import { pathWithoutNode, releaseFolder, releaseMissing } from './release-tools.js';

const GO_TEST_HEAD = `package main
import ("context"; "errors"; "testing"; "fencepost.invalid/fencepost"; "fencepost.invalid/fencepost/fenceposttest")
`;

let release: string;

beforeAll(async () => {
  if (releaseMissing === undefined) release = await releaseFolder();
}, 600_000);

/** Creates an empty project and a database, which last until the test ends. */
async function createProject(context: TestContext) {
  if (releaseMissing !== undefined) context.skip(releaseMissing);
  const kind = POSTGRES.find(({ bin }) => bin !== undefined) ?? context.skip('apt-get install postgresql');
  const home = mkdtempSync(join(tmpdir(), 'fencepost-no-node-'));
  const servers = new GoServers(home);
  context.onTestFinished(async () => {
    await servers[Symbol.asyncDispose]();
    rmSync(home, { recursive: true });
  });
  const cwd = join(home, 'project');
  mkdirSync(cwd);
  const env = { ...ENVIRONMENT, PYTHONPATH: undefined, PATH: pathWithoutNode(home) };

  const shell = async (script: string, variables: Record<string, string> = {}): Promise<string> => {
    const here = script.replaceAll('/path/to/release', release);
    return (await execute('sh', ['-ec', here], { cwd, env: { ...env, ...variables } })).stdout;
  };
  /** Starts a node with the installed command, and returns the variables that lead a client to it. */
  const startNode = async (command: string): Promise<Record<string, string>> => {
    const dev = new Child(command, ['dev', '--control', '--nodes', '1'], { cwd, env, stdio: 'pipe' });
    context.onTestFinished(() => dev.kill('SIGTERM'));
    const [line = ''] = await dev.untilLines(1);
    const ready = JSON.parse(line) as { endpoints: string[]; apiEndpoints: string[] };
    return { FENCEPOST_ENDPOINTS: ready.endpoints.join(), FENCEPOST_API_ENDPOINTS: ready.apiEndpoints.join() };
  };
  expect(await shell('for name in node npm npx fencepost; do command -v $name || true; done')).toBe('');
  return { home, cwd, shell, startNode, ...(await servers.startPostgres(kind)) };
}

it('a Python project installs, writes through a fence and passes a test', { timeout: 300_000 }, async (context) => {
  const { cwd, shell, startNode, pool, owner } = await createProject(context);
  const manual = readFileSync(join(PACKAGE, 'README.md'), 'utf8');
  const [migration = '', worker = '', ...others] = blocksIn(manual, 'python');
  writeFileSync(join(cwd, 'migrate.py'), migration);
  writeFileSync(join(cwd, 'worker.py'), worker);
  writeFileSync(join(cwd, 'test_worker.py'), others.find((code) => code.includes('fencepost_cluster')) ?? '');

  // The environment is never activated. It borrows pip, pytest and the pinned dependencies, so nothing is downloaded.
  const cached = await pythonWith();
  await execute(cached, ['-m', 'venv', '--without-pip', 'venv'], { cwd });
  writeFileSync(join(await sitePackages(join(cwd, 'venv/bin/python')), 'pinned.pth'), await sitePackages(cached));
  await shell(`venv/bin/python -m ${/pip install .*/.exec(manual)?.[0] ?? ''}`, { PIP_NO_INDEX: '1' });

  const database = { PGHOST: '127.0.0.1', PGPORT: new URL(owner).port, PGDATABASE: 'postgres', PGUSER: 'app' };
  const migrate = 'PGUSER=postgres venv/bin/python migrate.py';
  await shell(`${migrate}; venv/bin/python worker.py`, { ...database, ...(await startNode('venv/bin/fencepost')) });
  expect((await pool.query('select balance from account')).rows).toEqual([{ balance: 10 }]);
  await expect(pool.query('update account set balance = 0')).rejects.toThrow('protected');
  expect(await shell(`venv/bin/fencepost fence show --at '${owner}'`)).toContain('account');

  await pool.query('create database tests');
  const report = await shell(`${migrate}; venv/bin/python -m pytest -q`, { ...database, PGDATABASE: 'tests' });
  expect(report).toContain('1 passed');
});

it(
  'a Go project installs, writes through a fence and passes a test',
  { tags: ['full'], timeout: 300_000 },
  async (context) => {
    if (goMissing !== undefined) context.skip(goMissing);
    const { home, cwd, shell, startNode, pool, app, owner } = await createProject(context);
    const blocks = blocksIn(readFileSync(join(MODULE, 'README.md'), 'utf8'), 'go');
    mkdirSync(join(cwd, 'migrate'));
    writeFileSync(join(cwd, 'migrate/main.go'), blocks.find((code) => code.includes('Migrate(')) ?? '');
    writeFileSync(join(cwd, 'main.go'), manualBlock('Fence a transaction'));
    writeFileSync(join(cwd, 'main_test.go'), GO_TEST_HEAD + manualBlock('Test your application'));
    await pool.query(manualBlock('Set up the database'));

    // The machine's module cache would keep an earlier build of this version, so it only serves the pinned driver.
    await run(['go', 'mod', 'download', 'github.com/lib/pq'], DRIVER_TESTS);
    const driver = await run(['go', 'list', '-m', '-f', '{{.Path}}@{{.Version}}', 'github.com/lib/pq'], DRIVER_TESTS);
    copyFileSync(join(DRIVER_TESTS, 'go.sum'), join(cwd, 'go.sum'));
    const [modules = '', builds = ''] = (await run(['go', 'env', 'GOMODCACHE', 'GOCACHE'])).split('\n');
    const go = {
      HOME: home,
      GOPROXY: `file://${modules}/cache/download`,
      GOMODCACHE: join(home, 'modules'),
      GOCACHE: builds,
      GOFLAGS: '-modcacherw -buildvcs=false',
    };
    const install = `go mod init project; go mod edit -require ${driver}${manualBlock('Install')}go mod tidy`;
    const report = await shell(`${install}\n${manualBlock('The command')}go test -race -v .`, go);
    expect(report).toContain('--- PASS: TestALossStopsTheWork');
    expect(readFileSync(join(cwd, 'go.mod'), 'utf8')).not.toContain('replace');

    const node = await startNode(join(home, '.local/fencepost/bin/fencepost'));
    await shell('go run -race ./migrate; go run -race .', { ...go, ...node, DATABASE_URL: app, OWNER_URL: owner });
    expect((await pool.query('select qty, sold from stock')).rows).toEqual([{ qty: 999, sold: 1 }]);
    await expect(pool.query('update stock set qty = 0')).rejects.toThrow('protected');
  },
);
