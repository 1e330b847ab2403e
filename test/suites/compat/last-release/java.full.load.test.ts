/** The last release's tests of the Java client. They are compiled for the release, and run on the current classes. */
import { readFileSync } from 'node:fs';
import { cp, readFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Child } from '../../../support/processes/child.js';
import { ENVIRONMENT, executableIn } from '../../../support/processes/package.js';
import { serversMissing, startDatabases } from '../../clients/java/servers.js';
import { javaCommand, javaMissing, QUICK_JAVA } from '../../clients/java/toolchain.js';
import { buildRelease } from '../history.js';
import { LAST_RELEASE } from '../releases.js';
import { checkOutLastRelease, filesUnder, LIMIT_MS, releasedPaths } from './checkout.js';
import { testsToRerun } from './edits.js';
import { prune, rewrite } from './prune.js';
import { expectCompatible, junitResults, type TestResult } from './results.js';
import { conformanceNeedsRerun, runConformance } from './vitest.js';

/** Tests use this private class only as a tool, to start threads. */
const TASK = 'client/src/main/java/dev/fencepost/Task.java';
/** Replaces a client on the private fake clock, for the tests that never move it. That client's calls never time out. */
const REAL_CLIENT = 'FencepostClient.builder().endpoints($1).callTimeout(java.time.Duration.ofSeconds(90)).connect();';
const TESTS = 'clients/java/tests/src/test/java/dev/fencepost';
const HAS_TESTS = /@\w*Test\b|Test extends /;
const HELPERS = ['ScriptedNode', 'Support', 'fenced/Counter', 'fenced/Jpa'].map((name) => `${TESTS}/${name}.java`);

/** The last word of a `java` command is the class path, which starts with the tests. Returns the rest of it. */
function librariesOf(command: readonly string[]): string {
  return command.at(-1)?.replace(/^.*?:/, '') ?? '';
}

const isOurs = (jar: string): boolean => jar.includes('/clients/java/');

/** Moves the tests into the package `released`, prunes them, and returns the folder of their classes. */
async function compileTests(cwd: string, libraries: string): Promise<string> {
  const javac = (...words: string[]): Child =>
    new Child('javac', ['-encoding', 'UTF-8', '-proc:none', '-Xmaxerrs', '9999', ...words], {
      cwd,
      env: { ...ENVIRONMENT, ...QUICK_JAVA },
    });
  await cp(join(cwd, TASK), join(cwd, 'tests/Task.java'));
  const tests = filesUnder(join(cwd, 'tests'), '.java');
  for (const file of tests)
    rewrite(file, (text) =>
      text
        .replace(/^package dev\.fencepost(.*);\n/m, 'package released$1;\nimport dev.fencepost$1.*;')
        .replace(/(?<=import static |@MethodSource\(")dev\.fencepost\./g, 'released.')
        .replace(/\bclock\.connect\((.*)\);/g, REAL_CLIENT),
    );
  await prune(cwd, () => javac('-cp', libraries, '-d', 'test-classes', ...tests));
  return join(cwd, 'test-classes');
}

async function runJUnit(
  cwd: string,
  java: string,
  flags: readonly string[],
  files: readonly string[],
): Promise<TestResult[]> {
  const started: AsyncDisposable[] = [];
  onTestFinished(async () => {
    for (const each of started.reverse()) await each[Symbol.asyncDispose]();
  });
  const env = {
    ...ENVIRONMENT,
    FENCEPOST_TEST_COMMAND: await executableIn(cwd),
    TEST_DATABASES: (await startDatabases(started)).join('\n'),
  };
  const words = [
    '-Djava.util.concurrent.ForkJoinPool.common.parallelism=2',
    ...['org.junit.platform.console.ConsoleLauncher', 'execute', '--select-package=released', '--reports-dir=.'],
    ...files.map((file) => `--include-classname=.*[.]${basename(file, '.java')}([$].*)?`),
    '--config=junit.jupiter.execution.timeout.default=90s',
  ];
  await using junit = new Child(java, [...flags, ...words], { cwd, env, timeout: LIMIT_MS });
  expect((await junit.result()).stdout, junit.output).toContain(' 0 containers failed');
  return junitResults(await readFile(join(cwd, 'TEST-junit-jupiter.xml'), 'utf8'));
}

test("the last release's Java tests pass", { timeout: LIMIT_MS }, async (context) => {
  if (javaMissing !== undefined || serversMissing) context.skip(javaMissing ?? 'needs the SQL servers');
  const checkout = await checkOutLastRelease(context);
  const rerunsConformance = await conformanceNeedsRerun(`${TESTS}/conformance`);
  const edited = await testsToRerun(releasedPaths(checkout, TESTS, 'Test.java'), HELPERS);
  if (edited.length === 0 && !rerunsConformance) {
    expectCompatible('java', { junit: undefined, conformance: undefined });
    return;
  }
  const released = librariesOf(await javaCommand((await buildRelease(LAST_RELEASE, context)).root));
  const current = await javaCommand();
  const [java = '', ...flags] = current.slice(0, -1);
  // A program that upgrades Fencepost keeps its other libraries.
  const classPath = [
    await compileTests(join(checkout.root, 'clients/java'), released),
    ...librariesOf(current).split(':').filter(isOurs),
    ...released.split(':').filter((jar) => !isOurs(jar)),
  ];
  flags.push(classPath.join(':'));

  // A class whose tests all use private names is empty by now.
  const files = edited.filter((file) => HAS_TESTS.test(readFileSync(join(checkout.root, file), 'utf8')));
  const adapter = [java, ...flags, 'released.conformance.Adapter'];
  expectCompatible('java', {
    junit: files.length > 0 ? await runJUnit(checkout.root, java, flags, files) : undefined,
    conformance: rerunsConformance ? await runConformance(checkout, 'GRPC', adapter) : undefined,
  });
});
