/** The arguments that `snapshot`, `recover` and `move` share. */
import { isAbsolute, relative, resolve, sep } from 'node:path';
import { MAX_TTL_MS } from '../../base/limits.js';
import { followLinks } from '../../backup/files.js';
import type { RestoreOptions } from '../../backup/restore.js';
import type { OptionSpec } from '../arguments/command.js';
import type { Input } from '../arguments/input.js';
import type { Io } from '../io.js';

const DATA_DIR_VARIABLE = 'FENCEPOST_DATA_DIR';

/** The flags as `--help` lists them. */
export const RESTORE_OPTIONS: readonly OptionSpec[] = [
  { flag: 'data-dir', value: 'DIR', about: `the empty data directory to restore into (default ${DATA_DIR_VARIABLE})` },
  {
    flag: 'floor',
    value: 'TOKEN',
    about: 'the token floor: all new tokens will be higher than TOKEN, even if the clocks are behind',
  },
  {
    flag: 'grant-freeze-ms',
    value: 'MS',
    about:
      'grant no lease for this long after the restore, so that the old leases run out (default: the longest TTL plus cool-down in the backup, plus 2 %)',
  },
];

/** Reads {@link RESTORE_OPTIONS}. */
export function readRestoreOptions(input: Input, io: Io): RestoreOptions {
  const dataDir = input.text('data-dir') ?? io.environment[DATA_DIR_VARIABLE] ?? '';
  if (dataDir === '' && input.value('data-dir') !== true)
    input.addProblem("--data-dir is missing: give the node's data directory");
  // An unset shell variable must not silently remove the floor.
  if (input.value('floor') === '') input.addProblem('--floor needs a value');
  return {
    dataDir: resolve(io.folder, dataDir),
    floor: input.revision('floor'),
    freezeMs: input.integer('grant-freeze-ms', 0, MAX_TTL_MS),
  };
}

/** Returns the absolute path of the backup file `name`, and reports a name that cannot be one. */
export function backupPath(name: string, input: Input, io: Io): string {
  if (name === '-') input.addProblem('the file cannot be -: a backup is verified before it is used, so give a path');
  // `resolve` drops the separator, so a missing directory would become the backup file.
  if (name.endsWith(sep)) input.addProblem(`${JSON.stringify(name)} names a directory: add the name of the file`);
  return resolve(io.folder, name);
}

/** Reads a flag that must have a value. */
export function required(input: Input, flag: string, advice: string): string {
  if (!input.has(flag) || input.value(flag) === '') input.addProblem(`--${flag} is missing: ${advice}`);
  return input.text(flag) ?? '';
}

/** Whether `path` is `directory` or lies below it. */
export async function isWithin(directory: string, path: string): Promise<boolean> {
  // The command itself reports a path that cannot be followed.
  const real = (each: string): Promise<string> => followLinks(each).catch(() => each);
  const steps = relative(await real(directory), await real(path));
  return steps.split(sep)[0] !== '..' && !isAbsolute(steps);
}
