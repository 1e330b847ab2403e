/** Runs each web example as two replicas, on real nodes and PostgreSQL. A deposit's review takes a millisecond per unit. */
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { PostgresServer } from '../../../support/third-party/postgres.js';
import { until } from '../../../support/until.js';
import { goMissing } from '../../clients/go/toolchain.js';
import { pythonMissing, pythonWith } from '../../clients/python/environment.js';
import { commandsIn, shell } from '../examples.js';
import { postgres, postgresMissing } from '../postgres.js';
import { Service, TOOL_SETTINGS, variablesOf, WEB_EXAMPLES } from './service.js';

const missing = postgresMissing ?? pythonMissing ?? goMissing;

/** The examples set 2 s. With the default, a release would wait for 15 s and an acquire for 30 s. */
const OUTAGE_LIMIT_MS = 10_000;
/** More than the connections of any example's pool. */
const CROWD = 40;
const HELD_CONNECTIONS = `select count(*) from pg_stat_activity
  where datname = current_database() and state = 'idle in transaction' and state_change < now() - interval '1.5 s'`;
const BLOCKED_STATEMENTS = `select count(*) from pg_stat_activity
  where datname = current_database() and wait_event_type = 'Lock'`;
const MONTH_S = 30 * 86_400;

let server: PostgresServer;

beforeAll(async () => {
  if (missing !== undefined || postgres === undefined) return;
  server = await PostgresServer.start(postgres);
  const [createDatabases = ''] = commandsIn('web');
  await shell(createDatabases, variablesOf(server));
  await Promise.all(WEB_EXAMPLES.map(({ build }) => shell(build, TOOL_SETTINGS)));
});

afterAll(async () => {
  if (missing === undefined) await server[Symbol.asyncDispose]();
});

beforeEach((context) => {
  if (missing !== undefined) context.skip(missing);
});

// These checks need the examples' dependencies, which `npm run check` does not install.
it('the examples pass their linters and type checkers', async () => {
  await shell('go vet -C nethttp && test -z "$(gofmt -l nethttp/*.go)"', TOOL_SETTINGS);
  await shell('cd .. && node_modules/.bin/oxlint examples/nextjs');
  const mypy = `${await pythonWith()} -m mypy --strict --cache-dir=/dev/null --python-executable build/bin/python`;
  await shell(`cd fastapi && ${mypy} main.py models.py`);
});

