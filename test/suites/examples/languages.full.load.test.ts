/**
 * Runs the workers of `examples` side by side, against three real nodes and a real PostgreSQL. The shell workers
 * start buf for every call, which misses their timeouts when another test takes the CPU.
 */
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it, type TestContext, vi } from 'vitest';
import { type Client, connect } from '../../../src/client/index.js';
import { outcomeOf } from '../../../src/guard/core/fenced.js';
import { postgresFence } from '../../../src/guard/postgres/index.js';
import { type Pool, POSTGRES, PostgresServer } from '../../support/third-party/postgres.js';
import { TcpProxy } from '../../support/tcp-proxy.js';
import { until } from '../../support/until.js';
import { ProcessCluster } from '../../support/processes/cluster.js';
import { pythonMissing } from '../clients/python/environment.js';
import { buildExamples, type Example, EXAMPLES, installed, PYTHON, shell, SHELL, TYPESCRIPT } from './examples.js';
import { respond, type ReceivedCall, noLeader, scriptedNodes, noResponse } from './scripted-nodes.js';
import { Worker } from './worker.js';

/** Each step takes a second. The two extra steps make even the default run outlast the workers' TTL of 6 s. */
const STEPS = Number(process.env['FENCEPOST_HOLD_SECONDS'] ?? 5) + 2;
const SET_UP = 'psql -qf ledger.sql';
const postgres = installed('psql') ? POSTGRES.find(({ bin }) => bin !== undefined) : undefined;

// Most of the time goes into waiting for a TTL to pass.
vi.setConfig({ maxConcurrency: 6 });

let cluster: ProcessCluster;
let client: Client;
let pool: Pool;
let database: Record<string, string>;
const started: AsyncDisposable[] = [];

beforeAll(async () => {
  if (postgres === undefined) return;
  const built = buildExamples();
  // The build is awaited last, so that a failure still leaves every started server registered for cleanup.
  built.catch(() => undefined);
  const server = await PostgresServer.start(postgres);
  started.push(server);
  const { host, port, user, database: name } = server.connection;
  database = { PGHOST: host, PGPORT: String(port), PGUSER: user, PGDATABASE: name };
  pool = server.pool();
  await shell(SET_UP, database);
  started.push((cluster = await ProcessCluster.started()));
  started.push((client = connect({ endpoints: addresses() })));
  await built;
});

afterAll(async () => {
  for (const each of started.reverse()) await each[Symbol.asyncDispose]();
});

function need(context: TestContext, { runs, language }: Example): void {
  if (postgres === undefined) context.skip('no PostgreSQL with psql: apt-get install postgresql');
  if (language === 'python' && pythonMissing !== undefined) context.skip(pythonMissing);
  if (!runs) context.skip(`needs the tools that examples/${language}/README.md names`);
}

function addresses(nodes = cluster.nodes): string[] {
  return nodes.map(({ clientAddress }) => clientAddress);
}

function start(
  { command }: Example,
  domain: string,
  steps: number,
  endpoints: readonly string[] = addresses(),
): Worker {
  return new Worker(`${command} ${domain} ${steps}`, { ...database, FENCEPOST_ENDPOINTS: endpoints.join(',') });
}

async function ledger(domain: string): Promise<object[]> {
  return (await pool.query<object>('select worker, token, step from ledger where domain = $1 order by id', [domain]))
    .rows;
}

function rowsOf({ language }: Example, token: string, steps: number): object[] {
  return Array.from({ length: steps }, (_, at) => ({ worker: language, token, step: at + 1 }));
}

/** Asserts that a worker which resumed after losing its domain is rejected. Returns the steps that it completed. */
async function expectRefused(worker: Worker, domain: string, token: string): Promise<number> {
  const { code, lines, errors } = await worker.ended();
  expect({ code, last: lines.slice(-2), errors }).toEqual({
    code: 3,
    last: [`refused by the database: token ${token} is stale`, `lost ${domain}`],
    errors: '',
  });
  return lines.filter((line) => line.startsWith('step ')).length - 1;
}

