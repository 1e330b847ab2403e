/** The last release's tests of the Go client, on the current module. */
import { cp, rm, writeFile } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { expect, test } from 'vitest';
import { GoServers } from '../../clients/go/servers.js';
import { goMissing, goTestEvents, MODULE, run, start } from '../../clients/go/toolchain.js';
import { executableIn } from '../../../support/processes/package.js';
import { MARIADB } from '../../../support/third-party/mariadb.js';
import { POSTGRES } from '../../../support/third-party/postgres.js';
import { temporaryFolder } from '../../../support/cleanup.js';
import { checkOutLastRelease, filesUnder, LIMIT_MS, releasedPaths } from './checkout.js';
import { editedFiles } from './edits.js';
import { prune, rewrite } from './prune.js';
import { expectCompatible, type TestResult } from './results.js';
import { conformanceNeedsRerun, runConformance } from './vitest.js';

const MODULE_PATH = 'fencepost.invalid/fencepost';
/** This module and this program are outside of the client's packages already. */
const DRIVER_TESTS = 'sqlfence/drivertest';
const ADAPTER = 'internal/conformance';
/** The public packages, each with replacements for the private names that its tests use only as tools. */
const PACKAGES = {
  '.': 'import "encoding/json"\nconst maxIdle = 256\nfunc encode(v any) []byte { b, _ := json.Marshal(v); return b }',
  fenceposttest: '',
  redisfence: '',
  sqlfence: '',
};

/** Moves the tests of each public package into a package of their own, under `released`, and prunes them. */
async function selectTests(module: string): Promise<void> {
  const files = filesUnder(module, '_test.go').map((file) => relative(module, file));
  for (const [name, tools] of Object.entries(PACKAGES)) {
    for (const file of files.filter((each) => dirname(each) === name)) {
      const copy = join(module, 'released', file);
      await cp(join(module, file), copy);
      rewrite(copy, (text) =>
        text
          // The examples have a package of their own, whose names may equal those of the other tests.
          .replace(/^package \w+_test$/m, 'package released_test')
          .replace(/^package [a-z]+\n/m, `package released\nimport . "${join(MODULE_PATH, name)}"`)
          .replace(new RegExp(`^.*"${MODULE_PATH}/internal/.*`, 'gm'), ''),
      );
    }
    await writeFile(join(module, 'released', name, 'tools_test.go'), `package released\n${tools}\n`);
  }
  const compile = ['go', 'test', '-c', '-race', '-vet=off', '-gcflags=-e', '-o=/dev/null', './released/...'];
  await prune(module, () => start(compile, module, {}));
}

async function resultsOf(folder: string, variables: Record<string, string>, ...flags: string[]): Promise<TestResult[]> {
  const { events, stderr } = await goTestEvents(folder, variables, ...flags);
  const outputOf = (some: typeof events): string => some.map(({ Output }) => Output).join('');
  // A package that does not compile, or that panics, has tests without a result.
  expect(outputOf(events) + stderr).not.toMatch(/\[(build|setup) failed\]|^(panic|fatal error): /m);
  return events.flatMap(({ Action, Test: name, Package }) => {
    if (Action !== 'run' || name === undefined) return [];
    const own = events.filter((event) => event.Test === name && event.Package === Package);
    const has = (action: string): boolean => own.some((event) => event.Action === action);
    return { name, state: has('pass') ? 'passed' : has('fail') ? 'failed' : 'skipped', detail: outputOf(own) } as const;
  });
}

test("the last release's Go tests pass", { timeout: LIMIT_MS }, async (context) => {
  const missing = goMissing ?? [POSTGRES[0], ...MARIADB].find((kind) => kind?.name.includes('missing'))?.name;
  if (missing !== undefined) context.skip(missing);
  const checkout = await checkOutLastRelease(context);
  const home = temporaryFolder();
  const [released, module] = [join(checkout.root, 'clients/go'), join(home, 'go')];
  // The files of a Go package share their helpers, so an edit of one file reruns its suite.
  const edited = await editedFiles(...releasedPaths(checkout, 'clients/go', '_test.go'));
  const rerunsGuards = edited.some((path) => path.includes(DRIVER_TESTS));
  const rerunsClient = edited.some((path) => !path.includes(DRIVER_TESTS));
  const rerunsConformance = await conformanceNeedsRerun(`clients/go/${ADAPTER}`);
  if (edited.length === 0 && !rerunsConformance) {
    expectCompatible('go', { client: undefined, guards: undefined, conformance: undefined });
    return;
  }
  await selectTests(released);
  await cp(MODULE, module, { recursive: true });
  for (const folder of ['released', DRIVER_TESTS, ADAPTER]) {
    await rm(join(module, folder), { recursive: true, force: true });
    await cp(join(released, folder), join(module, folder), { recursive: true });
  }
  const adapter = join(home, 'adapter');
  await run(['go', 'build', '-race', '-o', adapter, `./${ADAPTER}`], module);

  await using servers = new GoServers(home);
  const variables = {
    FENCEPOST_TEST_COMMAND: await executableIn(home),
    FENCEPOST_TEST_NODES: JSON.stringify(await servers.describeNodes(await servers.startNode())),
    FENCEPOST_TEST_DATABASES: JSON.stringify(await servers.describeDatabases(POSTGRES.slice(0, 1), MARIADB)),
  };
  // The suites mostly wait, so they run side by side.
  const [client, guards, conformance] = await Promise.all([
    rerunsClient ? resultsOf(join(module, 'released'), variables) : undefined,
    rerunsGuards ? resultsOf(join(module, DRIVER_TESTS), variables, '-tags=full') : undefined,
    rerunsConformance ? runConformance(checkout, 'HTTP', [adapter]) : undefined,
  ]);
  expectCompatible('go', { client, guards, conformance });
});
