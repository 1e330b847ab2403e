import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { cp, readdir, readFile, rename } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { createRandom } from '../../../../src/base/random.js';
import type { ProcessNode } from '../../../../src/testing/processes/nodes.js';
import { freeAddress } from '../../../../src/testing/processes/ports.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { probe, untilReadyz } from '../../../support/processes/http.js';
import {
  damageData,
  directoryOf,
  flipBit,
  linesOf,
  REPAIRED,
  STARTED,
  untilLine,
  untilVoter,
} from '../../../support/processes/repairs.js';
import { until } from '../../../support/until.js';
import { command, hold, isHeld, WITH_STABLE_LEADER } from './kit.js';

/** Waits until the node has finished a scrub without a finding. */
async function untilCleanScrub(node: ProcessNode): Promise<void> {
  const hasScrubbed = async () => /^fencepost_scrubs_total [1-9]/m.test(await probe(node, '/metrics'));
  await until(`a clean scrub of ${node.name}`, hasScrubbed, { everyMs: 250, more: () => node.log });
}

/** Flips a bit in each copy of `text` in the node's tables. */
async function damageText({ dataDir }: ProcessNode, text: string): Promise<void> {
  const database = join(dataDir, 'database');
  let flips = 0;
  for (const name of (await readdir(database)).filter((each) => each.endsWith('.ldb'))) {
    const bytes = await readFile(join(database, name));
    for (let at = bytes.indexOf(text); at >= 0; at = bytes.indexOf(text, at + 1), flips++)
      await flipBit(join(database, name), at);
  }
  expect(flips).toBeGreaterThan(0);
}

it('a scrub finds a bit that flips under the leader, which writes its data again and keeps running', async () => {
  await using cluster = await ProcessCluster.started();
  const lease = await hold(cluster, 'held');
  const node = await cluster.untilLeader();
  const { child } = node;
  const directory = await directoryOf(node);

  await damageData(node, createRandom(1));

  expect(await untilLine(node, REPAIRED)).toMatchObject({ cause: 'damaged', method: 'rewrite' });
  // The check for lost files runs many times before the next scrub, and must accept the new database.
  await untilCleanScrub(node);
  expect(node.child).toBe(child);
  expect((await cluster.status(node)).alarms).toEqual([]);
  expect((await command(cluster.nodes, 'health')).stdout).toContain('wrote its data again from memory');

  cluster.signal(node, 'SIGTERM');
  expect(await node.exited).toBe(0);
  await until('the end of the output', () => node.child === undefined);
  cluster.start(node);
  await untilVoter(cluster, node);
  expect(await directoryOf(node)).toBe(directory);
  expect(linesOf(node, REPAIRED)).toEqual([]);
  expect(await probe(node, '/metrics')).toContain('fencepost_recent_repairs{cause="damaged"} 1\n');
  expect(await isHeld(cluster, node, lease)).toBe(true);
});

it.for([true, false])('a backup from a damaged table fails with DISK_DAMAGED (autoRepair: %s)', async (autoRepair) => {
  await using cluster = await ProcessCluster.started({ nodes: 1, config: { autoRepair } });
  const node = cluster.node();
  // Random text survives LevelDB's compression.
  const holder = randomBytes(12).toString('base64url');
  const lease = await hold(cluster, 'held', holder);
  const fileOf = (name: string): string => join(dirname(node.dataDir), name);
  const save = (name: string) => command([node], 'snapshot', 'save', fileOf(name));
  // The backup waits until the lease is in the stored state, and the restart moves that state into a table.
  expect(await save('before')).toMatchObject({ code: 0 });
  await cluster.kill(node);
  cluster.start(node);
  await untilReadyz(node);

  await damageText(node, holder);
  const { code, stderr } = await save('damaged');

  expect(code, stderr).toBe(3);
  expect(stderr).toContain('DISK_DAMAGED');
  expect(stderr).not.toContain('a bug');
  expect(existsSync(fileOf('damaged'))).toBe(false);
  if (autoRepair) {
    expect(await untilLine(node, REPAIRED)).toMatchObject({ cause: 'damaged', method: 'rewrite' });
    expect(await save('after')).toMatchObject({ code: 0 });
  } else {
    expect(await save('after')).toMatchObject({ code: 3 });
    expect((await cluster.status(node)).alarms).toEqual([expect.stringMatching(/disk is damaged.*keeps voting/)]);
    expect(await probe(node, '/metrics')).toContain('fencepost_disk_damaged 1\n');
    expect(linesOf(node, REPAIRED)).toEqual([]);
  }
  expect(await isHeld(cluster, node, lease)).toBe(true);
});

