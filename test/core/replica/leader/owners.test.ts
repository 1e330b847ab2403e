/** Only the certificate subject that acquired a lease can renew it. */
import { expect, it } from 'vitest';
import { acquireOf, responseOf, granted, refOf } from '../helpers.js';
import { holderOf, scene } from '../waiters/kit.js';

it("a batch renewal skips another subject's lease, and renews the caller's own and unbound leases", async () => {
  const { cluster, followers } = await scene();
  const acquire = async (domain: string) =>
    refOf(await granted(cluster, followers[0], acquireOf(domain, { ttlMs: 3_000, holder: domain })));
  const leases = [await acquire('unbound')];
  for (const name of ['alice', 'bob']) {
    cluster.principal = { name: `CN=${name}`, authenticated: true };
    leases.push(await acquire(name));
  }
  await cluster.run(2_000);
  const renewed = responseOf(await cluster.answered(cluster.call(followers[0], { type: 'renew', leases })));
  expect(renewed).toMatchObject({
    results: [{ type: 'live' }, { ended: { reason: 'never_granted' } }, { type: 'live' }],
  });
  await cluster.run(2_000);
  expect(leases.map(({ domain }) => holderOf(cluster, domain))).toEqual(['unbound', undefined, 'bob']);
});
