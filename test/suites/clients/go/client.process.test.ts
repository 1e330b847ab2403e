/** Checks the Go client, and runs its tests against real nodes and databases. */
import { readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it, type TestContext } from 'vitest';
import type { ProcessNode } from '../../../../src/testing/processes/nodes.js';
import { MARIADB, type MariadbKind, MYSQL } from '../../../support/third-party/mariadb.js';
import { POSTGRES, type PostgresKind } from '../../../support/third-party/postgres.js';
import { executableIn } from '../../../support/processes/package.js';
import { GoServers } from './servers.js';
import { DRIVER_TESTS, goMissing, goTest, MODULE, run, TELEMETRY } from './toolchain.js';

const MANY_WAITERS = 'TestClusterQueuesManyWaiters';
const EVERY_FAULT = 'TestEveryFault';
const SHARED_NODE = 'TestASharedNodeOutlivesItsTests';
const TRIGGER = 'TestTriggerDoesARun';

let home: string;
let plain: ProcessNode;
let servers: GoServers;

/** Runs the driver tests on one server of each kind. */
async function testDrivers(
  context: TestContext,
  postgres: readonly PostgresKind[],
  mysql: readonly MariadbKind[],
): Promise<void> {
  const missing = [...postgres, ...mysql].find(({ name }) => name.includes('missing'));
  if (missing !== undefined) context.skip(missing.name);
  const databases = await servers.describeDatabases(postgres, mysql);
  const passed = await goTest(DRIVER_TESTS, { FENCEPOST_TEST_DATABASES: JSON.stringify(databases) });
  expect(passed.filter((name) => name.startsWith('TestAStaleTokenWritesNothing/'))).toHaveLength(
    postgres.length + mysql.length,
  );
}

beforeAll(async () => {
  home = await mkdtemp(join(tmpdir(), 'fencepost-go-'));
  servers = new GoServers(home);
  if (goMissing === undefined) plain = await servers.startNode();
});

beforeEach((context) => {
  if (goMissing !== undefined) context.skip(goMissing);
});

afterAll(async () => {
  await servers[Symbol.asyncDispose]();
  await rm(home, { recursive: true, force: true });
});

describe('the Go client', () => {
  it('passes go test -race, with plaintext, TLS, bearer tokens and mutual TLS', async () => {
    const nodes = await servers.describeNodes(plain);
    const passed = await goTest(
      MODULE,
      { FENCEPOST_TEST_NODES: JSON.stringify(nodes) },
      `-skip=${MANY_WAITERS}|${EVERY_FAULT}|${SHARED_NODE}|${TRIGGER}`,
    );
    expect(passed).toContain('TestClusterChecksBearerTokensOverTLS');
  });

  it('queues many waiters', { tags: ['full'] }, async () => {
    const variables = { FENCEPOST_TEST_NODES: JSON.stringify({ plain: plain.clientAddress }) };
    expect(await goTest(MODULE, variables, `-run=${MANY_WAITERS}`)).toContain(MANY_WAITERS);
  });

  it('injects every fault, shares a node, and triggers a run, with fenceposttest', { tags: ['full'] }, async () => {
    const variables = { FENCEPOST_TEST_COMMAND: await executableIn(home) };
    expect(await goTest(join(MODULE, 'fenceposttest'), variables)).toEqual(
      expect.arrayContaining([EVERY_FAULT, SHARED_NODE, TRIGGER]),
    );
  });

  it('passes gofmt and go vet, and requires only gRPC and protobuf', async () => {
    expect(
      await run(['gofmt', '-l', '.', '../../scripts/bench', '../../test/cli/drill', TELEMETRY, import.meta.dirname]),
    ).toBe('');
    // Otherwise `go vet` would report its downloads.
    await run(['go', 'list', '-test', '-deps', './...'], DRIVER_TESTS);
    for (const folder of [MODULE, DRIVER_TESTS]) expect(await run(['go', 'vet', '-race', './...'], folder)).toBe('');
    await run(['go', 'vet', '-race', '.', 'fencepost.invalid/fencepost/otelfencepost'], TELEMETRY);
    const required = readFileSync(join(MODULE, 'go.mod'), 'utf8').match(/(?<=^\t)\S+(?= \S+$)/gm);
    expect(required).toEqual(['google.golang.org/grpc', 'google.golang.org/protobuf']);
  });

  it('fails the run if a Go test is skipped', async () => {
    await expect(goTest(DRIVER_TESTS, {})).rejects.toThrow('needs real databases');
  });

  it('fences transactions on PostgreSQL and MariaDB', (context) => testDrivers(context, POSTGRES.slice(0, 1), MARIADB));

  it('fences transactions on the other versions of PostgreSQL and on MySQL', { tags: ['full'] }, (context) =>
    testDrivers(context, POSTGRES.slice(1), [MYSQL]),
  );
});
