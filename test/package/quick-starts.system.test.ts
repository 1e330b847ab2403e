/** Follows each quick start in an empty directory, with only the release folder and the tools of its language. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, it, type TestContext } from 'vitest';
import { goMissing, run } from '../process/go/toolchain.js';
import { Child } from '../process/harness/child.js';
import { ENVIRONMENT } from '../process/harness/package.js';
import { createLocalRepository, javaMissing, QUICK_JAVA } from '../process/java/toolchain.js';
import { pythonWith, sitePackages } from '../process/python/environment.js';
import { POSTGRES, PostgresServer } from '../servers/postgres.js';
import { FULL_TAG, IN_GATE } from '../support/gate.js';
import { blocksIn } from '../support/snippets.js';
import { pathWithoutNode, releaseFolder, releaseMissing } from './release-tools.js';

const STEP = /(?:Save this as `(.+)`:\n\n)?^```\w+\n([^]*?)^```$/gm;
/** Replaces `fencepost dev &`, which would take the default ports. */
const DEV_ON_FREE_PORTS = String.raw`coproc fencepost dev --control --nodes 1
read -r ready <&"$COPROC"
export FENCEPOST_ENDPOINTS=$(grep -oP '"endpoints":\["\K[^"]+' <<<"$ready")
export FENCEPOST_API_ENDPOINTS=$(grep -oP '"apiEndpoints":\["\K[^"]+' <<<"$ready")`;
const TESTS = readFileSync('docs/test-your-application.md', 'utf8');
const GO_TEST_HEAD = `package main
import ("context"; "errors"; "testing"; "fencepost.invalid/fencepost"; "fencepost.invalid/fencepost/fenceposttest")
`;
const SLOW = { tags: [FULL_TAG], timeout: 600_000 };

let release: string;

beforeAll(async () => {
  if (releaseMissing === undefined) release = await releaseFolder();
}, 600_000);

const save = (file: string, code: string): string => `cat >${file} <<'END'\n${code}END\n`;

/** Runs the steps of a page in one shell, and then `afterwards`. The gate leaves out the drill. Returns the output. */
async function follow(
  context: TestContext,
  page: string,
  variablesIn: (home: string) => Record<string, string> = () => ({}),
  afterwards = '',
): Promise<string> {
  if (releaseMissing !== undefined) context.skip(releaseMissing);
  const kind = POSTGRES.find(({ bin }) => bin !== undefined) ?? context.skip('apt-get install postgresql');
  await using server = await PostgresServer.start(kind);
  const home = mkdtempSync(join(tmpdir(), 'fencepost-start-'));
  const cwd = join(home, 'project');
  mkdirSync(cwd);

  const steps = [...readFileSync(`docs/start/${page}.md`, 'utf8').matchAll(STEP)]
    .map(([, file, code = '']) => (file === undefined ? code : save(file, code)))
    .map((step) => step.replace('/path/to/release', release).replace('fencepost dev &', () => DEV_ON_FREE_PORTS));
  const drill = `${steps.pop()?.trim() ?? ''} || { cat workers.log; exit 1; }\n`;
  const script = `${steps.join('')}kill %1\n${IN_GATE ? '' : drill}${afterwards}`;
  const { host, port, user } = server.connection;
  const env = { ...ENVIRONMENT, PGHOST: host, PGPORT: String(port), PGUSER: user, ...variablesIn(home) };
  const shell = new Child('bash', ['-ec', script], { cwd, env, detached: true });
  context.onTestFinished(() => {
    shell.signalGroup('SIGKILL');
    rmSync(home, { recursive: true });
  });
  const { stdout } = await shell.success();

  expect(stdout.match(/^paid under token \d{16}$/gm), shell.output).toHaveLength(10);
  const pool = server.pool({ database: 'shop' });
  expect((await pool.query('table ledger')).rows).toEqual([{ balance: 100, payments: 10 }]);
  await expect(pool.query('update ledger set balance = 0')).rejects.toThrow('protected');
  if (!IN_GATE) expect(readFileSync(join(cwd, 'workers.log'), 'utf8')).toMatch(/stale/i);
  return stdout;
}

it.for(['typescript', 'grpc'])('%s', SLOW, async (page, context) => {
  await follow(context, page);
});

it('python, and its pytest fixture', { timeout: 600_000 }, async (context) => {
  if (releaseMissing !== undefined) context.skip(releaseMissing);
  // The project borrows pytest and the pinned dependencies, so nothing is downloaded.
  const pinned = { PYTHONPATH: await sitePackages(await pythonWith()), PIP_NO_INDEX: '1' };
  const test = `${save('test_worker.py', blocksIn(TESTS, 'python').join(''))}
    export PGDATABASE=drill
    psql -c 'create table account as select 0 as balance'
    deactivate
    venv/bin/python -m pytest -q`;
  const output = await follow(context, 'python', (home) => ({ ...pinned, PATH: pathWithoutNode(home) }), test);
  expect(output).toContain('1 passed');
});

it('go, and its test cluster', SLOW, async (context) => {
  if (goMissing !== undefined) context.skip(goMissing);
  const [modules = '', proxy = ''] = (await run(['go', 'env', 'GOMODCACHE', 'GOPROXY'])).split('\n');
  // The machine's module cache would keep an earlier build of this version, so it only serves as a proxy.
  const variablesIn = (home: string) => ({
    PATH: pathWithoutNode(home),
    GOPROXY: `file://${modules}/cache/download,${proxy}`,
    GOMODCACHE: join(home, 'modules'),
    GOFLAGS: '-modcacherw -buildvcs=false',
  });
  const test = `${save('main_test.go', GO_TEST_HEAD + blocksIn(TESTS, 'go').join(''))}go test -v .`;
  expect(await follow(context, 'go', variablesIn, test)).toContain('--- PASS: TestALossStopsTheWork');
});

it('java', SLOW, async (context) => {
  if (javaMissing !== undefined) context.skip(javaMissing);
  await follow(context, 'java', (home) => {
    createLocalRepository(join(home, 'm2'));
    return { ...QUICK_JAVA, PATH: pathWithoutNode(home), MAVEN_OPTS: `-Dmaven.repo.local=${join(home, 'm2')}` };
  });
});