describe.each(WEB_EXAMPLES)('$name', (example) => {
  it('passes its own tests', () => shell(example.test, variablesOf(server)));

  it('rejects the write of a paused replica with a 500', async () => {
    const service = await Service.open(example, server, 1);
    const [paused, other] = await service.startTwoReplicas();
    const { status } = await service.startReview(paused, 1, 5_000);
    paused.signal('SIGSTOP');
    expect(await other.deposit(1, 7)).toBe(409);

    await service.cluster.expire('account/1');
    expect(await other.deposit(1, 7)).toBe(200);
    paused.signal('SIGCONT');
    expect([await status, await service.balance(1)]).toEqual([500, 7]);
    await paused.until('the reason', () => paused.output.includes('stale'));
  });

  it('gives neither 409 nor 503 for a write that committed after the loss of its lease', async () => {
    const service = await Service.open(example, server, 1);
    const { status } = await service.startReview(await service.startReplica(), 1, 3_000);
    await service.cluster.expire('account/1');
    expect([200, 500]).toContain(await status);
    expect(await service.balance(1)).toBe(3_000);
  });

  it('applies each idempotency key once, and repeats its response', async () => {
    const service = await Service.open(example, server, 1);
    const [first, other] = await service.startTwoReplicas();
    const stored = (balance: number) => ({ status: 200, body: JSON.stringify({ balance }) });
    for (const key of [undefined, '', 'a b', 'ä', 'k'.repeat(65)])
      expect(await first.depositWithKey(key, 1, 1), key).toMatchObject({ status: 422 });

    // A failure of either write must undo the other.
    const owner = await service.connect();
    for (const table of ['account', 'receipt']) {
      await owner.query(`alter table ${table} add constraint broken check (balance <> 5)`);
      expect(await first.depositWithKey('failed', 2, 5)).toMatchObject({ status: 500 });
      expect([await service.balance(2), await service.number('select count(*) from receipt')]).toEqual([0, 0]);
      await owner.query(`alter table ${table} drop constraint broken`);
    }
    expect(await other.depositWithKey('failed', 2, 5)).toEqual(stored(5));

    // This deposit commits after the loss of its lease, so its caller may get a 500.
    const { status } = await service.startReview(first, 1, 3_000, 'unknown');
    expect(await other.depositWithKey('unknown', 1, 3_000)).toMatchObject({ status: 409 });
    await service.cluster.expire('account/1');
    await status;
    await first.kill();
    expect(await other.depositWithKey('k'.repeat(64), 1, 7)).toEqual(stored(3_007));
    expect(await other.depositWithKey('unknown', 1, 3_000)).toEqual(stored(3_000));
    expect(await other.depositWithKey('unknown', 1, 8)).toMatchObject({ status: 422 });
    expect(await service.balance(1)).toBe(3_007);
    // Each account has its own keys.
    expect(await other.depositWithKey('unknown', 3, 8)).toEqual(stored(8));
  });

  it('responds with 500 to a permanent error of the acquire', async () => {
    const service = await Service.open(example, server, 1);
    const replica = await service.startReplica();
    // A semaphore and a schedule both reject every plain acquire of their name.
    await service.observer.acquire('account/1', { slots: 2 });
    const stop = new AbortController();
    const schedule = service.observer.schedule(
      'account/2',
      { everyMs: 1_000 * MONTH_S, signal: stop.signal },
      () => undefined,
    );
    await service.cluster.trigger('account/2');
    expect([await replica.deposit(1, 1), await replica.deposit(2, 1)]).toEqual([500, 500]);
    stop.abort();
    await schedule;
  });

  it('never gives a sequential caller a 409', async () => {
    const service = await Service.open(example, server, 3);
    const replicas = await service.startTwoReplicas();
    for (let round = 0; round < 100; round++)
      for (const replica of replicas) expect(await replica.deposit(1, 1)).toBe(200);
    expect(await service.balance(1)).toBe(200);
  });

  it.for([
    { outage: 'stopped', begin: 'kill', end: 'restart' },
    { outage: 'frozen', begin: 'pause', end: 'resume' },
  ] as const)('keeps responding while the cluster is $outage', async ({ begin, end }) => {
    const service = await Service.open(example, server, 3);
    const { cluster } = service;
    // The second replica has served no deposit before the outage.
    const replicas = await service.startTwoReplicas();
    const running = await service.startReview(replicas[0], 1, 3_000);
    const runningStatus = Promise.race([running.status, sleep(3_000 + OUTAGE_LIMIT_MS, 'no response')]);
    for (const id of cluster.ids) await cluster[begin](id);

    for (const replica of replicas) {
      const deposits = Array.from({ length: CROWD }, () => replica.deposit(2, 1, OUTAGE_LIMIT_MS));
      const unlocked = replica.get('/accounts/3').then(({ status }) => status);
      expect(await Promise.race([unlocked, ...deposits]), 'the first response').toBe(200);
      const statuses = Promise.all(deposits);
      // A request that keeps a connection while it waits would delay the later ones that need no lock.
      while ((await Promise.race([statuses, sleep(100)])) === undefined)
        expect(await service.number(HELD_CONNECTIONS), 'connections of waiting requests').toBe(0);
      expect(new Set(await statuses)).toEqual(new Set([503]));
    }
    // This deposit has committed, so its release must neither hang nor turn into a 503.
    expect([await runningStatus, await service.balance(1), await service.balance(2)]).toEqual([200, 3_000, 0]);

    await Promise.all(cluster.ids.map((id) => cluster[end](id)));
    for (const replica of replicas)
      for (const account of [1, 2])
        await replica.until('a deposit', async () => (await replica.deposit(account, 1)) === 200);
    expect([await service.balance(1), await service.balance(2)]).toEqual([3_002, 2]);
  });

  it('keeps a lease for longer than its TTL while the leader is frozen', async () => {
    const service = await Service.open(example, server, 3);
    const [holder, other] = await service.startTwoReplicas();
    const { status } = await service.startReview(holder, 1, 20_000);
    await service.cluster.pause(await service.cluster.leader());
    expect([await status, await service.balance(1)]).toEqual([200, 20_000]);
    expect(holder.output).not.toMatch(/lost|no longer held/);
    await other.until('a deposit', async () => (await other.deposit(1, 1)) === 200);
  });

  it('runs its job at the due times, on whichever replica is left', async () => {
    const service = await Service.open(example, server, 1);
    const start = () => service.startReplica({ REPORT_SECONDS: '2' });
    const count = () => service.number('select count(*) from report');
    const replicas = [await start(), await start()] as const;
    for (const replica of replicas) {
      // Next.js evaluates the client's module again for a page, and for a route.
      if (example.name === 'nextjs') expect(await (await replica.get('/')).text()).toContain('Account 1');
      expect(await replica.deposit(1, 1)).toBe(200);
    }
    await until('the reports', async () => (await count()) >= 2);

    await replicas[0].kill();
    const withOneReplica = await count();
    await until('reports of the last replica', async () => (await count()) >= withOneReplica + 2);
    expect(await service.number('select count(*) from report where extract(epoch from due_at) % 2 <> 0')).toBe(0);
  });

  it('finishes a running job before it stops, and does not mind a report that an earlier attempt wrote', async () => {
    const service = await Service.open(example, server, 1);
    const replica = await service.startReplica({ REPORT_SECONDS: String(MONTH_S) });
    const other = await service.connect();
    // The job's insert waits for the commit of this row, which has the key of the next run.
    await other.query(`begin; set local fencing.maintenance = on;
      insert into report values (to_timestamp(ceil(extract(epoch from now()) / ${MONTH_S}) * ${MONTH_S}), -1)`);
    const run = service.cluster.trigger('jobs/report');
    run.catch(() => undefined);
    await replica.until('the job', async () => (await service.number(BLOCKED_STATEMENTS)) > 0);
    replica.signal('SIGTERM');
    // A replica that does not wait needs time to exit.
    await sleep(1_000);
    await other.query('commit');
    await run;
    expect([0, 143, 'SIGTERM']).toContain(await replica.untilExit());
    expect(await service.number('select sum(total) from report')).toBe(-1);
  });

  it('finishes a deposit and releases its lease before it stops', async () => {
    const service = await Service.open(example, server, 1);
    const replica = await service.startReplica({ REPORT_SECONDS: '60' });
    const { status } = await service.startReview(replica, 1, 4_000);
    replica.signal('SIGTERM');
    await sleep(1_000);
    // The lease must not end before the write.
    expect((await service.observer.get('account/1')).lease ?? (await service.balance(1))).not.toBe(0);
    expect(await status).toBe(200);
    // uvicorn and Next.js report the signal in their exit status.
    expect([0, 143, 'SIGTERM']).toContain(await replica.untilExit());
    expect([(await service.observer.get('account/1')).lease, await service.balance(1)]).toEqual([undefined, 4_000]);
    expect(replica.output).not.toMatch(/error|traceback/i);
  });
});
