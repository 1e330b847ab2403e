/** The libraries support older versions of Java and Spring Boot than the other tests use. */
import { existsSync } from 'node:fs';
import { cp, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { temporaryFolder } from '../../../support/cleanup.js';
import { execute } from '../../../support/processes/child.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { ENVIRONMENT, executableIn, ROOT } from '../../../support/processes/package.js';
import { BOOT, javaFlags, JUNIT } from './libraries.js';
import { createLocalRepository, javaMissing, QUICK_JAVA, sourcesIn } from './toolchain.js';

const OLDEST_BIN = process.env['FENCEPOST_JAVA_OLDEST_BIN'] ?? '';
const oldestMissing = OLDEST_BIN === '' || !existsSync(join(OLDEST_BIN, 'javac'));
const SLOW = { timeout: 600_000 };

const PROGRAM = `class Main {
  public static void main(String[] args) throws Exception {
    try (var client = dev.fencepost.FencepostClient.connect(); var lease = client.acquire("a")) {
      System.out.println(Runtime.version().feature() + " " + client.verify("a", lease.token()));
    }
  }
}`;

const STARTER_LIBRARIES = [
  ...['actuator', 'autoconfigure', 'test'].map((name) => `org.springframework.boot:spring-boot-${name}`),
  'com.fasterxml.jackson.core:jackson-annotations',
  'io.opentelemetry:opentelemetry-sdk-testing',
  'net.javacrumbs.shedlock:shedlock-core:6.6.1',
  'org.assertj:assertj-core',
];

describe.skipIf(javaMissing)('the Java libraries', () => {
  it.skipIf(oldestMissing)('are installed and run with JDK 17 (needs FENCEPOST_JAVA_OLDEST_BIN)', SLOW, async () => {
    const cwd = temporaryFolder();
    const filter = (path: string): boolean => basename(path) !== 'target';
    for (const folder of sourcesIn(ROOT)) await cp(join(ROOT, folder), join(cwd, folder), { recursive: true, filter });
    const repository = join(cwd, 'm2');
    createLocalRepository(repository);
    const env = { ...ENVIRONMENT, ...QUICK_JAVA, JAVA_HOME: dirname(OLDEST_BIN) };
    const words = ['--batch-mode', '--show-version', `-Dmaven.repo.local=${repository}`, '--file', 'clients/java'];
    const build = await execute('mvn', [...words, 'install'], { cwd, env, ...SLOW });
    expect(build.stdout).toContain('Java version: 17.');

    await using cluster = await ProcessCluster.started({ nodes: 1 });
    await writeFile(join(cwd, 'Main.java'), PROGRAM);
    const command = 'exec "$0" -cp m2/dev/fencepost/fencepost/*/*.jar Main.java';
    const { stdout } = await execute('sh', ['-c', command, join(OLDEST_BIN, 'java')], {
      cwd,
      env: { ...env, FENCEPOST_ENDPOINTS: cluster.endpoints.join() },
    });
    expect(stdout).toBe('17 true\n');
  });

  it("pass the starter's tests on Spring Boot 3.5", SLOW, async () => {
    const flags = await javaFlags(BOOT.oldestForStarter, STARTER_LIBRARIES);
    const { stdout } = await execute('java', [...flags, ...JUNIT, '--select-class=dev.fencepost.spring.StarterTest'], {
      env: { ...ENVIRONMENT, FENCEPOST_TEST_COMMAND: await executableIn(temporaryFolder()) },
    });
    expect(stdout).toMatch(/ (\d+) tests found.* \1 tests successful/s);
  });
});
