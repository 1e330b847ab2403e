/** The uptime is expensive to read. The client saves readings, but never one that decides whether a lease is held. */
// @module-tag extended
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { elapsedMs, Timeline } from '../../../src/client/clock.js';
import type { Lease } from '../../../src/client/lease/lease.js';
import { clientWorld, FakeTime, grantEverything, header, settle, within } from '../world.js';

const TTL = 15_000;

test('an acquire and its release read the uptime once', async () => {
  const { time, client } = clientWorld();
  await (await client.acquire('first')).release();
  time.uptimeReads = 0;
  for (let cycle = 0; cycle < 10; cycle++) await (await client.acquire('d')).release();
  expect(time.uptimeReads).toBe(10);
});

test('the grants of one message share a reading of the uptime', async () => {
  const { time, net, client } = clientWorld();
  await client.get('d');
  const [grant, shared] = [grantEverything(), header()];
  net.respond = (arrived) => ({ ...grant(arrived), header: shared });
  time.uptimeReads = 0;
  await Promise.all(['a', 'b', 'c'].map((domain) => client.acquire(domain)));
  expect(time.uptimeReads).toBe(1);
});

describe('a suspend that only the uptime shows', () => {
  test.each<[string, (lease: Lease) => unknown, unknown]>([
    ['isHeld', (lease) => lease.isHeld(), false],
    ['state', (lease) => lease.state, 'lost'],
    ['leftMs', (lease) => lease.leftMs(), 0],
  ])('is seen by %s right after another reading', async (_, read, expected) => {
    const { time, client } = clientWorld();
    const lease = await client.acquire('d', { ttlMs: TTL });
    expect(lease.isHeld()).toBe(true);
    time.pause({ uptimeMs: TTL });
    expect(read(lease)).toBe(expected);
  });

  test('is seen before a grant is returned', async () => {
    const { time, net, client } = clientWorld();
    await client.acquire('earlier');
    net.respond = () => undefined;
    const acquiring = client.acquire('d', { ttlMs: TTL });
    await settle();
    time.pause({ uptimeMs: TTL });
    net.last('acquire').reply(grantEverything()(net.last('acquire')));
    net.respond = grantEverything();
    await within(time, 500, acquiring);
    expect(net.of('withdraw')).toHaveLength(1);
  });
});

test('a suspend just before an acquire does not count against its lease', async () => {
  const { time, client } = clientWorld();
  await client.get('d');
  time.pause({ uptimeMs: TTL, wallMs: TTL });
  expect((await client.acquire('d', { ttlMs: TTL })).state).toBe('held');
});

test('an interval that starts at a recent moment is never shorter than one that starts at a full reading', async () => {
  const ms = fc.oneof(fc.nat(6), fc.nat(60_000));
  const step = fc.record({ monotonicMs: ms, uptimeMs: ms, wallMs: fc.oneof(ms, fc.integer({ min: -60_000, max: 0 })) });
  await fc.assert(
    fc.property(step, step, (before, during) => {
      const time = new FakeTime();
      const [saving, exact] = [new Timeline(time.runtime.clocks), new Timeline(time.runtime.clocks)];
      saving.now();
      exact.now();
      time.pause(before);
      const [recent, full] = [saving.recent(), exact.now()];
      time.pause(during);
      expect(elapsedMs(recent, saving.now())).toBeGreaterThanOrEqual(elapsedMs(full, exact.now()));
    }),
    { numRuns: 1_000 },
  );
});
