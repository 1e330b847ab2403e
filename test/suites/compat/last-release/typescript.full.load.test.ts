/** The last release's tests of the TypeScript client, the guards and the commands, selected by their imports. */
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { expect, test } from 'vitest';
import { type Checkout, checkOutLastRelease, differsFromToday, filesUnder, LIMIT_MS } from './checkout.js';
import { expectCompatible } from './results.js';
import { runConformance, runVitest } from './vitest.js';

/** The paths of each suite's candidates. */
const SUITES = {
  client: /^test\/(client\/|testing\/cluster)/,
  guards: /^test\/guard\//,
  commands: /^test\/(cli\/|testing\/control|process\/(commands\/|drill\/ledger))/,
};
const LEFT_OUT = [
  // The benchmark is no part of the package.
  /\/bench\./,
  // These tests take minutes.
  /^test\/guard\/.*\.full\./,
  // These tests would build the release's other clients, and not today's.
  /\/fenced\/(go|java|python)\./,
  // This test reloads a module, which Vitest can do only with sources.
  /\/two-copies\./,
];
/** The code under test. All of it is private, except for the entry points. */
const SUBJECT = /^src\/(client|guard|cli)\//;
/** Private modules that tests use only as tools. Those tests get the released module. */
const TOOLS = [
  'src/cli/dev/local-cluster.ts',
  'src/cli/supervise/process-table.ts',
  'src/guard/conformance/check.ts',
  'src/guard/core/fence.ts',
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
  const candidates = filesUnder(join(root, 'test'), '.test.ts')
    .map((path) => relative(root, path))
    .filter((path) => Object.values(SUITES).some((suite) => suite.test(path)))
    .filter((path) => !LEFT_OUT.some((pattern) => pattern.test(path)) && isPublic(checkout, path));
  for (const paths of Object.values(SUITES)) expect(candidates).toContainEqual(expect.stringMatching(paths));
  const selected = candidates.filter((path) =>
    differsFromToday(
      checkout,
      withImports(root, path).filter((each) => each.startsWith('test/')),
    ),
  );
  const adapter = [process.execPath, 'test/process/conformance/typescript-adapter.mjs', root];
  const [results, conformance] = await Promise.all([
    selected.length === 0 ? [] : runVitest(checkout, selected),
    runConformance(checkout, 'GRPC', adapter),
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
