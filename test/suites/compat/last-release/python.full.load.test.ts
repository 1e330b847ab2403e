/** The last release's tests of the Python client, on the current wheel. `prune.py` selects them. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Child } from '../../../support/processes/child.js';
import { installedWheel, output, pythonMissing } from '../../clients/python/environment.js';
import { serversMissing, startServers } from '../../clients/python/servers.js';
import { checkOutLastRelease, LIMIT_MS } from './checkout.js';
import { expectCompatible, junitResults } from './results.js';
import { runConformance } from './vitest.js';

const LEFT_OUT = [
  // These tests start a program that uses private names.
  'tests/test_fork.py',
  // These tests rely on an automatic fixture that changes private state.
  'tests/test_pipeline.py',
  'tests/test_work.py',
  // These tests need application servers, and take long.
  'tests/test_servers.py',
];
const GUARDS = /\.test_(sql|fenced|redis|entities|open_transactions|outbox|recipes)\./;

test("the last release's Python tests pass", { timeout: LIMIT_MS }, async (context) => {
  const missing = pythonMissing ?? serversMissing;
  if (missing !== undefined) context.skip(missing);
  const checkout = await checkOutLastRelease(context);
  const cwd = join(checkout.root, 'clients/python');
  await using installed = await installedWheel();
  const { python } = installed;
  await output([python, join(import.meta.dirname, 'prune.py'), 'tests'], cwd);

  const started: AsyncDisposable[] = [];
  context.onTestFinished(async () => {
    for (const each of started.reverse()) await each[Symbol.asyncDispose]();
  });
  const env = { ...process.env, PYTHONPATH: undefined, TEST_SERVERS: await startServers(started) };
  const words = ['-m', 'pytest', '-q', '--junit-xml=report.xml', ...LEFT_OUT.map((file) => `--ignore=${file}`)];
  await using pytest = new Child(python, words, { cwd, env, timeout: LIMIT_MS });
  const adapter = [python, join(cwd, 'tests/conformance_adapter.py')];
  const conformance = await runConformance(checkout, 'GRPC', adapter);
  const asyncio = await runConformance(checkout, 'GRPC', [...adapter, 'asyncio'], 'asyncio');
  // With any other exit code, pytest has not run all tests.
  expect(await pytest.exited, pytest.output).toBeOneOf([0, 1]);
  const results = junitResults(await readFile(join(cwd, 'report.xml'), 'utf8'));
  expectCompatible('python', {
    client: results.filter(({ name }) => !GUARDS.test(name)),
    guards: results.filter(({ name }) => GUARDS.test(name)),
    conformance,
    'asyncio conformance': asyncio,
  });
});
