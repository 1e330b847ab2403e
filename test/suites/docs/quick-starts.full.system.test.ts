/** Follows the README and each quick start in an empty directory, with only Node and the tools of its language. */
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, type TestContext } from 'vitest';
import { goMissing, manualBlock, run } from '../clients/go/toolchain.js';
import { Child } from '../../support/processes/child.js';
import { ENVIRONMENT } from '../../support/processes/package.js';
import { createLocalRepository, javaMissing, QUICK_JAVA } from '../clients/java/toolchain.js';
import { pythonMissing, pythonWith, sitePackages } from '../clients/python/environment.js';
import { POSTGRES, PostgresServer } from '../../support/third-party/postgres.js';
import { temporaryFolder } from '../../support/cleanup.js';
import { blocksIn, readPlace } from '../../support/snippets.js';
import { commitWorkingTree, withoutToolSettings } from '../package/clone.js';
import { pathWithout, pathWithoutNode, releaseFolder, releaseMissing } from '../package/release-tools.js';
import { editionsOf } from '../compat/editions.js';

const STEP = /(?:Save this as `(.+)`:\n\n)?^```(?!text)\w+\n([^]*?)^```$/gm;
/** Replaces `fencepost dev &`, which would take the default ports. */
const DEV_ON_FREE_PORTS = String.raw`coproc fencepost dev --control --nodes 1
read -r ready <&"$COPROC"
export FENCEPOST_ENDPOINTS=$(grep -oP '"endpoints":\["\K[^"]+' <<<"$ready")`;
const TESTS = readPlace('docs/test-your-application.md # A cluster in your tests');
const GO_TEST_HEAD = `package main
import ("context"; "errors"; "testing"; "fencepost.invalid/fencepost"; "fencepost.invalid/fencepost/fenceposttest")
`;
const GIT_URL = /"git\+file:\/\/\$CLONE"|git\+file:\/\/\/path\/to\/fencepost/;
const SLOW = { timeout: 600_000 };

const TOOLS = {
  python: ['python', 'python3', 'pip', 'pip3'],
  go: ['go'],
  java: ['java', 'javac', 'mvn'],
  chart: ['helm'],
};

type Variables = Record<string, string>;

const save = (file: string, code: string): string => `cat >${file} <<'END'\n${code}END\n`;

const pathOf = (page: string): string => `docs/start/${page}.md`;

function stepsOf(page: string): string[] {
  return [...readFileSync(page, 'utf8').matchAll(STEP)].map(([, file, code = '']) =>
    file === undefined ? code : save(file, code),
  );
}

/**
 * Makes the steps install the command from a release's tarball. An installation from git builds the same package on
 * every page, and takes minutes. So only the README and one quick start do it, each with its form of `npm install`.
 */
function withoutBuild(steps: readonly string[]): string[] {
  if (releaseMissing !== undefined) return [...steps];
  expect(steps.join('')).toMatch(GIT_URL);
  return steps.map((step) => step.replace(GIT_URL, '/path/to/release/fencepost-[0-9]*.tgz'));
}

function pathFor(language: string): string {
  return pathWithout(
    temporaryFolder(),
    Object.entries(TOOLS).flatMap(([name, tools]) => (name === language ? [] : tools)),
  );
}

/** Runs the steps in one shell, beside a new database server. */
async function runSteps(context: TestContext, steps: readonly string[], variables: Variables) {
  const kind = POSTGRES.find(({ bin }) => bin !== undefined) ?? context.skip('apt-get install postgresql');
  const server = await PostgresServer.start(kind);
  context.onTestFinished(() => server[Symbol.asyncDispose]());
  const home = temporaryFolder();
  const [cwd, clone] = [join(home, 'project'), join(home, 'clone')];
  mkdirSync(cwd);
  let script = steps.join('').replace('fencepost dev &', () => DEV_ON_FREE_PORTS);
  if (script.includes('/path/to/release')) script = script.replaceAll('/path/to/release', await releaseFolder());
  if (script.includes('/path/to/fencepost')) await commitWorkingTree(clone);

  const { host, port, user } = server.connection;
  const env = { ...withoutToolSettings(ENVIRONMENT), PGHOST: host, PGPORT: String(port), PGUSER: user, ...variables };
  const shell = new Child('bash', ['-ec', script.replaceAll('/path/to/fencepost', clone)], {
    cwd,
    env,
    detached: true,
  });
  context.onTestFinished(() => {
    shell.signalGroup('SIGKILL');
  });
  return { ...(await shell.success()), server };
}

/** Runs the steps of a quick start, and checks that its ledger has ten payments of each worker. Returns the output. */
async function expectPayments(
  context: TestContext,
  steps: readonly string[],
  variables: Variables,
  workers = 1,
): Promise<string> {
  const payments = 10 * workers;
  const { stdout, stderr, server } = await runSteps(context, steps, variables);
  expect(stdout.match(/^paid under token \d{16}$/gm), stdout + stderr).toHaveLength(payments);
  const pool = server.pool({ database: 'shop' });
  expect((await pool.query('table ledger')).rows).toEqual([{ balance: 10 * payments, payments }]);
  await expect(pool.query('update ledger set balance = 0')).rejects.toThrow('protected');
  return stdout;
}

