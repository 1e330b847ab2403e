/** Runs the tests in `clients/python/tests`. */
import { Child } from '../../../support/processes/child.js';
import { PACKAGE } from './environment.js';
import { startServers } from './servers.js';

/** The summary of a run in which no test was skipped. */
export const PASSED = /^\d+ passed(, \d+ deselected)? in /m;
/** Leaves out the files that need further packages or servers of their own. */
export const MAIN_SUITE = ['--ignore=tests/test_servers.py', '--ignore=tests/test_recipes.py'];

const PYTEST_LIMIT_MS = 900_000;
/** The timeout of a test that calls {@link pytest}. It leaves time to fill an empty cache first. */
export const TIMEOUT_MS = PYTEST_LIMIT_MS + 600_000;

/**
 * Returns the output of pytest. A run that fails or does not end throws an error with that output. The tests use fixed
 * names for tables and domains, so each run has its own servers.
 */
export async function pytest(
  python: string,
  args: readonly string[],
  variables: Readonly<Record<string, string>> = {},
): Promise<string> {
  const started: AsyncDisposable[] = [];
  try {
    const env = { ...process.env, PYTHONPATH: undefined, TEST_SERVERS: await startServers(started), ...variables };
    const words = ['-m', 'pytest', '-q', '-p', 'no:cacheprovider', ...args];
    await using child = new Child(python, words, { cwd: PACKAGE, env });
    await child.untilExit({ limitMs: PYTEST_LIMIT_MS, everyMs: 100 });
    return (await child.success()).stdout;
  } finally {
    for (const each of started.reverse()) await each[Symbol.asyncDispose]();
  }
}
