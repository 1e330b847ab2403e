/** Builds the Spring Boot application of the manual from the release folder alone, with no Node on the path. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { pathWithoutNode, releaseFolder, releaseMissing } from '../../package/release-tools.js';
import { POSTGRES, PostgresServer } from '../../../support/third-party/postgres.js';
import { blocksIn } from '../../../support/snippets.js';
import { until } from '../../../support/until.js';
import { Child } from '../../../support/processes/child.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { ENVIRONMENT } from '../../../support/processes/package.js';
import { editionsOf, TODAY } from '../../compat/editions.js';
import { createLocalRepository, javaMissing, QUICK_JAVA } from './toolchain.js';

const RELEASE = '/path/to/release';
const PAGES = [
  'docs/start/install.md',
  'examples/spring/README.md',
  'docs/test-your-application.md',
  'clients/java/README.md',
];
const MANUAL = PAGES.map((page) => readFileSync(page, 'utf8')).join('');
const [INSTALL = '', BUILD = '', DRILL = ''] = blocksIn(MANUAL, 'sh');
const EXPORTS = BUILD.replace(/^(?!export ).*\n/gm, '');
const RUN = `${EXPORTS}exec java -jar target/ledger-1.jar`;
const GRADLE = join(process.env['FENCEPOST_GRADLE_BIN'] ?? '', 'gradle');
const gradleMissing = spawnSync('sh', ['-c', 'command -v "$0"', GRADLE]).status !== 0;
const postgres = POSTGRES.find(({ bin }) => bin !== undefined);
const missing = javaMissing ?? releaseMissing ?? postgres === undefined;

/** The first line of each block names its file. */
const pathOf = (code: string): string => code.split(/\s/)[1] ?? '';
const block = (name: string, text = MANUAL): string =>
  blocksIn(text, 'java', 'xml', 'yaml', 'groovy', 'properties').find((code) => pathOf(code).endsWith(name)) ??
  expect.unreachable(`The manual has no ${name}.`);
const SOURCES = ['/App.java', 'ClusterTestBase.java'].map((name) => block(name));
const SHEDLOCK = blocksIn(MANUAL, 'xml').find((code) => code.includes('shedlock-spring')) ?? '';
const RELEASED = (await editionsOf('docs/guides/spring.md', 'java')).filter(({ version }) => version !== TODAY);
const STARTER = 'org.springframework.boot:spring-boot-starter';

const PRINT_HEALTH = `
@Component
class Probe {
  @Autowired org.springframework.boot.health.contributor.HealthIndicator fencepostHealthIndicator;
  @Scheduled(fixedDelay = 500) void print() { System.out.println("health " + fencepostHealthIndicator.health()); }
}`;

/** The rest of a build without ShedLock and Actuator, which the starter must not need. */
const GRADLE_PROJECT = `
plugins { id 'java' }
test { useJUnitPlatform() }
dependencies {
  implementation platform('org.springframework.boot:spring-boot-dependencies:4.2.1')
  implementation '${STARTER}-jdbc', 'org.postgresql:postgresql'
  testImplementation '${STARTER}-test', 'org.junit.platform:junit-platform-launcher'
}
`;

function pomWith(...libraries: readonly string[]): string {
  const tags = '<dependency><groupId>$1</groupId><artifactId>$2</artifactId></dependency>';
  return block('pom.xml').replace('<dependencies>', `$&${libraries.join('\n').replace(/(.+):(.+)/g, tags)}`);
}

const withoutGuard = (code: string): string =>
  code.replace(/^fencepost fence migrate.*\n/gm, '').replace(/guard\.fenced\([^>]*> (.*)\);/g, '$1;');

