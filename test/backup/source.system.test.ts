import { expect, it, vi } from 'vitest';
import type { Revision } from '../../src/base/revision.js';
import { backupSource } from '../../src/backup/source.js';
import { createLog } from '../../src/log/log.js';
import { MemoryCluster } from '../support/memory-cluster.js';

vi.mock('node:timers/promises', () => ({ setTimeout: () => Promise.resolve() }));

it('a lagging node shows that it is alive while it waits, and then says that it is behind', async () => {
  const cluster = new MemoryCluster({ nodes: 1 });
  const { context } = cluster.replica('n1');
  const source = backupSource(createLog('error', {}), () => ({ store: cluster.node('n1').running?.store, context }));
  const atLeast = (context.lease.revision + 1) as Revision;
  const sizes: number[] = [];
  const read = async () => {
    for await (const { data } of source({ by: cluster.principal, atLeast, signal: new AbortController().signal }))
      sizes.push(data.length);
  };
  await expect(read()).rejects.toThrow('behind the cluster; save from another node');
  expect(sizes).toEqual(new Array(14).fill(0));
});
