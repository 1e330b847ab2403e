/** Runs the test runner for `npm test`, `npm run test:all`, `npm run soak` and `.ci/run`. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { installServers, root } from '../build/prepare.js';

/** Installs the packages of `test/support/third-party`. A failure leaves the tests that need only Node usable. */
export function prepareServers() {
  if (!installServers())
    console.error('npm ci failed in test/support/third-party: tests that need its packages will be skipped.');
}

/**
 * Returns the runner's exit code. Its last line of output is `N passed, N failed, N skipped`.
 * @param {readonly string[]} args for `vitest run`
 * @param {Readonly<Record<string, string>>} [environment] additional variables
 * @returns {number}
 */
export function vitest(args, environment = {}) {
  const env = { ...process.env, ...environment };
  // The runner takes a filter of tags only on its command line. vitest.config.ts leaves out the whole files.
  const filter = env['FENCEPOST_GATE'] === '1' ? ['--tags-filter=!full'] : [];
  const command = [join(root, 'node_modules/vitest/vitest.mjs'), 'run', ...filter, ...args];
  const { status } = spawnSync(process.execPath, command, { cwd: root, stdio: 'inherit', env });
  return status ?? 1;
}
