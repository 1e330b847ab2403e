/** The operator's side of a permit to bootstrap. `permit-watch.ts` is the node's. */
import { basename, dirname } from 'node:path';
import { holdsMember, writePermit } from '../storage/bootstrap-permit.js';
import { nodeFiles, replaceFile } from '../../base/os/files.js';
import { DirectoryRefused } from '../storage/refused.js';

const RECORD_TEXT = 'This cluster has had its first start. While this file exists, empty nodes start no other.\n';

/** Gives each data directory a permit. Throws {@link DirectoryRefused}, and gives none, if one holds a member. */
export async function givePermits(directories: readonly string[]): Promise<void> {
  const member = await findMember(directories);
  if (member !== undefined)
    throw new DirectoryRefused(member, 'already holds a member', 'Start its node, which needs no permit');
  for (const path of directories) await writePermit(path);
}

/** Returns whether this is the first start. The record precedes the permits, so a crash cannot lead to a second set. */
export async function claimFirstStart(record: string, directories: readonly string[]): Promise<boolean> {
  if ((await nodeFiles.read(record)) !== undefined) return false;
  await replaceFile(nodeFiles, dirname(record), basename(record), Buffer.from(RECORD_TEXT));
  return (await findMember(directories)) === undefined;
}

/** Returns a data directory that holds a member, and thus shows that the cluster exists. */
export async function findMember(directories: readonly string[]): Promise<string | undefined> {
  for (const path of directories) if (await holdsMember(path)) return path;
  return undefined;
}
