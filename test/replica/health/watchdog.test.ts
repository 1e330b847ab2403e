import { expect, it } from 'vitest';
import { heldScene } from '../waiters/kit.js';

it.for([
  { calls: 1, leadsMs: 300 },
  { calls: 8_000, leadsMs: 3_800 },
])('a leader with $calls open calls outlasts $leadsMs ms without its quorum', async ({ calls, leadsMs }) => {
  const { cluster, leader, followers, lease } = await heldScene();
  for (const follower of followers) cluster.pause(follower);
  for (let open = 0; open < calls; open++) cluster.call(leader, { type: 'verify', lease, freshness: 'linearizable' });
  await cluster.run(leadsMs);
  expect(cluster.leader()).toBe(leader);
  await cluster.run(300);
  expect(cluster.leader()).toBeUndefined();
});