describe('when the leader is killed', () => {
  const workers = new Map<Example, Worker>();

  beforeAll(async () => {
    if (postgres === undefined) return;
    const leader = await cluster.untilLeader();
    // All workers wait in a queue first, so that they begin together however long each takes to start.
    const gates = await Promise.all(
      EXAMPLES.filter(({ runs }) => runs).map(async (example) => {
        const gate = await client.acquire(`held/${example.name}`);
        const worker = start(example, gate.domain, STEPS, addresses([leader, ...cluster.others(leader)]));
        workers.set(example, worker);
        started.push(worker);
        await until(
          `${example.name} to queue`,
          async () => !worker.running || (await client.get(gate.domain)).queueLength > 0,
        );
        return gate;
      }),
    );
    await Promise.all(gates.map((gate) => gate.release()));
    await Promise.all([...workers.values()].map((worker) => worker.atStep(1)));
    const killed = await cluster.untilLeader();
    await cluster.kill(killed);
    return async () => {
      cluster.start(killed);
      await cluster.untilAllServe();
    };
  });

  it.for(EXAMPLES)(
    '$name keeps its lease, writes every step, shows no error and releases',
    async (example, context) => {
      need(context, example);
      const domain = `held/${example.name}`;
      const worker = workers.get(example) ?? expect.unreachable();
      const token = await worker.atStep(1);
      const steps = Array.from({ length: STEPS }, (_, at) => `step ${at + 1} under token ${token}`);
      expect(await worker.ended()).toEqual({
        code: 0,
        lines: [`waiting for ${domain}`, ...steps, `releasing ${domain}`],
        errors: '',
      });
      expect(await ledger(domain)).toEqual(rowsOf(example, token, STEPS));
      expect(await client.verify(domain, BigInt(token))).toMatchObject({ ended: { reason: 'released' } });
    },
  );
});

describe.concurrent('when paused past its TTL', () => {
  it.for(EXAMPLES)(
    '$name is rejected by the database, and detects the loss by its own clock',
    async (example, context) => {
      need(context, example);
      const domain = `stopped/${example.name}`;
      const proxies = await Promise.all(addresses().map((address) => TcpProxy.start(Number(address.split(':')[1]))));
      context.onTestFinished(async () => {
        await Promise.all(proxies.map((proxy) => proxy.close()));
      });
      await using worker = start(
        example,
        domain,
        100,
        proxies.map(({ address }) => address),
      );
      const token = await worker.stopAtWork(async () => (await ledger(domain)).length);
      // The worker must not learn of the loss from a node.
      for (const proxy of proxies) proxy.partition();

      await using successor = await client.acquire(domain, { waitMs: 90_000 });
      expect(await outcomeOf(postgresFence(pool).fenced(successor, () => undefined))).toMatchObject({
        status: 'applied',
      });
      worker.signal('SIGCONT');
      await worker.says(/^(lost|releasing) /m);
      for (const proxy of proxies) proxy.heal();
      const steps = await expectRefused(worker, domain, token);
      expect(await ledger(domain)).toEqual(rowsOf(example, token, steps));
    },
  );

  it('Python loses its lease to TypeScript under a new leader, as in the README', async (context) => {
    need(context, PYTHON);
    const readme = readFileSync('examples/README.md', 'utf8').replace(/^ {4}/gm, '');
    for (const command of [SET_UP, PYTHON.build, TYPESCRIPT.build, PYTHON.command, TYPESCRIPT.command]) {
      expect(readme).toContain(command);
    }
    await using python = start(PYTHON, 'orders', 600);
    const old = await python.stopAtWork(async () => (await ledger('orders')).length);
    await cluster.kill(await cluster.untilLeader());

    await using typescript = start(TYPESCRIPT, 'orders', 1);
    const token = await typescript.atStep(1);
    expect(BigInt(token)).toBeGreaterThan(BigInt(old));
    // The successor raises the fence with its first write.
    expect(await typescript.ended()).toMatchObject({ code: 0, errors: '' });
    python.signal('SIGCONT');
    const steps = await expectRefused(python, 'orders', old);
    expect(await ledger('orders')).toEqual([...rowsOf(PYTHON, old, steps), ...rowsOf(TYPESCRIPT, token, 1)]);
  });
});

