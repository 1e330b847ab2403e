/** The dashboard's list of losses, against a scripted history. */
import { expect, it } from 'vitest';
import type { HistoryResponse, Tenure } from '../../../src/server/dashboard/api/types.js';
import { Feed } from '../../../src/server/dashboard/model/feed.js';
import { Losses } from '../../../src/server/dashboard/model/losses.js';

function tenure(token: string, reason: string): Tenure {
  return { domain: 'd', token, holder: 'h', principal: 'p', grantedAtUnixMs: '1', endedAtUnixMs: token, reason };
}

async function read(page: HistoryResponse, first: HistoryResponse = {}): Promise<Losses> {
  const api = {
    status: () => Promise.resolve({ nodeId: 'n1' }),
    activity: () => Promise.resolve({ nowUnixMs: 100, leases: 0, waiters: 0, samples: [] }),
    history: ({ pageToken = '' }: { pageToken?: string }) => Promise.resolve(pageToken === '' ? first : page),
  };
  const losses = new Losses(api, { prefix: '' });
  await losses.step(new AbortController().signal);
  return losses;
}

it('lists each loss of the history and of the watch once, and no release', async () => {
  const failed = { ...tenure('6', 'released'), note: 'the work failed' };
  const losses = await read({ tenures: [tenure('7', 'expired'), failed, tenure('5', 'force_released')] });
  const feed = new Feed();
  for (const token of ['7', '9'])
    feed.add({
      revision: token,
      ended: { lease: { domain: 'd', token }, reason: 'END_REASON_EXPIRED' },
      endedAtUnixMs: token,
    });
  expect(losses.mergedWith(feed.losses)).toMatchObject([{ token: '9' }, { token: '7', holder: 'h' }, { token: '5' }]);
  expect(losses.search?.stoppedAt).toBeUndefined();
});

it('reports the gaps of the history, and how far a search of a busy cluster got', async () => {
  const gaps = [{ toUnixMs: '5', reason: 'pruned' }];
  const losses = await read({ tenures: [tenure('7', 'released')], gaps, nextPageToken: 'more' });
  expect(losses.search).toEqual({ items: [], gaps, stoppedAt: 7 });
});

it('reports that the node lags behind the cluster', async () => {
  const gaps = [{ fromUnixMs: '5', reason: 'behind' }];
  expect((await read({}, { gaps })).search?.gaps).toEqual(gaps);
});
