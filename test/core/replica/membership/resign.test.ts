import { expect, it } from 'vitest';
import { heldScene, outcome, wait } from '../waiters/kit.js';

it.for([
  { busy: 0, isIdleDown: false, successor: 1 },
  { busy: 1, isIdleDown: false, successor: 0 },
  { busy: 0, isIdleDown: true, successor: 0 },
] as const)('a leader resigns to the live voter with the fewest calls, and keeps serving: %j', async (row) => {
  const { cluster, leader, followers } = await heldScene();
  await wait(cluster, followers[row.busy], 'forwarded');
  const own = await wait(cluster, leader, 'own');
  if (row.isIdleDown) cluster.kill(followers[1]);
  await cluster.run(1_000);
  cluster.dispatchTo(cluster.node(leader), { type: 'resign' });
  await cluster.run(3_000);
  expect([cluster.leader(), outcome(own.call)]).toEqual([followers[row.successor], undefined]);
});
