/** Fills the caches that test files share, so that no compiler runs beside a cluster with real timeouts. */
import { availableParallelism } from 'node:os';
import { buildCommit } from '../suites/compat/history.js';
import { LAST_RELEASE } from '../suites/compat/releases.js';
import { releaseFolder, serverArchive } from '../suites/package/release-tools.js';
import { DRIVER_TESTS, MODULE, run, TELEMETRY } from '../suites/clients/go/toolchain.js';
import { javaCommand } from '../suites/clients/java/toolchain.js';
import { wheelFolder } from '../suites/clients/python/environment.js';
import { inParallel } from '../suites/sim/runner/pool.js';

/** Compiles the packages and their tests into Go's own cache, and links no program. */
async function compileGo(): Promise<void> {
  for (const folder of [MODULE, DRIVER_TESTS, TELEMETRY])
    await run(['go', 'list', '-race', '-export', '-test', '-deps', './...'], folder);
}

/** Two Maven processes must not download into one repository at once. */
async function buildWithMaven(): Promise<void> {
  await javaCommand();
  await releaseFolder();
}

type Build = readonly [name: string, build: () => Promise<unknown>];

/** Lists the builds of a part of the full run, or else those of the gate. */
function buildsOf(part: string | undefined): Build[] {
  // The test of the Spring Boot application installs a release too.
  const needsRelease = part === 'releases' || part === 'clients';
  const clients: Build[] = [
    needsRelease ? ['Java and the release', buildWithMaven] : ['Java', javaCommand],
    ['Go', compileGo],
    ['Python', wheelFolder],
  ];
  const archive: Build[] = part === 'releases' ? [['the server archive', serverArchive]] : [];
  return [...clients, ...archive, [LAST_RELEASE.version, () => buildCommit(LAST_RELEASE.commit)]];
}

export async function main([part]: readonly string[], print: (line: string) => void): Promise<number> {
  await inParallel(buildsOf(part), availableParallelism(), async ([name, build]) => {
    const start = performance.now();
    await build();
    print(`Built ${name} in ${Math.round((performance.now() - start) / 1_000)} s`);
    return true;
  });
  return 0;
}
