import { expect, it } from 'vitest';
import type { Pod } from '../../../src/cli/kubernetes/api.js';
import { nextUpdate } from '../../../src/cli/kubernetes/next-update.js';
import type { DatedVerdict } from '../../../src/cli/kubernetes/verdicts.js';

function pod(revision: string, ready: boolean, deletionTimestamp?: string): Pod {
  return {
    metadata: { name: 'locks', uid: 'uid', labels: { 'controller-revision-hash': revision }, deletionTimestamp },
    spec: { containers: [] },
    status: { conditions: [{ type: 'Ready', status: ready ? 'True' : 'False' }] },
  };
}

const setOf = (replicas: number, availableReplicas: number) => ({
  metadata: { generation: 2 },
  spec: { replicas, updateStrategy: { type: 'OnDelete' } },
  status: { observedGeneration: 2, updateRevision: 'new', availableReplicas },
});

it.each([
  ['is terminating', pod('old', true, '2026-01-01T00:00:00Z'), 3, 'waiting until all pods are available'],
  ['does not exist', undefined, 2, 'waiting until all pods are available'],
  ['is not ready', pod('new', false), 2, 'waiting until all pods are available'],
  ['is available', pod('new', true), 3, 'all pods are up to date'],
])('reports the state of an update whose last pod %s', async (_, last, availableReplicas, wait) => {
  const pods = [last, pod('new', true), pod('new', true)];
  expect(await nextUpdate(setOf(3, availableReplicas), pods, () => expect.fail('asked'), 0)).toEqual({ wait });
});

/** Each pod is given as `revision:condition:evidenceAgeMs`. A leader of 0.8.0 gives no age. */
function stepWith(given: string, waitedMs: number) {
  const verdicts = new Map<string, DatedVerdict>();
  const pods = given.split(' ').map((text, at) => {
    const [revision = '', condition, age] = text.split(':');
    const name = `n${at}`;
    if (condition !== undefined) {
      const reason = condition === 'working' ? '' : `${name} is ${condition}`;
      verdicts.set(name, { condition, reason, evidenceAgeMs: age === undefined ? undefined : Number(age) });
    }
    const { metadata, ...rest } = pod(revision, true);
    return { ...rest, metadata: { ...metadata, name } };
  });
  return nextUpdate(setOf(pods.length, pods.length), pods, () => Promise.resolve(verdicts), waitedMs);
}

it.each([
  ['old:working old:working old:working', 'n2'],
  ['old:stuck old:working old:working', 'n0'],
  ['old:working old:working new:unsteady', 'waiting until enough members work: n2 is unsteady'],
  ['old:working old:working old:working new:working new:stuck', 'n2'],
  ['old:working:500', 'n0'],
  ['old old old', 'n2'],
])('with the pods %s, the next step is %s', async (given, step) => {
  const next = await stepWith(given, 0);
  expect('wait' in next ? next.wait : next.evict.metadata.name).toBe(step);
  expect(next).not.toHaveProperty('awaitsEvidence');
});

it.each([
  ['old:working:500 old:working:2000 old:working:2000', 0, 'n0, n1'],
  ['old:working:500 old:working:4500 old:working:2000', 4_000, 'n1'],
  ['old:working:500 new:working:2000', 0, 'n1'],
  ['old:working:500 new:working:2000 new:working:2000 new:working:4500 new:stuck:9000', 4_000, 'n3'],
])('with the pods %s, %d ms after the question, an update waits for a test of %s', async (given, waitedMs, names) => {
  expect(await stepWith(given, waitedMs)).toEqual({
    wait: `waiting for a new test of the disks and links of ${names}`,
    awaitsEvidence: true,
  });
});

it.each([
  ['old:working:500 old:working:2000 old:working:9000', 'n2'],
  ['old:working:500 old:working old:working:2000', 'n2'],
  ['old:working:500 new:working:2000 new:working:2000 new:working:2000 new:working:9000', 'n0'],
])('with the pods %s, enough members have passed a test to evict %s', async (given, name) => {
  expect(await stepWith(given, 4_000)).toMatchObject({ evict: { metadata: { name } } });
});

it('keeps the leader while its followers do not reach each other', async () => {
  const working = { condition: 'working', reason: '' };
  const verdicts = new Map<string, DatedVerdict>([
    ['n0', { ...working, leads: true }],
    ['n1', { ...working, unreached: ['n2'] }],
    ['n2', { ...working, unreached: ['n1'] }],
  ]);
  const pods = ['old', 'new', 'new'].map((revision, at) => {
    const { metadata, ...rest } = pod(revision, true);
    return { ...rest, metadata: { ...metadata, name: `n${at}` } };
  });
  expect(await nextUpdate(setOf(3, 3), pods, () => Promise.resolve(verdicts), 0)).toEqual({
    wait: 'waiting until enough members work: the followers do not reach each other; run fencepost health',
  });
});
