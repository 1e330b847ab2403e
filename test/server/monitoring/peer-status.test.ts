import { expect, it } from 'vitest';
import { PeerStatuses } from '../../../src/server/monitoring/peer-status.js';
import type { CallResult } from '../../../src/core/replica/types.js';
import { scene } from '../../core/replica/waiters/kit.js';

it("concurrent calls share one request to each member, and a silent member does not exceed the calls' deadline", async () => {
  const { cluster } = await scene();
  const asked: string[] = [];
  const statuses = new PeerStatuses(cluster.replica('n1').context, {
    status: ({ node }) => {
      asked.push(node);
      return node === 'n2' ? Promise.reject(new Error('refused')) : new Promise(() => undefined);
    },
    history: () => expect.unreachable(),
    historyBlock: () => expect.unreachable(),
    reportDivergence: () => expect.unreachable(),
    hash: () => Promise.reject(new Error('not asked')),
  });
  const results: CallResult[] = [];
  const call = { type: 'call', principal: cluster.principal, timeoutMs: 40, call: { type: 'getStatus' } } as const;
  await Promise.all(
    [1, 2].map((id) => statuses.respond({ ...call, id }, { answer: (_id, _header, result) => results.push(result) })),
  );
  const peers = [
    { type: 'failed', node: 'n2', error: 'refused' },
    { type: 'failed', node: 'n3', error: 'no response within 20 ms' },
  ];
  expect(results).toMatchObject([{ answer: { node: 'n1', peers } }, { answer: { peers } }]);
  expect(asked).toEqual(['n2', 'n3']);
});
