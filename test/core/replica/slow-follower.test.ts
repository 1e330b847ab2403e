/** The cost of a stalled follower to a leader that sends entries at once only to a majority. All times are virtual. */
import { expect, it } from 'vitest';
import { TICK_MS } from '../../../src/base/limits.js';
import { acquireOf, granted } from './helpers.js';
import { scene, TTL_MS } from './waiters/kit.js';

it.each([3, 50, 60_000])('a delay of %i ms to the chosen follower costs at most one tick, once', async (delayMs) => {
  const { cluster, leader, followers } = await scene();
  const [fast, spare] = followers;
  cluster.latency = [0.1, 0.1];
  cluster.diskMs = [0.2, 0.2];
  cluster.delayedLinks.set(`${leader}>${spare}`, 0.2);
  let calls = 0;
  const acquire = async (): Promise<number> => {
    const start = cluster.now;
    await granted(cluster, leader, acquireOf(`d${calls++}`, { ttlMs: TTL_MS }));
    return cluster.now - start;
  };
  const lastAt = (node: string): number => cluster.replica(node).context.raft.log.entries.at(-1)?.index ?? 0;
  while (lastAt(fast) - lastAt(spare) < 3 && calls < 100) await acquire();
  expect(lastAt(fast) - lastAt(spare)).toBe(3);

  cluster.delayedLinks.set(`${leader}>${fast}`, delayMs);
  const times: number[] = [];
  while (times.length < 200) times.push(await acquire());
  const lostMs = times.reduce((sum, ms) => sum + ms - Math.min(...times), 0);
  expect(Math.min(...times)).toBeLessThan(2);
  expect(lostMs).toBeGreaterThan(1);
  expect(lostMs).toBeLessThanOrEqual(TICK_MS);
});
