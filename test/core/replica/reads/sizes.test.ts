/** Responses and log entries stay bounded when the state is as large as the limits allow. */
import { expect, it } from 'vitest';
import type { Metadata } from '../../../../src/base/api.js';
import { MAX_PAGE_BYTES, MAX_SKIPPED_WAITERS } from '../../../../src/base/limits.js';
import { METHOD_OF } from '../../../../src/wire/public/methods.js';
import { MANY_PAIRS, ONE_PAIR } from '../../../support/largest.js';
import { acquireOf, responseOf, granted, release } from '../helpers.js';
import { heldScene, holderOf, scene, TTL_MS, WAITING, waiters } from '../waiters/kit.js';

it.each<[string, Metadata, number]>([
  ['one large metadata pair', ONE_PAIR, 500],
  ['many small metadata pairs', MANY_PAIRS, 70],
])('List pages of leases with %s end at the byte budget and miss no domain', async (_, metadata, count) => {
  const { cluster, leader, followers } = await scene();
  const names = Array.from({ length: count }, (_, at) => `${String(at).padStart(4, '0')}/${'d'.repeat(250)}`);
  for (const name of names) {
    await granted(cluster, leader, acquireOf(name, { holder: 'h'.repeat(255), metadata, ttlMs: TTL_MS }));
  }
  const pages: string[][] = [];
  let after = '';
  do {
    const call = { type: 'list', prefix: '', pageSize: 1_000, after, freshness: 'linearizable' } as const;
    const answer = responseOf(await cluster.answered(cluster.call(followers[0], call)));
    if (answer.type !== 'list') expect.fail(answer.type);
    const encoded = METHOD_OF.list.responseSerialize({ header: undefined, answer, version: '' });
    expect(encoded.length).toBeLessThanOrEqual(MAX_PAGE_BYTES);
    pages.push(answer.domains.map(({ domain }) => domain));
    after = answer.next;
  } while (after !== '');
  expect(pages.length).toBeGreaterThan(2);
  expect(pages.flat()).toEqual(names);
});

it('a release skips a bounded number of disconnected waiters, and the next waiter gets the lease', async () => {
  const count = MAX_SKIPPED_WAITERS + 2;
  const { cluster, leader, lease } = await heldScene({ limits: { queue: count } });
  const calls = Array.from({ length: count }, (_, at) =>
    cluster.call(leader, acquireOf('d', { ...WAITING, holder: `w${at}` }), 100_000),
  );
  await cluster.run(500);
  expect(waiters(cluster)).toHaveLength(count);
  for (const call of calls) cluster.cancel(call);
  await release(cluster, leader, lease);
  expect(holderOf(cluster)).toBe(`w${MAX_SKIPPED_WAITERS}`);
});
