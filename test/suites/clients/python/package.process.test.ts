/** Tests the built wheel of `clients/python` against real servers, and checks its source. */
import { cp, mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { releasedFiles } from '../../compat/history.js';
import { RELEASES } from '../../compat/releases.js';
import { blocksIn } from '../../../support/snippets.js';
import { installedWheel, output, PACKAGE, pythonMissing, pythonWith } from './environment.js';
import { serversMissing, startServers } from './servers.js';

const PASSED = /^\d+ passed in /m;
const GUARD_TESTS = ['sql', 'fenced', 'entities', 'open_transactions', 'redis'];
const TRACED = ['-p', 'tests.tracing'];

describe.concurrent('the installed wheel', () => {
  const started: AsyncDisposable[] = [];
  let servers: Promise<string> | undefined;

  // Otherwise each of the concurrent tests would install the tools.
  beforeAll(async () => {
    if (pythonMissing === undefined) await pythonWith();
  });

  afterAll(async () => {
    for (const each of started.reverse()) await each[Symbol.asyncDispose]();
  });

  async function pytest(python: string, ...args: string[]): Promise<string> {
    const environment = { TEST_SERVERS: await (servers ??= startServers(started)) };
    return output([python, '-m', 'pytest', '-q', '-p', 'no:cacheprovider', ...args], PACKAGE, environment);
  }

  it('passes its tests', { timeout: 600_000 }, async (context) => {
    const missing = pythonMissing ?? serversMissing;
    if (missing !== undefined) context.skip(missing);
    await using installed = await installedWheel();
    const marker = 'import fencepost, importlib.resources as r; print(r.files(fencepost) / "py.typed", end="")';
    const typed = await output([installed.python, '-c', marker], PACKAGE);
    expect(typed).toContain('/venv/lib/');
    expect(await readFile(typed, 'utf8')).toBe('');
    expect(await pytest(installed.python, '--ignore=tests/test_servers.py', '--ignore=tests/test_recipes.py')).toMatch(
      PASSED,
    );
  });

  it('runs the examples of each release', { tags: ['full'], concurrent: false }, async (context) => {
    const missing = pythonMissing ?? serversMissing;
    if (missing !== undefined) context.skip(missing);
    await using installed = await installedWheel();
    const pages = await Promise.all(
      RELEASES.slice(1).map((release) => releasedFiles(release, 'clients/python/README.md')),
    );
    const current = await readFile(join(PACKAGE, 'README.md'), 'utf8');
    const changed = pages
      .flatMap((page) => blocksIn([...page.values()].join(''), 'python'))
      .filter((code) => !current.includes(code));
    const environment = {
      TEST_SERVERS: await (servers ??= startServers(started)),
      BLOCKS: JSON.stringify([...new Set(changed)]),
    };
    const command = [installed.python, '-m', 'pytest', '-q', '-p', 'no:cacheprovider', 'tests/released_examples.py'];
    expect(await output(command, PACKAGE, environment)).toMatch(PASSED);
  });

  it('passes the tests without a database on the oldest dependencies', { tags: ['full'] }, async (context) => {
    const missing = pythonMissing ?? serversMissing;
    if (missing !== undefined) context.skip(missing);
    await using installed = await installedWheel('requirements-oldest.txt');
    const ignored = [...GUARD_TESTS, 'recipes', 'readme', 'patches', 'servers'].map(
      (name) => `--ignore=tests/test_${name}.py`,
    );
    expect(await pytest(installed.python, ...ignored)).toMatch(PASSED);
  });

  it.for([
    {
      libraries: 'the oldest libraries',
      requirements: 'requirements-oldest-guards.txt',
      args: ['tests/test_recipes.py', '-k', 'not create_savepoint'],
    },
    {
      libraries: 'the oldest libraries under OpenTelemetry',
      requirements: 'requirements-oldest-guards.txt',
      args: TRACED,
    },
    { libraries: 'the newest libraries under OpenTelemetry', requirements: 'requirements.txt', args: TRACED },
  ])(
    'guards $libraries',
    { tags: ['full'], concurrent: false, timeout: 600_000 },
    async ({ requirements, args }, context) => {
      const missing = pythonMissing ?? serversMissing;
      if (missing !== undefined) context.skip(missing);
      await using installed = await installedWheel(requirements);
      // The tests create tables with fixed names, so each run needs its own servers.
      const own: AsyncDisposable[] = [];
      context.onTestFinished(async () => {
        for (const each of own.reverse()) await each[Symbol.asyncDispose]();
      });
      const files = GUARD_TESTS.map((name) => `tests/test_${name}.py`);
      const command = [installed.python, '-m', 'pytest', '-q', '-p', 'no:cacheprovider', ...files, ...args];
      expect(await output(command, PACKAGE, { TEST_SERVERS: await startServers(own) })).toMatch(/^\d+ passed/m);
    },
  );

  it('follows the recipes for migrations and tests', { tags: ['full'] }, async (context) => {
    const missing = pythonMissing ?? serversMissing;
    if (missing !== undefined) context.skip(missing);
    await using installed = await installedWheel();
    expect(await pytest(installed.python, 'tests/test_recipes.py')).toMatch(PASSED);
  });

  it('holds leases under Gunicorn, uWSGI and Celery', { tags: ['full'] }, async (context) => {
    const missing = pythonMissing ?? serversMissing;
    if (missing !== undefined) context.skip(missing);
    await using installed = await installedWheel('requirements-servers.txt');
    expect(await pytest(installed.python, 'tests/test_servers.py')).toMatch(PASSED);
  });

  // The README's blocks use fixed domains, so this test runs alone.
  it('works from a git URL, on the newest dependencies', { tags: ['full'], concurrent: false }, async (context) => {
    const missing = pythonMissing ?? serversMissing;
    if (missing !== undefined) context.skip(missing);
    const home = await mkdtemp(join(tmpdir(), 'fencepost-git-'));
    context.onTestFinished(() => rm(home, { recursive: true }));
    // A repository of its own also has the uncommitted changes.
    for (const client of ['python', 'go'])
      await cp(join(PACKAGE, '..', client), join(home, 'clients', client), { recursive: true });
    const [install = 'false'] = /pip install "git\+.*/.exec(await readFile(join(PACKAGE, 'README.md'), 'utf8')) ?? [];
    const script = `git init
      git add .
      git -c user.name=test -c user.email=test@example.com commit -m test
      python3 -m venv venv
      . venv/bin/activate
      ${install.replace('/path/to/fencepost', '$PWD')}
      python -c 'import fencepost'
      pip install pytest grpcio redis 'psycopg[binary]'`;
    await output(['sh', '-ec', script], home);
    const files = ['readme', 'client', 'pipeline'].map((name) => `tests/test_${name}.py`);
    expect(await pytest(join(home, 'venv/bin/python'), ...files)).toMatch(PASSED);
  });
});

describe('the source', () => {
  const BENCH = '../../scripts/bench/load';
  const DRILL = '../../test/cli/drill/mistakes';
  const ALL = ['--no-cache', '--config', 'pyproject.toml', '.', '../../examples/python', BENCH, DRILL];

  it.for([
    { tool: 'ruff check', args: ALL, says: 'All checks passed' },
    { tool: 'ruff format --check', args: ALL, says: 'already formatted' },
    { tool: 'mypy --strict', args: ['--cache-dir=/dev/null', 'src', BENCH], says: 'no issues found' },
  ])('passes $tool', async ({ tool, args, says }, context) => {
    if (pythonMissing !== undefined) context.skip(pythonMissing);
    expect(await output([await pythonWith(), '-m', ...tool.split(' '), ...args], PACKAGE)).toContain(says);
  });

  it(
    'has the code that the command in CONTRIBUTING.md generates from lease.proto',
    { tags: ['full'] },
    async (context) => {
      if (pythonMissing !== undefined) context.skip(pythonMissing);
      const fresh = await mkdtemp(join(tmpdir(), 'fencepost-generated-'));
      onTestFinished(() => rm(fresh, { recursive: true }));
      const [command = ''] =
        /(?<=^python )-m grpc_tools\.protoc .*$/m.exec(await readFile('CONTRIBUTING.md', 'utf8')) ?? [];
      const python = await pythonWith('requirements-oldest.txt');
      await output([python, ...command.replaceAll('=src', `=${fresh}`).split(' ')], PACKAGE);
      for (const file of ['fencepost/v1/lease_pb2.py', 'fencepost/v1/lease_pb2.pyi']) {
        expect(await readFile(join(PACKAGE, 'src', file), 'utf8'), command).toBe(
          await readFile(join(fresh, file), 'utf8'),
        );
      }
    },
  );
});
