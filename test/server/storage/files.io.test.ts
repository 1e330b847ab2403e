import { mkdtemp, open, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { nodeFiles } from '../../../src/base/os/files.js';

it('a write in place leaves the event loop only while the file is being synced', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'fencepost-files-'));
  const path = join(directory, 'file');
  await writeFile(path, '...');
  const handle = await open(path);
  const pooled = vi.spyOn(Object.getPrototypeOf(handle) as typeof handle, 'write');
  const file = await nodeFiles.openInPlace(path);
  onTestFinished(async () => {
    pooled.mockRestore();
    await Promise.all([handle.close(), file.close()]);
    await rm(directory, { recursive: true });
  });

  await file.write(Buffer.from('a'), 0);
  expect(pooled).toHaveBeenCalledTimes(0);
  await Promise.all([file.sync(), file.write(Buffer.from('b'), 1)]);
  expect(pooled).toHaveBeenCalledTimes(1);
  await file.write(Buffer.from('c'), 2);
  expect(pooled).toHaveBeenCalledTimes(1);
  expect(await readFile(path, 'utf8')).toBe('abc');
});

it('writeSynced resolves only after a sync of the whole contents', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'fencepost-files-'));
  const path = join(directory, 'file');
  const handle = await open(import.meta.filename);
  const synced: string[] = [];
  const sync = vi.spyOn(Object.getPrototypeOf(handle) as typeof handle, 'sync').mockImplementation(async () => {
    synced.push(await readFile(path, 'utf8'));
  });
  onTestFinished(async () => {
    sync.mockRestore();
    await handle.close();
    await rm(directory, { recursive: true });
  });

  await nodeFiles.writeSynced(path, Buffer.from('abc'));
  expect(synced).toEqual(['abc']);
});

it('makeDirectory syncs the parent of every directory that it creates', async () => {
  const root = await mkdtemp(join(tmpdir(), 'fencepost-files-'));
  const sync = vi.spyOn(nodeFiles, 'syncDirectory');
  onTestFinished(async () => {
    sync.mockRestore();
    await rm(root, { recursive: true });
  });

  await nodeFiles.makeDirectory(join(root, 'a/b/c/'));
  expect(sync.mock.calls.flat().sort()).toEqual([root, join(root, 'a'), join(root, 'a/b')]);
});

it('opens no directory for a sync on Windows', async () => {
  const missing = join(import.meta.dirname, 'missing');
  await expect(nodeFiles.syncDirectory(missing)).rejects.toThrow('ENOENT');
  const platform = vi.spyOn(process, 'platform', 'get').mockReturnValue('win32');
  onTestFinished(() => {
    platform.mockRestore();
  });
  await nodeFiles.syncDirectory(missing);
});
