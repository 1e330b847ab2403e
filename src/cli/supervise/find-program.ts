/** Looks for a command's program without starting it. */
import { accessSync, constants, statSync } from 'node:fs';
import { delimiter, resolve } from 'node:path';

/** Where Node's `spawn` searches if the environment has no PATH. */
const DEFAULT_PATH = '/usr/bin:/bin';

/** Returns the error that a start of the program `name` would give, or undefined if an executable file has that name. */
export function findProgramError(name: string, searchPath = DEFAULT_PATH): NodeJS.ErrnoException | undefined {
  const files = name.includes('/') ? [name] : searchPath.split(delimiter).map((folder) => resolve(folder, name));
  const existing = files.filter((file) => allows(file, constants.F_OK));
  if (existing.length === 0) return Object.assign(new Error('no such file'), { code: 'ENOENT' });
  if (existing.some((file) => allows(file, constants.X_OK) && statSync(file).isFile())) return undefined;
  return Object.assign(new Error('it is not a file with the permission to execute'), { code: 'EACCES' });
}

function allows(file: string, mode: number): boolean {
  try {
    accessSync(file, mode);
    return true;
  } catch {
    return false;
  }
}
