/** The cases of shared leases that the random commands of `model.test.ts` do not reach. */
import { expect, it } from 'vitest';
import { MAX_SLOTS } from '../../../src/base/domain.js';
import { emptyState, granted, id, next, queued, release } from './kit.js';

it('queues the reader above the limit, and hands it the next free share with the same token', () => {
  const state = emptyState();
  const first = granted(state, 'a', 0, { shared: true });
  for (let request = 1; request < MAX_SLOTS; request++) granted(state, 'a', request, { shared: true });
  queued(state, 'a', MAX_SLOTS, { shared: true });
  queued(state, 'a', MAX_SLOTS + 1, { shared: true });
  expect(next(state, release(first)).granted).toMatchObject([
    { domain: 'a#0', requestId: id(MAX_SLOTS), sharedToken: first.token },
  ]);
});
