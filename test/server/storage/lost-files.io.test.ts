import { randomBytes } from 'node:crypto';
import { cp, mkdir, readdir, rename, rm, stat, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { expect, it, onTestFinished } from 'vitest';
import { BLOCK_BYTES } from '../../../src/server/storage/leveldb/record-file.js';
import { lostFileCheck } from '../../../src/server/storage/lost-files.js';
import { temporaryFolder } from '../../support/cleanup.js';

/** A data directory with an open database that has a table. */
async function running() {
  const path = join(temporaryFolder(), 'data');
  const level = new ClassicLevel(join(path, 'database'));
  await level.open();
  onTestFinished(() => level.close());
  for (const name of ['IDENTITY', 'MARK']) await writeFile(join(path, name), '');
  const check = lostFileCheck(path);
  expect(await check()).toBeUndefined();
  const compact = async (): Promise<void> => {
    // Long keys make the edits in MANIFEST cross its blocks.
    await level.put(randomBytes(1_000).toString('hex'), '');
    await level.compactRange('0', 'g');
  };
  await compact();
  const find = async (part: string): Promise<string> =>
    join(path, (await readdir(path, { recursive: true })).find((name) => name.includes(part)) ?? expect.fail(part));
  return { path, check, compact, find };
}

it.each(['IDENTITY', 'MARK', 'CURRENT', 'MANIFEST', '.log', '.ldb'])('finds a deleted %s', async (part) => {
  const { check, find } = await running();
  const file = await find(part);
  await rm(file);
  expect(await check()).toEqual({ problem: `${file} no longer exists`, isOnlyDeleted: true });
});

it.each(['.', 'database'])('finds that the directory %s was swapped for its copy', async (name) => {
  const { path, check } = await running();
  const folder = join(path, name);
  await rename(folder, `${folder}.old`);
  await cp(`${folder}.old`, folder, { recursive: true });
  expect(await check()).toEqual({ problem: expect.stringContaining('was replaced') as string, isOnlyDeleted: false });
});

it('tells an empty mount point from deleted files', async () => {
  const { path, check } = await running();
  await rename(path, `${path}.old`);
  await mkdir(path);
  expect(await check()).toMatchObject({ isOnlyDeleted: false });
});

it('ignores the files that compactions delete, and the diagnostic log', async () => {
  const { check, compact, find } = await running();
  await rm(await find('LOG'));
  const manifest = await find('MANIFEST');
  while ((await stat(manifest)).size < 8 * BLOCK_BYTES) {
    const compaction = { done: false };
    const finished = compact().finally(() => (compaction.done = true));
    while (!compaction.done) expect(await check()).toBeUndefined();
    await finished;
  }
  await rm(await find('.log'));
  expect((await check())?.problem).toContain('.log no longer exists');
});

it('takes no other error for a loss', async () => {
  const { check, find } = await running();
  const file = await find('IDENTITY');
  await rename(file, `${file}.old`);
  await symlink(file, file);
  await expect(check()).rejects.toThrow('ELOOP');
  await rename(`${file}.old`, file);
  expect(await check()).toBeUndefined();
});
