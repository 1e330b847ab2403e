import { expect, it } from 'vitest';
import type { Pod } from '../../../src/cli/kubernetes/api.js';
import { nextUpdate } from '../../../src/cli/kubernetes/next-update.js';

function pod(revision: string, ready: boolean, deletionTimestamp?: string): Pod {
  return {
    metadata: { name: 'locks', uid: 'uid', labels: { 'controller-revision-hash': revision }, deletionTimestamp },
    status: { conditions: [{ type: 'Ready', status: ready ? 'True' : 'False' }] },
  };
}

it.each([
  ['is terminating', pod('old', true, '2026-01-01T00:00:00Z'), 3, 'waiting until all pods are available'],
  ['does not exist', undefined, 2, 'waiting until all pods are available'],
  ['is not ready', pod('new', false), 2, 'waiting until all pods are available'],
  ['is available', pod('new', true), 3, 'all pods are up to date'],
])('reports the state of an update whose last pod %s', (_, last, availableReplicas, wait) => {
  const set = {
    metadata: { generation: 2 },
    spec: { replicas: 3, updateStrategy: { type: 'OnDelete' } },
    status: { observedGeneration: 2, updateRevision: 'new', availableReplicas },
  };
  expect(nextUpdate(set, [last, pod('new', true), pod('new', true)])).toEqual({ wait });
});
