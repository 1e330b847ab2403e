/** Runs the suite on Java's libraries under OpenTelemetry's agent. */
import { beforeAll, describe, expect, it } from 'vitest';
import { execute } from '../../../support/processes/child.js';
import { ENVIRONMENT } from '../../../support/processes/package.js';
import { AGENT, javaFlags, JUNIT } from '../../../suites/clients/java/libraries.js';
import { serversMissing, startDatabases } from '../../../suites/clients/java/servers.js';
import { javaMissing } from '../../../suites/clients/java/toolchain.js';
import { FIRST_SERVERS } from '../database.js';
import { guardSuite } from '../suite.js';

const SQL = ['jdbc', 'spring-data-jpa'];

describe.skipIf(javaMissing)('the instrumented libraries', () => {
  let flags: string[];
  beforeAll(async () => {
    flags = await javaFlags([AGENT]);
  });

  it.skipIf(serversMissing)('pass the tests of entities and connections', async ({ onTestFinished }) => {
    const started: AsyncDisposable[] = [];
    onTestFinished(async () => {
      for (const each of started) await each[Symbol.asyncDispose]();
    });
    const urls = (await startDatabases(started)).join('\n');
    const classes = ['fenced.EntitiesTest', 'FencedTest'].map((name) => `--select-class=dev.fencepost.${name}`);
    const { stdout } = await execute('java', [...flags, ...JUNIT, ...classes], {
      env: { ...ENVIRONMENT, TEST_DATABASES: urls },
    });
    expect(stdout).toMatch(/ (\d+) tests found.* \1 tests successful/s);
  });

  guardSuite(
    {
      build: () => Promise.resolve({ command: ['java', ...flags, 'dev.fencepost.fenced.GuardAdapter'] }),
      libraries: { postgres: SQL, mysql: SQL, redis: ['jedis', 'lettuce'] },
      roundTrips: { jdbc: { fenced: 3, write: 1, raisesEarly: true }, 'spring-data-jpa': { fenced: 4 } },
      mysqlWriter: 'jdbc',
    },
    FIRST_SERVERS,
  );
});
