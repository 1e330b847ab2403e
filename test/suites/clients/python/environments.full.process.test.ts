/** Tests the wheel on other versions of Python and of its libraries. With an empty cache, pip installs each set first. */
import { cp, mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { beforeEach, describe, expect, it, type TestContext } from 'vitest';
import { blocksIn } from '../../../support/snippets.js';
import { RedisServer } from '../../../support/third-party/redis.js';
import { editionsOf } from '../../compat/editions.js';
import { releasedFiles } from '../../compat/history.js';
import { RELEASES } from '../../compat/releases.js';
import { generateMessages } from '../../records/python-messages.js';
import { installedWheel, output, PACKAGE, pythonMissing, pythonWith } from './environment.js';
import { MAIN_SUITE, PASSED, pytest, TIMEOUT_MS } from './pytest.js';
import { serversMissing } from './servers.js';

const GUARD_TESTS = ['sql', 'fenced', 'entities', 'open_transactions', 'switchover', 'redis'];
const TRACED = ['-p', 'tests.tracing'];

function pythonOf(version: 'OLDEST' | 'NEWEST', context: TestContext): string {
  const variable = `FENCEPOST_PYTHON_${version}_BIN`;
  const folder = process.env[variable] ?? context.skip(`needs ${variable}: run .ci/install and source .cache/ci.env`);
  return join(folder, 'python3');
}

describe('the installed wheel', { timeout: TIMEOUT_MS }, () => {
  beforeEach((context) => {
    const missing = pythonMissing ?? serversMissing;
    if (missing !== undefined) context.skip(missing);
  });

  // The client's event loop uses private members of asyncio, which any version may change.
  it.concurrent('passes its tests on the newest Python', async (context) => {
    await using installed = await installedWheel('requirements.txt', pythonOf('NEWEST', context));
    expect(await pytest(installed.python, MAIN_SUITE)).toMatch(PASSED);
  });

  it.concurrent('passes the tests without a database on the oldest Python and dependencies', async (context) => {
    await using installed = await installedWheel('requirements-oldest.txt', pythonOf('OLDEST', context));
    const ignored = [...GUARD_TESTS, 'recipes', 'readme', 'patches', 'servers'].map(
      (name) => `--ignore=tests/test_${name}.py`,
    );
    expect(await pytest(installed.python, ignored)).toMatch(PASSED);
  });

  it('runs the examples of each release', async () => {
    await using installed = await installedWheel();
    const pages = await Promise.all(
      RELEASES.slice(1).map((release) => releasedFiles(release, 'clients/python/README.md')),
    );
    const current = await readFile(join(PACKAGE, 'README.md'), 'utf8');
    const changed = pages
      .flatMap((page) => blocksIn([...page.values()].join(''), 'python'))
      .filter((code) => !current.includes(code));
    const BLOCKS = JSON.stringify([...new Set(changed)]);
    expect(await pytest(installed.python, ['tests/released_examples.py'], { BLOCKS })).toMatch(PASSED);
  });

  it.for([
    {
      libraries: 'the oldest libraries',
      requirements: 'requirements-oldest-guards.txt',
      onOldestPython: true,
      args: ['tests/test_recipes.py', '-k', 'not create_savepoint'],
    },
    {
      libraries: 'the oldest libraries under OpenTelemetry',
      requirements: 'requirements-oldest-guards.txt',
      onOldestPython: true,
      args: TRACED,
    },
    { libraries: 'the newest libraries under OpenTelemetry', requirements: 'requirements.txt', args: TRACED },
  ])('guards $libraries', async ({ requirements, onOldestPython, args }, context) => {
    await using installed = await installedWheel(
      requirements,
      onOldestPython ? pythonOf('OLDEST', context) : undefined,
    );
    const files = GUARD_TESTS.map((name) => `tests/test_${name}.py`);
    expect(await pytest(installed.python, [...files, ...args])).toMatch(/^\d+ passed/m);
  });

  it.concurrent('follows the recipes for migrations and tests', async () => {
    await using installed = await installedWheel();
    expect(await pytest(installed.python, ['tests/test_recipes.py'])).toMatch(PASSED);
    const [, ...released] = await editionsOf('docs/guides/migrations.md', 'python');
    // Their stand-ins for a lease were not meant to share a database with a real one.
    const args = ['tests/test_recipes.py', '-k', 'not share_a_database'];
    for (const { version, text } of released)
      expect(await pytest(installed.python, args, { RELEASED_RECIPES: text }), version).toMatch(PASSED);
  });

  it.concurrent('holds leases under uWSGI', async (context) => {
    const base = pythonOf('OLDEST', context);
    await using installed = await installedWheel('requirements-uwsgi.txt', base);
    const PATH_OF_UWSGI = join(dirname(await pythonWith('requirements-uwsgi.txt', base)), 'uwsgi');
    expect(await pytest(installed.python, ['tests/test_servers.py', '-k', 'uwsgi'], { PATH_OF_UWSGI })).toMatch(
      /^2 passed/m,
    );
  });

  it.concurrent('holds leases under Gunicorn and Celery', async () => {
    await using installed = await installedWheel('requirements-servers.txt');
    const [, ...released] = await editionsOf('docs/guides/coming-from.md', 'python');
    const RELEASED_PAGES = JSON.stringify(Object.fromEntries(released.map(({ version, text }) => [version, text])));
    await using broker = await RedisServer.start(['--appendonly', 'no']);
    const BROKER_URL = `redis://127.0.0.1:${broker.port}`;
    const args = ['tests/test_servers.py', '-k', 'not uwsgi'];
    expect(await pytest(installed.python, args, { RELEASED_PAGES, BROKER_URL })).toMatch(PASSED);
  });

  it('works from a git URL, on the newest dependencies', async (context) => {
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
    expect(await pytest(join(home, 'venv/bin/python'), files)).toMatch(PASSED);
  });
});

// `npm run check` compares only a digest of the .proto file, so it would miss an edit by hand.
it('the source has the messages that are generated from lease.proto', async (context) => {
  if (pythonMissing !== undefined) context.skip(pythonMissing);
  for (const { file, text } of await generateMessages(pythonOf('OLDEST', context)))
    expect(await readFile(file, 'utf8'), file).toBe(text);
});
