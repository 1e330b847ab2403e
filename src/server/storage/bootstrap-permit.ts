/**
 * The file with which an operator lets a supervised node bootstrap. It is in the data directory, so the loss of the disk
 * takes it along, and the node deletes it when it becomes a member. Only its existence counts.
 */
import { join } from 'node:path';
import { MARK_FILE, PERMIT_FILE } from './directory.js';
import { nodeFiles } from '../../base/os/files.js';

/** Durably writes the permit, and creates the directory if necessary. */
export async function writePermit(path: string): Promise<void> {
  await nodeFiles.makeDirectory(path);
  await nodeFiles.writeSynced(join(path, PERMIT_FILE), new Uint8Array());
  await nodeFiles.syncDirectory(path);
}

/** Reads no file, because root may have written the permit. */
export function hasPermit(path: string): Promise<boolean> {
  return contains(path, PERMIT_FILE);
}

export async function removePermit(path: string): Promise<void> {
  if (!(await hasPermit(path))) return;
  await nodeFiles.remove(join(path, PERMIT_FILE));
  await nodeFiles.syncDirectory(path);
}

/** Whether a node has stored a Genesis record in the directory. It needs neither the node's settings nor its lock. */
export function holdsMember(path: string): Promise<boolean> {
  return contains(path, MARK_FILE);
}

async function contains(path: string, name: string): Promise<boolean> {
  const names = (await nodeFiles.list(path)) ?? [];
  return names.includes(name);
}
