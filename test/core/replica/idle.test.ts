/** The ticks that a replica calls idle must have no effect. Otherwise a sleeping node would act late. */
import { expect, it } from 'vitest';
import type { MemoryCluster } from '../../support/memory-cluster.js';
import { acquireOf, granted } from './helpers.js';
import { scene, wait } from './waiters/kit.js';

/** Delivers every tick as usual, and records those that the previous step had called idle. */
function recordIdleTicks(cluster: MemoryCluster) {
  const seen = { ticks: 0, idle: 0, effects: [] as string[] };
  for (const name of cluster.nodes.keys()) {
    const replica = cluster.replica(name);
    const step = replica.step.bind(replica);
    let idleUntil = 0;
    replica.step = (time, events) => {
      const effects = step(time, events);
      const isTick = events.every(({ type }) => type === 'tick');
      if (isTick) seen.ticks++;
      if (isTick && time.nowMs < idleUntil - 0.001) {
        seen.idle++;
        seen.effects.push(...effects.map(({ type }) => `${name} at ${time.nowMs}: ${type}`));
      }
      idleUntil = time.nowMs + replica.idleMs();
      return effects;
    };
  }
  return seen;
}

it.each([1, 2, 3])('no idle tick expires, times out, elects or saves anything: seed %i', async (seed) => {
  const { cluster, leader, followers } = await scene({ seed });
  const seen = recordIdleTicks(cluster);
  await granted(cluster, leader, acquireOf('d', { ttlMs: 9_000, coolDownMs: 3_000 }));
  await wait(cluster, followers[0], 'impatient', { waitMs: 2_500 });
  await wait(cluster, followers[1], 'polling', {}, 7_000);
  await cluster.run(16_000);
  await granted(cluster, leader, acquireOf('e', { ttlMs: 8_000 }));
  await cluster.run(2_000);
  cluster.partition(leader, ...followers);
  cluster.call(followers[0], acquireOf('lost'), 300);
  await cluster.run(4_000);
  cluster.heal();
  await cluster.run(2_000);
  cluster.kill(await cluster.untilLeader());
  await cluster.run(10_000);
  expect(seen.effects).toEqual([]);
  expect(seen.idle).toBeGreaterThan(seen.ticks / 3);
});
