import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import type { DirectoryId, Incarnation, NodeId } from '../../../src/base/ids.js';
import { inspectDirectory, prepareDirectory } from '../../../src/server/storage/directory.js';
import { diskFree } from '../../../src/server/storage/free-space.js';
import { storeGenesis } from '../../../src/server/storage/initialize.js';
import { openStore } from '../../../src/server/storage/open.js';
import { DirectoryRefused } from '../../../src/server/storage/refused.js';
import { EXPECTED, freshPath, genesisFor, removePaths, memberA } from './fixtures.js';

afterAll(removePaths);

const newMember = async () => {
  const path = await freshPath();
  const directory = await prepareDirectory(path, EXPECTED);
  await storeGenesis(path, genesisFor(directory), memberA(directory));
  return { path, directory };
};

describe('a data directory', () => {
  it("is empty, then new, then a member's", async () => {
    const path = await freshPath();
    expect(await inspectDirectory(path, EXPECTED)).toEqual({ type: 'empty' });
    const directory = await prepareDirectory(path, EXPECTED);
    expect(await inspectDirectory(path, EXPECTED)).toEqual({ type: 'new', directory });
    expect(await prepareDirectory(path, EXPECTED)).toBe(directory);
    await expect(openStore(path, EXPECTED)).rejects.toThrow('holds no member. Bootstrap the cluster');
    const genesis = genesisFor(directory);
    await storeGenesis(path, genesis, memberA(directory));
    expect(await inspectDirectory(path, EXPECTED)).toEqual({
      type: 'member',
      identity: { type: 'member', ...EXPECTED, directory, incarnation: genesis.incarnation },
    });
    await expect(prepareDirectory(path, EXPECTED)).rejects.toThrow('already holds a member of cluster "test"');
  });

  it('gets a unique id', async () => {
    const ids = await Promise.all([1, 2].map(async () => prepareDirectory(await freshPath(), EXPECTED)));
    expect(new Set(ids).size).toBe(2);
    for (const id of ids) expect(id).toMatch(/^[0-9a-f]{32}$/);
  });

  it('may be the root of a fresh file system', async () => {
    const path = await freshPath();
    await mkdir(join(path, 'lost+found'), { recursive: true });
    expect(await inspectDirectory(path, EXPECTED)).toEqual({ type: 'empty' });
  });

  it('of another cluster or node is rejected, and the error gives the next step', async () => {
    const { path } = await newMember();
    await expect(inspectDirectory(path, { ...EXPECTED, cluster: 'other' })).rejects.toThrow(
      /IDENTITY: belongs to cluster "test", and this node is configured for cluster "other"\. Correct the data directory/,
    );
    await expect(openStore(path, { ...EXPECTED, node: 'b' as NodeId })).rejects.toThrow(
      /IDENTITY: belongs to node "a", and this node is configured as "b"\. Correct the data directory/,
    );
  });

  it('with unrelated files is rejected and left unchanged', async () => {
    const path = await freshPath();
    await mkdir(path);
    await writeFile(join(path, 'thesis.txt'), 'mine');
    await expect(prepareDirectory(path, EXPECTED)).rejects.toThrow(
      /contains thesis\.txt.*Use a directory that is empty/,
    );
    expect(await readFile(join(path, 'thesis.txt'), 'utf8')).toBe('mine');
  });

  it('without its database or MARK is rejected', async () => {
    for (const name of ['database', 'MARK']) {
      const { path } = await newMember();
      await rm(join(path, name), { recursive: true });
      await expect(inspectDirectory(path, EXPECTED)).rejects.toThrow(new RegExp(`${name}: is missing`));
      await expect(inspectDirectory(path, EXPECTED)).rejects.toBeInstanceOf(DirectoryRefused);
    }
  });

  it('accepts only one Genesis record, which need not list this directory', async () => {
    const { path, directory } = await newMember();
    await expect(storeGenesis(path, genesisFor(directory), memberA(directory))).rejects.toThrow(
      'already holds a Genesis record',
    );
    const other = await freshPath();
    const otherId = await prepareDirectory(other, EXPECTED);
    const third = 'f'.repeat(32) as DirectoryId;
    await expect(storeGenesis(other, genesisFor(third), memberA(third))).rejects.toThrow(
      'is not the prepared directory',
    );
    await storeGenesis(other, genesisFor(directory), memberA(otherId));
    expect(await inspectDirectory(other, EXPECTED)).toMatchObject({ type: 'member', identity: { directory: otherId } });
  });

  it('with the database of another incarnation is rejected', async () => {
    const one = await newMember();
    const two = await freshPath();
    const directory = await prepareDirectory(two, EXPECTED);
    await storeGenesis(
      two,
      { ...genesisFor(directory), incarnation: 'e'.repeat(32) as Incarnation },
      memberA(directory),
    );
    await writeFile(join(one.path, 'IDENTITY'), await readFile(join(two, 'IDENTITY')));
    await expect(openStore(one.path, EXPECTED)).rejects.toThrow('the Genesis record: does not match IDENTITY');
  });

  it('is open in one store at a time, and a second open waits briefly for the lock', async () => {
    const { path } = await newMember();
    const first = await openStore(path, EXPECTED);
    const second = openStore(path, EXPECTED);
    await first.close();
    await (await second).close();
    const holder = await openStore(path, EXPECTED);
    await expect(openStore(path, EXPECTED)).rejects.toThrow(
      /LOCK: another process has this data directory open\. Stop that process.*do not delete LOCK/,
    );
    await holder.close();
  });

  it('reports its free space', async () => {
    const { path } = await newMember();
    expect(await diskFree(path)).toBeGreaterThan(0);
  });
});
