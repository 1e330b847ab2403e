import { describe, expect, it } from 'vitest';
import { WATCH_LIMITS } from '../../../../src/base/limits.js';
import type { Revision } from '../../../../src/base/revision.js';
import { lastIndex } from '../../../../src/core/raft/view.js';
import { type MemoryCluster, START_UNIX_MS } from '../../../support/memory-cluster.js';
import { acquireOf, expectEqualStates, failureOf, granted, release, renew, responseOf } from '../helpers.js';
import { scene } from '../waiters/kit.js';
import { alarmsOf, copyDisks } from './kit.js';

const HOUR_MS = 3_600_000;
const YEAR_MS = 365 * 24 * HOUR_MS;

const nowUs = (cluster: MemoryCluster) => (START_UNIX_MS + cluster.now) * 1_000;

/** Grants and releases `d` a few times, and returns the last token. */
async function someGrants(cluster: MemoryCluster) {
  const leader = await cluster.untilLeader();
  let token = 0 as Revision;
  for (let i = 0; i < 10; i++) {
    const lease = await granted(cluster, leader, acquireOf('d'));
    await release(cluster, leader, lease);
    token = lease.token;
  }
  return token;
}

describe('after all disks are put back to copies', () => {
  it.each([
    ['all members', ['n1', 'n2', 'n3']],
    ['a majority', ['n1', 'n3']],
  ])('the first token of %s is above the erased ones', async (_, members) => {
    const { cluster } = await scene();
    const rollBack = copyDisks(cluster);
    const erased = await someGrants(cluster);
    rollBack(members);
    // The call waits for the election, so it is the first that the new leader serves.
    expect((await granted(cluster, 'n1', acquireOf('d'))).token).toBeGreaterThan(erased);
  });

  it.each([-HOUR_MS, -YEAR_MS, HOUR_MS, 50 * YEAR_MS])('one clock that is off by %i ms changes nothing', async (ms) => {
    for (const wrong of ['n1', 'n2', 'n3']) {
      const { cluster } = await scene();
      const rollBack = copyDisks(cluster);
      const erased = await someGrants(cluster);
      cluster.node(wrong).wallOffsetMs = ms;
      rollBack();
      const { token } = await granted(cluster, 'n1', acquireOf('d'));
      expect(token).toBeGreaterThan(erased);
      expect(token).toBeLessThan(nowUs(cluster) + 10);
    }
  });

  it.each([-50 * YEAR_MS, -HOUR_MS])(
    'a clock that is off by %i ms matters only until a third one is known',
    async (ms) => {
      const { cluster } = await scene();
      const rollBack = copyDisks(cluster);
      const erased = await someGrants(cluster);
      cluster.node('n2').wallOffsetMs = ms;
      rollBack(['n1', 'n2']);
      await cluster.run(2_500);
      cluster.start('n3');
      await cluster.run(2_500);
      expect((await granted(cluster, 'n1', acquireOf('d'))).token).toBeGreaterThan(erased);
    },
  );

  it('slow clocks matter only until they are set', async () => {
    const { cluster } = await scene();
    const rollBack = copyDisks(cluster);
    const erased = await someGrants(cluster);
    for (const node of cluster.nodes.values()) node.wallOffsetMs = -HOUR_MS;
    rollBack();
    await cluster.run(5_000);
    for (const node of cluster.nodes.values()) node.wallOffsetMs = 0;
    await cluster.run(1_500);
    expect((await granted(cluster, 'n1', acquireOf('d'))).token).toBeGreaterThan(erased);
  });

  it('a watcher that has seen erased revisions must start over after any number of later Advances', async () => {
    const { cluster } = await scene();
    const rollBack = copyDisks(cluster);
    const erased = await someGrants(cluster);
    rollBack();
    const leader = await cluster.untilLeader();
    for (let i = 0; i < 105; i++) {
      await cluster.run(1_050);
      cluster.call(leader, acquireOf('d', { seenRevision: Math.floor(nowUs(cluster)) as Revision }));
    }
    const { messages } = cluster.watches.open(leader, '', erased + 1);
    await cluster.run(100);
    expect(messages.map(({ update }) => update.type)).toEqual(['compacted']);
  });

  it('a watcher that has seen erased revisions is told to start over', async () => {
    const { cluster } = await scene();
    const rollBack = copyDisks(cluster);
    const erased = await someGrants(cluster);
    rollBack();
    const early = cluster.watches.open('n2', '', erased + 1);
    const { token } = await granted(cluster, 'n1', acquireOf('d'));
    const late = cluster.watches.open('n1', '', erased + 1);
    await cluster.run(100);
    for (const { messages } of [early, late])
      expect(messages.map(({ update }) => update)).toEqual([{ type: 'compacted', oldest: token - 1 }]);
  });
});

