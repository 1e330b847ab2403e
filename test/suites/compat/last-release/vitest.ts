/** Runs Vitest files of the last release. */
import { readFile, writeFile } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import type { JsonTestResults } from 'vitest/reporters';
import { Child } from '../../../support/processes/child.js';
import { temporaryFolder } from '../../../support/cleanup.js';
import { EXTENDED_TAG, FULL_TAG } from '../../../support/gate.js';
import { type Checkout, CONFORMANCE, LIMIT_MS } from './checkout.js';
import { editedFiles } from './edits.js';
import type { TestResult } from './results.js';

/** These tests patch private files of the build. */
const PATCHING = 'the suite catches a client';

/** Runs the files that match `include`, with the test matrix of the release's gate. */
export async function runVitest(
  { root }: Checkout,
  include: readonly string[],
  variables: Readonly<Record<string, string>> = {},
): Promise<TestResult[]> {
  const folder = temporaryFolder();
  const [config, outputFile] = [join(folder, 'config.mjs'), join(folder, 'report.json')];
  const test = {
    include,
    outputFile,
    reporters: ['dot', 'json'],
    testNamePattern: `^(?!${PATCHING})`,
    tags: [{ name: FULL_TAG, skip: true }, { name: EXTENDED_TAG }],
    maxWorkers: 3,
    testTimeout: 180_000,
    hookTimeout: 180_000,
  };
  // As an external dependency, the build is loaded by Node alone, as it is for a user.
  const source = `const config = ${JSON.stringify({ root, cacheDir: folder, test })};
    config.test.server = { deps: { external: [${String(/\/dist\//)}] } };
    export default config;`;
  await writeFile(config, source);
  const child = new Child(process.execPath, ['node_modules/vitest/vitest.mjs', 'run', '--config', config], {
    cwd: root,
    env: { ...process.env, FENCEPOST_GATE: '1', FENCEPOST_EXTENDED: '0', ...variables },
    timeout: LIMIT_MS,
  });
  await child.exited;
  // The JSON report omits errors outside of tests, and only a finished run prints its duration.
  if (/Unhandled Errors|Failed Suites/.test(child.output) || !child.stdout.includes('Duration'))
    throw new Error(child.output);
  const { testResults } = JSON.parse(await readFile(outputFile, 'utf8')) as JsonTestResults;
  return testResults.flatMap((file) =>
    file.assertionResults
      .filter(({ fullName, tags }) => !fullName.startsWith(PATCHING) && !tags.includes(FULL_TAG))
      .map(({ fullName, status, failureMessages }) => ({
        name: `${relative(root, file.name)}: ${fullName}`,
        state: status === 'passed' || status === 'failed' ? status : 'skipped',
        detail: failureMessages?.join('\n') ?? '',
      })),
  );
}

/** Whether the scenarios or the `adapter`'s source have lost a line. */
export async function conformanceNeedsRerun(adapter: string): Promise<boolean> {
  const edited = await editedFiles(dirname(CONFORMANCE), adapter);
  const isScenario = (path: string): boolean => dirname(path) === dirname(CONFORMANCE) && path.endsWith('.ts');
  return edited.some((path) => isScenario(path) || path.startsWith(adapter));
}

/** Runs the release's conformance scenarios on the adapter that `command` starts. `name` appears in the results. */
export async function runConformance(
  checkout: Checkout,
  protocol: 'GRPC' | 'HTTP',
  command: readonly string[],
  name = 'adapter',
): Promise<TestResult[]> {
  // The suite names its tests after the command. A script keeps temporary paths out of those names.
  await writeFile(join(checkout.root, name), `#!/bin/sh\nexec '${command.join("' '")}'\n`, { mode: 0o700 });
  return runVitest(checkout, [CONFORMANCE], {
    [`FENCEPOST_${protocol}_ADAPTER`]: `./${name}`,
  });
}
