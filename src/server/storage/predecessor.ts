/**
 * A node that starts before its volume is mounted replaces itself on the mount point. The volume then hides the new member's
 * files, and shows those of its predecessor. The running member takes that directory over with a rewrite.
 */
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Configuration } from '../../core/raft/types.js';
import { isDamage } from './database.js';
import { IDENTITY_FILE, isMemberFile, type MemberIdentity, SET_ASIDE_FOLDER } from './directory.js';
import type { OpenDirectory } from './disk-state.js';
import { type Files, nodeFiles, replaceFile } from '../../base/os/files.js';
import { decodeIdentity, encodeIdentity, type Identity } from './format/identity.js';

/** Whether `path` holds a member that `self` has replaced, according to a committed configuration. */
export async function holdsPredecessor(path: string, self: MemberIdentity, committed: Configuration): Promise<boolean> {
  const found = await identityIn(path, nodeFiles);
  return found !== undefined && isPredecessor(found, self, committed);
}

/** Writes IDENTITY again, and first sets a predecessor aside. Rejects if the directory belongs to anybody else. */
export async function claimDirectory(
  { path, identity, ports }: OpenDirectory,
  committed: Configuration,
): Promise<void> {
  const found = await identityIn(path, ports.files);
  if (found !== undefined && !isDeepStrictEqual(found, identity)) {
    if (!isPredecessor(found, identity, committed))
      throw new Error(
        `${path} now holds the data directory ${found.directory} of ${found.node}, which is left as it is`,
      );
    await setAside(path, ports.files);
  }
  await replaceFile(ports.files, path, IDENTITY_FILE, encodeIdentity(identity));
}

function isPredecessor(found: Identity, self: MemberIdentity, committed: Configuration): boolean {
  if (found.type !== 'member' || found.incarnation !== self.incarnation || found.node !== self.node) return false;
  const { voters, outgoing, learners } = committed;
  const isListed = [...voters, ...outgoing, ...learners].some(({ directory }) => directory === found.directory);
  return !isListed && voters.some(({ directory }) => directory === self.directory);
}

/** Returns undefined if the file is missing or damaged. */
async function identityIn(path: string, files: Files): Promise<Identity | undefined> {
  try {
    const bytes = await files.read(join(path, IDENTITY_FILE));
    return bytes && decodeIdentity(bytes);
  } catch (error) {
    if (isDamage(error)) return undefined;
    throw error;
  }
}

/**
 * The old files must be gone for good before IDENTITY changes, or the predecessor's log would pass for the member's own after
 * a crash. IDENTITY itself is only copied, so that a start always recognises the directory.
 */
async function setAside(path: string, files: Files): Promise<void> {
  const aside = join(path, SET_ASIDE_FOLDER);
  const others = ((await files.list(path)) ?? []).filter((name) => isMemberFile(name) && name !== IDENTITY_FILE);
  await files.remove(aside);
  await files.makeDirectory(aside);
  for (const name of others) await files.rename(join(path, name), join(aside, name));
  await files.writeSynced(
    join(aside, IDENTITY_FILE),
    (await files.read(join(path, IDENTITY_FILE))) ?? new Uint8Array(0),
  );
  await files.syncDirectory(aside);
  await files.syncDirectory(path);
}
