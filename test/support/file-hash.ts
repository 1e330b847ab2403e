import { createHash } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { execute } from './processes/child.js';
import { ROOT } from './processes/package.js';

/** Lists the files that git does not ignore. Further words select paths. */
export const LIST_SOURCES = ['git', 'ls-files', '-z', '--cached', '--others', '--exclude-standard'];

/** Returns the cache key of a build. The command lists its input files, separated by NUL. */
export async function hashOfFiles([program = '', ...words]: readonly string[], otherInputs = ''): Promise<string> {
  const hash = createHash('sha256').update(otherInputs);
  for (const name of (await execute(program, words, { cwd: ROOT })).stdout.split('\0').sort()) {
    const path = join(ROOT, name);
    if (statSync(path, { throwIfNoEntry: false })?.isFile() === true) hash.update(name).update(readFileSync(path));
  }
  return hash.digest('hex').slice(0, 16);
}
