/** The Java modules as a Maven repository, which Maven and Gradle read from a folder or a web server. */
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync } from 'node:fs';
import { join } from 'node:path';

/** The optimising JIT compiler costs a short build more than it saves. */
const QUICK_JAVA = '-XX:TieredStopAtLevel=1';
/** Relative to the parent module, because Maven misreads a file URL with characters outside ASCII. */
const STAGE = 'target/repository';

/** Returns whether Maven and its JDK are new enough for the build. A JRE has no compiler. */
export function hasJavaToolchain() {
  const { status, stdout } = spawnSync('mvn', ['--batch-mode', '--version'], { encoding: 'utf8' });
  if (status !== 0) return false;
  const [, major, home = ''] = /^Java version: (\d+).*runtime: (.*)$/m.exec(stdout) ?? [];
  const [, maven = '0'] = /Apache Maven ([\d.]+)/.exec(stdout) ?? [];
  const isNewMaven = maven.localeCompare('3.10', 'en', { numeric: true }) >= 0;
  return isNewMaven && Number(major) >= 25 && existsSync(join(home, 'bin/javac'));
}

/**
 * Writes all modules with their sources, Javadoc and checksums to `releaseFolder/maven`. It installs none of them in
 * the local repository. Throws with Maven's output.
 * @param {string} sourceCopy a copy of the sources, which receives the build's output
 * @param {string} releaseFolder
 */
export function buildMavenRepository(sourceCopy, releaseFolder) {
  const cwd = join(sourceCopy, 'clients/java');
  const args = [
    ...['--batch-mode', '--quiet', '-Prelease', 'deploy', '-Dmaven.install.skip'],
    `-DaltDeploymentRepository=fencepost-release::file:${STAGE}`,
  ];
  const { status, error, stdout, stderr } = spawnSync('mvn', args, {
    cwd,
    env: { JAVA_TOOL_OPTIONS: QUICK_JAVA, ...process.env },
    encoding: 'utf8',
    maxBuffer: Infinity,
  });
  if (status !== 0) throw new Error(`\`mvn ${args.join(' ')}\` failed:\n${error?.message ?? (stdout + stderr).trim()}`);
  cpSync(join(cwd, STAGE), join(releaseFolder, 'maven'), { recursive: true });
}
