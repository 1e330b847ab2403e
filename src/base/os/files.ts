/** File operations outside the database. They form a port, so that tests can simulate a crash between any two. */
import { writeSync } from 'node:fs';
import { chmod, mkdir, open, readdir, readFile, rename, rm, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { type Pace, readFromDisk } from './read-from-disk.js';

/** The permissions of the group and of all other users. */
export const NOT_OWNER = 0o077;

/** The path belongs to another user, or its file system has no permissions. */
const CANNOT_CHANGE = new Set<unknown>(['EPERM', 'ENOTSUP', 'ENOSYS']);

/** An open file that is written in place. */
export interface OpenFile {
  /** Writes all of `bytes` at `position`, without a sync. */
  write(bytes: Uint8Array, position: number): Promise<void>;
  /** Resolves when all earlier writes are durable. */
  sync(): Promise<void>;
  close(): Promise<void>;
}

/** The file system operations that the store uses. */
export interface Files {
  /** Durably creates the directory and its parents. */
  makeDirectory(path: string): Promise<void>;
  /** Keeps other users out of an existing directory. */
  makePrivate(path: string): Promise<void>;
  /** Returns the names in a directory, or undefined if it does not exist. */
  list(path: string): Promise<readonly string[] | undefined>;
  /** Returns a file's contents, or undefined if it does not exist. */
  read(path: string): Promise<Uint8Array | undefined>;
  /** Like `read`, but in paced pieces, and from the disk instead of the page cache. */
  reread(path: string, pace: Pace): Promise<Uint8Array | undefined>;
  /** Writes a whole file and syncs it. */
  writeSynced(path: string, bytes: Uint8Array): Promise<void>;
  rename(from: string, to: string): Promise<void>;
  /** Makes the directory's entries durable. */
  syncDirectory(path: string): Promise<void>;
  /** Removes a file or a directory tree. A missing path is not an error. */
  remove(path: string): Promise<void>;
  /** Opens an existing file for writing in place. */
  openInPlace(path: string): Promise<OpenFile>;
}

/** {@link Files} on the real file system. */
export const nodeFiles: Files = {
  async makeDirectory(path) {
    const absolute = resolve(path);
    const first = await mkdir(absolute, { recursive: true });
    if (first === undefined) return;
    // A new directory is an entry of its parent. If a power loss removed any of them, all data below would be gone.
    for (let created = absolute; created.length >= first.length; created = dirname(created))
      await nodeFiles.syncDirectory(dirname(created));
  },
  makePrivate,
  list: (path) => readdir(path).catch(undefinedIfMissing),
  read: (path) => readFile(path).catch(undefinedIfMissing),
  reread: (path, pace) => readFromDisk(path, pace).catch(undefinedIfMissing),
  async writeSynced(path, bytes) {
    const file = await open(path, 'w');
    try {
      await file.writeFile(bytes);
      await file.sync();
    } finally {
      await file.close();
    }
  },
  rename,
  async syncDirectory(path) {
    // Windows rejects the sync of a directory that was opened for reading.
    if (process.platform === 'win32') return;
    const directory = await open(path, 'r');
    try {
      await directory.sync();
    } finally {
      await directory.close();
    }
  },
  remove: (path) => rm(path, { recursive: true, force: true }),
  async openInPlace(path) {
    const file = await open(path, 'r+');
    let syncs = 0;
    return {
      async write(bytes, position) {
        // A write to the page cache costs far less than a trip through the thread pool. It can wait for the disk while
        // the page is being synced, so it then leaves the event loop.
        const bytesWritten =
          syncs === 0
            ? writeSync(file.fd, bytes, 0, bytes.length, position)
            : (await file.write(bytes, 0, bytes.length, position)).bytesWritten;
        if (bytesWritten !== bytes.length)
          throw new Error(`${path}: only ${bytesWritten} of ${bytes.length} bytes were written`);
      },
      async sync() {
        syncs++;
        try {
          await file.datasync();
        } finally {
          syncs--;
        }
      },
      close: () => file.close(),
    };
  },
};

/**
 * Takes all permissions for the directory at `path` away from the group and from other users.
 *
 * Only the owner may do that, but the root of a Kubernetes volume belongs to root, and admits a pod through its
 * `fsGroup`. In such a directory, each entry becomes private instead.
 */
async function makePrivate(path: string): Promise<void> {
  if (await restrict(path)) return;
  for (const entry of await readdir(path, { withFileTypes: true }))
    if (!entry.isSymbolicLink()) await restrict(join(path, entry.name));
}

/** Returns whether `path` is now private. */
async function restrict(path: string): Promise<boolean> {
  try {
    const { mode } = await stat(path);
    if ((mode & NOT_OWNER) !== 0) await chmod(path, mode & ~NOT_OWNER);
    return true;
  } catch (error) {
    // An open database deletes files at any time.
    if (Error.isError(error) && 'code' in error && (CANNOT_CHANGE.has(error.code) || error.code === 'ENOENT'))
      return false;
    throw error;
  }
}

/** Replaces the file `name` in `directory` atomically: a crash leaves either the old or the new contents. */
export async function replaceFile(files: Files, directory: string, name: string, bytes: Uint8Array): Promise<void> {
  const temporary = join(directory, `${name}.tmp`);
  await files.writeSynced(temporary, bytes);
  await files.rename(temporary, join(directory, name));
  await files.syncDirectory(directory);
}

/** A rejection handler that turns ENOENT into undefined and rethrows any other error. */
export function undefinedIfMissing(error: unknown): undefined {
  if (Error.isError(error) && 'code' in error && error.code === 'ENOENT') return undefined;
  throw error;
}
