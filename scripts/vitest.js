/** Runs the test runner for `npm test`, `npm run test:all` and `npm run soak`. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { installServers, root } from './prepare.js';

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
  const { status } = spawnSync(process.execPath, [join(root, 'node_modules/vitest/vitest.mjs'), 'run', ...args], {
    cwd: root,
    stdio: 'inherit',
    env: { ...process.env, ...environment },
  });
  return status ?? 1;
}
