/** What the dashboard's search finds, and what it admits not to know. */
import { expect, it } from 'vitest';
import { encodeDomain } from '../../../src/client/encode-domain.js';
import type { ListRequest } from '../../../src/server/dashboard/api/client.js';
import type { Freshness } from '../../../src/server/dashboard/api/types.js';
import { LeasePage, type Query } from '../../../src/server/dashboard/model/lease-page.js';
import { matching } from '../../../src/server/dashboard/model/matching.js';
import { disjoint } from '../../../src/server/dashboard/model/prefixes.js';

/** Reads a page of domains that have a waiter and no lease. Only `gpu` is a semaphore. */
async function read(names: string[], query: Partial<Query>, freshness: Freshness = 'FRESHNESS_LINEARIZABLE') {
  const api = {
    list: ({ prefix, pageToken, pageSize }: ListRequest) => {
      const rest = names.filter((name) => name.startsWith(prefix) && name > pageToken);
      const domains = rest.slice(0, pageSize).map((name) => ({ name, queueLength: 1 }));
      return Promise.resolve({ domains, nextPageToken: rest.length > pageSize ? (rest[pageSize - 1] ?? '') : '' });
    },
    semaphores: () => Promise.resolve({ semaphores: [{ name: 'gpu', slots: 2, taken: 2 }] }),
    get: () => expect.fail(),
  };
  const page = new LeasePage({ api, freshness: () => freshness }, { prefix: '', contains: '', after: '', ...query });
  do await page.step(new AbortController().signal);
  while (page.scan === 'running');
  return page;
}

it.each<Partial<Query>>([{ contains: 'item' }, { waiting: true }, { sort: 'queue' }])(
  'the search %o pages through all readable prefixes',
  async (query) => {
    const under = (prefix: string): string[] => Array.from({ length: 16 }, (_, at) => `${prefix}item-${10 + at}`);
    const prefixes = disjoint(['d/', 'a/', 'a/item', 'c/', 'a/']);
    const found: string[] = [];
    let after = '';
    do {
      const page = await read(['a/', 'b/', 'd/'].flatMap(under), { ...query, prefix: 'd/', prefixes, after });
      found.push(...(page.rows ?? []).map(({ name }) => name));
      after = page.next;
    } while (after !== '');
    expect(found).toEqual(['a/', 'd/'].flatMap(under));
  },
);

it.each(['müller', 'Mu\u0308ller & Co', '=C3=BC'])('%s finds an encoded name', (text) => {
  const domain = { name: encodeDomain('customers/Müller & Co') };
  expect(matching([domain, { name: 'customers/Miller=FF' }], text)).toEqual([domain]);
});

it('a filter tells a full semaphore from a domain that nobody holds, unless there is no leader', async () => {
  const page = await read(['free', 'gpu'], { waiting: true });
  expect(page.semaphores).toMatchObject([{ name: 'gpu', taken: 2 }]);
  expect(page.rows?.map((row) => page.mayHaveSlots(row))).toEqual([false, false]);
  const local = await read(['free', 'gpu'], { waiting: true }, 'FRESHNESS_LOCAL');
  expect(local.rows?.map((row) => local.mayHaveSlots(row))).toEqual([true, true]);
});
