import { randomUUID } from 'node:crypto';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { CURRENT } from '../../compat/build.js';
import { until } from '../../../support/until.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { command } from '../repair/kit.js';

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
