import { statfs } from 'node:fs/promises';

/** Returns the free bytes on the file system of `path`, excluding the space reserved for root. */
export async function diskFree(path: string): Promise<number> {
  const { bavail, bsize } = await statfs(path);
  return bavail * bsize;
}
