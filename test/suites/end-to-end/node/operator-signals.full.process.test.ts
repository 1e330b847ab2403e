/** Tests the exit codes and messages that an operator or a supervisor acts on. */
import { chmod, mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { isFree } from '../../../../src/cli/dev/local-cluster.js';
import { endWithTest, temporaryFolder } from '../../../support/cleanup.js';
import { until } from '../../../support/until.js';
import { execute } from '../../../support/processes/child.js';
import { DevCluster, writeNodeConfigs } from '../../../support/processes/dev-cluster.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { commandOf, fencepost } from '../../../support/processes/package.js';

const ROOT_USER = process.getuid?.() === 0;

async function configured(count: number): Promise<string> {
  const home = temporaryFolder();
  await writeNodeConfigs(join(home, 'config'), home, count);
  return home;
}

it('the nodes of `fencepost dev` end when it is killed', async () => {
  const home = await configured(3);
  await using dev = new DevCluster(process.execPath, [commandOf(), 'dev', '--config-dir', join(home, 'config')]);
  const endpoints = (await dev.endpoints()).split(',');
  const { stdout } = await dev.end('SIGKILL');
  const ended = async (): Promise<boolean> => (await Promise.all(endpoints.map(isFree))).every(Boolean);
  await until('the nodes to free their ports', ended).catch((error: unknown) => {
    for (const [, pid] of stdout.matchAll(/process (\d+)/g)) process.kill(Number(pid), 'SIGKILL');
    throw error;
  });
  expect(endpoints).toHaveLength(3);
});

it('a data directory without permissions gets a plain message', async () => {
  const home = await configured(1);
  await mkdir(join(home, 'n1'));
  await chmod(join(home, 'n1'), 0o500);
  // Root ignores permissions unless it gives up this capability.
  const wrapper = ROOT_USER ? ['setpriv', '--bounding-set=-dac_override'] : [];
  const node = endWithTest(fencepost(['start', '--form', '--config', 'config/node1.json'], { cwd: home, wrapper }));
  const { code, stderr } = await node.result();
  expect(code, stderr).toBe(74);
  expect(stderr).toContain('this user may not read and write the data directory');
  expect(stderr).not.toMatch(/stack| {4}at /);
});

it('a node that starts on a full disk exits with 74, and starts once there is free space', async (context) => {
  if (!ROOT_USER) context.skip('mounting a small disk needs root');
  await using cluster = await ProcessCluster.create({ nodes: 1 });
  const node = cluster.node();
  await mkdir(node.dataDir);
  await execute('mount', ['-t', 'tmpfs', '-o', 'size=2m', 'tmpfs', node.dataDir]);
  try {
    cluster.start(node);
    await cluster.untilLeader();
    await cluster.kill(node);
    const filler = join(node.dataDir, 'filler');
    await expect(writeFile(filler, Buffer.alloc(2 * 1024 * 1024))).rejects.toThrow('ENOSPC');
    cluster.start(node);
    expect(await node.exited, node.log).toBe(74);
    expect(node.log).toMatch(/no space left/i);
    await rm(filler);
    cluster.start(node);
    await cluster.untilLeader();
  } finally {
    await cluster.kill(node);
    await execute('umount', [node.dataDir]);
  }
});
