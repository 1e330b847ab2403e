/**
 * The RESTORE file of a data directory. A restore writes this one file, atomically. The directory gets its identity at
 * the node's first start, and its database when bootstrap has agreed on the new incarnation.
 */
import { join } from 'node:path';
import type { StateLimits } from '../../core/lease/types.js';
import { CorruptBytes } from '../../wire/codec/corrupt.js';
import { replaceFile, type Files } from '../../base/os/files.js';
import { decodeRestore, encodeRestore, stateDigest, type RestoredState } from './format/restore.js';
import { adviceFor, DirectoryRefused } from './refused.js';

/** Name of the file that holds the restored state until bootstrap. */
export const RESTORE_FILE = 'RESTORE';
/** Name of that file while it is being written. */
export const UNFINISHED_RESTORE_FILE = `${RESTORE_FILE}.tmp`;
/** Name of the folder of the lease history. A recovery puts the survivor's beside {@link RESTORE_FILE}. */
export const HISTORY_FOLDER = 'history';

/** Advice for a directory whose restored state is unusable. It holds no votes or entries yet. */
export const RESTORE_AGAIN = 'Empty this directory, and run "fencepost snapshot restore" again';

/** What bootstrap needs to know about a restored directory. */
export interface RestoreInfo extends Omit<RestoredState, 'summary' | 'records'> {
  /** The digest of the state. It is the same for all directories into which one backup was restored. */
  readonly digest: string;
  readonly limits: StateLimits;
}

/**
 * Throws {@link DirectoryRefused} unless a backup may be restored into `path`. The directory must be missing or empty,
 * or hold only a restore on which no node has started. Returns whether that restore has a history.
 */
export async function checkRestoreTarget(path: string, files: Files): Promise<boolean> {
  const all = (await files.list(path)) ?? [];
  const replaceable = ['lost+found', RESTORE_FILE, UNFINISHED_RESTORE_FILE];
  if (all.includes(RESTORE_FILE)) replaceable.push(HISTORY_FOLDER);
  const names = all.filter((name) => !replaceable.includes(name));
  if (names.length === 0) return all.includes(HISTORY_FOLDER);
  throw new DirectoryRefused(
    path,
    `is not empty (it contains ${names.slice(0, 3).join(', ')}), and a restore never replaces data`,
    'Stop the node that uses it and move its contents elsewhere, or give another directory',
  );
}

/** Durably writes `state` into the directory at `path`. Throws as {@link checkRestoreTarget} does. */
export async function writeRestore(path: string, state: RestoredState, files: Files): Promise<void> {
  const hasHistory = await checkRestoreTarget(path, files);
  if (hasHistory) {
    // An operator may repeat a restore with another floor. The history is wrong only for another cluster's backup.
    const replaced = await readRestore(path, files).catch(() => undefined);
    if (replaced?.incarnation !== state.incarnation) await files.remove(join(path, HISTORY_FOLDER));
  }
  await files.makeDirectory(path);
  await files.makePrivate(path);
  await replaceFile(files, path, RESTORE_FILE, encodeRestore(state));
}

/** Reads the restored state in the directory at `path`. Throws {@link DirectoryRefused} if it is missing or damaged. */
export async function readRestore(path: string, files: Files): Promise<RestoredState> {
  const file = join(path, RESTORE_FILE);
  const bytes = await files.read(file);
  if (bytes === undefined) throw new DirectoryRefused(file, 'is missing', RESTORE_AGAIN);
  try {
    return decodeRestore(bytes);
  } catch (error) {
    if (!(error instanceof CorruptBytes)) throw error;
    throw new DirectoryRefused(file, error.message, adviceFor(error, RESTORE_AGAIN), { cause: error });
  }
}

/** Describes `state` without its records. */
export function restoreInfo(state: RestoredState): RestoreInfo {
  const { cluster, incarnation, revision, latestUnixMs, formerMembers, freezeMs, floor } = state;
  const [digest, { limits }] = [stateDigest(state), state.summary];
  return { cluster, incarnation, revision, latestUnixMs, formerMembers, freezeMs, floor, digest, limits };
}
