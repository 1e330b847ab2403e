import { Readable } from 'node:stream';
import { expect, it, vi } from 'vitest';
import type { Revision } from '../../../src/base/revision.js';
import { backupSource } from '../../../src/server/backup/source.js';
import { createLog } from '../../../src/server/log/log.js';
import type { Event } from '../../../src/core/replica/types.js';
import { acquireOf, granted } from '../../core/replica/helpers.js';
import { MemoryCluster } from '../../support/memory-cluster.js';

vi.mock('node:timers/promises', () => ({ setTimeout: () => Promise.resolve() }));

it('a lagging node shows that it is alive while it waits, and then says that it is behind', async () => {
  const cluster = new MemoryCluster({ nodes: 1 });
  const { context } = cluster.replica('n1');
  const source = backupSource(createLog('error', {}), vi.fn(), () => ({
    store: cluster.node('n1').running?.store,
    context,
  }));
  const atLeast = (context.lease.revision + 1) as Revision;
  const sizes: number[] = [];
  const read = async () => {
    for await (const { data } of source({ by: cluster.principal, atLeast, signal: new AbortController().signal }))
      sizes.push(data.length);
  };
  await expect(read()).rejects.toThrow('behind the cluster; save from another node');
  expect(sizes).toEqual(new Array(14).fill(0));
});

it('a node saves its state at once for a backup that waits', async () => {
  const cluster = new MemoryCluster({ nodes: 1 });
  await granted(cluster, await cluster.untilLeader(), acquireOf('d'));
  const node = cluster.node('n1');
  const { context } = cluster.replica('n1');
  const dispatch = vi.fn((event: Event) => {
    cluster.dispatchTo(node, event);
  });
  const source = backupSource(createLog('error', {}), dispatch, () => ({ store: node.running?.store, context }));
  const order = { by: cluster.principal, atLeast: context.lease.revision, signal: new AbortController().signal };
  // No virtual time passes, so no snapshot becomes due by its age.
  await Readable.from(source(order))
    .toArray()
    .catch(() => undefined);
  expect(dispatch).toHaveBeenCalled();
  await cluster.run(100);
  expect(context.snapshot.durable).toBe(context.applied);
});
