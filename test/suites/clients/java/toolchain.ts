/** Builds `clients/java` with the JDK and the Maven on the path. */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, symlinkSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { execute } from '../../../support/processes/child.js';
import { ROOT } from '../../../support/processes/package.js';
import { QUICK_JAVA_FLAGS } from '../../../support/third-party/daemon.js';

/** The folders that the build reads. The Go module has the jar's SQL and Lua. */
const SOURCES = [
  'clients/java',
  'proto',
  'clients/go/sqlfence/fencing',
  'clients/go/redisfence/fencing',
  'examples/java',
];

/** Why the tests that need Java must be skipped, or undefined if they can run. */
export const javaMissing =
  spawnSync('bash', ['-c', 'hash javac mvn flock']).status === 0
    ? undefined
    : 'no Java: install JDK 25, Maven 3.10 and util-linux';

/** Passes {@link QUICK_JAVA_FLAGS} to a JVM that another program starts. */
export const QUICK_JAVA = { JAVA_TOOL_OPTIONS: QUICK_JAVA_FLAGS.join(' ') };

/** Shares the user's downloads, except the group `dev`, where an earlier build of Fencepost may be installed. */
export function createLocalRepository(folder: string): void {
  const downloads = join(homedir(), '.m2/repository');
  for (const each of [folder, downloads]) mkdirSync(each, { recursive: true });
  for (const name of readdirSync(downloads)) if (name !== 'dev') symlinkSync(join(downloads, name), join(folder, name));
}

function sourceHash(root: string): string {
  const hash = createHash('sha256');
  const add = (folder: string): void => {
    for (const entry of readdirSync(folder, { withFileTypes: true })) {
      const path = join(folder, entry.name);
      if (entry.isFile()) hash.update(path).update(readFileSync(path));
      else if (!['target', 'build'].includes(entry.name)) add(path);
    }
  };
  for (const folder of SOURCES) add(join(root, folder));
  return hash.digest('hex');
}

/** Builds a fresh copy, unless the last build had the same sources. Several test files may ask at once. */
const BUILD = `test -e "java/$2" && exit
rm -rf java && mkdir java
tar -c -C "$1" --exclude=target --exclude=build $3 | tar -x -C java
cd java/clients/java
# The example gets the same checks. The linter requires a package.
sed '1s/^/package dev.fencepost.example; /' ../../examples/java/Worker.java >tests/src/test/java/Worker.java
# The linter takes most of the time, and a release has already passed it.
test "$4" = lint || sed -i '/<compilerArgs>/,/<.compilerArgs>/d; /<annotationProcessorPaths>/,/<.annotationProcessorPaths>/d' pom.xml
mvn --batch-mode --no-transfer-progress -Pcheck package -DskipTests
touch "../../$2"`;

/**
 * Compiles all modules and their tests, and lints those of this checkout. Returns a `java` command that has them on its
 * class path.
 */
export async function javaCommand(root = ROOT): Promise<string[]> {
  const cwd = join(root, '.cache');
  mkdirSync(cwd, { recursive: true });
  const env = { ...process.env, ...QUICK_JAVA };
  const operands = [root, sourceHash(root), SOURCES.join(' '), root === ROOT ? 'lint' : 'compile'];
  await execute('flock', ['java.lock', 'sh', '-ec', BUILD, 'build', ...operands], { cwd, env });
  const target = join(cwd, 'java/clients/java/tests/target');
  const classPath = `${join(target, 'test-classes')}:${readFileSync(join(target, 'classpath'), 'utf8')}`;
  return ['java', ...QUICK_JAVA_FLAGS, '-cp', classPath];
}

/** Builds like {@link javaCommand}, and returns the paths of the client's published files. */
export async function javaArtefacts(): Promise<{ jar: string; pom: string }> {
  await javaCommand();
  const target = join(ROOT, '.cache/java/clients/java/client/target');
  const [jar = ''] = readdirSync(target).filter((name) => /^fencepost-.*\.jar$/.test(name));
  return { jar: join(target, jar), pom: join(target, 'published-pom.xml') };
}

/** Returns the command of the adapter of test/suites/clients/conformance/README.md. */
export async function javaAdapter(root = ROOT): Promise<string[]> {
  return [...(await javaCommand(root)), 'dev.fencepost.conformance.Adapter'];
}

/** Returns the command of the adapter of test/guard/fenced/README.md. */
export async function javaGuardAdapter(): Promise<string[]> {
  return [...(await javaCommand()), 'dev.fencepost.fenced.GuardAdapter'];
}
