/** The name of a backup file on the command line. */
import { resolve, sep } from 'node:path';
import type { Input } from '../input.js';
import type { Io } from '../io.js';

/** Returns the absolute path of the backup file `name`, and reports a name that cannot be one. */
export function backupPath(name: string, input: Input, io: Io): string {
  if (name === '-') input.addProblem('the file cannot be -: a backup is verified before it is used, so give a path');
  // `resolve` drops the separator, so a missing directory would become the backup file.
  if (name.endsWith(sep)) input.addProblem(`${JSON.stringify(name)} names a directory: add the name of the file`);
  return resolve(io.folder, name);
}
