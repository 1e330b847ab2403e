/**
 * Stores the fences of an in-process guard in one file. The file is UTF-8 text in three parts:
 *
 * 1. The first line is `fencepost-fences 1`, the name and version of the format.
 * 2. Each fence is one line of JSON, with the lease's `domain`, `token`, `issuer` and `incarnation` as strings.
 * 3. The last line is `sha256`, a space, and the hexadecimal digest of all bytes before that line.
 */
import { createHash } from 'node:crypto';
import { lstat, readFile, realpath, rmdir } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { nodeFiles, replaceFile, undefinedIfMissing } from '../../base/os/files.js';
import type { Fence, FenceStore } from '../core/fence.js';
import { Mutex } from '../core/mutex.js';
import { type Lock, lockFile } from './lock.js';

const HEADER = 'fencepost-fences 1';

/**
 * Creates a fence file without fences, and any missing folders. Call it once, when you install the device. A program
 * that called it at each start would accept stale tokens after the loss of the file. Rejects if the file exists.
 */
export async function createFenceFile(path: string): Promise<void> {
  checkPath(path);
  await nodeFiles.makeDirectory(dirname(path));
  const { unlock } = await lockFile(path);
  try {
    if ((await lstat(path).catch(undefinedIfMissing)) !== undefined)
      throw new Error(`${path} already exists: open it with fenceFile, or choose another path`);
    await write(path, new Map());
  } finally {
    unlock();
  }
  // An installer's folder would lock the service's user out. This fails, as it must, if the folder has a contender.
  await rmdir(`${path}.lock`).catch(() => undefined);
}

/**
 * Returns the store for a file that {@link createFenceFile} has created on a local disk. Each save replaces the file
 * atomically, and syncs it and its folder. Loading rejects if the file is missing, damaged or used by another guard.
 */
export function fenceFile(path: string): FenceStore {
  checkPath(path);
  const writes = new Mutex();
  let opened: { readonly file: string; readonly fences: Map<string, Fence>; readonly lock: Lock } | undefined;
  /** The write that has not started yet. All saves until its start share it. */
  let nextWrite: Promise<void> | undefined;

  return {
    async load() {
      // A symbolic link must share the lock of its target, and a rename must not replace the link.
      const file = await realpath(path).catch(undefinedIfMissing);
      if (file === undefined) {
        throw new Error(
          `the fence file ${path} does not exist: check the path and that its disk is mounted. ` +
            'For a new device, call createFenceFile once',
        );
      }
      const lock = await lockFile(file);
      try {
        opened = { file, fences: decode(file, await readFile(file)), lock };
        return new Map(opened.fences);
      } catch (error) {
        lock.unlock();
        throw error;
      }
    },
    async save(changed) {
      if (opened === undefined) throw new Error(`the fence file ${path} is not open: call load first`);
      const { file, fences, lock } = opened;
      for (const [domain, fence] of changed) fences.set(domain, fence);
      nextWrite ??= writes.run(() => {
        nextWrite = undefined;
        lock.check();
        return write(file, fences);
      });
      await nextWrite;
    },
    assertExclusive: () => opened?.lock.check(),
    close() {
      opened?.lock.unlock();
      opened = undefined;
    },
  };
}

function checkPath(path: string): void {
  if (typeof path !== 'string' || path === '')
    throw new TypeError('the path of a fence file must be a non-empty string');
}

function write(file: string, fences: ReadonlyMap<string, Fence>): Promise<void> {
  const lines = [...fences].map(([domain, { token, issuer, incarnation }]) =>
    JSON.stringify({ domain, token: String(token), issuer, incarnation }),
  );
  const body = `${[HEADER, ...lines].join('\n')}\n`;
  return replaceFile(nodeFiles, dirname(file), basename(file), Buffer.from(body + checksumLine(body)));
}

function checksumLine(body: string | Buffer): string {
  return `sha256 ${createHash('sha256').update(body).digest('hex')}\n`;
}

function decode(file: string, bytes: Buffer): Map<string, Fence> {
  const body = bytes.subarray(0, bytes.lastIndexOf('\n', -2) + 1);
  if (bytes.subarray(body.length).toString() !== checksumLine(body)) {
    throw new Error(
      `the fence file ${file} is damaged: its checksum is missing or wrong. Move it away and call createFenceFile. ` +
        'Then open each domain with a new lease before you accept requests',
    );
  }
  const [header, ...lines] = body.toString().split('\n').slice(0, -1);
  if (header !== HEADER)
    throw new Error(
      `the fence file ${file} has the format ${JSON.stringify(header)}, not "${HEADER}": upgrade Fencepost`,
    );
  return new Map(
    lines.map((line) => {
      const { domain, token, issuer, incarnation } = JSON.parse(line) as Record<'domain' | keyof Fence, string>;
      return [domain, { token: BigInt(token), issuer, incarnation }];
    }),
  );
}
