/** Builds the Spring Boot application of the Java README outside the checkout, from the installed npm package. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { POSTGRES, PostgresServer } from '../../servers/postgres.js';
import { FULL_TAG } from '../../support/gate.js';
import { blocksIn, UserProject } from '../../support/snippets.js';
import { Child } from '../harness/child.js';
import { ProcessCluster } from '../harness/cluster.js';
import { ENVIRONMENT } from '../harness/package.js';
import { javaMissing, MANUAL, QUICK_JAVA } from './toolchain.js';

const [INSTALL = '', BUILD = '', DRILL = ''] = blocksIn(MANUAL.replaceAll('/path/to', '$MODULES'), 'sh');
const [, , ...FILES] = blocksIn(MANUAL, 'java', 'xml');
const EXPORTS = BUILD.replace(/^(?!export ).*\n/gm, '');
const postgres = POSTGRES.find(({ bin }) => bin !== undefined);

const withoutGuard = (code: string): string =>
  code.replace(/^.*fencing\.protect.*\n/gm, '').replace(/SpringFence\.fenced\([^>]*> (.*)\);/g, '$1;');

describe.skipIf(javaMissing ?? postgres === undefined)('the Spring Boot application', { tags: [FULL_TAG] }, () => {
  const started: AsyncDisposable[] = [];
  let project: UserProject;
  let server: PostgresServer;

  /** Each application has a folder and a database of its name. */
  function shell(name: string, commands: string, variables = {}): Child {
    const { host, port, user } = server.connection;
    const database = { PGHOST: host, PGPORT: String(port), PGUSER: user, PGDATABASE: name };
    const env = {
      ...ENVIRONMENT,
      ...QUICK_JAVA,
      ...database,
      MODULES: join(project.home, 'node_modules'),
      ...variables,
    };
    const child = new Child('sh', ['-ec', commands], { cwd: join(project.home, name), env, detached: true });
    started.push({
      async [Symbol.asyncDispose]() {
        child.signalGroup('SIGKILL');
        await child.exited;
      },
    });
    return child;
  }

  /** The first line of each block names its file. */
  async function create(name: string, files: readonly string[]): Promise<void> {
    await server.pool().query(`create database ${name}`);
    for (const code of files) {
      const path = join(project.home, name, code.split(/\s/)[1] ?? '');
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, code);
    }
  }

  async function lostPayments(database: string): Promise<number | undefined> {
    const query = 'select payments - balance / 10 as lost from ledger';
    return (await server.pool({ database }).query<{ lost: number }>(query)).rows[0]?.lost;
  }

  beforeAll(async () => {
    started.push((server = await PostgresServer.start(postgres ?? expect.unreachable())));
    started.push((project = await UserProject.installed()));
    await shell('', INSTALL).success();
  });

  afterAll(async () => {
    for (const each of started.reverse()) await each[Symbol.asyncDispose]();
  });

  it('passes its own test and the drill', async () => {
    await create('guarded', FILES);
    const { stderr } = await shell('guarded', BUILD + DRILL).success();
    expect(stderr).toContain('FenceRejectedException');
    const report = join(project.home, 'guarded/target/surefire-reports/example.FailoverTest.txt');
    expect(readFileSync(report, 'utf8')).toContain('Tests run: 1, Failures: 0, Errors: 0, Skipped: 0');
  });

  describe('without the guard', () => {
    beforeAll(async () => {
      const [pom = '', app = ''] = FILES;
      const [recipe = ''] = blocksIn(readFileSync('docs/coming-from.md', 'utf8'), 'java');
      await create('unguarded', [pom, withoutGuard(app) + recipe.replace('0 0 * * * *', '* * * * * *')]);
      await shell('unguarded', withoutGuard(BUILD)).success();
    });

    it('runs the ShedLock job and the @Scheduled recipe on one of two instances', async () => {
      await using cluster = await ProcessCluster.started();
      const variables = { FENCEPOST_ENDPOINTS: cluster.endpoints.join() };
      const instances = [1, 2].map(() => shell('unguarded', `${EXPORTS}exec java -jar target/ledger-1.jar`, variables));
      for (const instance of instances) await instance.untilOutput(/(paid under token.*?){5}/s);
      await Promise.all(instances.map((instance) => instance.kill('SIGTERM')));
      expect(await lostPayments('unguarded')).toBe(0);
      expect(instances.flatMap(({ lines }) => lines).filter((line) => line.startsWith('report '))).toHaveLength(1);
    });

    it('fails the drill', async () => {
      const drill = shell('unguarded', EXPORTS + DRILL);
      expect(await drill.exited, drill.output).toBe(1);
      expect(await lostPayments('unguarded'), drill.stdout).toBeGreaterThan(0);
    });
  });
});
