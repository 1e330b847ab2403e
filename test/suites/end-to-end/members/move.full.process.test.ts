import { cp } from 'node:fs/promises';
import { dirname } from 'node:path';
import { expect, it } from 'vitest';
import type { NodeId } from '../../../../src/base/ids.js';
import type { ProcessNode } from '../../../../src/testing/processes/nodes.js';
import { CURRENT } from '../../compat/build.js';
import { acquireOf } from '../../../core/replica/helpers.js';
import { until } from '../../../support/until.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';

async function replace(cluster: ProcessCluster, node: ProcessNode): Promise<void> {
  await cluster.kill(node);
  await cluster.wipe(node);
  cluster.start(node);
  const change = { type: 'replace', node: node.name as NodeId, peerAddress: undefined } as const;
  const call = { type: 'changeMembers', change, force: false } as const;
  await until('the replacement', async () => (await cluster.callUntilSuccess(cluster.other(node), call)).answer.done);
}

async function grant(cluster: ProcessCluster, domain: string) {
  const { outcome } = (await cluster.callUntilSuccess(cluster.node(), acquireOf(domain, { ttlMs: 600_000 }))).answer;
  return outcome.type === 'granted' ? outcome.lease : expect.fail(`${domain} was not granted`);
}

it('a cluster moves to new addresses with its leases, rejects a member that was not moved, and replaces it', async () => {
  await using old = await ProcessCluster.started();
  // After a membership change, the members ignore the addresses in their settings.
  await replace(old, old.node(2));
  const { domain, token } = await grant(old, 'kept');
  await old.kill(...old.nodes);

  await using moved = await ProcessCluster.create();
  const members = moved.nodes.map(({ name, peerAddress }) => `${name}=${peerAddress}`).join();
  for (const at of [0, 1]) {
    const [from, to] = [old.node(at).dataDir, moved.node(at).dataDir];
    await CURRENT.command(['move', '--from', from, '--data-dir', to, '--members', members], dirname(to));
  }
  const unmoved = moved.node(2);
  await cp(old.node(2).dataDir, unmoved.dataDir, { recursive: true });
  for (const node of moved.nodes) moved.start(node);
  expect((await grant(moved, 'later')).token).toBeGreaterThan(token);
  await until('the rejection', () => /incarnation: node n[12] has/.test(unmoved.log));
  expect((await moved.status(unmoved)).leader).toBeUndefined();

  await replace(moved, unmoved);
  const { answer } = await moved.callUntilSuccess(unmoved, { type: 'release', lease: { domain, token } });
  expect(answer.released).toBe(true);
});
