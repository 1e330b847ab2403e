/** Tests the exit codes and messages that an operator or a supervisor acts on. */
import { execFile } from 'node:child_process';
import { chmod, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { isFree } from '../../../src/cli/dev/local-cluster.js';
import { DevCluster, writeNodeConfigs } from '../harness/dev-cluster.js';
import { commandOf, ProcessCluster, until } from '../harness/cluster.js';

const run = promisify(execFile);
const COMMAND = commandOf(process.cwd());
const ROOT_USER = process.getuid?.() === 0;

async function configured(count: number): Promise<string> {
  const home = await mkdtemp(join(tmpdir(), 'fencepost-signals-'));
  onTestFinished(() => rm(home, { recursive: true, force: true }));
  await writeNodeConfigs(join(home, 'config'), home, count);
  return home;
}

it('the nodes of `fencepost dev` end when it is killed', async () => {
  const home = await configured(3);
  await using dev = new DevCluster(process.execPath, [COMMAND, 'dev', '--config-dir', join(home, 'config')]);
  const endpoints = (await dev.endpoints()).split(',');
  const { out } = await dev.end('SIGKILL');
  const ended = async (): Promise<boolean> => (await Promise.all(endpoints.map(isFree))).every(Boolean);
  await until('the nodes to free their ports', ended).catch((error: unknown) => {
    for (const [, pid] of out.matchAll(/process (\d+)/g)) process.kill(Number(pid), 'SIGKILL');
    throw error;
  });
  expect(endpoints).toHaveLength(3);
});

it('a node warns about a variable that it ignores', async () => {
  await using cluster = await ProcessCluster.started({ nodes: 1, environment: { n1: { FENCEPOST_CA_FILE: 'ca' } } });
  expect(cluster.nodes[0]?.log).toMatch(/"warn".*FENCEPOST_CA_FILE .*did you mean FENCEPOST_CLIENT_CA_FILE/);
});

it('a data directory without permissions gets a plain message', async () => {
  const home = await configured(1);
  await mkdir(join(home, 'n1'));
  await chmod(join(home, 'n1'), 0o500);
  // Root ignores permissions unless it gives up this capability.
  const prefix = ROOT_USER ? ['setpriv', '--bounding-set=-dac_override'] : ['env'];
  const [program, ...args] = [...prefix, process.execPath, COMMAND, 'start', '--config', 'config/node1.json'];
  const failed = await run(program, args, { cwd: home, timeout: 90_000 }).catch((error: unknown) => error);
  const { code, stderr } = failed as { code: number; stderr: string };
  expect(code, stderr).toBe(74);
  expect(stderr).toContain('this user may not read and write the data directory');
  expect(stderr).not.toMatch(/stack| {4}at /);
});

it('a node that starts on a full disk exits with 74, and starts once there is free space', async (context) => {
  if (!ROOT_USER) context.skip('mounting a small disk needs root');
  await using cluster = await ProcessCluster.create({ nodes: 1 });
  const node = cluster.nodes[0] ?? expect.fail('no node');
  await mkdir(node.dataDir);
  await run('mount', ['-t', 'tmpfs', '-o', 'size=2m', 'tmpfs', node.dataDir]);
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
    await run('umount', [node.dataDir]);
  }
});
