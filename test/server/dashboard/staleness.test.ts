/** When the dashboard stops calling its data current. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { Cluster } from '../../../src/server/dashboard/model/cluster.js';

const { signal } = new AbortController();

/** A cluster after its first poll. Its node then responds after the `delays`, in milliseconds. */
async function polled() {
  vi.useFakeTimers();
  onTestFinished(() => {
    vi.useRealTimers();
  });
  const delays = { status: 0, activity: 0 };
  const after = <T>(ms: number, value: T): Promise<T> =>
    ms === 0 ? Promise.resolve(value) : new Promise((resolve) => setTimeout(resolve, ms, value));
  const api = {
    status: () => after(delays.status, { nodeId: 'n1', leaderId: 'n1' }),
    activity: () => after(delays.activity, { nowUnixMs: 1, leases: 0, waiters: 0, samples: [] }),
  };
  const shown: string[] = [];
  const cluster: Cluster = new Cluster(api, () => shown.push(cluster.health.text));
  await cluster.step(signal);
  return { cluster, delays, shown };
}

it('a frozen node is not healthy while its call waits for the timeout', async () => {
  const { cluster, delays, shown } = await polled();
  Object.assign(delays, { status: 5_000, activity: 5_000 });
  const poll = cluster.step(signal);
  await vi.advanceTimersByTimeAsync(2_000);
  expect([cluster.stale, shown]).toEqual([true, ['No response yet']]);
  await vi.runAllTimersAsync();
  await poll;
  expect([cluster.stale, cluster.health.text]).toEqual([false, 'Healthy']);
});

it('a node that waits for a silent member is not late', async () => {
  const { cluster, delays, shown } = await polled();
  delays.status = 2_100;
  await Promise.all([cluster.step(signal), vi.runAllTimersAsync()]);
  expect(shown).toEqual([]);
});

it('the data of a tab that was hidden is stale until the next response', async () => {
  const { cluster, shown } = await polled();
  await vi.advanceTimersByTimeAsync(60_000);
  await cluster.step(signal);
  expect([shown, cluster.stale]).toEqual([['No response yet'], false]);
});
