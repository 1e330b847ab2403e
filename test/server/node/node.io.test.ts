import { chmod, mkdtemp, rename, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, expect, it, vi } from 'vitest';
import type { NodeId } from '../../../src/base/ids.js';
import type { StartConfig } from '../../../src/server/config/types.js';
import { createLog } from '../../../src/server/log/log.js';
import { type Ending, Node } from '../../../src/server/node/node.js';
import { nodeFiles } from '../../../src/base/os/files.js';
import { freeAddress } from '../../../src/testing/processes/ports.js';
import { configOf } from '../config/kit.js';

const directories: string[] = [];

afterEach(async () => {
  vi.restoreAllMocks();
  for (const directory of directories.splice(0)) await rm(directory, { recursive: true });
});

async function loneNode(): Promise<StartConfig> {
  const directory = await mkdtemp(join(tmpdir(), 'fencepost-node-'));
  directories.push(directory);
  return configOf('n1' as NodeId, join(directory, 'data'), await freeAddress(), await freeAddress());
}

/** Creates a node, with promises that resolve when it serves and when it ends. */
function makeNode(config: StartConfig): { node: Node; serving: Promise<void>; ended: Promise<Ending> } {
  let serves: () => void = () => undefined;
  let ends: (ending: Ending) => void = () => undefined;
  const serving = new Promise<void>((resolve) => (serves = resolve));
  const ended = new Promise<Ending>((resolve) => (ends = resolve));
  const log = createLog(
    'info',
    {},
    {
      write: (line) => {
        if (line.includes('"serving"')) serves();
      },
    },
  );
  return { node: new Node(config, 'test', log, ends), serving, ended };
}

describe('a node that is stopped', () => {
  it('while it opens its directory ends as stopped, and releases its ports and directory', async () => {
    const config = await loneNode();
    const first = makeNode(config);
    await first.node.start();
    await first.serving;
    first.node.stop();
    expect(await first.ended).toEqual({ type: 'stopped' });
    // The stop arrives at several points of the startup.
    for (let turns = 0; turns < 8; turns++) {
      const early = makeNode(config);
      const started = early.node.start();
      for (let turn = 0; turn < turns * 4; turn++) await new Promise((resolve) => setImmediate(resolve));
      early.node.stop();
      await started;
      expect(await early.ended).toEqual({ type: 'stopped' });
    }
    const last = makeNode(config);
    await last.node.start();
    await last.serving;
    last.node.stop();
    expect(await last.ended).toEqual({ type: 'stopped' });
  });
});

it('a node makes its data directory private, whether it is new or was opened to others', async () => {
  const config = await loneNode();
  for (const kind of ['new', 'existing']) {
    const { node, serving, ended } = makeNode(config);
    await node.start();
    await serving;
    node.stop();
    await ended;
    expect((await stat(config.dataDir)).mode & 0o777, kind).toBe(0o700);
    await chmod(config.dataDir, 0o775);
  }
});

describe('a node whose data directory disappears while it runs', () => {
  it('ends with a disk failure, because later writes would be lost', async () => {
    const config = await loneNode();
    const { node, serving, ended } = makeNode(config);
    await node.start();
    await serving;
    // A recursive removal fails if the node creates a file meanwhile.
    await rename(config.dataDir, `${config.dataDir}.gone`);
    expect(await ended).toMatchObject({
      type: 'disk',
      error: { message: expect.stringContaining('no longer exists') as string },
    });
    node.stop();
  });
});

it('a node that waits for its repair starts again once its directory can be read', async () => {
  const config = { ...(await loneNode()), autoRepair: true };
  const first = makeNode(config);
  await first.node.start();
  await first.serving;
  first.node.stop();
  await first.ended;
  vi.spyOn(nodeFiles, 'read').mockRejectedValueOnce(Object.assign(new Error('EIO'), { code: 'EIO', syscall: 'read' }));
  const waiting = makeNode(config);
  await waiting.node.start();
  expect(await waiting.ended).toEqual({ type: 'repair' });
  const last = makeNode(config);
  await last.node.start();
  await last.serving;
  last.node.stop();
  expect(await last.ended).toEqual({ type: 'stopped' });
});

describe('a node whose disk fails at startup', () => {
  const eio = Object.assign(new Error('EIO: i/o error'), { code: 'EIO' });

  /** Starts a node, waits for it to end, and releases its ports. */
  async function endingOf(config: StartConfig): Promise<Ending> {
    const { node, ended } = makeNode(config);
    await node.start();
    const ending = await ended;
    node.stop();
    return ending;
  }

  it('while it prepares its directory ends with a disk failure', async () => {
    const sync = vi.spyOn(nodeFiles, 'syncDirectory').mockRejectedValueOnce(eio);
    expect(await endingOf(await loneNode())).toEqual({ type: 'disk', error: eio });
    expect(sync).toHaveBeenCalled();
  });

  it('while it repairs MARK ends with a disk failure', async () => {
    const config = await loneNode();
    const first = makeNode(config);
    await first.node.start();
    await first.serving;
    first.node.stop();
    await first.ended;
    const open = nodeFiles.openInPlace.bind(nodeFiles);
    vi.spyOn(nodeFiles, 'openInPlace').mockImplementationOnce(async (path) => {
      const file = await open(path);
      return { ...file, sync: () => Promise.reject(eio) };
    });
    expect(await endingOf(config)).toEqual({ type: 'disk', error: eio });
  });
});
