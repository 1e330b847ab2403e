/** A version without restores would ignore a restored state and diverge, so it must be unable to take part. */
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import type { ProcessNode } from '../../../../src/testing/processes/nodes.js';
import { CURRENT } from '../../compat/build.js';
import { buildRelease } from '../../compat/history.js';
import { RELEASES } from '../../compat/releases.js';
import { until } from '../../../support/until.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';

test('release 0.1.0 neither opens, creates nor joins a restored cluster', async (context) => {
  const old = await buildRelease(RELEASES[0], context);
  await using cluster = await ProcessCluster.started({ nodes: 2 });
  const [first, second] = cluster.nodes as [ProcessNode, ProcessNode];
  const home = dirname(first.dataDir);
  const file = join(home, 'a.backup');
  await CURRENT.command(['snapshot', 'save', file, '--endpoints', first.clientAddress], home);
  await cluster.kill(first, second);
  const restore = async (node: ProcessNode): Promise<void> => {
    await cluster.wipe(node);
    await CURRENT.command(['snapshot', 'restore', file, '--data-dir', node.dataDir], home);
  };
  const start = (node: ProcessNode, root: string): void => {
    node.package = root;
    cluster.start(node);
  };
  const oldRejects = async (node: ProcessNode, text: string): Promise<void> => {
    start(node, old.root);
    expect(await node.exited).toBe(1);
    await until(`the log to say "${text}"`, () => node.log.includes(text), { more: () => node.log });
  };
  const isMember = async (node: ProcessNode): Promise<boolean> => (await cluster.status(node)).role !== 'stopped';

  await restore(second);
  await oldRejects(second, 'RESTORE');

  // The old node has the lowest id and an empty directory, so it would create an empty cluster.
  await cluster.wipe(first);
  start(first, old.root);
  start(second, CURRENT.root);
  expect(await second.exited).toBe(1);
  expect(second.log).toContain('n1 starts from an empty data directory');
  expect(await isMember(first)).toBe(false);
  await cluster.kill(first);
  await oldRejects(second, 'IDENTITY');

  await restore(first);
  for (const node of [first, second]) start(node, CURRENT.root);
  await cluster.untilAllServe();
  await cluster.kill(second);
  await oldRejects(second, 'start a newer version');

  // An old node cannot decode the Genesis record in any message, so it never hears from the cluster.
  await cluster.wipe(second);
  start(second, old.root);
  await until('the old node to give up on n1', () => second.log.includes('waits for n1 to answer'));
  expect(await isMember(second)).toBe(false);
});
