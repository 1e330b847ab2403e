import { expect, it } from 'vitest';
import type { NodeId } from '../../../../src/base/ids.js';
import { EVIDENCE_MS, EVIDENCE_WAIT_MS } from '../../../../src/base/verdict.js';
import { statusResponse } from '../../../../src/core/replica/reads/responses.js';
import type { Event } from '../../../../src/core/replica/types.js';
import { acquireOf, others } from '../helpers.js';
import { scene } from '../waiters/kit.js';

/** A cluster that has worked for a while, and the leader's view of one follower. */
async function watched() {
  const { cluster, leader, followers } = await scene();
  const node = followers[0] as NodeId;
  await cluster.run(EVIDENCE_WAIT_MS);
  const status = () => statusResponse(cluster.replica(leader).context);
  return {
    cluster,
    leader,
    node,
    alarms: () => status().alarms,
    condition: () => status().members.find((member) => member.node === node)?.verdict?.condition,
    tell: (to: string, event: Event) => {
      cluster.dispatchTo(cluster.node(to), event);
    },
    hiccup: async () => {
      cluster.pause(node);
      await cluster.run(700);
      cluster.resume(node);
      await cluster.run(1_000);
    },
  };
}

it('a hiccup leaves a member unproven for a while, without an alarm', async () => {
  const { cluster, condition, alarms, hiccup } = await watched();
  expect(condition()).toBe('working');
  await hiccup();
  expect([condition(), alarms()]).toEqual(['unproven', []]);
  await cluster.run(EVIDENCE_MS);
  expect(condition()).toBe('working');
});

it('repeated hiccups make a member unsteady, until it has worked for longer', async () => {
  const { cluster, condition, alarms, hiccup } = await watched();
  for (let count = 0; count < 3; count++) await hiccup();
  await cluster.run(EVIDENCE_MS);
  expect([condition(), alarms()]).toEqual(['unsteady', [expect.stringContaining('keeps losing contact')]]);
  await cluster.run(EVIDENCE_WAIT_MS);
  expect([condition(), alarms()]).toEqual(['working', []]);
});

it('restarts do not count among the gaps of an unsteady member', async () => {
  const { cluster, node, condition, hiccup } = await watched();
  for (let count = 0; count < 2; count++) {
    cluster.kill(node);
    await cluster.run(700);
    cluster.start(node);
    await cluster.run(1_000);
  }
  await hiccup();
  await hiccup();
  await cluster.run(EVIDENCE_MS);
  expect(condition()).toBe('working');
});

it('a late path raises an alarm only if it lasts', async () => {
  const { cluster, leader, node, condition, alarms, tell } = await watched();
  tell(leader, { type: 'path', node, state: 'late' });
  await cluster.run(1_000);
  expect([condition(), alarms()]).toEqual(['unproven', []]);
  await cluster.run(EVIDENCE_MS);
  expect([condition(), alarms()]).toEqual(['no_large_messages', [expect.stringContaining('check the MTU')]]);
});

it('a member tells the leader when it has no descriptors left', async () => {
  const { cluster, node, condition, tell } = await watched();
  tell(node, { type: 'descriptors', areExhausted: true });
  await cluster.run(200);
  expect(condition()).toBe('no_descriptors');
  tell(node, { type: 'descriptors', areExhausted: false });
  await cluster.run(200);
  expect(condition()).toBe('working');
});

it('a member whose writes all take over a second has a slow disk, and one whose disk hangs is stuck', async () => {
  const { cluster, leader, node, condition } = await watched();
  const write = (domain: string) => cluster.call(leader, acquireOf(domain, { ttlMs: 600_000 }));
  cluster.node(node).slowDiskMs = 1_500;
  for (let count = 0; count < 4; count++) {
    write(`slow${count}`);
    await cluster.run(1_800);
  }
  await cluster.until('the verdict slow_disk', () => condition() === 'slow_disk', EVIDENCE_MS);
  cluster.node(node).slowDiskMs = 60_000;
  write('hung');
  await cluster.run(EVIDENCE_MS);
  expect(condition()).not.toBe('slow_disk');
  await cluster.run(EVIDENCE_MS);
  expect(condition()).toBe('stuck');
});

it('members have a full disk once so many lack space that nothing is granted', async () => {
  const { cluster, leader, node, condition } = await watched();
  const fill = async (name: string) => {
    cluster.dispatchTo(cluster.node(name), { type: 'diskFree', bytes: 0 });
    cluster.call(leader, acquireOf(`after-${name}`));
    await cluster.run(500);
  };
  await fill(node);
  expect(condition()).toBe('working');
  for (const other of others(cluster, leader)) await fill(other);
  expect(condition()).toBe('full_disk');
});

it('a member that has stopped is silent', async () => {
  const { cluster, node, condition } = await watched();
  cluster.kill(node);
  await cluster.run(EVIDENCE_MS + 200);
  expect(condition()).toBe('silent');
});
