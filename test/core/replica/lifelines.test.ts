/** Tests what clients and operators see of a crash grace. The simulator tests when it applies. */
import { describe, expect, it } from 'vitest';
import { CRASH_END, LIFELINE_REPORT_MS, type LifelineCall } from '../../../src/base/lifeline.js';
import { MemoryCluster } from '../../support/memory-cluster.js';
import { acquire, acquireOf, expectEqualStates, get, granted, newRequestId, others, renew, verify } from './helpers.js';

const id = newRequestId();
const CLOSED: LifelineCall = { type: 'lifeline', step: 'closed', id, number: 1, route: 'r', resumed: false };
const OPTIONS = { ttlMs: 300_000, crashGraceMs: 1_000, lifelineId: id };

async function started(options = {}) {
  const cluster = new MemoryCluster({ options });
  const leader = await cluster.untilLeader();
  await cluster.run(200);
  return { cluster, leader, follower: others(cluster, leader)[0] ?? '' };
}

it('ends each lease after its own grace, as an expiry with a cause, and shows the id to nobody', async () => {
  const { cluster, leader, follower } = await started();
  const short = await granted(cluster, follower, acquireOf('a', { ...OPTIONS, coolDownMs: 9_000 }));
  const long = await granted(cluster, follower, acquireOf('b', { ...OPTIONS, crashGraceMs: 2_000 }));
  expect(short.crashGraceMs).toBe(1_000);
  expect(short).not.toHaveProperty('lifelineId');
  expect(JSON.stringify(await get(cluster, leader, 'a'))).not.toContain(id);
  cluster.call(leader, { ...CLOSED, step: 'witness', id: newRequestId() });
  cluster.call(follower, CLOSED);
  await cluster.run(1_400);
  expect(await verify(cluster, follower, short)).toMatchObject({ ended: { reason: 'expired', ...CRASH_END } });
  expect((await get(cluster, leader, 'a')).coolDownLeftMs).toBeGreaterThan(0);
  expect(await verify(cluster, follower, long)).toMatchObject({ type: 'live' });
  await cluster.run(1_000);
  const audited = [...cluster.nodes.values()].flatMap(({ logs }) => logs.filter(({ level }) => level === 'audit'));
  expect(audited).toMatchObject(['a', 'b'].map((domain) => ({ fields: { domain, by: 'lifeline' } })));
  await expectEqualStates(cluster);
});

it.each([
  [0, 'ended'],
  [400, 'live'],
])('a renewal just before a report that has waited for %i ms leaves the lease %s', async (waitedMs, type) => {
  const { cluster, leader, follower } = await started();
  const lease = await granted(cluster, leader, acquireOf('a', OPTIONS));
  cluster.call(leader, { ...CLOSED, step: 'witness', id: newRequestId() });
  await renew(cluster, leader, lease);
  cluster.call(follower, CLOSED, LIFELINE_REPORT_MS - waitedMs);
  await cluster.run(2_000);
  expect(await verify(cluster, leader, lease)).toMatchObject({ type });
});

it('counts a witness at a follower whose heartbeats are slow', async () => {
  const { cluster, leader, follower } = await started({ heartbeatMs: 800, electionMinMs: 3_000, electionMaxMs: 4_000 });
  const lease = await granted(cluster, leader, acquireOf('a', OPTIONS));
  cluster.call(follower, { ...CLOSED, step: 'witness', id: newRequestId() });
  cluster.call(leader, CLOSED);
  await cluster.run(2_000);
  expect(await verify(cluster, leader, lease)).toMatchObject({ type: 'ended' });
});

