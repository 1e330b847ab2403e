/** The last release's tests of the Python client, on the current wheel. `prune.py` selects them. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Child } from '../../../support/processes/child.js';
import { installedWheel, output, pythonMissing } from '../../clients/python/environment.js';
import { serversMissing, startServers } from '../../clients/python/servers.js';
import { type Checkout, checkOutLastRelease, LIMIT_MS, releasedPaths } from './checkout.js';
import { testsToRerun } from './edits.js';
import { expectCompatible, junitResults, type TestResult } from './results.js';
import { conformanceNeedsRerun, runConformance } from './vitest.js';

const LEFT_OUT = [
  // These tests start a program that uses private names.
  'tests/test_fork.py',
  // These tests rely on an automatic fixture that changes private state.
  'tests/test_fleet.py',
  'tests/test_pipeline.py',
  'tests/test_work.py',
  // These tests need application servers, and take long.
  'tests/test_servers.py',
];
const TESTS = 'clients/python/tests';
const HELPERS = ['conftest', 'databases', 'guard_libraries', 'guard_support', 'scripted', 'support'].map(
  (name) => `${TESTS}/${name}.py`,
);
const ADAPTER = `${TESTS}/conformance_adapter.py`;

/** The exit code of pytest if all tests of the files use private names. */
const NO_TESTS = 5;

async function runPytest(
  { root }: Checkout,
  python: string,
  files: readonly string[],
): Promise<TestResult[] | undefined> {
  const cwd = join(root, 'clients/python');
  await output([python, join(import.meta.dirname, 'prune.py'), 'tests'], cwd);
  const started: AsyncDisposable[] = [];
  onTestFinished(async () => {
    for (const each of started.reverse()) await each[Symbol.asyncDispose]();
  });
  const env = { ...process.env, PYTHONPATH: undefined, TEST_SERVERS: await startServers(started) };
  const words = ['-m', 'pytest', '-q', '--junit-xml=report.xml', ...files.map((file) => join(root, file))];
  await using pytest = new Child(python, words, { cwd, env, timeout: LIMIT_MS });
  if ((await pytest.exited) === NO_TESTS) return undefined;
  // With any other exit code, pytest has not run all tests.
  expect(await pytest.exited, pytest.output).toBeOneOf([0, 1]);
  return junitResults(await readFile(join(cwd, 'report.xml'), 'utf8'));
}

test("the last release's Python tests pass", { timeout: LIMIT_MS }, async (context) => {
  const missing = pythonMissing ?? serversMissing;
  if (missing !== undefined) context.skip(missing);
  const checkout = await checkOutLastRelease(context);
  const candidates = releasedPaths(checkout, TESTS, '.py').filter(
    (path) => path.includes('/test_') && !LEFT_OUT.some((file) => path.endsWith(file)),
  );
  const files = await testsToRerun(candidates, HELPERS);
  const rerunsConformance = await conformanceNeedsRerun(ADAPTER);
  if (files.length === 0 && !rerunsConformance) {
    expectCompatible('python', { pytest: undefined, conformance: undefined });
    return;
  }
  await using installed = await installedWheel();
  const adapter = [installed.python, join(checkout.root, ADAPTER)];
  expectCompatible('python', {
    pytest: files.length > 0 ? await runPytest(checkout, installed.python, files) : undefined,
    conformance: rerunsConformance ? await runConformance(checkout, 'GRPC', adapter) : undefined,
    'asyncio conformance': rerunsConformance
      ? await runConformance(checkout, 'GRPC', [...adapter, 'asyncio'], 'asyncio')
      : undefined,
  });
});
