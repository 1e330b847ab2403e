import { describe, expect, it } from 'vitest';
import type { EndReason } from '../../../src/base/api.js';
import { ZERO_REVISION } from '../../../src/base/revision.js';
import { clientWorld, held, successReply, within } from '../world.js';

const endedBy = (reason: EndReason) => ({ lease: undefined, reason, by: '', note: '', currentToken: ZERO_REVISION });

describe('acquireAll', () => {
  it('takes each domain once, in byte order, and returns the leases as they were asked for', async () => {
    const { client, net } = clientWorld();
    const leases = await client.acquireAll(['b', 'a', 'B', 'b']);
    expect(net.of('acquire').map(({ call }) => call.domain)).toEqual(['B', 'a', 'b']);
    expect(leases.map(({ domain }) => domain)).toEqual(['b', 'a', 'B', 'b']);
  });

  it('releases the earlier leases if a later one is not granted', async () => {
    const { client, net } = clientWorld();
    const grant = net.respond;
    net.respond = (arrived) =>
      arrived.call.type === 'acquire' && arrived.call.domain === 'b'
        ? successReply(held(arrived.call.requestId))
        : grant(arrived);
    await expect(client.acquireAll(['a', 'b', 'c'])).rejects.toMatchObject({ code: 'NOT_GRANTED', domain: 'b' });
    expect(net.of('release').map(({ call }) => call.lease.domain)).toEqual(['a']);
    expect(net.of('acquire')).toHaveLength(2);
  });

  it('spends one wait on all domains', async () => {
    const { client, net, time } = clientWorld();
    const grant = net.respond;
    net.respond = (arrived) => {
      if (arrived.call.type === 'acquire') time.stall(400);
      return grant(arrived);
    };
    await client.acquireAll(['a', 'b'], { waitMs: 1_000 });
    expect(net.of('acquire').map(({ call }) => call.waitMs)).toEqual([1_000, 600]);
  });

  it('stops waiting when an earlier lease is lost', async () => {
    const { client, net, time } = clientWorld();
    const grant = net.respond;
    net.respond = (arrived) => {
      const { call } = arrived;
      if (call.type === 'acquire' && call.domain === 'b') return undefined;
      if (call.type !== 'renew') return grant(arrived);
      return successReply({ type: 'renew', results: [{ type: 'ended', ended: endedBy('force_released') }] });
    };
    const all = client.acquireAll(['a', 'b'], { waitMs: Infinity });
    await expect(within(time, 10_000, all)).rejects.toMatchObject({ code: 'LEASE_LOST', domain: 'a' });
    await expect(all).rejects.toMatchObject({ outcome: 'not-done' });
    expect(net.last('withdraw').call.domain).toBe('b');
  });

  it.each([
    [['a', 'z z'], {}, 'encodeDomain'],
    ['ab', {}, 'must be an array'],
    [['a'], { slots: 2 }, 'unknown option slots'],
    [['a', 'b'], { minHoldMs: 9 }, 'minHoldMs needs a single domain'],
  ])('sends nothing for %j with %j', async (domains, options, text) => {
    const { client, net } = clientWorld();
    await expect(client.acquireAll(domains as string[], options as never)).rejects.toThrow(text);
    expect(net.arrived).toEqual([]);
  });
});

it('withLeases releases all leases when the work throws', async () => {
  const { client, net } = clientWorld();
  await expect(client.withLeases(['a', 'b'], {}, () => Promise.reject(new Error('mine')))).rejects.toThrow('mine');
  expect(net.of('release')).toHaveLength(2);
});

describe('a loss during the work', () => {
  it('turns a result into an error if the safe deadline has passed', async () => {
    const { client, time } = clientWorld();
    const paused = (): number => {
      time.stall(20_000);
      return 7;
    };
    expect(await client.withLease('a', {}, () => 7)).toBe(7);
    await expect(client.withLease('a', {}, paused)).rejects.toMatchObject({ code: 'LEASE_LOST' });
    await expect(client.withLeases(['a', 'b'], {}, paused)).rejects.toThrow('is lost');
  });

  it.each([
    ['force_released', 'LEASE_LOST'],
    ['expired', 7],
  ] as const)('learns from the release that a held lease was %s, and gives %s', async (reason, expected) => {
    const { client, net } = clientWorld();
    const result = client.withLease('a', {}, () => {
      net.respond = () => successReply({ type: 'release', released: false, ended: endedBy(reason) });
      return 7;
    });
    expect(await result.catch((error: unknown) => (error as { code: string }).code)).toBe(expected);
  });
});

it.each([
  ['minimum hold', { minHoldMs: 5_000 }],
  ['shared mode', { shared: true }],
])('a grant that lacks the requested %s is withdrawn', async (name, options) => {
  const { client, net } = clientWorld();
  await expect(client.acquire('a', options)).rejects.toThrow(`ignored the ${name}`);
  expect(net.last('withdraw').call.requestId).toBe(net.last('acquire').call.requestId);
});

describe('work whose body would run after the release', () => {
  function* steps(): Generator<number> {
    yield 1;
  }
  async function* asyncSteps(): AsyncGenerator<number> {
    yield await Promise.resolve(1);
  }

  it('is rejected as an array of promises', async () => {
    const { client } = clientWorld();
    await expect(client.withLease('a', {}, () => [Promise.resolve()])).rejects.toThrow('Promise.all');
  });

  it.each<[string, () => unknown]>([
    ['a generator', steps],
    ['a bound async generator', asyncSteps.bind(undefined)],
  ])('is rejected by every method: %s', async (_, work) => {
    const { client, net } = clientWorld();
    await expect(client.withLease('a', {}, work)).rejects.toThrow('returns a generator');
    await expect(client.withLeases(['a'], {}, work)).rejects.toThrow('returns a generator');
    await expect(client.slots('a', 1).withLease({}, work)).rejects.toThrow('returns a generator');
    await expect(client.elect('a', {}, work)).rejects.toThrow('returns a generator');
    expect(net.of('acquire')).toEqual([]);
  });

  it('is rejected after the work, without a claim that nothing was done', async () => {
    const { client, net } = clientWorld();
    await client.withLease('a', {}, () => [1].values());
    const work = () => Promise.resolve(steps());
    const rejection = { code: 'INVALID_OPTIONS', outcome: 'unknown' };
    await expect(client.withLease('a', {}, work)).rejects.toMatchObject(rejection);
    await expect(client.elect('a', {}, work)).rejects.toMatchObject(rejection);
    expect(net.of('release')).toHaveLength(3);
  });
});

it('check passes only while the lease is surely held', async () => {
  const { client, time } = clientWorld();
  const [lease, released] = await client.acquireAll(['a', 'b'], { ttlMs: 9_000 });
  await released?.release();
  const check = () => lease?.check();
  check();
  expect(() => released?.check()).toThrow('has been released');
  time.stall(7_000);
  expect(check).toThrow('may be lost');
  time.stall(7_000);
  expect(check).toThrow('is lost');
});
