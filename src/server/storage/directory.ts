/** Checks that a data directory belongs to this node, before its database is opened. */
import { join } from 'node:path';
import type { DirectoryId, NodeId } from '../../base/ids.js';
import { CorruptBytes } from '../../wire/codec/corrupt.js';
import { nodeFiles, replaceFile, type Files } from '../../base/os/files.js';
import { decodeIdentity, encodeIdentity, type Identity } from './format/identity.js';
import { nodeStorage, type StoragePorts } from './ports.js';
import { adviceFor, DirectoryRefused, REPLACE_MEMBER, WRONG_DIRECTORY } from './refused.js';
import { REPAIRS_FILE } from './repairs-file.js';
import {
  HISTORY_FOLDER,
  readRestore,
  RESTORE_AGAIN,
  RESTORE_FILE,
  restoreInfo,
  UNFINISHED_RESTORE_FILE,
  type RestoreInfo,
} from './restore.js';
import { RETIRED_FILE } from './retired.js';

/** Name of the identity file in a data directory. */
export const IDENTITY_FILE = 'IDENTITY';
/** Name of the file that holds the log's high-water mark. */
export const MARK_FILE = 'MARK';
/** Name of the file that allows one bootstrap. See `bootstrap-permit.ts`. */
export const PERMIT_FILE = 'BOOTSTRAP';
/** Name of the LevelDB database. */
export const DATABASE = 'database';
/** Names of the two databases of a rewrite, while they are not in use. See `rewrite.ts`. */
export const NEW_DATABASE = `${DATABASE}.new`;
export const OLD_DATABASE = `${DATABASE}.old`;
/** Name of the folder that keeps the files of the member that the latest repair has replaced. */
export const SET_ASIDE_FOLDER = 'set-aside';
/** Name that the REPAIRS file has while those files are being moved. */
export const SETTING_ASIDE_FILE = `${REPAIRS_FILE}.next`;

/** The cluster name and node id from the configuration. */
export interface ExpectedOwner {
  readonly cluster: string;
  readonly node: NodeId;
}

/** The identity of a directory that holds a member's votes and log. */
export type MemberIdentity = Extract<Identity, { readonly type: 'member' }>;

/** The lifecycle state of a data directory. `restored` is set if a backup was restored into it. */
export type DirectoryState =
  /** No node has started on the directory, which may not even exist. */
  | { readonly type: 'empty'; readonly restored?: RestoreInfo }
  /** The directory has an id, but no votes or entries. It may bootstrap or join a cluster, and is safe to delete. */
  | { readonly type: 'new'; readonly directory: DirectoryId; readonly restored?: RestoreInfo }
  /** The directory holds a member's data. `retired.ts` explains `retired`. */
  | {
      readonly type: 'member';
      readonly identity: MemberIdentity;
      readonly retired?: true;
      readonly restored?: undefined;
    };

/** Names that an empty directory may contain: the file system's own, a permit, those of a repair, and half-written files. */
const IGNORED_NAMES = new Set([
  'lost+found',
  PERMIT_FILE,
  SET_ASIDE_FOLDER,
  REPAIRS_FILE,
  ...[IDENTITY_FILE, REPAIRS_FILE, SETTING_ASIDE_FILE].map((name) => `${name}.tmp`),
]);

const MEMBER_NAMES = new Set([
  IDENTITY_FILE,
  PERMIT_FILE,
  DATABASE,
  NEW_DATABASE,
  OLD_DATABASE,
  ...[MARK_FILE, RETIRED_FILE, RESTORE_FILE].flatMap((name) => [name, `${name}.tmp`]),
]);

/** Whether a name in a data directory goes with the member, when a repair sets it aside. An operator's files stay. */
export function isMemberFile(name: string): boolean {
  return MEMBER_NAMES.has(name) || isCache(name);
}

function isCache(name: string): boolean {
  return name === HISTORY_FOLDER || name.startsWith('KEYS-');
}

/** Returns the path of a member's database. */
export async function databaseIn(path: string, files: Files): Promise<string> {
  return join(path, databaseAmong((await files.list(path)) ?? []));
}

/** A rewrite renames the old database only when the new one is complete. A crash may come before its second rename. */
function databaseAmong(names: readonly string[]): string {
  const isBetweenRenames = !names.includes(DATABASE) && names.includes(OLD_DATABASE) && names.includes(NEW_DATABASE);
  return isBetweenRenames ? NEW_DATABASE : DATABASE;
}

/**
 * Returns the directory's state. Throws {@link DirectoryRefused} if it belongs to another node or cluster, if it is not
 * a data directory, if a member's database or MARK is missing, or if a restore into it did not finish.
 */
export async function inspectDirectory(
  path: string,
  expected: ExpectedOwner,
  files: Files = nodeFiles,
): Promise<DirectoryState> {
  const listed = (await files.list(path)) ?? [];
  const names = listed.filter((name) => !IGNORED_NAMES.has(name));
  if (names.length === 0) return { type: 'empty' };
  if (names.includes(SETTING_ASIDE_FILE))
    throw new DirectoryRefused(path, 'holds a repair that did not finish', REPLACE_MEMBER);
  // A repair has set the member aside, and has left the operator's files.
  if (listed.includes(REPAIRS_FILE) && !names.some((name) => isMemberFile(name))) return { type: 'empty' };
  if (names.includes(UNFINISHED_RESTORE_FILE))
    throw new DirectoryRefused(path, 'holds a restore that did not finish', RESTORE_AGAIN);
  if (names.includes(RESTORE_FILE) && names.every((name) => name === RESTORE_FILE || name === HISTORY_FOLDER))
    return { type: 'empty', restored: await inspectRestore(path, expected, files) };
  const identity = await readIdentity(path, names, files);
  checkOwner(path, identity, expected);
  if (identity.type !== 'member') {
    const { type, directory } = identity;
    if (type === 'restored') return { type: 'new', directory, restored: await inspectRestore(path, expected, files) };
    // The peers may know this directory id as that of an empty directory.
    if (names.includes(RESTORE_FILE))
      throw new DirectoryRefused(path, 'was restored while a node was starting on it', RESTORE_AGAIN);
    return { type, directory };
  }
  await checkMemberFiles(path, names, files);
  return { type: 'member', identity, ...(names.includes(RETIRED_FILE) && { retired: true }) };
}