describe.skipIf(missing)('the Spring Boot application', () => {
  const started: AsyncDisposable[] = [];
  let home: string;
  let release: string;
  let PATH: string;
  let server: PostgresServer;

  /** Each application has a folder and a database of its name. */
  function shell(name: string, commands: string, variables = {}): Child {
    const { host, port, user } = server.connection;
    const database = { PGHOST: host, PGPORT: String(port), PGUSER: user, PGDATABASE: name };
    const env = {
      ...ENVIRONMENT,
      ...QUICK_JAVA,
      ...database,
      PATH,
      MAVEN_OPTS: `-Dmaven.repo.local=${join(home, 'm2')}`,
      ...variables,
    };
    const child = new Child('sh', ['-ec', commands], { cwd: join(home, name), env, detached: true });
    started.push({
      async [Symbol.asyncDispose]() {
        child.signalGroup('SIGKILL');
        await child.exited;
      },
    });
    return child;
  }

  async function create(name: string, files: readonly string[]): Promise<void> {
    await server.pool().query(`create database ${name}`);
    for (const code of files) {
      const path = join(home, name, pathOf(code));
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, code.replace(RELEASE, release));
    }
  }

  /** Returns the test classes whose one test has passed, from a folder of JUnit's reports. */
  function passedIn(folder: string): string[] {
    const passed = /<testsuite [^>]*name="example\.(\w+)"[^>]* tests="1"(?: (?:errors|skipped|failures)="0"){3}/;
    const reports = readdirSync(join(home, folder)).filter((name) => name.endsWith('.xml'));
    return reports.flatMap((name) => passed.exec(readFileSync(join(home, folder, name), 'utf8'))?.[1] ?? []).sort();
  }

  async function lostPayments(database: string): Promise<number | undefined> {
    const query = 'select payments - balance / 10 as lost from ledger';
    return (await server.pool({ database }).query<{ lost: number }>(query)).rows[0]?.lost;
  }

  beforeAll(async () => {
    started.push((server = await PostgresServer.start(postgres ?? expect.unreachable())));
    home = await mkdtemp(join(tmpdir(), 'fencepost-spring-'));
    started.push({ [Symbol.asyncDispose]: () => rm(home, { recursive: true }) });
    createLocalRepository(join(home, 'm2'));
    release = await releaseFolder();
    PATH = pathWithoutNode(join(home, 'path'));
    PATH = (await shell('', `${INSTALL.replace(RELEASE, release)}printf %s "$PATH"`).success()).stdout;
    await shell('', '! command -v node').success();
  }, 900_000);

  afterAll(async () => {
    for (const each of started.reverse()) await each[Symbol.asyncDispose]();
  });

  it('passes its own tests and the drill', async () => {
    await create('guarded', [pomWith(), ...SOURCES, block('FailoverTest.java')]);
    await shell('guarded', BUILD).success();
    expect(passedIn('guarded/target/surefire-reports')).toEqual(['ExpiryTest', 'FailoverTest', 'LedgerTest']);
    expect((await shell('guarded', EXPORTS + DRILL).success()).stderr).toContain('FenceRejectedException');
  });

  it.each(RELEASED)('passes its own tests with the sources of $version', async ({ text }) => {
    const sources = ['/App.java', 'ClusterTestBase.java', 'application.properties'].map((name) => block(name, text));
    await create('released', [pomWith().replace('<dependencies>', `$&${SHEDLOCK}`), ...sources]);
    await shell('released', BUILD.replace('jobs/pay', 'shedlock/pay')).success();
    expect(passedIn('released/target/surefire-reports')).toEqual(['ExpiryTest', 'LedgerTest']);
  });

  it.skipIf(gradleMissing)('builds with Gradle (needs gradle or FENCEPOST_GRADLE_BIN)', async () => {
    await create('gradle', [block('build.gradle').replace('\n', GRADLE_PROJECT), ...SOURCES]);
    await shell('gradle', BUILD.replace(/^mvn .*/m, `${GRADLE} --no-daemon test`)).success();
    expect(passedIn('gradle/build/test-results/test')).toEqual(['ExpiryTest', 'LedgerTest']);
  });

  it.each([
    { tool: 'flyway', file: 'V2__Fence.java', drivers: ['org.flywaydb:flyway-database-postgresql'] },
    { tool: 'liquibase', file: 'db.changelog-master.yaml', drivers: [] },
  ])('protects its table with $tool', async ({ tool, file, drivers }) => {
    await create(tool, [pomWith(`${STARTER}-${tool}`, ...drivers), ...SOURCES, block(file)]);
    await shell(tool, withoutGuard(BUILD), { SPRING_FLYWAY_BASELINEONMIGRATE: 'true' }).success();
    expect(passedIn(`${tool}/target/surefire-reports`)).toEqual(['ExpiryTest', 'LedgerTest']);
  });

  describe('with ShedLock and without the guard', () => {
    beforeAll(async () => {
      const source = withoutGuard(block('LockedApp.java')) + PRINT_HEALTH;
      const pom = pomWith(`${STARTER}-actuator`).replace('<dependencies>', `$&${SHEDLOCK}`);
      await create('unguarded', [pom, source, block('application.properties')]);
      await shell('unguarded', withoutGuard(BUILD)).success();
      await shell('', 'fencepost cert --dir tls --node n1=127.0.0.1 --client billing').success();
    });

    it.each(['variables', 'a folder', 'an SSL bundle'])('works and reports its health with %s', async (kind) => {
      const mutual = kind !== 'variables';
      const pem = (name: string): string => join(home, 'tls', `${name}.pem`);
      const { stdout } = await shell(
        '',
        'rm -f token; fencepost token create billing --holder billing/ --out token',
      ).success();
      const principal = mutual
        ? { subject: 'CN=billing' }
        : { name: 'billing', tokenHashes: stdout.match(/sha256:\w+/g) };
      const accessFile = join(home, 'access.json');
      writeFileSync(accessFile, JSON.stringify({ principals: [{ ...principal, holder: ['billing/'] }] }));
      const config = {
        accessFile,
        clientCertFile: pem('n1/server'),
        clientKeyFile: pem('n1/server-key'),
        clientCaFile: mutual ? pem('n1/ca') : undefined,
        peerCertFile: pem('n1/peer'),
        peerKeyFile: pem('n1/peer-key'),
        peerCaFile: pem('n1/peer-ca'),
      };
      await using cluster = await ProcessCluster.create({ nodes: 1, config });
      const node = cluster.node();
      cluster.start(node);
      await until('the node to serve', () => node.log.includes('"serving"'), { more: () => cluster.logs() });
      const bundle = {
        FENCEPOST_SSL_BUNDLE: 'ours',
        SPRING_SSL_BUNDLE_PEM_OURS_TRUSTSTORE_CERTIFICATE: pem('billing/ca'),
        SPRING_SSL_BUNDLE_PEM_OURS_KEYSTORE_CERTIFICATE: pem('billing/client'),
        SPRING_SSL_BUNDLE_PEM_OURS_KEYSTORE_PRIVATEKEY: pem('billing/client-key'),
      };
      const variables = {
        FENCEPOST_ENDPOINTS: node.clientAddress,
        ...(mutual
          ? bundle
          : { FENCEPOST_CA_FILE: pem('billing/ca'), FENCEPOST_BEARER_TOKEN_FILE: join(home, 'token') }),
      };
      writeFileSync(join(home, 'tls/billing/endpoints'), node.clientAddress);
      const app = shell('unguarded', `${RUN} --spring.task.scheduling.pool.size=3`, {
        FENCEPOST_SHEDLOCK_PREFIX: 'billing/',
        ...(kind === 'a folder' ? { FENCEPOST_CLIENT_DIR: join(home, 'tls/billing') } : variables),
      });
      await app.untilOutput(/paid under token.*health UP/s);
      await cluster.kill(node);
      await app.untilOutput(/health UP.*health DOWN/s);
      await app.kill('SIGKILL');
    });

    it('runs the ShedLock job on one of two instances', async () => {
      await using cluster = await ProcessCluster.started();
      const variables = { FENCEPOST_ENDPOINTS: cluster.endpoints.join() };
      const instances = [1, 2].map(() => shell('unguarded', RUN, variables));
      for (const instance of instances) await instance.untilOutput(/(paid under token.*?){5}/s);
      await Promise.all(instances.map((instance) => instance.kill('SIGTERM')));
      expect(await lostPayments('unguarded')).toBe(0);
    });

    it('fails the drill', async () => {
      const drill = shell('unguarded', EXPORTS + DRILL);
      expect(await drill.exited, drill.output).toBe(1);
      expect(await lostPayments('unguarded'), drill.stdout).toBeGreaterThan(0);
    });
  });
});
