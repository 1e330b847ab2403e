/** Tests `trigger` of both test kits as a user's tests would use it. */
import { connect, type Run } from 'fencepost';
import { startTestCluster, startTestServer } from 'fencepost/testing';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

const LEAP_DAYS = { cron: '0 0 29 2 *', timeZone: 'UTC' };

describe.each([
  { kit: 'a test server', start: startTestServer },
  { kit: 'a test cluster', start: () => startTestCluster({ nodes: 1 }) },
])('$kit', ({ start }) => {
  it('waits for the schedule, reports a failed attempt, and does the runs in order', async () => {
    await using kit = await start();
    await using client = connect({ endpoints: kit.endpoints });
    const failing = kit.trigger('jobs/report');
    const succeeded: Run[] = [];
    let isBroken = true;
    const scheduled = client.schedule('jobs/report', { ...LEAP_DAYS, onError: () => undefined }, (_, run) => {
      if (isBroken) throw new Error('broken');
      succeeded.push(run);
    });
    await expect(failing).rejects.toThrow(/^trigger: the run of jobs\/report .* has not succeeded \(failed\)/);

    isBroken = false;
    const dueTimes = [await kit.trigger('jobs/report'), await kit.trigger('jobs/report')];
    expect(succeeded.map(({ dueAt }) => dueAt)).toEqual(expect.arrayContaining(dueTimes));
    expect(Number(dueTimes[1])).toBeGreaterThan(Number(dueTimes[0]));
    await client.close();
    await scheduled;
  });

  it('ignores fake timers', async () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    await using kit = await start();
    await using client = connect({ endpoints: kit.endpoints });
    const job = vi.fn<() => void>();
    const scheduled = client.schedule('jobs/report', LEAP_DAYS, job);
    await kit.trigger('jobs/report');
    expect(job).toHaveBeenCalledOnce();
    await client.close();
    await scheduled;
  });
});

it('says that the schedule or its replica is missing', { tags: ['full'] }, async () => {
  await using server = await startTestServer();
  const client = connect({ endpoints: server.endpoints });
  const scheduled = client.schedule('jobs/left', LEAP_DAYS, () => undefined);
  await server.trigger('jobs/left');
  await client.close();
  await scheduled;
  await Promise.all([
    expect(server.trigger('jobs/left')).rejects.toThrow('trigger: no replica has taken the run of jobs/left'),
    expect(server.trigger('jobs')).rejects.toThrow('trigger: jobs has no schedule'),
  ]);
});
