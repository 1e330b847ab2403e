/** Runs the worker of `examples/grpc`, which has a renewal loop of its own, on real nodes and on scripted endpoints. */
import { copyFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { Metadata, status } from '@grpc/grpc-js';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { connect } from '../../../src/client/index.js';
import { startTestCluster, type TestCluster } from '../../../src/testing/cluster.js';
import { temporaryFolder } from '../../support/cleanup.js';
import { ProcessCluster } from '../../support/processes/cluster.js';
import { blocksIn } from '../../support/snippets.js';
import { type Pool, PostgresServer } from '../../support/third-party/postgres.js';
import { pythonMissing, pythonWith } from '../clients/python/environment.js';
import { editionsOf } from '../compat/editions.js';
import { GRPC, shell } from './examples.js';
import { postgres, postgresMissing } from './postgres.js';
import { noLeader, noResponse, type Reply, respond, scriptedNodes } from './scripted-nodes.js';
import { Worker } from './worker.js';

const missing = postgresMissing ?? pythonMissing;

/** Each step takes a second, so these outlast the worker's TTL of 6 s. */
const STEPS_BEYOND_TTL = 8;
const ENDLESS = 600;

let server: PostgresServer;
let pool: Pool;
let database: Record<string, string>;

beforeAll(async () => {
  if (missing !== undefined || postgres === undefined) return;
  server = await PostgresServer.start(postgres);
  const { host, port, user, database: name } = server.connection;
  database = { PGHOST: host, PGPORT: String(port), PGUSER: user, PGDATABASE: name };
  pool = server.pool();
  await shell(`psql -qf ledger.sql\n${GRPC.build}`, database);
});

afterAll(async () => {
  if (missing === undefined) await server[Symbol.asyncDispose]();
});

beforeEach((context) => {
  if (missing !== undefined) context.skip(missing);
});

function start(domain: string, steps: number, endpoints: readonly string[]): Worker {
  return new Worker(`${GRPC.command} ${domain} ${steps}`, { ...database, FENCEPOST_ENDPOINTS: endpoints.join() });
}

async function tokensIn(domain: string): Promise<string[]> {
  const { rows } = await pool.query<{ token: string }>('select token from ledger where domain = $1', [domain]);
  return rows.map(({ token }) => token);
}

async function expectLoss(worker: Worker, domain: string): Promise<void> {
  const { code, lines, errors } = await worker.ended();
  expect({ code, last: lines.at(-1), errors }).toEqual({ code: 3, last: `lost ${domain}`, errors: '' });
}

// These checks need the generated stubs, which `npm run check` does not have.
it('the worker passes its linter and type checker', async () => {
  const flags = '--no-cache --config ../../clients/python/pyproject.toml *.py';
  const commands = [
    'cd grpc',
    `"$PYTHON" -m ruff check ${flags}`,
    `"$PYTHON" -m ruff format --check ${flags}`,
    'MYPYPATH=build "$PYTHON" -m mypy --strict --cache-dir=/dev/null --python-executable build/bin/python *.py',
  ];
  await shell(commands.join('\n'), { PYTHON: await pythonWith() });
});

describe('on real nodes', () => {
  /** The worker calls its first endpoint, so a fault of the leader hits the node that it uses. */
  async function leaderFirst(cluster: TestCluster): Promise<string[]> {
    const at = cluster.ids.indexOf(await cluster.leader());
    return [...cluster.endpoints.slice(at), ...cluster.endpoints.slice(0, at)];
  }

  it.for(['kill', 'pause'] as const)('keeps its token beyond the TTL after a %s of the leader', async (fault) => {
    await using cluster = await startTestCluster();
    await using worker = start(fault, 1 + STEPS_BEYOND_TTL, await leaderFirst(cluster));
    const token = await worker.atStep(1);
    await cluster[fault](await cluster.leader());

    expect(await worker.ended()).toMatchObject({ code: 0, errors: '' });
    expect(await tokensIn(fault)).toEqual(Array.from({ length: 1 + STEPS_BEYOND_TTL }, () => token));
    await using client = connect({ endpoints: await leaderFirst(cluster) });
    expect(await client.verify(fault, BigInt(token))).toMatchObject({ ended: { reason: 'released' } });
  });

  it('stops its work when no node responds before the safe deadline', async () => {
    await using cluster = await startTestCluster();
    await using worker = start('outage', ENDLESS, cluster.endpoints);
    await worker.atStep(1);
    for (const id of cluster.ids) await cluster.pause(id);
    await expectLoss(worker, 'outage');
  });

  it('stops its work when the database rejects its token', async () => {
    await using cluster = await startTestCluster({ nodes: 1 });
    await using worker = start('stale', ENDLESS, cluster.endpoints);
    const token = await worker.atStep(1);
    await pool.query('select fencing.advance($1, $2)', ['stale', String(BigInt(token) + 1n)]);
    const { code, lines } = await worker.ended();
    expect(code).toBe(3);
    expect(lines).toContain(`refused by the database: token ${token} is stale`);
  });

  it('rejects the endpoints of two clusters', async () => {
    await using one = await startTestCluster({ nodes: 1 });
    await using other = await ProcessCluster.started();
    await using worker = start('mixed', 1, [...one.endpoints, other.node().clientAddress]);
    const { code, errors } = await worker.ended();
    expect(errors).toMatch(/^not granted: the endpoints belong to two clusters/);
    expect(code).toBe(1);
  });
});

it("the last release's JavaScript worker still runs", async () => {
  const [, ...released] = await editionsOf('examples/grpc/README.md', 'js');
  for (const { text } of released) {
    await using cluster = await startTestCluster({ nodes: 1 });
    const folder = temporaryFolder();
    writeFileSync(join(folder, 'worker.mjs'), blocksIn(text, 'js').join(''));
    copyFileSync('proto/fencepost/v1/lease.proto', join(folder, 'lease.proto'));
    symlinkSync(resolve('node_modules'), join(folder, 'node_modules'));
    const commands = `createdb shop
      export PGDATABASE=shop
      psql -c 'create table ledger as select 0 as balance, 0 as payments'
      node ../dist/cli/main.js fence migrate --protect ledger=books --at postgres://
      cd ${folder} && node worker.mjs`;
    await shell(commands, { ...database, FENCEPOST_ENDPOINTS: cluster.endpoints.join() });
    const { rows } = await server.pool({ database: 'shop' }).query('table ledger');
    expect(rows).toEqual([{ balance: 100, payments: 10 }]);
  }
});

describe('on scripted endpoints', () => {
  const granted = (domain: string, ttlMs: number, afterMs = 0): Reply =>
    respond({ granted: { domain, token: 1, ttlMs } }, afterMs);
  const failure =
    (trailers: Record<string, string>): Reply =>
    (send) => {
      const metadata = Metadata.fromHttp2Headers({ 'fencepost-reason': 'QUOTA_EXCEEDED', ...trailers });
      send({ code: status.RESOURCE_EXHAUSTED, details: 'full', metadata });
    };

  async function run(domain: string, steps: number, script: Parameters<typeof scriptedNodes>[0]) {
    const nodes = await scriptedNodes(script);
    const worker = start(domain, steps, nodes.endpoints);
    onTestFinished(async () => {
      await worker[Symbol.asyncDispose]();
      nodes[Symbol.dispose]();
    });
    return { worker, received: nodes.received };
  }

  it('keeps its lease although every renewal is overdue', async () => {
    const { worker, received } = await run('slow', STEPS_BEYOND_TTL, {
      Acquire: [granted('slow', 6_000)],
      Renew: [respond({ results: [{ live: { ttlMs: 6_000 } }] }, 1_500)],
    });
    expect(await worker.ended()).toMatchObject({ code: 0, errors: '' });
    expect(new Set(received.Renew.map(({ node }) => node)).size).toBeGreaterThan(1);
  });

  it('counts the safe deadline from the sending of a renewal', async () => {
    const { worker } = await run('late', STEPS_BEYOND_TTL, {
      Acquire: [granted('late', 6_000)],
      // Each of these renewals has run out when it arrives.
      Renew: [
        respond({ results: [{ live: { ttlMs: 600 } }] }, 600),
        respond({ results: [{ live: { ttlMs: 60_000 } }] }),
      ],
    });
    await expectLoss(worker, 'late');
  });

  it('retries an acquire with the same id, starts no work on an old grant, and treats "ended" as final', async () => {
    const { worker, received } = await run('retry', ENDLESS, {
      Acquire: [noResponse, noLeader, respond({ queued: {} }), granted('retry', 300, 300), granted('retry', 3_000)],
      Renew: [respond({ results: [{ ended: {} }] })],
    });
    await expectLoss(worker, 'retry');
    expect(received.Acquire.at(-1)?.line).toBe(4);
    expect(new Set(received.Acquire.map(({ requestId }) => requestId)).size).toBe(1);
  });

  it.for([
    { kind: 'has no delay', trailers: {} },
    { kind: 'is permanent', trailers: { 'retry-delay-ms': '50', 'fencepost-permanent': 'true' } },
  ])('does not retry an error that $kind', async ({ trailers }) => {
    const { worker } = await run('permanent', 1, { Acquire: [failure(trailers)] });
    expect(await worker.ended()).toMatchObject({ code: 1, errors: 'not granted: full\n' });
  });

  it('withdraws its request when it is stopped', async () => {
    const { worker, received } = await run('stopped', 1, { Acquire: [noResponse], Withdraw: [noLeader, respond({})] });
    await worker.until('an acquire', () => received.Acquire.length > 0);
    worker.signal('SIGTERM');
    expect(await worker.ended()).toMatchObject({ code: 1, errors: '' });
    expect(received.Withdraw.at(-1)).toMatchObject({ line: 1, requestId: received.Acquire[0]?.requestId });
  });
});