// The other workers use the packaged clients, whose own tests cover these rules.
describe.concurrent('the five rules', () => {
  const live = (ttlMs: number): object => ({ results: [{ live: { ttlMs } }] });
  /** A worker renews twice in a row at one node only if it got a response there and still trusts its lease. */
  const heldOn = (renewals: readonly ReceivedCall[]): boolean =>
    renewals.some(({ node }, at) => node === renewals[at - 1]?.node);

  it('the shell worker retries an acquire with the same id, ignores a late grant, and treats "ended" as final', async (context) => {
    need(context, SHELL);
    const domain = 'acquire';
    using nodes = await scriptedNodes({
      Acquire: [
        noResponse,
        noLeader,
        respond({ queued: {} }),
        respond({ granted: { domain, token: 1, ttlMs: 300 } }, 300),
        respond({ ended: {} }),
        respond({ granted: { domain, token: 2, ttlMs: 3_000 } }),
      ],
      Renew: [respond({ results: [{ ended: {} }] })],
    });
    await using worker = start(SHELL, domain, 10, nodes.endpoints);
    expect(await worker.ended()).toMatchObject({ code: 3, errors: '' });
    const calls = nodes.received.Acquire;
    expect(calls.at(-1)?.line).toBe(5);
    for (const { line, requestId } of calls) expect(requestId === calls[0]?.requestId).toBe(line < 5);
    expect(heldOn(nodes.received.Renew)).toBe(false);
  });

  it('the shell worker renews at the next node after a timeout or an error, and counts the TTL from the send', async (context) => {
    need(context, SHELL);
    const domain = 'renew';
    using nodes = await scriptedNodes({
      Acquire: [respond({ granted: { domain, token: 1, ttlMs: 12_000 } })],
      // The third reply's TTL has run out when it arrives.
      Renew: [noResponse, noLeader, respond(live(500), 450)],
    });
    await using worker = start(SHELL, domain, 20, nodes.endpoints);
    expect(await worker.ended()).toMatchObject({ code: 3, errors: '' });
    expect(nodes.received.Renew.length).toBeGreaterThanOrEqual(3);
    expect(heldOn(nodes.received.Renew)).toBe(false);
  });

  it('the shell worker ignores a renewal response that arrives after the deadline', async (context) => {
    need(context, SHELL);
    const domain = 'late';
    using nodes = await scriptedNodes({
      Acquire: [respond({ granted: { domain, token: 1, ttlMs: 3_000 } })],
      Renew: [respond(live(600)), respond(live(60_000), 400)],
    });
    await using worker = start(SHELL, domain, 10, nodes.endpoints);
    expect(await worker.ended()).toMatchObject({ code: 3, errors: '' });
  });

  // This test sets the clock itself, because buf starts too slowly for the test above to hit the exact moment.
  it.for([
    { answeredAt: 5_879, deadline: 7_880 },
    { answeredAt: 5_880, deadline: 5_880 },
  ])(
    'a shell renewal response at $answeredAt ms leaves the deadline at $deadline',
    async ({ answeredAt, deadline }, context) => {
      need(context, SHELL);
      const script = `source shell/lease.sh
      _state=$(mktemp -d) clock=2000 result='{"live": {"ttlMs": 6000}}'
      _now() { echo $clock; }
      _call() { clock=${answeredAt} _answer='{"results": ['$result']}' result='{"ended": {}}'; }
      _confirm 0 6000; _renew; cat "$_state/deadline"; rm -r "$_state"`;
      await using worker = new Worker(script, {});
      expect(await worker.ended()).toEqual({ code: 0, lines: [String(deadline)], errors: '' });
    },
  );

  it('the shell worker treats an unknown outcome as not granted, and withdraws', async (context) => {
    need(context, SHELL);
    using nodes = await scriptedNodes({ Withdraw: [noLeader, respond({})] });
    await using worker = start(SHELL, 'unknown', 1, nodes.endpoints);
    const { code, errors } = await worker.ended();
    expect(errors).toMatch(/^not granted: /);
    expect(code).toBe(1);
    expect(nodes.received.Withdraw.at(-1)).toMatchObject({ line: 1, requestId: nodes.received.Acquire[0]?.requestId });
  });

  it('the shell worker gives up on an invalid request, and prints the reason', async (context) => {
    need(context, SHELL);
    await using worker = start(SHELL, 'a//b', 1);
    const { code, errors } = await worker.ended();
    expect(errors).toMatch(/^not granted: .*domain must be segments/s);
    expect(code).toBe(1);
  });

  it('the renewer of a shell script ends when the script is killed', async (context) => {
    need(context, SHELL);
    await using worker = start(SHELL, 'orphan', 600);
    await worker.atStep(1);
    worker.killAlone();
    expect(await worker.ended()).toMatchObject({ code: 'SIGKILL' });
  });
});
