import { once } from 'node:events';
import { expect, it } from 'vitest';
import { clientWorld, grantEverything } from '../world.js';

it('rejects invalid times', async () => {
  await expect(clientWorld().client.acquire('a', { crashGraceMs: 999, progressTimeoutMs: -1 })).rejects.toThrow(
    /crashGraceMs must be 0 or .* not 999; progressTimeoutMs must .* not -1/,
  );
});

it.for([
  { coolDownMs: 0, releases: 1 },
  { coolDownMs: 1, releases: 0 },
])('the timeout counts from the last progress, and ends the renewals: %j', async ({ coolDownMs, releases }) => {
  const reasons: unknown[] = [];
  const { client, time, net } = clientWorld({ listener: { onEvent: ({ reason }) => reasons.push(reason) } });
  const lease = await client.acquire('a', { progressTimeoutMs: 4_321, coolDownMs });
  await time.run(4_320);
  lease.progress();
  await time.run(4_320);
  expect(lease.signal.aborted).toBe(false);
  await time.run(1);
  expect(lease.signal.reason).toMatchObject({ code: 'LEASE_LOST', noProgress: true });
  await time.run(30_000);
  expect([net.of('renew').length, net.of('release').length, reasons.at(-1)]).toEqual([1, releases, 'no_progress']);
});

it('late progress revives no lease, and does nothing without the option', async () => {
  const { client, time } = clientWorld();
  const leases = [await client.acquire('a', { progressTimeoutMs: 100 }), await client.acquire('b')];
  time.stall(100);
  for (const lease of leases) lease.progress();
  expect(leases.map(({ state }) => state)).toEqual(['lost', 'held']);
});

it('the timeouts of several leases start with the last grant', async () => {
  const { client, time, net } = clientWorld();
  const grant = grantEverything();
  net.respond = (arrived) => (net.of('acquire').length === 2 ? undefined : grant(arrived));
  const acquiring = client.acquireAll(['a', 'b'], { progressTimeoutMs: 100 });
  await time.run(500);
  net.last('acquire').reply(grant(net.last('acquire')));
  const leases = await acquiring;
  await time.run(100);
  expect(leases.map(({ signal }) => signal.aborted)).toEqual([true, true]);
});

it('a hung leader campaigns again', async () => {
  const { client, time, net } = clientWorld();
  client.elect('a', { progressTimeoutMs: 100 }, (_, stop) => once(stop, 'abort')).catch(() => undefined);
  await time.run(150);
  expect(net.of('acquire')).toHaveLength(2);
});
