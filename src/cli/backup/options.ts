/** The arguments that `snapshot`, `recover` and `move` share. */
import { isAbsolute, relative, resolve, sep } from 'node:path';
import { MAX_TTL_MS, RECOVERY_MARGIN_US } from '../../base/limits.js';
import { ZERO_REVISION } from '../../base/revision.js';
import { followLinks } from '../../server/backup/files.js';
import type { RestoreOptions } from '../../server/backup/restore.js';
import type { OptionSpec } from '../arguments/command.js';
import type { Input } from '../arguments/input.js';
import type { Io } from '../io.js';

const DATA_DIR_VARIABLE = 'FENCEPOST_DATA_DIR';
const FREEZE_ADVICE =
  'give the longest TTL plus cool-down that any client uses, plus 2 %, such as 62s for a TTL of 60 s. "fencepost snapshot inspect" shows the least that a backup needs. See docs/operations/recovery.md#the-grant-freeze';

/** The flags as `--help` lists them. */
export const RESTORE_OPTIONS: readonly OptionSpec[] = [
  { flag: 'data-dir', value: 'DIR', about: `the empty data directory to restore into (default ${DATA_DIR_VARIABLE})` },
  {
    flag: 'floor',
    value: 'TOKEN',
    about: 'the token floor: all new tokens will be higher than TOKEN, even if the clocks are behind (required)',
  },
  {
    flag: 'grant-freeze-ms',
    value: 'MS',
    about: 'grant no lease for this long after the restore, so that the old leases run out (required)',
  },
];

/** Reads {@link RESTORE_OPTIONS}. */
export function readRestoreOptions(input: Input, io: Io): RestoreOptions {
  const dataDir = input.text('data-dir') ?? io.environment[DATA_DIR_VARIABLE] ?? '';
  if (dataDir === '' && input.value('data-dir') !== true)
    input.addProblem("--data-dir is missing: give the node's data directory");
  // No backup knows the latest tokens and leases, so neither value has a safe default.
  const tomorrowUs = Date.now() * 1_000 + RECOVERY_MARGIN_US;
  const floorAdvice = `give the highest floor that "fencepost fence doctor" prints for any resource, or tomorrow's time, ${tomorrowUs}, if that is higher. See docs/operations/recovery.md#the-token-floor`;
  if (!input.has('floor') || input.value('floor') === '') input.addProblem(`--floor is missing: ${floorAdvice}`);
  if (!input.has('grant-freeze-ms')) input.addProblem(`--grant-freeze is missing: ${FREEZE_ADVICE}`);
  return {
    dataDir: resolve(io.folder, dataDir),
    floor: input.revision('floor') ?? ZERO_REVISION,
    freezeMs: input.integer('grant-freeze-ms', 0, MAX_TTL_MS) ?? 0,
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
