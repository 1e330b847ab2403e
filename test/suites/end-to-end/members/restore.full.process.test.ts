import { randomUUID } from 'node:crypto';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import type { ProcessNode } from '../../../../src/testing/processes/nodes.js';
import { CURRENT } from '../../compat/build.js';
import { buildRelease } from '../../compat/history.js';
import { RELEASES } from '../../compat/releases.js';
import { until } from '../../../support/until.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { command } from '../repair/kit.js';

// A version without restores would ignore a restored state and diverge, so it must be unable to take part.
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

// This is step 3 of "Moving a prefix" in docs/operations/sizing.md.
test("a restore with another cluster's token as the token floor raises the tokens above it", async () => {
  const nextMonth = (Date.now() + 30 * 86_400_000) * 1_000;
  await using east = await ProcessCluster.started({ nodes: 1, config: { cluster: 'east', floor: String(nextMonth) } });
  await using west = await ProcessCluster.started({ nodes: 1, config: { cluster: 'west' } });
  const token = (await command(east.nodes, 'acquire', 'moves/from', '--token-only')).stdout.trim();
  expect(await command(west.nodes, 'acquire', 'kept', '--ttl', '1h')).toMatchObject({ code: 0 });
  const acquire = ['acquire', 'moves/to', '--request-id', randomUUID(), '--seen-revision', token, '--token-only'];
  expect((await command(west.nodes, ...acquire, '--timeout', '3s')).stderr).toContain('NODE_BEHIND');

  const node = west.node();
  const home = dirname(node.dataDir);
  await command(west.nodes, 'snapshot', 'save', join(home, 'west.backup'));
  await west.kill(node);
  await west.wipe(node);
  const flags = ['--data-dir', node.dataDir, '--floor', token, '--grant-freeze', '2s'];
  await CURRENT.command(['snapshot', 'restore', 'west.backup', ...flags], home);
  west.start(node);
  await west.untilAllServe();

  // The acquire has no wait, so it is denied until the grant freeze ends.
  const granted = await until('the end of the grant freeze', async () => {
    const result = await command(west.nodes, ...acquire);
    return !result.stderr.includes('holding back grants') && result;
  });
  expect(Number(granted.stdout), granted.stderr).toBeGreaterThan(Number(token));
  expect(await command(west.nodes, 'acquire', 'kept')).toMatchObject({ code: 0 });
});
