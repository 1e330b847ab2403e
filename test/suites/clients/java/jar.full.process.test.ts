/** The client's jar needs no other, and shares no name with the libraries of an application. */
import { copyFile, cp, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { execute } from '../../../support/processes/child.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { ENVIRONMENT, ROOT } from '../../../support/processes/package.js';
import { javaArtefacts, javaMissing, QUICK_JAVA } from './toolchain.js';

const ACQUIRE = 'System.out.println(dev.fencepost.FencepostClient.connect().acquire("a").isHeld());';
const OWN_FILE = /^(dev\/fencepost\/|META-INF\/(MANIFEST|fencepost\/|maven\/|services\/dev\.fencepost\.))|\/$/;

const dependency = (group: string, name: string, version: string): string =>
  `<dependency><groupId>${group}</groupId><artifactId>${name}</artifactId><version>${version}</version></dependency>`;

const APPLICATION = `<project>
  <modelVersion>4.0.0</modelVersion><groupId>example</groupId><artifactId>app</artifactId><version>1</version>
  <dependencies>
    ${dependency('io.grpc', 'grpc-netty-shaded', '1.58.0')}
    ${dependency('io.grpc', 'grpc-api', '1.58.0')}
    ${dependency('com.google.protobuf', 'protobuf-java', '4.32.1')}
  </dependencies>
</project>`;

describe.skipIf(javaMissing)("the Java client's jar (needs a JDK and Maven)", () => {
  let jar: string;
  let pom: string;
  let cwd: string;
  let cluster: ProcessCluster;

  function run(program: string, ...args: string[]): ReturnType<typeof execute> {
    const env = { ...ENVIRONMENT, ...QUICK_JAVA, FENCEPOST_ENDPOINTS: cluster.endpoints.join() };
    return execute(program, args, { cwd, env });
  }

  async function runMain(body: string, ...flags: string[]): ReturnType<typeof execute> {
    const code = `class Main { public static void main(String[] args) throws Exception { ${body} } }`;
    await writeFile(join(cwd, 'Main.java'), code);
    return run('java', ...flags, 'Main.java');
  }

  beforeAll(async () => {
    ({ jar, pom } = await javaArtefacts());
    cwd = await mkdtemp(join(tmpdir(), 'fencepost-jar-'));
    cluster = await ProcessCluster.started({ nodes: 1 });
  });

  afterAll(async () => {
    await cluster[Symbol.asyncDispose]();
    await rm(cwd, { recursive: true });
  });

  it('has only files under its own names, and the licences of its libraries', async () => {
    const files = (await run('jar', '--list', '--file', jar)).stdout.trim().split('\n');
    expect(files.filter((file) => !OWN_FILE.test(file) || file.startsWith('dev/fencepost/v1/'))).toEqual([]);
    expect(files).toContain('META-INF/fencepost/LICENSE.txt');
    expect(files).toContain('META-INF/fencepost/NOTICE.txt');
  });

  it('adds no dependency to an application', async () => {
    const dependencies = (await readFile(pom, 'utf8')).match(/<dependency>.*?<\/dependency>/gs);
    expect(dependencies?.filter((each) => !/<scope>provided<|<optional>true</.test(each))).toEqual([]);
  });

  it('works alone, and logs nothing', async () => {
    const { stdout, stderr } = await runMain(ACQUIRE, '-cp', jar);
    expect(stdout).toBe('true\n');
    expect(stderr.replace(/^Picked up .*\n/gm, '')).toBe('');
  });

  it('works on the module path beside the other jars, under any file name', async () => {
    for (const folder of ['app', 'modules']) await mkdir(join(cwd, folder));
    const others = ['junit', 'shedlock', 'spring-boot-starter'];
    const jars = [
      jar,
      ...others.map((name) => jar.replace('client/target/fencepost', `${name}/target/fencepost-${name}`)),
    ];
    for (const [at, file] of jars.entries()) await copyFile(file, join(cwd, `modules/renamed${at}.jar`));
    const requires = others.map((name) => `requires fencepost.${name.replaceAll('-', '.')};`).join(' ');
    await writeFile(join(cwd, 'app/module-info.java'), `module app { requires fencepost; ${requires} }`);
    const code = `package app; class Main { public static void main(String[] args) throws Exception {
      ${ACQUIRE.replace('"a"', '"modular"')} } }`;
    await writeFile(join(cwd, 'app/Main.java'), code);
    // Both commands fail if two jars share a package.
    await run('javac', '-p', 'modules', '-d', 'modules/app', 'app/module-info.java', 'app/Main.java');
    expect((await run('java', '-p', 'modules', '-m', 'app/app.Main')).stdout).toBe('true\n');
  });

  it("compiles a program's catches in any order, without a warning", async () => {
    const code = `import dev.fencepost.*; import dev.fencepost.jdbc.*; import dev.fencepost.redis.*;
      class Catches { void write(java.sql.Connection db, Lease lease) throws Exception {
        try { Fence.fenced(db, lease, tx -> null); Fence.advance(db, lease); }
        catch (FencepostException | IllegalStateException error) {}
        catch (FenceRejectedException | FenceLimitException | FenceMovedBackException | RedisCommandException error) {
          GuardException base = error;
        } } }`;
    await writeFile(join(cwd, 'Catches.java'), code);
    expect((await run('javac', '-Xlint:all', '-cp', jar, 'Catches.java')).stderr).not.toContain('warning');
  });

  it('keeps the bearer token out of the debug log', async () => {
    const token = `fpbt_${'x'.repeat(43)}`;
    const body = `var root = java.util.logging.Logger.getLogger("");
      root.setLevel(java.util.logging.Level.ALL);
      root.getHandlers()[0].setLevel(java.util.logging.Level.ALL);
      dev.fencepost.FencepostClient.builder().bearerToken("${token}").connect().get("a");`;
    const { stderr } = await runMain(body, '-cp', jar);
    expect([stderr.includes('FINE'), stderr.includes(token)]).toEqual([true, false]);
  });

  it('warns once about a host name that does not resolve', async () => {
    // The JVM reads this file instead of asking a name server.
    await writeFile(join(cwd, 'hosts'), '127.0.0.1 localhost\n');
    const body = `var warned = new java.util.concurrent.CountDownLatch(1);
      java.util.logging.Logger.getLogger("").addHandler(new java.util.logging.StreamHandler() {
        public void publish(java.util.logging.LogRecord record) { warned.countDown(); }
      });
      var client = dev.fencepost.FencepostClient.builder()
          .endpoints("node.invalid").callTimeout(java.time.Duration.ofMillis(300)).connect();
      for (int failures = 0; failures < 3; ) {
        try { client.get("a"); } catch (dev.fencepost.FencepostException error) {
          if (error.getMessage().contains("Unable to resolve host node.invalid")) failures++;
        }
      }
      warned.await();`;
    const { stderr } = await runMain(body, '-Djdk.net.hosts.file=hosts', '-cp', jar);
    expect(stderr.match(/Unable to resolve host node\.invalid/g)).toHaveLength(1);
    expect(stderr).not.toContain('\tat ');
  });

  it("works before and after an application's older gRPC and newer protobuf", async () => {
    await writeFile(join(cwd, 'pom.xml'), APPLICATION);
    await run('mvn', '--batch-mode', 'org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies');
    const body = `var own = io.grpc.ManagedChannelBuilder.forTarget("${cluster.endpoints.join()}").usePlaintext().build();
      while (own.getState(true) != io.grpc.ConnectivityState.READY) Thread.sleep(10);
      System.out.println(io.grpc.internal.GrpcUtil.getGrpcBuildVersion().getImplementationVersion());
      System.out.println(com.google.protobuf.Any.class.getSuperclass().getSimpleName());
      try (var client = dev.fencepost.FencepostClient.connect()) { System.out.println(client.acquire("b").isHeld()); }`;
    for (const classPath of [`${jar}:target/dependency/*`, `target/dependency/*:${jar}`]) {
      // The messages of protobuf 3 extend GeneratedMessageV3.
      expect((await runMain(body, '-cp', classPath)).stdout).toBe('1.58.0\nGeneratedMessage\ntrue\n');
    }
  });

  it("is not built without the guards' SQL", async () => {
    for (const folder of ['clients/java', 'proto'])
      await cp(join(ROOT, folder), join(cwd, 'alone', folder), { recursive: true });
    const { stdout } = await run('sh', '-c', '! mvn --batch-mode --file alone/clients/java/client validate');
    expect(stdout).toContain('Build in a whole clone');
  });
});
