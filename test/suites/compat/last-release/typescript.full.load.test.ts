/** The last release's tests of the TypeScript client, the guards and the commands, selected by their imports. */
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { type Checkout, checkOutLastRelease, LIMIT_MS, releasedPaths } from './checkout.js';
import { editedFiles } from './edits.js';
import { expectCompatible } from './results.js';
import { conformanceNeedsRerun, runConformance, runVitest } from './vitest.js';

/** The paths of each suite's candidates. */
const SUITES = {
  client: /^test\/(client\/|testing\/cluster)/,
  guards: /^test\/guard\//,
  commands: /^test\/(cli\/|testing\/control)/,
};
const LEFT_OUT = [
  // These tests take minutes.
  /^test\/guard\/.*\.full\./,
  /^test\/cli\/drill\/(group|mistakes|readers|workers)\./,
  // These tests would build the release's other clients, and not today's.
  /\/fenced\/(go|java|python)\./,
  /\/fence-drivers\./,
  // This test reloads a module, which Vitest can do only with sources.
  /\/two-copies\./,
];
const ADAPTER = 'test/suites/clients/conformance/typescript-adapter.mjs';
/** These helpers start servers and processes. An edit there does not change what a test asserts. */
const LAUNCHERS = 'test/support/';
/** The code under test. All of it is private, except for the entry points. */
const SUBJECT = /^src\/(client|guard|cli)\//;
/** Private modules that tests use only as tools. Those tests get the released module. */
const TOOLS = [
  'src/cli/dev/local-cluster.ts',
  'src/guard/conformance/check.ts',
  'src/guard/core/fence.ts',
  'src/guard/core/fenced.ts',
  'src/guard/core/moved-back.ts',
  'src/guard/core/mutex.ts',
  'src/guard/core/sql-errors.ts',
  'src/guard/mysql/admin/grant.ts',
  'src/guard/postgres/admin/store.ts',
  'src/guard/postgres/borrow.ts',
];

/** Returns a test file, its helpers, and the source files that they import. */
function withImports(root: string, file: string): string[] {
  const reached = new Set([file]);
  for (const path of reached) {
    if (!path.startsWith('test/') || !existsSync(join(root, path))) continue;
    const imports = readFileSync(join(root, path), 'utf8').matchAll(
      /^(?:import|export) (?!type )[^;]*?'(\.\S+)\.js'/gm,
    );
    for (const [, target = ''] of imports) reached.add(join(dirname(path), `${target}.ts`));
  }
  return [...reached];
}

/** Whether a test file and its helpers import no private code of the subject. */
function isPublic({ root, entryPoints }: Checkout, file: string): boolean {
  return withImports(root, file).every(
    (path) => !SUBJECT.test(path) || entryPoints.includes(path) || TOOLS.includes(path),
  );
}

test("the last release's TypeScript tests pass", { timeout: LIMIT_MS }, async (context) => {
  const checkout = await checkOutLastRelease(context);
  const { root } = checkout;
  const candidates = releasedPaths(checkout, 'test', '.test.ts')
    .filter((path) => Object.values(SUITES).some((suite) => suite.test(path)))
    .filter((path) => !LEFT_OUT.some((pattern) => pattern.test(path)) && isPublic(checkout, path));
  for (const paths of Object.values(SUITES)) expect(candidates).toContainEqual(expect.stringMatching(paths));
  const ownFiles = (test: string) =>
    withImports(root, test).filter((path) => path.startsWith('test/') && !path.startsWith(LAUNCHERS));
  const edited = await editedFiles(...new Set(candidates.flatMap(ownFiles)));
  const selected = candidates.filter((test) => ownFiles(test).some((path) => edited.includes(path)));
  const rerunsConformance = await conformanceNeedsRerun(ADAPTER);
  const [results, conformance] = await Promise.all([
    selected.length === 0 ? [] : runVitest(checkout, selected),
    rerunsConformance ? runConformance(checkout, 'GRPC', [process.execPath, ADAPTER, root]) : undefined,
  ]);
  expectCompatible('typescript', {
    ...Object.fromEntries(
      Object.entries(SUITES)
        .filter(([, paths]) => selected.some((path) => paths.test(path)))
        .map(([suite, paths]) => [suite, results.filter(({ name }) => paths.test(name))]),
    ),
    conformance,
  });
});
