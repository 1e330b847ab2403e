/** Keeps what is expensive to make and does not depend on the working tree. The user may delete the cache between runs. */
import { existsSync } from 'node:fs';
import { chmod, mkdir, mkdtemp, rename, rm } from 'node:fs/promises';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';

/** It lies outside the clone, so that a fresh clone finds it. `scripts/build/package-cache.js` uses the same folder. */
export const USER_CACHE = join(process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'), 'fencepost');

/**
 * Returns `folder`, which `fill` makes unless it exists. Its name must therefore identify all inputs.
 *
 * The folder gets its name only when it is complete. If two test files race, both use that of the winner.
 */
export async function cachedFolder(folder: string, fill: (partial: string) => Promise<unknown>): Promise<string> {
  if (existsSync(folder)) return folder;
  await mkdir(dirname(folder), { recursive: true });
  const partial = await mkdtemp(`${folder}-partial-`);
  try {
    // A temporary folder is private, but a test may copy this one for another user.
    await chmod(partial, 0o755);
    await fill(partial);
    await rename(partial, folder);
  } catch (error) {
    await rm(partial, { recursive: true, force: true });
    if (!existsSync(folder)) throw error;
  }
  return folder;
}
