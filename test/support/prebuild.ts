/** Fills the caches that test files share, so that no compiler runs beside a cluster with real timeouts. */
import { availableParallelism } from 'node:os';
import { buildCommit } from '../suites/compat/history.js';
import { COMPARED_RELEASES } from '../suites/compat/releases.js';
import { releaseFolder, serverArchive } from '../suites/package/release-tools.js';
import { DRIVER_TESTS, MODULE, run, TELEMETRY } from '../suites/clients/go/toolchain.js';
import { javaCommand } from '../suites/clients/java/toolchain.js';
import { wheelFolder } from '../suites/clients/python/environment.js';
import { inParallel } from '../suites/sim/runner/pool.js';

/** Compiles the packages and their tests into Go's own cache, and runs no test. */
async function compileGo(): Promise<void> {
  for (const folder of [MODULE, DRIVER_TESTS, TELEMETRY])
    await run(['go', 'test', '-race', '-exec=true', './...'], folder);
}

/** Two Maven processes must not download into one repository at once. */
async function buildWithMaven(): Promise<void> {
  await javaCommand();
  await releaseFolder();
}

export async function main(_: readonly string[], print: (line: string) => void): Promise<number> {
  const builds: (readonly [string, () => Promise<unknown>])[] = [
    ['Java and the release', buildWithMaven],
    ['Go', compileGo],
    ['Python', wheelFolder],
    ['the server archive', serverArchive],
    ...COMPARED_RELEASES.map(({ version, commit }) => [version, () => buildCommit(commit)] as const),
  ];
  await inParallel(builds, availableParallelism(), async ([name, build]) => {
    const start = performance.now();
    await build();
    print(`Built ${name} in ${Math.round((performance.now() - start) / 1_000)} s`);
    return true;
  });
  return 0;
}
