/** The rules of schedules that need an operator or days of time. The simulator covers crashes, clocks and deployments. */
import { expect, it } from 'vitest';
import type { AcquireCall, Call, LeaseView } from '../../../src/base/api.js';
import type { Domain } from '../../../src/base/ids.js';
import type { ScheduleAction } from '../../../src/base/schedules.js';
import { missedRuns } from '../../../src/core/replica/schedules/views.js';
import { MemoryCluster, START_UNIX_MS } from '../../support/memory-cluster.js';
import {
  acquire,
  acquireOf,
  expectEqualStates,
  failureOf,
  granted,
  others,
  refOf,
  release,
  responseOf,
} from './helpers.js';

const JOB = 'jobs/settle' as Domain;
const DAY_MS = 86_400_000;
const DAILY = { cron: '0 0 * * *', timeZone: 'UTC', everyMs: 0, latestOnly: false };
/** The cluster starts at noon. */
const midnight = (day: number) => START_UNIX_MS + (day - 0.5) * DAY_MS;

async function withSchedule(schedule = DAILY) {
  const cluster = new MemoryCluster();
  const leader = await cluster.untilLeader();
  await cluster.run(1_000);
  const [node = ''] = others(cluster, leader);
  const ask = async (call: Call) => responseOf(await cluster.answered(cluster.call(node, call)));
  const request = (more: Partial<AcquireCall> = {}) => acquireOf(JOB, { schedule, waitMs: 300, ...more });
  const kit = {
    cluster,
    node,
    ask,
    request,
    /** Returns the grant, or undefined if no run opens within the wait. */
    take: async (more?: Partial<AcquireCall>) => {
      const outcome = await acquire(cluster, node, request(more));
      return outcome.type === 'granted' ? outcome.lease : undefined;
    },
    succeed: (lease: LeaseView | undefined) =>
      ask({ type: 'release', lease: refOf(lease ?? expect.fail('no grant')), outcome: 'succeeded' }),
    change: (action: ScheduleAction, dueAtUnixMs = 0) =>
      ask({ type: 'changeSchedule', domain: JOB, action, note: 'a holiday', dueAtUnixMs }),
    view: async () => {
      const answer = await ask({ type: 'listSchedules', prefix: 'jobs/', after: '' });
      return answer.type === 'listSchedules' ? answer.schedules[0] : undefined;
    },
    problems: () => missedRuns(cluster.replica(leader).context).map(({ limit }) => limit),
    setClocks: async (days: number) => {
      for (const each of cluster.nodes.values()) each.wallOffsetMs = days * DAY_MS;
      await cluster.run(500);
    },
  };
  expect(await kit.take()).toBeUndefined();
  return kit;
}

it('a new schedule begins with its next due time, and is late while no replica takes the run', async () => {
  const { view, problems, setClocks, take, succeed, cluster } = await withSchedule();
  expect(await view()).toMatchObject({ state: 'idle', run: undefined, nextDueAtUnixMs: midnight(1), late: false });
  expect(problems()).toEqual([]);
  await setClocks(1);
  expect(await view()).toMatchObject({
    state: 'due',
    late: true,
    explanation: expect.stringContaining('No replica waits') as string,
  });
  expect(problems()).toEqual(['late']);
  const lease = await take();
  expect(lease?.run).toEqual({ dueAtUnixMs: midnight(1), attempt: 1 });
  expect([(await view())?.state, problems()]).toEqual(['running', []]);
  await succeed(lease);
  expect(await view()).toMatchObject({ state: 'idle', lastSuccess: { dueAtUnixMs: midnight(1), by: 'test' } });
  await expectEqualStates(cluster);
});

it('a release without an outcome is no success, but a withdrawn grant is no failure either', async () => {
  const { view, problems, setClocks, take, ask, request, cluster, node } = await withSchedule();
  await setClocks(1);
  const call = request();
  await granted(cluster, node, call);
  await ask({ type: 'withdraw', domain: JOB, requestId: call.requestId });
  const lease = (await take()) ?? expect.fail('no grant');
  expect(lease.run?.attempt).toBe(1);
  await release(cluster, node, lease);
  expect(await view()).toMatchObject({ state: 'retrying', lastError: { note: 'abandoned' }, lastSuccess: undefined });
  expect(problems()).toEqual(['failing']);
  expect((await take({ waitMs: 1_400 }))?.run).toEqual({ dueAtUnixMs: midnight(1), attempt: 2 });
});

it('after an outage of 29 days, the missed runs follow by themselves', async () => {
  const { setClocks, take, succeed } = await withSchedule();
  await setClocks(29);
  const dueTimes = [];
  for (let lease = await take(); lease !== undefined; lease = await take()) {
    dueTimes.push(lease.run?.dueAtUnixMs);
    await succeed(lease);
  }
  expect(dueTimes).toEqual(Array.from({ length: 29 }, (_, at) => midnight(at + 1)));
});

it('after an outage of 40 days, a trigger lets all missed runs follow', async () => {
  const { view, problems, setClocks, take, succeed, change } = await withSchedule();
  await setClocks(40);
  expect(await take()).toBeUndefined();
  expect([(await view())?.explanation, problems()]).toEqual([
    expect.stringContaining('schedule trigger'),
    ['suspended'],
  ]);
  await change('trigger');
  await succeed(await take());
  expect((await take())?.run?.dueAtUnixMs).toBe(midnight(2));
});