it('the README', SLOW, async (context) => {
  const [install = '', ...rest] = stepsOf('README.md');
  const start = `${DEV_ON_FREE_PORTS.replace('fencepost', 'node_modules/.bin/fencepost')}\n`;
  const rejected = `${rest.pop()?.trim() ?? ''} 2>&1 && exit 1\n`;
  const steps = [install, start, ...rest, rejected, 'kill %1'];
  const { stdout } = await runSteps(context, steps, { PATH: pathFor('typescript') });
  const [printed = 'no output'] = blocksIn(readFileSync('README.md', 'utf8'), 'text');
  const withoutTokens = (text: string): string => text.replace(/\d{16}/g, '');
  expect(withoutTokens(stdout)).toContain(withoutTokens(printed));
});

const QUICK_STARTS = [
  { page: 'typescript', language: 'js' },
  { page: 'python', language: 'python', missing: pythonMissing },
  { page: 'go', language: 'go', missing: goMissing },
  { page: 'java', language: 'java', missing: javaMissing },
];

function variablesFor(page: string): Variables {
  const repository = temporaryFolder();
  createLocalRepository(repository);
  return { ...QUICK_JAVA, MAVEN_OPTS: `-Dmaven.repo.local=${repository}`, PATH: pathFor(page) };
}

/**
 * Returns a script for each released worker of a quick start. The released commands would install that release, so today's
 * steps save and run the worker, in today's project.
 */
async function releasedWorkers(page: string, language: string): Promise<string[]> {
  const [, ...released] = await editionsOf(`docs/start/${page}.md`, language);
  const [current = ''] = blocksIn(readFileSync(pathOf(page), 'utf8'), language);
  const saveAndRun = stepsOf(pathOf(page)).slice(-3, -1).join('').replace('fencepost dev &\n', '');
  expect(saveAndRun).toContain(current);
  return released.map(({ version, text }) => {
    const [worker = ''] = blocksIn(text, language);
    return `echo 'The worker of ${version}:'\n${saveAndRun.replace(current, () => worker)}`;
  });
}

it.for(QUICK_STARTS)('$page, with its released workers and its drill', SLOW, async (row, context) => {
  const { page, language, missing } = row;
  if (missing !== undefined) context.skip(missing);
  const printed = stepsOf(pathOf(page));
  const steps = page === 'python' ? printed : withoutBuild(printed);
  const drill = `${steps.pop()?.trim() ?? ''} && grep -qi stale workers.log || { cat workers.log; exit 1; }`;
  const released = await releasedWorkers(page, language);
  await expectPayments(context, [...steps, ...released, 'kill %1\n', drill], variablesFor(page), 1 + released.length);
});

/** Follows a quick start without Node. `install` replaces its first step, and `test` its drill. */
function followFromRelease(
  context: TestContext,
  page: string,
  install: string,
  test: string,
  variables: Variables,
): Promise<string> {
  const steps = [install, ...stepsOf(pathOf(page)).slice(1, -1), 'kill %1\n', test];
  return expectPayments(context, steps, { ...variables, PATH: pathWithoutNode(temporaryFolder()) });
}

it('python from a release, and its pytest fixture', SLOW, async (context) => {
  if (releaseMissing !== undefined) context.skip(releaseMissing);
  // The project borrows pytest and the pinned dependencies, so nothing is downloaded.
  const pinned = { PYTHONPATH: await sitePackages(await pythonWith()), PIP_NO_INDEX: '1' };
  const install = 'python3 -m venv venv\n. venv/bin/activate\npip install /path/to/release/*.whl\n';
  const test = `${save('test_worker.py', blocksIn(TESTS, 'python').join(''))}
    export PGDATABASE=drill
    psql -c 'create table account as select 0 as balance'
    deactivate
    venv/bin/python -m pytest -q`;
  expect(await followFromRelease(context, 'python', install, test, pinned)).toContain('1 passed');
});

it('go from a release, and its test cluster', SLOW, async (context) => {
  const missing = releaseMissing ?? goMissing;
  if (missing !== undefined) context.skip(missing);
  const [modules = '', proxy = ''] = (await run(['go', 'env', 'GOMODCACHE', 'GOPROXY'])).split('\n');
  // The machine's module cache would keep an earlier build of this version, so it only serves as a proxy.
  const variables = {
    GOPROXY: `file://${modules}/cache/download,${proxy}`,
    GOMODCACHE: temporaryFolder(),
    GOFLAGS: '-modcacherw -buildvcs=false',
  };
  const install = `${stepsOf('docs/start/install.md').join('')}go mod init worker
    go mod edit -require github.com/jackc/pgx/v5@v5.14.1
    ${manualBlock('From a release')}`;
  const test = `${save('main_test.go', GO_TEST_HEAD + blocksIn(TESTS, 'go').join(''))}go test -v .`;
  expect(await followFromRelease(context, 'go', install, test, variables)).toContain('--- PASS: TestALossStopsTheWork');
});
