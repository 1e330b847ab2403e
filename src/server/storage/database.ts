/** The database port of a data directory. `leveldb/database.ts` implements it on LevelDB. */
import { errorMessage } from '../../base/error-message.js';
import { CorruptBytes } from '../../wire/codec/corrupt.js';
import type { Files } from '../../base/os/files.js';
import type { KeyRange } from './format/keys.js';
import type { Pace } from '../../base/os/read-from-disk.js';
import { adviceFor, DirectoryRefused, CHECK_DISK, REPLACE_MEMBER } from './refused.js';

/** One operation of a batch. */
export type Operation =
  | { readonly type: 'put'; readonly key: Uint8Array; readonly value: Uint8Array }
  | { readonly type: 'del'; readonly key: Uint8Array };

/** A point-in-time view of a database. Later writes do not change it. */
export interface DatabaseView {
  close(): Promise<void>;
}

/** Iterates over records in key order, as they were when the iterator was created. */
export interface DatabaseIterator extends AsyncIterable<[Uint8Array, Uint8Array]> {
  /** Returns up to `size` more records, or an empty array at the end. */
  nextv(size: number): Promise<[Uint8Array, Uint8Array][]>;
  close(): Promise<void>;
}

/** A key range, optionally read from a point-in-time view. */
type Selection = KeyRange & { readonly snapshot?: DatabaseView };

/** An ordered key-value store of bytes. Returned arrays may be Buffers; see {@link plainBytes}. */
export interface Database {
  get(key: Uint8Array, options?: { readonly snapshot: DatabaseView }): Promise<Uint8Array | undefined>;
  /** Writes atomically. With `sync`, the batch survives a power loss once the promise resolves. */
  batch(operations: Operation[], options: { readonly sync: boolean }): Promise<unknown>;
  iterator(selection: Selection): DatabaseIterator;
  /** Lists up to `limit` keys. With `reverse`, the list starts at the end of the range. */
  keys(selection: KeyRange & { readonly limit: number; readonly reverse?: boolean }): { all(): Promise<Uint8Array[]> };
  /** Deletes up to `limit` records. The deletion is neither synced nor atomic. */
  clear(selection: KeyRange & { readonly limit?: number }): Promise<void>;
  snapshot(): DatabaseView;
  close(): Promise<void>;
}

/** Paces the rereading of an open database. */
export interface Pacer {
  readonly pace: Pace;
  /** Resolves when the writes that are in flight now have ended. */
  awaitWrites(): Promise<void>;
}

/** Creates and opens databases. */
export interface Databases {
  /** Creates a database. Fails if one already exists at `location`. */
  create(location: string): Promise<Database>;
  /**
   * Verifies the files of an existing database and opens it. Throws {@link DirectoryRefused} if the files are damaged
   * or another process has the database open. `markedWrite` is the write number in MARK. Unreadable bytes after that write
   * are discarded.
   */
  open(location: string, files: Files, markedWrite: number): Promise<Database>;
  /** Opens a database that this process has just written and closed, without verifying it. */
  reopen(location: string): Promise<Database>;
  /**
   * Verifies the files of a database that this process has open. They must hold all writes up to the number `syncedWrite`.
   * {@link isDamage} tells its errors apart.
   */
  reread(location: string, files: Files, pacer: Pacer, syncedWrite: number): Promise<void>;
}

/** Whether `error` comes from LevelDB. */
export function isLevelError(error: unknown): error is Error & { readonly code: string } {
  return Error.isError(error) && 'code' in error && typeof error.code === 'string' && error.code.startsWith('LEVEL_');
}

/** Whether the disk has failed to return a file's contents, as it does for a bad sector. */
export function isUnreadable(error: unknown): boolean {
  const { code, syscall } = (Error.isError(error) ? error : {}) as Partial<NodeJS.ErrnoException>;
  // File systems with their own checksums report a mismatch with one of the last two codes.
  return syscall === 'read' && (code === 'EIO' || code === 'EBADMSG' || code === 'EUCLEAN');
}

/** Whether an error shows that an open store is damaged. This process has written it, so no format there is newer. */
export function isDamage(error: unknown): boolean {
  if (error instanceof DirectoryRefused) return error.need !== undefined;
  return (
    error instanceof CorruptBytes || isUnreadable(error) || (isLevelError(error) && error.code === 'LEVEL_CORRUPTION')
  );
}

/** Wraps a LevelDB error with advice. A full or unreadable disk is not damage, so the member need not be replaced. */
export function wrapLevelError(location: string, error: unknown): DirectoryRefused {
  const reason = errorMessage(error);
  const next = isLevelError(error) && error.code === 'LEVEL_IO_ERROR' ? CHECK_DISK : REPLACE_MEMBER;
  return new DirectoryRefused(location, `LevelDB failed: ${reason}`, next, { cause: error });
}

/** Whether LevelDB has met a disk that is full, read-only or failing. It reports the system's error only as text. */
export function isDiskFault({ cause }: DirectoryRefused): boolean {
  const faults = /No space left on device|quota exceeded|Read-only file system|Input\/output error|I\/O error/i;
  return isLevelError(cause) && faults.test(cause.message);
}

/** Runs `read`, and rethrows LevelDB errors and `CorruptBytes` as a {@link DirectoryRefused} that names `file`. */
export async function withDirectoryErrors<T>(file: string, read: () => Promise<T>): Promise<T> {
  try {
    return await read();
  } catch (error) {
    if (isLevelError(error)) throw wrapLevelError(file, error);
    if (!(error instanceof CorruptBytes)) throw error;
    throw new DirectoryRefused(file, error.message, adviceFor(error), { cause: error });
  }
}

/** Returns the value of `key`. Throws `CorruptBytes` if it is missing. */
export async function required(
  database: Database,
  key: Uint8Array,
  what: string,
  view?: DatabaseView,
): Promise<Uint8Array> {
  const value = await database.get(key, view && { snapshot: view });
  if (value === undefined) throw new CorruptBytes(what, 'is missing');
  return plainBytes(value);
}

/** Returns a plain Uint8Array over the same memory, without the first `skipped` bytes. LevelDB's binding returns Buffers. */
export function plainBytes(bytes: Uint8Array, skipped = 0): Uint8Array {
  const start = Math.min(skipped, bytes.byteLength);
  return new Uint8Array(bytes.buffer, bytes.byteOffset + start, bytes.byteLength - start);
}
