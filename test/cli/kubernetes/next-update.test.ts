import { expect, it } from 'vitest';
import type { Verdict } from '../../../src/base/verdict.js';
import type { Pod } from '../../../src/cli/kubernetes/api.js';
import { nextUpdate } from '../../../src/cli/kubernetes/next-update.js';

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
  expect(await nextUpdate(setOf(3, availableReplicas), pods, () => expect.fail('asked'))).toEqual({ wait });
});

it.each([
  ['old:working old:working old:working', 'n2'],
  ['old:stuck old:working old:working', 'n0'],
  ['old:working old:working new:unsteady', 'waiting until enough members work: n2 is unsteady'],
  ['old:working old:working old:working new:working new:stuck', 'n2'],
  ['old:working', 'n0'],
  ['old old old', 'n2'],
])('with the pods %s, the next step is %s', async (given, step) => {
  const members = given.split(' ').map((text, at) => {
    const [revision = '', condition] = text.split(':');
    const { metadata, ...rest } = pod(revision, true);
    return { name: `n${at}`, condition, pod: { ...rest, metadata: { ...metadata, name: `n${at}` } } };
  });
  const verdicts = new Map<string, Verdict>();
  for (const { name, condition } of members)
    if (condition !== undefined)
      verdicts.set(name, { condition, reason: condition === 'working' ? '' : `${name} is ${condition}` });
  const pods = members.map((member) => member.pod);
  const next = await nextUpdate(setOf(pods.length, pods.length), pods, () => Promise.resolve(verdicts));
  expect('wait' in next ? next.wait : next.evict.metadata.name).toBe(step);
});
