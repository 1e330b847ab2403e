/** An oversized response fails only its own call, and the forward stream stays open. */
import { afterEach, expect, test } from 'vitest';
import type { Answer, DomainView } from '../../../src/base/api.js';
import type { Domain, NodeId } from '../../../src/base/ids.js';
import type { Revision } from '../../../src/base/revision.js';
import { until } from '../../support/until.js';
import { closeAll, cluster, type TestNode } from './harness.js';

afterEach(closeAll);

const REVISION = 1_796_000_000_000_000 as Revision;
const domain = 'd' as Domain;
const VIEW: DomainView = {
  domain,
  lease: { domain, token: REVISION, holder: 'h', metadata: [['k', 'x'.repeat(4_000)]], ttlMs: 1, grantedAtUnixMs: 1 },
  leftMs: 0,
  queueLength: 0,
  coolDownLeftMs: 0,
};
const page = (count: number): Answer => ({ type: 'list', domains: Array<DomainView>(count).fill(VIEW), next: '' });
const RENEWED: Answer = { type: 'renew', results: [{ type: 'live', ttlMs: 15_000 }] };

/** Forwards one call for each response, responds to all in one turn, and summarises the results. */
async function resultsOf(responses: readonly Answer[]): Promise<string[]> {
  const [n1, n2] = (await cluster(['n1', 'n2'])) as [TestNode, TestNode];
  const principal = { name: 'addr:127.0.0.1', authenticated: false };
  const call = { type: 'get', domain, freshness: 'linearizable' } as const;
  for (const id of responses.keys()) {
    n1.transport.perform({
      type: 'forward',
      to: 'n2' as NodeId,
      id,
      term: 1,
      principal,
      timeoutMs: 1,
      longPollMs: 0,
      call,
    });
  }
  await until('all calls have arrived', () => n2.all('forwarded').length === responses.length);
  for (const [at, { id }] of n2.all('forwarded').entries()) {
    const result = { type: 'answer', answer: responses[at] ?? RENEWED, revision: REVISION } as const;
    n2.transport.perform({ type: 'forwardResult', to: 'n1' as NodeId, id, result });
  }
  await until('all results have arrived', () => n1.all('forwardResult').length === responses.length);
  expect(n1.all('forwardLost')).toEqual([]);
  return n1
    .all('forwardResult')
    .map(({ result }) => (result.type === 'failure' ? `${result.failure.reason} ${result.failure.outcome}` : 'ok'));
}

test('a response that exceeds a frame fails only its own call', async () => {
  expect(await resultsOf([page(1_100), RENEWED])).toEqual(['INTERNAL not-done', 'ok']);
});

test('list pages that overflow the queue leave room for a renewal', async () => {
  const results = await resultsOf([...Array<Answer>(60).fill(page(250)), RENEWED]);
  expect(new Set(results.slice(0, -1))).toEqual(new Set(['ok', 'OVERLOADED not-done']));
  expect(results.at(-1)).toBe('ok');
});

test('a rejected response to a call with an effect has an unknown outcome', async () => {
  const ended = { lease: undefined, reason: 'force_released', by: '', note: 'n'.repeat(500), currentToken: REVISION };
  const renewed = { type: 'renew', results: Array(1_000).fill({ type: 'ended', ended }) } as Answer;
  expect(new Set(await resultsOf(Array<Answer>(40).fill(renewed)))).toEqual(new Set(['ok', 'OVERLOADED unknown']));
});
