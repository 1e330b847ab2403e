/** Replicas in three languages settle a ledger on a schedule, on real nodes and PostgreSQL, while both are killed and paused. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { startTestCluster } from '../../../../src/testing/cluster.js';
import { Child } from '../../../support/processes/child.js';
import { ROOT } from '../../../support/processes/package.js';
import { PostgresServer } from '../../../support/third-party/postgres.js';
import { until } from '../../../support/until.js';
import { postgres, postgresMissing } from '../../examples/postgres.js';
import { variablesOf } from '../../examples/web/service.js';
import { buildProgram, goMissing } from '../go/toolchain.js';
import { installedWheel, pythonMissing } from '../python/environment.js';

const PERIODS = 300;
const PERIOD_MS = 500;
/** It exceeds the replicas' TTL. */
const FAULT_MS = 4_000;
const here = (file: string) => join(import.meta.dirname, file);

it('every period is settled exactly once', async ({ skip }) => {
  const missing = postgresMissing ?? pythonMissing ?? goMissing;
  if (missing !== undefined || postgres === undefined) return skip(missing);
  await using server = await PostgresServer.start(postgres);
  await using go = await buildProgram(readFileSync(here('replica.go'), 'utf8'));
  await using wheel = await installedWheel();
  await using cluster = await startTestCluster();
  const pool = server.pool({ database: 'postgres' });
  await pool.query(
    'create table settlement (due_at timestamptz primary key); create table payment (due_at timestamptz, language text)',
  );
  const env = {
    ...process.env,
    ...variablesOf(server),
    FENCEPOST_ENDPOINTS: cluster.endpoints.join(),
  };
  const protect = ['settlement', 'payment'].flatMap((table) => ['--protect', `${table}=jobs/settle`]);
  execFileSync(
    process.execPath,
    [join(ROOT, 'dist/cli/main.js'), 'fence', 'migrate', '--at', 'postgres://', ...protect],
    { env },
  );

  const commands = [[process.execPath, here('replica.mjs')], [wheel.python, here('replica.py')], [go.path]];
  const start = ([program = '', ...args]: readonly string[]) =>
    new Child(program, [...args, String(PERIOD_MS)], { env });
  let replicas = commands.map(start);
  const killReplicas = async () => {
    await Promise.all(replicas.map((replica) => replica.kill()));
  };
  onTestFinished(killReplicas);
  const paid = async () => (await pool.query('select from payment')).rows.length;
  const morePayments = async (count: number) => {
    const goal = (await paid()) + count;
    await until('more payments', async () => (await paid()) >= goal, {
      more: () => replicas.map(({ output }) => output).join('\n'),
    });
  };

  const faults: (() => Promise<unknown>)[] = [
    // A payment has just committed, so one of the replicas has not reported its success yet.
    async () => {
      await killReplicas();
      await sleep(3 * FAULT_MS);
      replicas = commands.map(start);
    },
    async () => {
      await Promise.all(cluster.ids.slice(1).map((id) => cluster.kill(id)));
      await sleep(2 * FAULT_MS);
      await Promise.all(cluster.ids.slice(1).map((id) => cluster.restart(id)));
    },
  ];
  const repeatedFaults = commands.flatMap((command, at) => [
    async () => {
      await sleep(PERIOD_MS * Math.random());
      await replicas[at]?.kill();
      replicas[at] = start(command);
    },
    async () => {
      await sleep(PERIOD_MS * Math.random());
      replicas[at]?.signal('SIGSTOP');
      await sleep(FAULT_MS);
      replicas[at]?.signal('SIGCONT');
    },
    async () => cluster.restart(await cluster.killLeader()),
    async () => {
      const leader = await cluster.leader();
      await cluster.pause(leader);
      await sleep(FAULT_MS);
      await cluster.resume(leader);
    },
  ]);
  for (const fault of [...repeatedFaults, ...faults, ...repeatedFaults]) {
    await morePayments(10);
    await fault();
  }
  await morePayments(Math.max(10, PERIODS - (await paid())));
  expect(replicas.map(({ running }) => running)).toEqual([true, true, true]);
  await killReplicas();

  const { rows } = await pool.query<{ due_at: Date; language: string }>('select * from payment order by due_at');
  const dueTimes = rows.map((row) => row.due_at.getTime());
  expect(dueTimes.length).toBeGreaterThanOrEqual(PERIODS);
  expect(dueTimes).toEqual(dueTimes.map((_, at) => (dueTimes[0] ?? 0) + at * PERIOD_MS));
  expect(new Set(rows.map(({ language }) => language))).toEqual(new Set(['typescript', 'python', 'go']));
});
