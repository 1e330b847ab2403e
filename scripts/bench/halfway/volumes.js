/** Gives a server a volume that can run out of space. It lives in memory, and only within the cell's mount namespace. */
import { execFileSync } from 'node:child_process';
import { cpSync, renameSync, statfsSync } from 'node:fs';
import { killProcess } from '../processes.js';

/** @typedef {import('../systems/cluster.js').Server} Server */

/**
 * Kills the server, and moves its data directory onto a volume of its own.
 * @param {Server} server
 */
export async function moveToVolume({ child, dataDir = '' }) {
  await killProcess(child);
  renameSync(dataDir, `${dataDir}.moved`);
  execFileSync('mount', ['--mkdir', '-t', 'tmpfs', '-o', 'size=16g,mode=0700', 'tmpfs', dataDir]);
  // The benchmark's own handler then deletes the mount point.
  process.prependListener('exit', () => execFileSync('umount', ['--lazy', dataDir]));
  cpSync(`${dataDir}.moved`, dataDir, { recursive: true });
}

/**
 * Shrinks the server's volume until only `freeBytes` are left.
 * @param {Server} server
 * @param {number} freeBytes
 */
export function fillVolume({ dataDir = '' }, freeBytes) {
  const { blocks, bfree, bsize } = statfsSync(dataDir);
  execFileSync('mount', ['-o', `remount,size=${(blocks - bfree) * bsize + freeBytes}`, dataDir]);
}