it('a follower that is started from an older copy repairs itself within the same process', async () => {
  // Only the leader that the follower acknowledged can prove the loss.
  await using cluster = await ProcessCluster.started(WITH_STABLE_LEADER);
  const leader = await cluster.untilLeader();
  const node = cluster.other(leader);
  const copy = join(dirname(node.dataDir), 'copy');
  await cluster.kill(node);
  await cp(node.dataDir, copy, { recursive: true });
  const lease = await hold(cluster, 'held');
  cluster.start(node);
  await until('the follower to catch up', async () =>
    (await cluster.status(leader)).members.every(({ lag }) => lag === 0),
  );
  await cluster.kill(node);
  await cluster.wipe(node);
  await rename(copy, node.dataDir);

  const child = cluster.start(node);

  expect(await untilLine(node, REPAIRED)).toMatchObject({ cause: 'rolled_back', method: 'replace' });
  await until('the start of the new member', () => linesOf(node, STARTED).length === 2);
  await untilVoter(cluster, node);
  expect(node.child).toBe(child);
  expect(await probe(node, '/metrics')).toContain('fencepost_recent_repairs{cause="rolled_back"} 1\n');
  expect(await readdir(join(node.dataDir, 'set-aside'))).toContain('RETIRED');
  expect(await isHeld(cluster, node, lease)).toBe(true);
});

it("an empty process with a member's node id at another peer address does not take that member's place", async () => {
  await using cluster = await ProcessCluster.started();
  const node = cluster.other(await cluster.untilLeader());
  const peerAddress = await freeAddress();
  const members = cluster.nodes.map((each) => ({
    nodeId: each.name,
    peerAddress: each === node ? peerAddress : each.peerAddress,
  }));
  const listed = async () =>
    (await cluster.status(await cluster.untilLeader())).members.map((each) => [each.directory, each.peerAddress]);
  const before = await listed();
  await cluster.kill(node);
  await cluster.wipe(node);
  await cluster.configure(node, { peerAddress, members });

  cluster.start(node);

  // The leader looks for repairs every second, so it has had many chances when the node repeats its line.
  const waits = () => node.log.split('waits for the leader to repair it').length - 1;
  await until('the node to say twice why it waits', () => waits() >= 2, { more: () => node.log });
  expect(await listed()).toEqual(before);
  expect(await probe(node, '/readyz')).toMatch(/^503 .*recorded peer address/s);
  expect(linesOf(node, STARTED)).toEqual([]);

  await cluster.kill(node);
  await cluster.configure(node);
  cluster.start(node);
  await untilVoter(cluster, node);
});

it('a node that needs a third repair within a day exits with 1, until it gets a new disk', async () => {
  await using cluster = await ProcessCluster.started();
  const lease = await hold(cluster, 'held');
  const node = cluster.other(await cluster.untilLeader());
  const random = createRandom(1);
  const restartDamaged = async (): Promise<void> => {
    await cluster.kill(node);
    await damageData(node, random);
    cluster.start(node);
  };
  for (let repairs = 1; repairs <= 2; repairs++) {
    await restartDamaged();
    await untilVoter(cluster, node);
    expect(await probe(node, '/metrics')).toContain(`fencepost_recent_repairs{cause="damaged"} ${repairs}\n`);
  }

  await restartDamaged();

  await until('the exit', () => node.child === undefined, { more: () => node.log });
  expect(await node.exited).toBe(1);
  expect(node.log).toMatch(/the disk is failing.*third repair within a day.*new disk/);
  await cluster.wipe(node);
  cluster.start(node);
  await untilVoter(cluster, node);
  expect(await isHeld(cluster, node, lease)).toBe(true);
});

it('a node that starts on the volume of the member that it has replaced repairs itself again', async () => {
  await using cluster = await ProcessCluster.started();
  const node = cluster.other(await cluster.untilLeader());
  const volume = join(dirname(node.dataDir), 'volume');
  await cluster.kill(node);
  await rename(node.dataDir, volume);
  cluster.start(node);
  await untilVoter(cluster, node);
  await hold(cluster, 'held');
  await cluster.kill(node);
  await cluster.wipe(node);
  await rename(volume, node.dataDir);

  cluster.start(node);

  expect(await untilLine(node, REPAIRED)).toMatchObject({ cause: 'rolled_back', method: 'replace' });
  await until('the start of the new member', () => linesOf(node, STARTED).length === 2);
  await untilVoter(cluster, node);
});
