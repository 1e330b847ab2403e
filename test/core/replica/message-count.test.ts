/** Counts the messages between nodes. A client's request and its response add two to each operation. */
import { expect, it } from 'vitest';
import { TICK_MS } from '../../../src/base/limits.js';
import type { MemoryCluster } from '../../support/memory-cluster.js';
import { acquireOf, granted, release } from './helpers.js';
import { scene } from './waiters/kit.js';

/** Returns a live list of the appends and append replies that the nodes send. */
function recordReplication(cluster: MemoryCluster): string[] {
  const sent: string[] = [];
  for (const name of cluster.nodes.keys()) {
    const replica = cluster.replica(name);
    const step = replica.step.bind(replica);
    replica.step = (time, events) => {
      const effects = step(time, events);
      for (const effect of effects)
        if (effect.type === 'send' && effect.message.type.startsWith('append')) sent.push(effect.message.type);
      return effects;
    };
  }
  return sent;
}

it('the first operation of a tick takes an append and a reply for each follower, and the next only for one', async () => {
  const { cluster, leader } = await scene();
  await cluster.run(2 * TICK_MS - (cluster.now % TICK_MS));
  const sent = recordReplication(cluster);
  await release(cluster, leader, await granted(cluster, leader, acquireOf('d')));
  await cluster.run(3);
  expect(sent).toHaveLength(4 + 2);
});

it('the commit index costs at most one more append and reply per follower and tick', async () => {
  const { cluster, leader } = await scene();
  const sent = recordReplication(cluster);
  const start = cluster.now;
  for (let cycle = 0; cycle < 50; cycle++)
    await release(cluster, leader, await granted(cluster, leader, acquireOf('d')));
  expect(sent.length).toBeLessThanOrEqual(4 * (100 + Math.ceil((cluster.now - start) / TICK_MS)));
});

it('followers apply an entry within a tick of its commit', async () => {
  const { cluster, leader, followers } = await scene();
  await granted(cluster, leader, acquireOf('d'));
  await cluster.run(TICK_MS + cluster.latency[1]);
  for (const name of followers)
    expect(cluster.replica(name).context.applied).toBe(cluster.replica(leader).context.applied);
});
