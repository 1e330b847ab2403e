import { expect, it } from 'vitest';
import { HASH_FORMAT } from '../../../src/server/monitoring/state-hasher.js';
import { emptyState, expire, granted, next, queued, release } from '../../core/lease/kit.js';
import { hashState } from '../../support/hash-state.js';

it('a change of the hash function raises HASH_FORMAT, so that mixed builds raise no false alarm', () => {
  const state = emptyState({ limits: { prefixes: [{ prefix: 'b', leases: 9, waiters: 9 }] } });
  next(state, release(granted(state, 'a', 1, { owner: 'CN=a' }), 'CN=a'));
  granted(state, 'b', 2, { metadata: [['k', 'v']] });
  queued(state, 'b', 3, { metadata: [['k', 'v']] });
  next(state, expire([granted(state, 'gpu', 4, { slots: 2, coolDownMs: 5 })]));
  expect({ format: HASH_FORMAT, hash: hashState(state) }).toMatchInlineSnapshot(`
    {
      "format": 1,
      "hash": "db1b89033e39a934",
    }
  `);
});