describe('a new leader', () => {
  it('never moves the revision backward, even if all clocks were set back', async () => {
    const { cluster, leader } = await scene();
    const before = await someGrants(cluster);
    for (const node of cluster.nodes.values()) node.wallOffsetMs = -HOUR_MS;
    cluster.kill(leader);
    const next = await cluster.untilLeader();
    expect((await granted(cluster, next, acquireOf('d'))).token).toBe(before + 4);
    await cluster.run(20_000);
    cluster.start(leader);
    await expectEqualStates(cluster);
    expect(await alarmsOf(cluster, next)).toContain('ahead of the wall clock');
  });

  it('renews at once, and grants after a timeout, if one of two reachable clocks is implausible', async () => {
    const { cluster, leader, followers } = await scene();
    const lease = await granted(cluster, leader, acquireOf('held'));
    cluster.node(followers[0]).wallOffsetMs = -50 * YEAR_MS;
    cluster.kill(leader);
    await cluster.until('a leader', () => cluster.leader() !== undefined);
    const call = cluster.call(followers[1], acquireOf('d'));
    expect(await renew(cluster, followers[1], lease)).toMatchObject([{ type: 'live' }]);
    expect(call.result).toBeUndefined();
    expect(await cluster.answered(call)).toMatchObject({ answer: { outcome: { lease: { token: lease.token + 3 } } } });
    await cluster.run(1_100);
    expect(await alarmsOf(cluster, await cluster.untilLeader())).toContain(`clock of ${followers[0]} is ignored`);
  });

  it('raises no alarm about the headroom while it waits for the clocks', async () => {
    const { cluster, leader, followers } = await scene();
    cluster.latency = [15, 20];
    await cluster.run(60_000);
    for (const from of [leader, followers[0], leader, followers[0]]) {
      await cluster.answered(cluster.call(from, { type: 'transferLeadership', to: undefined }));
      await cluster.run(3_000);
    }
    expect([...cluster.nodes.values()].flatMap(({ logs }) => logs.filter(({ level }) => level === 'warn'))).toEqual([]);
  });

  it('does not end a quiet watch whose start has left the history', async () => {
    const { cluster, leader, followers } = await scene({ options: { watch: { ...WATCH_LIMITS, ringBytes: 200 } } });
    const watch = cluster.watches.open(followers[0], 'quiet', 0);
    await someGrants(cluster);
    await cluster.answered(cluster.call(leader, { type: 'transferLeadership', to: undefined }));
    await granted(cluster, leader, acquireOf('quiet'));
    await cluster.run(100);
    expect(watch.messages.at(-1)?.update.type).toBe('events');
  });

  it('raises no alarm if its own clock is a little behind the majority', async () => {
    const { cluster, leader, followers } = await scene();
    cluster.node(followers[0]).wallOffsetMs = -3_000;
    await cluster.answered(
      cluster.call(leader, { type: 'transferLeadership', to: cluster.node(followers[0]).member.node }),
    );
    await cluster.run(30_000);
    expect(cluster.node(followers[0]).logs.filter(({ level }) => level === 'warn')).toEqual([]);
  });
});

it('the status counts an Advance that is in the log but not applied', async () => {
  const { cluster, leader, followers } = await scene();
  await cluster.run(5_000);
  await cluster.answered(cluster.call(leader, { type: 'transferLeadership', to: undefined }));
  const { token } = await granted(cluster, leader, acquireOf('d'));
  await cluster.run(50);
  for (const node of cluster.nodes.keys()) cluster.kill(node);
  cluster.start(followers[0]);
  const status = responseOf(await cluster.answered(cluster.call(followers[0], { type: 'getStatus' })));
  expect(status).toMatchObject({ lastRevision: token, durableRevision: token });
  expect(cluster.replica(followers[0]).context.lease.revision).toBeLessThan(token - 1_000_000);
});

it('the alarm about a wrong clock lasts until the clock is set', async () => {
  const { cluster, leader, followers } = await scene();
  cluster.node(followers[1]).wallOffsetMs = 60_000;
  await cluster.run(1_200);
  expect(await alarmsOf(cluster, leader)).toContain(`the wall clock of ${followers[1]} is 60 s ahead of that of`);
  cluster.node(followers[1]).wallOffsetMs = 0;
  await cluster.run(1_200);
  expect(await alarmsOf(cluster, leader)).toBe('');
});

