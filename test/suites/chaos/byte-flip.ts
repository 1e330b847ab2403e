/** Corrupts the files of a stopped node. */
import { cp, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { nextInt, type Random } from '../../../src/base/random.js';
import { pick } from './fault.js';

/** The injected corruption, with a backup of the intact directory. */
export interface ByteFlip {
  readonly description: string;
  /** Restores all files from the backup. */
  restore(): Promise<void>;
  discardBackup(): Promise<void>;
}

/** Flips up to three bits in one random file of the directory. The node must not be running. */
export async function flipBytes(directory: string, random: Random): Promise<ByteFlip> {
  const copy = await mkdtemp(join(tmpdir(), 'fencepost-intact-'));
  await cp(directory, copy, { recursive: true });
  const names = (await readdir(directory, { recursive: true })).sort();
  const files: string[] = [];
  for (const name of names) {
    const { size } = await stat(join(directory, name));
    if (size > 0 && (await stat(join(directory, name))).isFile()) files.push(name);
  }
  const name = pick(random, files);
  const path = join(directory, name);
  const bytes = await readFile(path);
  const offsets = Array.from({ length: nextInt(random, 1, 3) }, () => nextInt(random, 0, bytes.byteLength - 1));
  for (const offset of offsets) bytes[offset] = (bytes[offset] ?? 0) ^ (1 << nextInt(random, 0, 7));
  await writeFile(path, bytes);
  return {
    description: `${name} at ${offsets.join(', ')} of ${bytes.byteLength}`,
    restore: async () => {
      // Only the contents are removed, because the directory itself may be a mount point.
      for (const each of await readdir(directory)) await rm(join(directory, each), { recursive: true });
      await cp(copy, directory, { recursive: true });
    },
    discardBackup: () => rm(copy, { recursive: true, force: true }),
  };
}
