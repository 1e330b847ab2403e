import { expect, it } from 'vitest';
import { heldScene } from '../waiters/kit.js';

/** Pauses both followers, and opens calls that need them. */
async function cutOffWith(calls: number) {
  const { cluster, leader, followers, lease } = await heldScene();
  for (const follower of followers) cluster.pause(follower);
  for (let open = 0; open < calls; open++) cluster.call(leader, { type: 'verify', lease, freshness: 'linearizable' });
  return { cluster, leader };
}

it.for([
  { calls: 1, leadsMs: 300 },
  { calls: 8_000, leadsMs: 3_800 },
])('a leader with $calls open calls outlasts $leadsMs ms without its quorum', async ({ calls, leadsMs }) => {
  const { cluster, leader } = await cutOffWith(calls);
  await cluster.run(leadsMs);
  expect(cluster.leader()).toBe(leader);
  await cluster.run(300);
  expect(cluster.leader()).toBeUndefined();
});

it.for([
  { calls: 1, leads: false },
  { calls: 8_000, leads: true },
])('a leader with $calls open calls still leads after a pause of 1.5 s: $leads', async ({ calls, leads }) => {
  const { cluster, leader } = await cutOffWith(calls);
  await cluster.run(10);
  cluster.pause(leader);
  await cluster.run(1_500);
  cluster.resume(leader);
  await cluster.run(50);
  expect(cluster.leader() === leader).toBe(leads);
});

/** The members count as if they held `mib` more mebibytes of leases. */
async function withState(mib: number) {
  const { cluster, leader, followers } = await heldScene();
  for (const node of [leader, ...followers]) cluster.replica(node).context.lease.footprint += mib * 2 ** 20;
  const termOf = (node: typeof leader) => cluster.replica(node).context.raft.hard.term;
  const term = termOf(leader);
  return { cluster, leader, followers, hasElected: () => followers.some((node) => termOf(node) > term) };
}

it.for([
  { clients: [900, 900, 900], pauseMs: 1_500, elects: true },
  { clients: [3_300, 3_300, 3_300], pauseMs: 1_500, elects: false },
  // A follower that has just restarted has no clients yet.
  { clients: [5_000, 5_000, 0], pauseMs: 2_500, elects: false },
  { clients: [50_000, 50_000, 0], pauseMs: 5_000, elects: true },
])(
  'with $clients clients, a pause of $pauseMs ms causes an election: $elects',
  async ({ clients, pauseMs, elects }) => {
    const { cluster, leader, followers, hasElected } = await withState(0);
    for (const [at, node] of [leader, ...followers].entries())
      cluster.node(node).dispatch([{ type: 'tick', clients: clients[at] ?? 0 }]);
    await cluster.run(100);
    cluster.pause(leader);
    await cluster.run(pauseMs);
    expect(hasElected()).toBe(elects);
    cluster.resume(leader);
    await cluster.run(5_000);
    expect(hasElected()).toBe(elects);
  },
);

it.for([
  { mib: 100, pauseMs: 1_500, elects: true },
  { mib: 900, pauseMs: 3_000, elects: false },
  { mib: 9_000, pauseMs: 5_000, elects: true },
])('with $mib MiB of state, a pause of $pauseMs ms causes an election: $elects', async ({ mib, pauseMs, elects }) => {
  const { cluster, leader, hasElected } = await withState(mib);
  cluster.pause(leader);
  await cluster.run(pauseMs);
  cluster.resume(leader);
  await cluster.run(5_000);
  expect(hasElected()).toBe(elects);
});