it('clocks that jump years ahead within a term raise an alarm, and move no token', async () => {
  const { cluster, leader } = await scene();
  for (const node of cluster.nodes.values()) node.wallOffsetMs = 12 * YEAR_MS;
  await cluster.run(3_000);
  await cluster.answered(
    cluster.call(leader, acquireOf('d', { seenRevision: Math.floor(nowUs(cluster)) as Revision })),
  );
  expect(await alarmsOf(cluster, leader)).toContain('have jumped 4380 days ahead');
  expect(await someGrants(cluster)).toBeLessThan(nowUs(cluster));
  for (const node of cluster.nodes.values()) node.wallOffsetMs = 0;
  await cluster.run(1_500);
  expect(await alarmsOf(cluster, leader)).toBe('');
});

it('the floor that the alarm names acknowledges a revision in the future, but not a later jump', async () => {
  const { cluster } = await scene();
  const alarmAfterRestart = async (aheadMs: number, floor = 0) => {
    for (const [name, node] of cluster.nodes) {
      cluster.kill(name);
      node.wallOffsetMs = aheadMs;
      cluster.start(name, { floor: floor as Revision });
    }
    await someGrants(cluster);
    for (const node of cluster.nodes.values()) node.wallOffsetMs = 0;
    await cluster.run(1_500);
    return await alarmsOf(cluster, await cluster.untilLeader());
  };
  const floor = Number(/setting floor "(\d+)"/.exec(await alarmAfterRestart(YEAR_MS))?.[1]);
  expect(await alarmAfterRestart(0, floor)).toBe('');
  for (const node of cluster.nodes.values()) node.wallOffsetMs = YEAR_MS + 60_000;
  await cluster.run(100);
  expect(await alarmsOf(cluster, await cluster.untilLeader())).not.toContain('behind the wall clock');
  expect(await alarmAfterRestart(2 * YEAR_MS, floor)).toContain('ahead of the wall clock');
});

describe('a client that has seen a higher revision than the leader', () => {
  it('is rejected, and gets a higher token once the leader has caught up with the clock', async () => {
    const { cluster, leader } = await scene();
    await cluster.run(2_000);
    const call = acquireOf('d', { seenRevision: Math.floor(nowUs(cluster) - 500_000) as Revision });
    expect(failureOf(await cluster.answered(cluster.call(leader, call))).reason).toBe('NODE_BEHIND');
    expect((await granted(cluster, leader, call)).token).toBeGreaterThan(call.seenRevision);
  });

  it('causes no entry and no alarm if the revision is invented', async () => {
    const { cluster, leader, followers } = await scene();
    await cluster.run(2_000);
    const { raft } = cluster.replica(leader).context;
    const before = lastIndex(raft);
    const call = acquireOf('d', { seenRevision: Number.MAX_SAFE_INTEGER as Revision });
    expect(failureOf(await cluster.answered(cluster.call(followers[0], call))).reason).toBe('NODE_BEHIND');
    expect(lastIndex(raft)).toBe(before);
    expect(await alarmsOf(cluster, leader)).toBe('');
  });

  it.each([0, HOUR_MS])('causes one warning and no alarm with a revision %i ms ahead of the clock', async (ms) => {
    const { cluster, leader } = await scene();
    for (let i = 0; i < 3; i++) {
      await cluster.run(2_000);
      const seenRevision = Math.floor(nowUs(cluster) + ms * 1_000) as Revision;
      await cluster.answered(cluster.call(leader, acquireOf('d', { seenRevision })));
    }
    expect(cluster.node(leader).logs.filter(({ level }) => level === 'warn')).toMatchObject([
      { message: expect.stringContaining('a client has seen revision') as string },
    ]);
    expect(await alarmsOf(cluster, leader)).toBe('');
  });

  it('causes at most one Advance a second', async () => {
    const { cluster, leader } = await scene();
    const { raft } = cluster.replica(leader).context;
    const before = lastIndex(raft);
    for (let i = 0; i < 250; i++) {
      cluster.call(leader, acquireOf('d', { seenRevision: Math.floor(nowUs(cluster) + 5_000_000) as Revision }));
      await cluster.run(10);
    }
    expect(lastIndex(raft)).toBe(before + 2);
    expect(cluster.replica(leader).context.lease.revision).toBeLessThan(nowUs(cluster));
  });

  it('is not rejected by a deposed leader', async () => {
    const { cluster, leader, followers } = await scene();
    cluster.pause(leader);
    cluster.partition(leader, ...followers);
    const { token } = await granted(cluster, await cluster.untilLeader(), acquireOf('other'));
    const call = cluster.call(leader, acquireOf('d', { seenRevision: token }));
    cluster.resume(leader);
    cluster.heal();
    expect(await cluster.answered(call)).toMatchObject({ answer: { outcome: { type: 'granted' } } });
    expect(await alarmsOf(cluster, leader)).toBe('');
  });
});
