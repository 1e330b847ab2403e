/** Tests the wheel with further libraries and servers. With an empty cache, pip installs each set first. */
import { cp, mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { RedisServer } from '../../../support/third-party/redis.js';
import { editionsOf } from '../../compat/editions.js';
import { generateMessages } from '../../records/python-messages.js';
import { installedWheel, output, PACKAGE, pythonMissing } from './environment.js';
import { PASSED, pytest, TIMEOUT_MS } from './pytest.js';
import { serversMissing } from './servers.js';

const GUARD_TESTS = ['sql', 'fenced', 'entities', 'open_transactions', 'switchover', 'redis'];
const [, ...releasedReadmes] = await editionsOf('clients/python/README.md', 'python');

describe('the installed wheel', { timeout: TIMEOUT_MS }, () => {
  beforeEach((context) => {
    const missing = pythonMissing ?? serversMissing;
    if (missing !== undefined) context.skip(missing);
  });

  it.for(releasedReadmes)('runs the README of $version', async ({ text }) => {
    await using installed = await installedWheel();
    expect(await pytest(installed.python, ['tests/test_readme.py'], { RELEASED_README: text })).toMatch(PASSED);
  });

  it('guards the libraries under OpenTelemetry', async () => {
    await using installed = await installedWheel();
    const files = GUARD_TESTS.map((name) => `tests/test_${name}.py`);
    expect(await pytest(installed.python, [...files, '-p', 'tests.tracing'])).toMatch(/^\d+ passed/m);
  });

  it.concurrent('follows the recipes for migrations and tests', async () => {
    await using installed = await installedWheel();
    expect(await pytest(installed.python, ['tests/test_recipes.py'])).toMatch(PASSED);
    const [, ...released] = await editionsOf('docs/guides/migrations.md', 'python');
    for (const { version, text } of released)
      expect(await pytest(installed.python, ['tests/test_recipes.py'], { RELEASED_RECIPES: text }), version).toMatch(
        PASSED,
      );
  });

  it.concurrent('holds leases under Gunicorn, uWSGI and Celery', async () => {
    await using installed = await installedWheel('requirements-servers.txt');
    const [, ...released] = await editionsOf('docs/guides/coming-from.md', 'python');
    await using broker = await RedisServer.start(['--appendonly', 'no']);
    const BROKER_URL = `redis://127.0.0.1:${broker.port}`;
    expect(await pytest(installed.python, ['tests/test_servers.py'], { BROKER_URL })).toMatch(PASSED);
    for (const { version, text } of released) {
      const variables = { BROKER_URL, RELEASED_PAGE: text };
      expect(await pytest(installed.python, ['tests/test_servers.py', '-k', 'beat'], variables), version).toMatch(
        PASSED,
      );
    }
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
  for (const { file, text } of await generateMessages()) expect(await readFile(file, 'utf8'), file).toBe(text);
});
