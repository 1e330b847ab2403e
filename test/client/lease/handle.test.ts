/** A lease handle behaves like a plain object, whatever its implementation saves. */
import { inspect } from 'node:util';
import { describe, expect, test } from 'vitest';
import { BASE, clientWorld, INCARNATION, within } from '../world.js';

const TTL = 15_000;

async function setUp() {
  const world = clientWorld();
  const lease = await within(world.time, 100, world.client.acquire('d', { ttlMs: TTL }));
  return { ...world, lease };
}

describe('a lease handle', () => {
  test('has its fields and methods as own keys', async () => {
    const { lease } = await setUp();
    expect(Object.getPrototypeOf(lease)).toBe(Object.prototype);
    expect(Object.keys(lease).sort().join(' ')).toBe(
      'check cluster domain grantedAt holder incarnation isHeld issuer leftMs metadata progress release reportFailure signal state token ttlMs',
    );
  });

  test('can be destructured', async () => {
    const { net, lease } = await setUp();
    // oxlint-disable-next-line typescript/unbound-method -- The test is about unbound methods.
    const { release, isHeld, leftMs, signal } = lease;
    expect([isHeld(), leftMs() > 0, signal.aborted]).toEqual([true, true, false]);
    await release();
    expect([isHeld(), leftMs(), signal.aborted]).toEqual([false, 0, false]);
    expect(net.of('release')).toHaveLength(1);
  });

  test('can be spread, and the copy controls the same lease', async () => {
    const { lease } = await setUp();
    {
      await using copy = { ...lease };
      expect(Reflect.ownKeys(copy)).toEqual([...Object.keys(lease), Symbol.asyncDispose]);
      expect(copy.signal).toBe(lease.signal);
      expect([copy.state, copy.isHeld()]).toEqual(['held', true]);
    }
    expect(lease.state).toBe('released');
  });

  test('works behind a proxy and as a prototype', async () => {
    const { lease } = await setUp();
    for (const wrapper of [new Proxy(lease, {}), Object.create(lease) as typeof lease]) {
      expect(wrapper.signal).toBe(lease.signal);
      expect(wrapper.state).toBe('held');
    }
  });

  test('works behind a proxy that also wraps nested plain objects', async () => {
    const { lease } = await setUp();
    const deep = <T>(value: T): T =>
      Object.prototype.toString.call(value) === '[object Object]'
        ? (new Proxy(value as object, { get: (...read) => deep<unknown>(Reflect.get(...read)) }) as T)
        : value;
    expect([deep(lease).state, deep(lease).signal.aborted]).toEqual(['held', false]);
  });

  test('lets a JavaScript program replace its signal', async () => {
    const { lease } = await setUp();
    const signal = AbortSignal.any([lease.signal]);
    Object.assign(lease, { signal });
    expect({ ...lease }.signal).toBe(signal);
  });

  test('can be written as JSON and logged', async () => {
    const { lease } = await setUp();
    expect(JSON.parse(JSON.stringify(lease))).toEqual({
      domain: 'd',
      token: String(BASE + 101),
      holder: 'tester',
      metadata: {},
      ttlMs: TTL,
      grantedAt: new Date(1_796_000_000_000).toISOString(),
      cluster: 'test',
      issuer: 'fencepost:test',
      incarnation: INCARNATION,
      signal: {},
      state: 'held',
    });
    expect(inspect(lease)).toContain(`{\n  domain: 'd',\n  token: ${BASE + 101}n,`);
    expect(inspect(lease)).not.toContain('sentAt');
  });

  test('has an aborted signal if the signal is first read after the loss', async () => {
    const { time, lease } = await setUp();
    time.stall(TTL);
    expect(lease.isHeld()).toBe(false);
    const { signal } = lease;
    expect(signal.aborted).toBe(true);
    expect(signal.reason).toMatchObject({ code: 'LEASE_LOST', domain: 'd', token: lease.token });
    expect(lease.signal).toBe(signal);
  });
});