it.each([-365, 40])(
  'a schedule that is %d days off continues from now after all its runs are skipped',
  async (days) => {
    const { view, setClocks, change } = await withSchedule();
    await setClocks(days);
    expect((await view())?.state).toBe('suspended');
    await change('skip_all');
    expect(await view()).toMatchObject({ state: 'idle', nextDueAtUnixMs: midnight(days + 1) });
  },
);

it('only the latest missed run is granted, if the schedule says so', async () => {
  const { setClocks, take, succeed } = await withSchedule({ ...DAILY, latestOnly: true });
  await setClocks(17);
  const lease = await take();
  expect(lease?.run?.dueAtUnixMs).toBe(midnight(17));
  await succeed(lease);
  expect(await take()).toBeUndefined();
});

it('a triggered run keeps its due time, and does not run again then', async () => {
  const { setClocks, take, succeed, change } = await withSchedule();
  expect(await change('trigger')).toMatchObject({ outcome: 'done', dueAtUnixMs: midnight(1) });
  await succeed(await take());
  await setClocks(1);
  expect(await take()).toBeUndefined();
});

it('a run that was triggered early takes no runs from the schedule that replaces its own', async () => {
  const { take, succeed, change, view, cluster, node, request } = await withSchedule();
  const hourly = { ...DAILY, cron: '0 * * * *' };
  await change('trigger');
  await succeed(await take({ schedule: hourly }));
  cluster.call(node, request({ schedule: hourly, waitMs: 5_000 }));
  await cluster.run(500);
  expect(await view()).toMatchObject({ spec: hourly, nextDueAtUnixMs: START_UNIX_MS + DAY_MS / 24 });
});

it('one fast clock opens no run while the third node is down', async () => {
  const { take, cluster, node } = await withSchedule();
  const leader = await cluster.untilLeader();
  cluster.kill(others(cluster, leader).find((other) => other !== node) ?? '');
  await cluster.run(15_000);
  (cluster.nodes.get(leader) ?? expect.fail('no leader')).wallOffsetMs = 20 * DAY_MS;
  await cluster.run(500);
  expect(await take()).toBeUndefined();
});

it('an exact read returns no schedule of a longer name, which its role may not cover', async () => {
  const { ask } = await withSchedule();
  const read = (prefix: string) => ask({ type: 'listSchedules', prefix, after: '', exact: true });
  expect([await read(JOB), await read('jobs/set')]).toMatchObject([
    { schedules: [{ domain: JOB }] },
    { schedules: [] },
  ]);
});

it('an operator skips only the run that the call names, and none that is held', async () => {
  const { view, setClocks, take, change, cluster } = await withSchedule();
  await setClocks(2);
  expect(await change('skip', midnight(2))).toMatchObject({ outcome: 'other_run' });
  expect(await change('skip', midnight(1))).toMatchObject({ outcome: 'done' });
  expect((await take())?.run?.dueAtUnixMs).toBe(midnight(2));
  expect(await change('skip')).toMatchObject({ outcome: 'in_use' });
  expect((await view())?.lastSkip).toMatchObject({ dueAtUnixMs: midnight(1), note: 'a holiday' });
  const audited = [...cluster.nodes.values()]
    .flatMap(({ logs }) => logs)
    .filter(({ message }) => message === 'run skipped');
  expect(audited).toMatchObject([
    { level: 'audit', fields: { domain: JOB, note: 'a holiday', dueAtUnixMs: midnight(1) } },
  ]);
});

it('a domain is granted without its schedule only after a deletion, which waits for the replicas to stop', async () => {
  const { view, change, request, cluster, node } = await withSchedule();
  const refusal = failureOf(await cluster.answered(cluster.call(node, acquireOf(JOB))));
  expect(refusal).toMatchObject({
    reason: 'INVALID_REQUEST',
    message: expect.stringContaining('has a schedule') as string,
  });
  const waiting = cluster.call(node, request());
  await cluster.run(50);
  expect(await change('delete')).toMatchObject({ outcome: 'in_use' });
  await cluster.answered(waiting);
  expect(await change('delete')).toMatchObject({ outcome: 'done' });
  expect([await view(), await change('delete')]).toMatchObject([undefined, { outcome: 'not_found' }]);
  await granted(cluster, node, acquireOf(JOB));
});

it('a schedule that can never be due is rejected with its cause, and changes nothing', async () => {
  const { view, request, cluster, node } = await withSchedule();
  const call = request({ schedule: { ...DAILY, cron: '0 0 31 4 *' } });
  expect(failureOf(await cluster.answered(cluster.call(node, call)))).toMatchObject({
    reason: 'INVALID_REQUEST',
    message: expect.stringContaining('no future date matches it') as string,
  });
  expect((await view())?.spec).toEqual(DAILY);
});

it('a schedule is rejected for now while the cluster version is too low', async () => {
  const cluster = new MemoryCluster({ options: { maxClusterVersion: 8 } });
  await cluster.untilLeader();
  for (const node of cluster.nodes.keys()) {
    const result = await cluster.answered(cluster.call(node, acquireOf(JOB, { schedule: DAILY, waitMs: 300 })));
    expect(failureOf(result)).toMatchObject({ reason: 'NODE_BEHIND', outcome: 'not-done' });
  }
});
