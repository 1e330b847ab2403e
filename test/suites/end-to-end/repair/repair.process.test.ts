import { existsSync, globSync } from 'node:fs';
import { mkdir, readdir, rename, rm, symlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { LOG_KEEP_BYTES } from '../../../../src/base/limits.js';
import { createRandom } from '../../../../src/base/random.js';
import type { ProcessNode } from '../../../../src/testing/processes/nodes.js';
import { acquireOf } from '../../../support/processes/calls.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { probe, untilReadyz } from '../../../support/processes/http.js';
import {
  damageData,
  directoryOf,
  linesOf,
  REPAIRED,
  untilLine,
  untilVoter,
} from '../../../support/processes/repairs.js';
import { until } from '../../../support/until.js';
import { member } from '../members/command.js';
import { command, hold, isHeld } from './kit.js';

/** Makes every node drop the beginning of its log, from which a new member would otherwise rebuild the whole history. */
async function compactLogs(cluster: ProcessCluster): Promise<void> {
  const leader = await cluster.untilLeader();
  const value = 'x'.repeat(4_000);
  const metadata = [['filler', value]] as const;
  let bytes = 0;
  const fill = async (): Promise<void> => {
    while ((bytes += value.length) < 1.1 * LOG_KEEP_BYTES)
      await cluster.callUntilSuccess(leader, acquireOf(`filler/${bytes}`, { metadata }));
  };
  await Promise.all(Array.from({ length: 64 }, fill));
  // A backup waits for the node's next snapshot, which compacts its log.
  const save = (node: ProcessNode) =>
    command([node], 'snapshot', 'save', join(dirname(node.dataDir), `${node.name}.backup`));
  for (const { code, stderr } of await Promise.all(cluster.nodes.map(save))) expect(code, stderr).toBe(0);
}

it('a wiped node and a damaged node become voters again without a command, and report their repairs', async () => {
  await using cluster = await ProcessCluster.started();
  const lease = await hold(cluster, 'held');
  const [wiped, damaged] = [cluster.node(0), cluster.node(1)];
  const faults = [
    { node: wiped, cause: 'empty', harm: () => cluster.wipe(wiped) },
    { node: damaged, cause: 'damaged', harm: () => damageData(damaged, createRandom(1)) },
  ];

  for (const { node, cause, harm } of faults) {
    const before = await directoryOf(node);
    await cluster.kill(node);
    await harm();
    cluster.start(node);
    await untilVoter(cluster, node);

    expect(await directoryOf(node)).not.toBe(before);
    expect(await isHeld(cluster, node, lease)).toBe(true);
    expect(await untilLine(node, REPAIRED)).toMatchObject({ cause, method: 'replace' });
    await until("the leader's audit line", () =>
      cluster.nodes
        .flatMap((each) => linesOf(each, 'members changed'))
        .some(({ by, change }) => by === 'repair' && change === `replace ${node.name}`),
    );
    expect(await probe(node, '/metrics')).toContain(`fencepost_recent_repairs{cause="${cause}"} 1\n`);
  }

  expect(existsSync(join(wiped.dataDir, 'set-aside'))).toBe(false);
  expect(await readdir(join(damaged.dataDir, 'set-aside'))).toEqual(expect.arrayContaining(['IDENTITY', 'database']));
  for (const node of cluster.nodes) await untilReadyz(node);
  const { stdout } = await command(cluster.nodes, 'health');
  expect(stdout).toMatch(/^warning: n1: repaired at \S+: the data directory was empty/m);
  expect(stdout).toMatch(/^warning: n2: repaired at \S+: the data directory was damaged \(.+\.(log|ldb)/m);

  const { members } = await cluster.status(wiped);
  await member(cluster.nodes, 'replace', wiped.name);
  const directories = (await cluster.status(wiped)).members.map(({ directory }) => directory);
  expect(directories).toEqual(members.map(({ directory }) => directory));
});

it('the history survives the repair of every node, without a gap', async () => {
  await using cluster = await ProcessCluster.started();
  const lease = await hold(cluster, 'past');
  await cluster.callUntilSuccess(cluster.node(0), { type: 'release', lease });
  await compactLogs(cluster);
  // A file is named after the revision at which it begins.
  const oldestFile = ({ dataDir }: ProcessNode) => globSync('history/*.block', { cwd: dataDir }).sort()[0];
  const oldest = await until('a stored history', () => oldestFile(cluster.node(0)));
  for (const node of cluster.nodes) {
    await cluster.kill(node);
    await cluster.wipe(node);
    cluster.start(node);
    await untilVoter(cluster, node);
    await cluster.untilAllServe();
    // A node is a witness of the next election only once it has applied an entry with a time.
    await hold(cluster, `after/${node.name}`);
    await until(`${node.name} to fetch the history`, () => oldestFile(node) === oldest);
  }

  const { stdout } = await command([cluster.node(0)], 'history', 'past', '--json');
  expect(JSON.parse(stdout)).toMatchObject({ tenures: [{ token: String(lease.token) }], gaps: [] });
});

it('a volume that is mounted after the repair, and a deleted file, cost no member', async () => {
  await using cluster = await ProcessCluster.started();
  const lease = await hold(cluster, 'held');
  const [late, other] = [cluster.node(0), cluster.node(1)];
  const [volume, mountPoint] = [`${late.dataDir}.volume`, `${late.dataDir}.mount-point`];
  // A symbolic link changes in one step, as a mount does.
  const mount = async (target: string): Promise<void> => {
    await symlink(target, `${late.dataDir}.link`);
    await rename(`${late.dataDir}.link`, late.dataDir);
  };
  await cluster.kill(late);
  await rename(late.dataDir, volume);
  await mkdir(mountPoint);
  await mount(mountPoint);
  cluster.start(late);
  await untilVoter(cluster, late);
  // The node must have applied the end of its repair. Before that, it would exit and return as its old member.
  await hold(cluster, 'after');
  const { appliedRevision } = await cluster.status(await cluster.untilLeader());
  await until('the node to catch up', async () => (await cluster.status(late)).appliedRevision >= appliedRevision);
  const directories = await Promise.all([late, other].map((node) => directoryOf(node)));

  await mount(volume);
  await rm(join(other.dataDir, 'MARK'));

  for (const node of [late, other])
    await until(
      `the rewrite of ${node.name}`,
      () => linesOf(node, REPAIRED).some(({ method }) => method === 'rewrite'),
      { more: () => node.log },
    );
  expect(await readdir(join(volume, 'set-aside'))).toEqual(expect.arrayContaining(['IDENTITY', 'database']));
  await cluster.kill(late, other);
  for (const node of [late, other]) cluster.start(node);
  await cluster.untilAllServe();
  expect(await Promise.all([late, other].map((node) => directoryOf(node)))).toEqual(directories);
  expect(await isHeld(cluster, late, lease)).toBe(true);
});