it('says what a lease is waiting for, in reads and denials', async () => {
  const { cluster, leader, follower } = await started();
  await granted(cluster, leader, acquireOf('a', { ...OPTIONS, crashGraceMs: 30_000 }));
  const statusAfter = async (call: Partial<LifelineCall>) => {
    cluster.call(follower, { ...CLOSED, ...call }, call.step === 'witness' ? 60_000 : LIFELINE_REPORT_MS);
    await cluster.run(2_500);
    return (await get(cluster, follower, 'a')).lease?.lifeline;
  };
  expect(await statusAfter({ step: 'opened' })).toMatchObject({ state: 'missing', crashGraceMs: 30_000 });
  expect(await statusAfter({ step: 'witness' })).toMatchObject({ state: 'open', closedAtUnixMs: 0 });
  const closed = await statusAfter({});
  expect(closed?.explanation).toMatch(/grace is 30s.* closed 2s ago.* and none is/);
  const denial = async (options = {}) => JSON.stringify(await acquire(cluster, follower, acquireOf('a', options)));
  expect(await denial()).toContain('and none is. This request has no crash grace.');
  const lifelineId = newRequestId();
  await statusAfter({ step: 'witness', id: lifelineId, route: 'other' });
  expect(await denial({ ...OPTIONS, lifelineId })).toContain('This client has another role or other endpoints');
  expect((await statusAfter({ step: 'witness', id: newRequestId() }))?.explanation).toContain('ends in 27s');
  expect(await statusAfter({ step: 'opened', id: newRequestId(), resumed: true })).toMatchObject({ state: 'pardoned' });
});

describe('a successor', () => {
  /** Retries as a client does: each attempt has a second, or the rest of `limitMs`. */
  async function afterCrash({ crashGraceMs = 1_000, deadForMs = 10_000, waitMs = 0, limitMs = 30_000, ...lifeline }) {
    const { cluster, leader, follower } = await started();
    await granted(cluster, leader, acquireOf('a', { ...OPTIONS, crashGraceMs }));
    if (deadForMs > 0) cluster.call(leader, CLOSED);
    await cluster.run(deadForMs);
    const lifelineId = newRequestId();
    cluster.call(follower, { ...CLOSED, step: 'witness', id: lifelineId, ...lifeline }, 60_000);
    const call = acquireOf('a', { ...OPTIONS, lifelineId, waitMs });
    const from = cluster.now;
    for (let leftMs = limitMs; leftMs >= 150; leftMs = from + limitMs - cluster.now) {
      const result = await cluster.answered(cluster.call(follower, call, Math.min(1_000, leftMs)));
      const outcome =
        result.type === 'answer' && result.answer.type === 'acquire' ? result.answer.outcome.type : 'queued';
      if (outcome !== 'queued') return [outcome, Math.floor((cluster.now - from) / 1_000)];
      await cluster.run(125);
    }
    return ['error'];
  }

  it.each([
    ['without a wait', 'granted', 1, {}],
    ['with too short a wait', 'granted', 1, { waitMs: 300 }],
    ['after a long grace', 'granted', 4, { crashGraceMs: 12_000 }],
    ['that waits for a part of a long grace', 'granted', 4, { crashGraceMs: 12_000, waitMs: 10_000 }],
    ['that waits for all of a long grace', 'granted', 8, { crashGraceMs: 8_000, waitMs: 20_000 }],
    ['early in a long grace', 'notGranted', 0, { crashGraceMs: 30_000 }],
    ['of a live holder', 'notGranted', 0, { deadForMs: 0 }],
    ['on another route', 'notGranted', 0, { route: 'other' }],
    ['that never becomes a witness', 'notGranted', 5, { step: 'opened' }],
  ])('%s gets %s after %i virtual seconds', async (_, outcome, seconds, situation) => {
    expect(await afterCrash(situation)).toEqual([outcome, seconds]);
  });

  it.each([0, 200, 400, 500])('is not denied by a leader that stalls after %i ms', async (afterMs) => {
    const { cluster, leader } = await started();
    await granted(cluster, leader, acquireOf('a', OPTIONS));
    cluster.call(leader, CLOSED);
    await cluster.run(2_000);
    const attempt = cluster.call(leader, acquireOf('a', { ...OPTIONS, lifelineId: newRequestId(), waitMs: 0 }), 1_000);
    await cluster.run(afterMs);
    cluster.pause(leader);
    await cluster.run(300);
    cluster.resume(leader);
    expect(await cluster.answered(attempt)).toMatchObject({ failure: { reason: 'OVERLOADED' } });
  });

  it.each([200, 480, 700, 1_000, 1_600, 3_000])('with a call timeout of %i ms gets no error', async (limitMs) => {
    const [outcome] = await afterCrash({ crashGraceMs: 5_000, deadForMs: 5_000, limitMs });
    expect(outcome).toBe('notGranted');
  });
});
