/**
 * Prepares the data directory of a node that replaces itself. The old files stay in place until a leader has agreed,
 * because `fencepost recover` may need them. They then move into a folder within the data directory, since that
 * directory may be a mount point.
 */
import { join } from 'node:path';
import { errorMessage } from '../../base/error-message.js';
import type { DirectoryId } from '../../base/ids.js';
import {
  failingDisk,
  isOneRepairTooMany,
  recentRepairs,
  type Repair,
  type RepairNeed,
} from '../../core/replica/repair/types.js';
import { isUnreadable } from './database.js';
import {
  type ExpectedOwner,
  isMemberFile,
  prepareDirectory,
  SET_ASIDE_FOLDER,
  SETTING_ASIDE_FILE,
} from './directory.js';
import { nodeStorage, type StoragePorts } from './ports.js';
import { DirectoryRefused, REPLACE_DISK } from './refused.js';
import { readRepairs, REPAIRS_FILE, writeRepairs } from './repairs-file.js';
import { RETIRED_FILE, retiredError } from './retired.js';

type Ports = Pick<StoragePorts, 'files' | 'newDirectoryId'>;

/** A node that waits for a leader to agree to its replacement. */
export interface Replacement extends RepairNeed {
  /** The id that the directory will have. */
  readonly directory: DirectoryId;
  /** Whether the directory still holds the files of the old member. */
  readonly hasOldFiles: boolean;
}

/**
 * Returns the replacement of a directory whose start has failed with `error`. Throws that error if no repair can help, and
 * {@link DirectoryRefused} if the disk is failing. It also rejects if the disk takes no write. The new id is stored nowhere, so each start has another.
 */
export async function replacementAfter(
  path: string,
  error: unknown,
  unixMs: number,
  { files, newDirectoryId }: Ports = nodeStorage,
): Promise<Replacement> {
  const need = needOf(error);
  if (need === undefined) throw error;
  // Damage may hide that the member has left for good.
  const retired =
    (await files.list(path))?.includes(RETIRED_FILE) === true ? await retiredError(path, files) : undefined;
  if (retired !== undefined && retired.need === undefined) throw retired;
  const unfinished = (await readRepairs(files, path, SETTING_ASIDE_FILE)).at(-1);
  if (unfinished === undefined && isOneRepairTooMany(await readRepairs(files, path), unixMs)) {
    // A failed read may pass, and a supervisor would not start a failing node again.
    if (isUnreadable(error)) throw error;
    throw new DirectoryRefused(path, failingDisk(need.detail), REPLACE_DISK, { cause: error });
  }
  await testWrite(path, files);
  const { cause, detail } = unfinished ?? need;
  return { cause, detail, directory: newDirectoryId(), hasOldFiles: true };
}

/** Returns the replacement of a directory that has an id, but no data. A crash may have interrupted its repair. */
export async function replacementOfEmpty(
  path: string,
  directory: DirectoryId,
  { files }: Pick<Ports, 'files'> = nodeStorage,
): Promise<Replacement> {
  const { cause, detail } = (await readRepairs(files, path)).at(-1) ?? { cause: 'empty', detail: '' };
  return { cause, detail, directory, hasOldFiles: false };
}

/** Records the repair, and leaves a directory that is ready for its Genesis record. Call it once a leader has agreed. */
export async function beginReplacement(
  path: string,
  expected: ExpectedOwner,
  { cause, detail, directory, hasOldFiles }: Replacement,
  unixMs: number,
  { files }: Pick<Ports, 'files'> = nodeStorage,
): Promise<void> {
  const repair: Repair = { atUnixMs: unixMs, cause, method: 'replace', detail };
  const earlier = await readRepairs(files, path);
  if (!hasOldFiles) {
    if (earlier.length === 0) await writeRepairs(files, path, [repair]);
    return;
  }
  const names = (await files.list(path)) ?? [];
  const aside = join(path, SET_ASIDE_FOLDER);
  // While this file exists, no start uses the files that remain, and none counts the repair again.
  if (!names.includes(SETTING_ASIDE_FILE)) {
    await files.remove(aside);
    await files.syncDirectory(path);
    await writeRepairs(files, path, [...recentRepairs(earlier, unixMs), repair], SETTING_ASIDE_FILE);
  }
  await files.makeDirectory(aside);
  for (const name of names.filter((each) => isMemberFile(each)))
    await files.rename(join(path, name), join(aside, name));
  await files.syncDirectory(aside);
  await files.syncDirectory(path);
  await files.rename(join(path, SETTING_ASIDE_FILE), join(path, REPAIRS_FILE));
  await files.syncDirectory(path);
  await prepareDirectory(path, expected, { files, newDirectoryId: () => directory });
}

/** A node that cannot write would get a new learner at each start, and finish no repair. Every start ignores this name. */
async function testWrite(path: string, files: Ports['files']): Promise<void> {
  const file = join(path, `${REPAIRS_FILE}.tmp`);
  await files.writeSynced(file, Uint8Array.of(0));
  await files.remove(file);
}

function needOf(error: unknown): RepairNeed | undefined {
  if (error instanceof DirectoryRefused) return error.need;
  return isUnreadable(error) ? { cause: 'damaged', detail: errorMessage(error) } : undefined;
}
