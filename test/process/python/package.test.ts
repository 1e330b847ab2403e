/** Tests the built wheel of `clients/python` against real servers, and checks its source. */
import { spawnSync } from 'node:child_process';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { DEPENDENCIES, environmentWith, output, PACKAGE, PSYCOPG, pythonMissing, TOOLS } from './environment.js';
import { serversMissing, startServers } from './servers.js';

/** Debian's Python has the oldest grpcio and protobuf that `pyproject.toml` allows. */
const DEBIAN = '/usr/bin/python3';
const PYTEST = ['pytest', '_pytest', 'py', 'pluggy', 'iniconfig', 'packaging', 'pygments'];
const LIBRARIES = [...PSYCOPG, 'psycopg2', 'pymysql', 'sqlalchemy', 'greenlet', 'django', 'asgiref', 'sqlparse'];

const debianMissing =
  spawnSync(DEBIAN, ['-c', 'import grpc, google.protobuf']).status === 0
    ? undefined
    : 'needs apt-get install python3-grpcio python3-protobuf';
const protocMissing = spawnSync('sh', ['-c', 'protoc --version']).stdout.includes(' 3.21.')
  ? undefined
  : 'needs protoc 3.21: apt-get install protobuf-compiler';

describe.concurrent('the installed wheel', () => {
  const started: AsyncDisposable[] = [];
  let servers: Promise<string> | undefined;

  afterAll(async () => {
    for (const each of started.reverse()) await each[Symbol.asyncDispose]();
  });

  async function pytest(python: string, ...args: string[]): Promise<string> {
    const environment = { TEST_SERVERS: await (servers ??= startServers(started)) };
    return output([python, '-m', 'pytest', '-q', '-p', 'no:cacheprovider', ...args], PACKAGE, environment);
  }

  it('passes its tests', async (context) => {
    const missing = pythonMissing ?? serversMissing;
    if (missing !== undefined) context.skip(missing);
    const names = [...DEPENDENCIES, ...PYTEST, ...LIBRARIES];
    await using installed = await environmentWith(TOOLS, [{ from: TOOLS, names }]);
    const marker = 'import fencepost, importlib.resources as r; print(r.files(fencepost) / "py.typed", end="")';
    const typed = await output([installed.python, '-c', marker], PACKAGE);
    expect(typed).toContain('/venv/lib/');
    expect(await readFile(typed, 'utf8')).toBe('');
    expect(await pytest(installed.python)).toMatch(/^\d+ passed in /m);
  });

  it('passes the tests without a database on the oldest dependencies', async (context) => {
    const missing = pythonMissing ?? serversMissing ?? debianMissing;
    if (missing !== undefined) context.skip(missing);
    await using installed = await environmentWith(DEBIAN, [
      { from: DEBIAN, names: DEPENDENCIES },
      { from: TOOLS, names: PYTEST },
    ]);
    const ignored = ['--ignore=tests/test_sql.py', '--ignore=tests/test_readme.py'];
    expect(await pytest(installed.python, ...ignored)).toMatch(/^\d+ passed in /m);
  });
});

describe('the source', () => {
  const ALL = ['--no-cache', '--config', 'pyproject.toml', '.', '../../cluster/examples/python'];

  it.for([
    { tool: 'ruff check', args: ALL, says: 'All checks passed' },
    { tool: 'ruff format --check', args: ALL, says: 'already formatted' },
    { tool: 'mypy --strict', args: ['--cache-dir=/dev/null', 'src'], says: 'no issues found' },
  ])('passes $tool', async ({ tool, args, says }, context) => {
    if (pythonMissing !== undefined) context.skip(pythonMissing);
    expect(await output([TOOLS, '-m', ...tool.split(' '), ...args], PACKAGE)).toContain(says);
  });

  it('has the code that the command in its README generates from lease.proto', async (context) => {
    if (protocMissing !== undefined) context.skip(protocMissing);
    const fresh = await mkdtemp(join(tmpdir(), 'fencepost-generated-'));
    onTestFinished(() => rm(fresh, { recursive: true }));
    const [command = ''] = /^protoc .*$/m.exec(await readFile(join(PACKAGE, 'README.md'), 'utf8')) ?? [];
    await output(command.replaceAll('=src', `=${fresh}`).split(' '), PACKAGE);
    for (const file of ['fencepost/v1/lease_pb2.py', 'fencepost/v1/lease_pb2.pyi']) {
      expect(await readFile(join(PACKAGE, 'src', file), 'utf8'), command).toBe(
        await readFile(join(fresh, file), 'utf8'),
      );
    }
  });
});
