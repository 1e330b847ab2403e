import { expect, it } from 'vitest';
import type { Call } from '../../../src/base/api.js';
import type { Domain } from '../../../src/base/ids.js';
import { MemoryCluster } from '../../support/memory-cluster.js';
import { acquireOf, expectEqualStates, failureOf, granted, others, responseOf } from './helpers.js';

const GROW: Call = { type: 'changeSemaphore', name: 'gpu' as Domain, action: 'grow', slots: 3 };
const LIST = { type: 'listSemaphores', prefix: '', after: '' } as const;

async function started(options = {}) {
  const cluster = new MemoryCluster({ options });
  const leader = await cluster.untilLeader();
  const [follower = ''] = others(cluster, leader);
  await cluster.run(200);
  return { cluster, leader, follower };
}

it('grants a new slot to a waiting call, and audits the change once', async () => {
  const { cluster, leader, follower } = await started();
  await granted(cluster, leader, acquireOf('gpu', { slots: 2 }));
  await granted(cluster, leader, acquireOf('gpu', { slots: 2 }));
  const waiting = cluster.call(follower, acquireOf('gpu', { slots: 2, waitMs: 9_000 }));
  await cluster.run(100);
  expect(responseOf(await cluster.answered(cluster.call(follower, GROW)))).toMatchObject({ outcome: 'done' });
  expect(responseOf(await cluster.answered(waiting))).toMatchObject({ outcome: { lease: { domain: 'gpu#2' } } });
  await cluster.answered(cluster.call(follower, GROW));
  const audited = [...cluster.nodes.values()].flatMap(({ logs }) => logs.filter(({ level }) => level === 'audit'));
  expect(audited).toMatchObject([{ message: 'semaphore resized', fields: { domain: 'gpu', slots: '2 -> 3' } }]);
  await cluster.run(500);
  await expectEqualStates(cluster);
});

it('lists semaphores in pages, in byte order', async () => {
  const { cluster, leader, follower } = await started();
  const names = Array.from({ length: 1_001 }, (_, at) => `s${at}`);
  const calls = names.map((name) => cluster.call(leader, acquireOf(name, { slots: 2 })));
  for (const call of calls) await cluster.answered(call);
  const page = async (more: object) => {
    const response = responseOf(await cluster.answered(cluster.call(follower, { ...LIST, ...more })));
    if (response.type !== 'listSemaphores') throw new Error(response.type);
    return { names: response.semaphores.map(({ name }) => name), next: response.next };
  };
  const first = await page({});
  expect(first.names).toEqual(names.sort().slice(0, 1_000));
  expect(await page({ after: first.next })).toEqual({ names: ['s999'], next: '' });
  expect(await page({ prefix: 's100' })).toEqual({ names: ['s100', 's1000'], next: '' });
});

it('lets clients retry a full quota of semaphores only if waiting can free it', async () => {
  const cluster = new MemoryCluster({ limits: { semaphores: 2 } });
  const leader = await cluster.untilLeader();
  const [follower = ''] = others(cluster, leader);
  await cluster.run(200);
  const rejection = async () =>
    failureOf(await cluster.answered(cluster.call(follower, acquireOf('new', { slots: 2 }))));
  await granted(cluster, leader, acquireOf('gpu', { slots: 2 }));
  const passing = await rejection();
  expect(passing).toMatchObject({ reason: 'QUOTA_EXCEEDED', outcome: 'not-done' });
  expect(passing.message).toContain('this limit is fixed, but a semaphore that becomes idle makes room');
  expect(passing.permanent).toBeUndefined();
  await cluster.answered(cluster.call(follower, GROW));
  const final = await rejection();
  expect(final).toMatchObject({ reason: 'QUOTA_EXCEEDED', outcome: 'not-done', permanent: true });
  expect(final.message).toMatch(/limit of semaphores: 1;.*fencepost semaphore delete/);
});