/**
 * Writes the IDENTITY of an empty directory as `new` or `restored`, and returns its id. A directory that is already
 * `new` keeps its id. Throws {@link DirectoryRefused} for any other directory.
 */
export async function prepareDirectory(
  path: string,
  expected: ExpectedOwner,
  { files, newDirectoryId }: Pick<StoragePorts, 'files' | 'newDirectoryId'> = nodeStorage,
): Promise<DirectoryId> {
  const found = await inspectDirectory(path, expected, files);
  switch (found.type) {
    case 'new':
      // An earlier process may have been killed after it renamed IDENTITY but before it synced the directory.
      await files.syncDirectory(path);
      return found.directory;
    case 'member':
      throw new DirectoryRefused(
        path,
        `already holds a member of cluster "${found.identity.cluster}"`,
        'Start the node with this directory as it is, or configure another data directory',
      );
    case 'empty': {
      const directory = newDirectoryId();
      await files.makeDirectory(path);
      const type = found.restored === undefined ? 'new' : 'restored';
      await replaceFile(files, path, IDENTITY_FILE, encodeIdentity({ type, ...expected, directory }));
      return directory;
    }
  }
}

/** Returns the cluster and node that own a directory. Throws {@link DirectoryRefused} if it has no valid IDENTITY. */
export async function ownerOf(path: string, files: Files): Promise<ExpectedOwner> {
  const names = (await files.list(path)) ?? [];
  if (![IDENTITY_FILE, DATABASE, MARK_FILE].some((name) => names.includes(name)))
    throw new DirectoryRefused(path, 'holds no member', 'Give the data directory of a member');
  const { cluster, node } = await readIdentity(path, names, files);
  return { cluster, node };
}

async function inspectRestore(path: string, { cluster }: ExpectedOwner, files: Files): Promise<RestoreInfo> {
  const restored = restoreInfo(await readRestore(path, files));
  if (restored.cluster === cluster) return restored;
  throw new DirectoryRefused(
    join(path, RESTORE_FILE),
    `holds a backup of cluster "${restored.cluster}", and this node is configured for cluster "${cluster}"`,
    'Guards accept only tokens of the cluster name that they know. Correct the name, or restore another backup',
  );
}

async function readIdentity(path: string, names: readonly string[], files: Files): Promise<Identity> {
  const file = join(path, IDENTITY_FILE);
  const bytes = await files.read(file);
  if (bytes === undefined) {
    if (await holdsRemains(path, names, files)) {
      throw new DirectoryRefused(file, "is missing, but the directory holds a member's data", REPLACE_MEMBER);
    }
    throw new DirectoryRefused(
      path,
      `is not empty (it contains ${names.slice(0, 3).join(', ')}) and is not a Fencepost data directory`,
      'Use a directory that is empty or does not exist',
    );
  }
  try {
    return decodeIdentity(bytes);
  } catch (error) {
    if (!(error instanceof CorruptBytes)) throw error;
    throw new DirectoryRefused(file, error.message, adviceFor(error), { cause: error });
  }
}

/** Whether a directory without IDENTITY was a member's. A repair must never move the files of another program. */
async function holdsRemains(path: string, names: readonly string[], files: Files): Promise<boolean> {
  const inside = async (folder: string): Promise<readonly string[]> =>
    names.includes(folder) ? ((await files.list(join(path, folder))) ?? []) : [];
  // A running node creates its history's folder again after the directory was emptied.
  if (names.every((name) => isCache(name)))
    return (await inside(HISTORY_FOLDER)).every((name) => /^(\d+\.block|block\.tmp)$/.test(name));
  const signs = [names.includes(MARK_FILE), (await inside(DATABASE)).includes('CURRENT')];
  const hasOtherFiles = names.some((name) => !isMemberFile(name) && !IGNORED_NAMES.has(name));
  return hasOtherFiles ? signs.every(Boolean) : signs.some(Boolean);
}

function checkOwner(path: string, identity: Identity, expected: ExpectedOwner): void {
  const file = join(path, IDENTITY_FILE);
  if (identity.cluster !== expected.cluster) {
    throw new DirectoryRefused(
      file,
      `belongs to cluster "${identity.cluster}", and this node is configured for cluster "${expected.cluster}"`,
      WRONG_DIRECTORY,
    );
  }
  if (identity.node !== expected.node) {
    throw new DirectoryRefused(
      file,
      `belongs to node "${identity.node}", and this node is configured as "${expected.node}"`,
      WRONG_DIRECTORY,
    );
  }
}

async function checkMemberFiles(path: string, names: readonly string[], files: Files): Promise<void> {
  const databaseName = databaseAmong(names);
  for (const name of [databaseName, MARK_FILE]) {
    if (!names.includes(name)) throw new DirectoryRefused(join(path, name), 'is missing', REPLACE_MEMBER);
  }
  const database = join(path, databaseName);
  if (!(await files.list(database))?.includes('CURRENT')) {
    throw new DirectoryRefused(join(database, 'CURRENT'), 'is missing', REPLACE_MEMBER);
  }
}
