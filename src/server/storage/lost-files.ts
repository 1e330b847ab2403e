/** Notices that an open store has lost a file. Writes and syncs to such a file still succeed, but no restart finds them. */
import { createReadStream } from 'node:fs';
import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { DATABASE, IDENTITY_FILE, MARK_FILE } from './directory.js';
import { Manifest } from './leveldb/manifest.js';

/** A file that a restart needs, and would not find. */
export interface LostFile {
  readonly problem: string;
  /** False if the directory is gone too, or if another file or directory has taken the place of the open one. */
  readonly isOnlyDeleted: boolean;
}

/**
 * Returns a check for the store that was just opened in `path`. The check describes a file that a restart needs and
 * that was deleted or replaced, if there is one. It rejects if it cannot tell. Its calls must not overlap.
 */
export function lostFileCheck(path: string): () => Promise<LostFile | undefined> {
  const location = join(path, DATABASE);
  const inodes = new Map<string, string>();
  let manifest: Manifest | undefined;
  let readBytes = 0;

  const liveFiles = async (of: Manifest, file: string): Promise<string[]> => {
    const { size } = await stat(file);
    if (size !== readBytes) of.read(await buffer(createReadStream(file, { start: of.offset })));
    readBytes = size;
    return ['CURRENT', ...of.listedFiles];
  };

  /** Whether `file` is the one that was there at the first call. */
  const isSame = async (file: string): Promise<boolean> => {
    const { dev, ino } = await stat(file, { bigint: true });
    const inode = `${dev} ${ino}`;
    if (!inodes.has(file)) inodes.set(file, inode);
    return inodes.get(file) === inode;
  };

  const missing = async (file: string): Promise<LostFile> => ({
    problem: `${file} no longer exists`,
    isOnlyDeleted: await isSame(path).catch(() => false),
  });

  const check = async (): Promise<LostFile | undefined> => {
    await isSame(path);
    await stat(join(path, IDENTITY_FILE));
    manifest ??= new Manifest(await readFile(join(location, 'CURRENT')));
    const manifestPath = join(location, manifest.name);
    // The store keeps these two open, so no copy can get their inode numbers.
    for (const file of [join(path, MARK_FILE), manifestPath])
      if (!(await isSame(file))) return { problem: `${file} was replaced by another file`, isOnlyDeleted: false };
    // LevelDB creates a file before it lists it, and deletes it only after it has unlisted it. A file that is listed
    // both before and after the directory is read must therefore be there, even during a compaction.
    const before = await liveFiles(manifest, manifestPath);
    const present = new Set(await readdir(location));
    const absent = before.filter((name) => !present.has(name));
    if (absent.length === 0) return undefined;
    const lost = (await liveFiles(manifest, manifestPath)).find((name) => absent.includes(name));
    return lost === undefined ? undefined : missing(join(location, lost));
  };

  return () =>
    check().catch((error: unknown) => {
      const { code, path: file = path } = error as NodeJS.ErrnoException;
      if (code === 'ENOENT' || code === 'ENOTDIR') return missing(file);
      throw error;
    });
}
