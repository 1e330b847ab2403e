/** Reads and writes backup files as streams, so that their size does not matter. */
import { createHash, randomBytes } from 'node:crypto';
import { type FileHandle, open, readlink, realpath, rename, rm, stat } from 'node:fs/promises';
import { basename, dirname, isAbsolute, join, sep } from 'node:path';
import type { EncodedRecord } from '../../../core/replica/types.js';
import { CorruptBytes, NewerFormat } from '../../../wire/codec/corrupt.js';
import { nodeFiles, undefinedIfMissing } from '../../../base/os/files.js';
import {
  BACKUP_MAGIC,
  type BackupHeader,
  decodeBackupFrame,
  decodeBackupHeader,
  FRAME_LENGTH_BYTES,
} from '../format/backup.js';
import { viewOf } from '../format/sealed.js';

/** No version writes a frame of nearly this size. The limit keeps a damaged length from exhausting the memory. */
const MAX_FRAME_BYTES = 256 * 1024 * 1024;
/** A backup contains request ids, with which anybody could withdraw an unbound lease. */
const OWNER_ONLY = 0o600;

/** The first bytes of the formats in which people store backups, in hexadecimal. */
const COMPRESSIONS = { gzip: '1f8b', zstd: '28b52ffd', xz: 'fd377a585a00', bzip2: '425a68', zip: '504b0304' };

class Compressed extends CorruptBytes {}

/** Thrown for a backup that must not be used. The message names the file, the problem and the next step. */
export class BackupRefused extends Error {
  override readonly name = 'BackupRefused';

  constructor(file: string, problem: string, next: string, options?: ErrorOptions) {
    super(`${file}: ${problem}. ${next}`, options);
  }
}

/** Advice for a damaged backup. */
export const USE_ANOTHER_BACKUP = 'Do not use this file; copy it again from its source, or use another backup';

/** A backup file whose checksums are correct. */
export interface VerifiedBackup {
  readonly header: BackupHeader;
  /** The number of state records. */
  readonly records: number;
  /** The size of the file. */
  readonly bytes: number;
  /** The SHA-256 of the whole file, as `sha256sum` prints it. */
  readonly sha256: string;
}

/** Receives the state records of a backup, a frame at a time. It may throw `CorruptBytes`. */
export type RecordVisitor = (records: readonly EncodedRecord[], header: BackupHeader) => void;

/**
 * Reads the backup at `path` and verifies its checksums. `visit` sees records before the end is verified, so their
 * effect must be discarded if this function rejects.
 *
 * Throws {@link BackupRefused} if the file is not a backup, is truncated or damaged, or has a newer format.
 */
export async function readBackup(path: string, visit?: RecordVisitor): Promise<VerifiedBackup> {
  return await withBackupErrors(path, () => readFile(path, visit));
}

/**
 * Writes `pieces` to a temporary file, syncs and verifies it, and renames it to `path`. A failure or a crash leaves an
 * earlier file at `path` unchanged. Throws {@link BackupRefused} if the pieces are not an intact backup, or if
 * `path` is another kind of file or a backup of another incarnation.
 */
export async function writeBackup(
  path: string,
  pieces: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): Promise<VerifiedBackup> {
  const target = await replaceableFile(path);
  const temporary = `${target}.${randomBytes(4).toString('hex')}.tmp`;
  const file = await open(temporary, 'wx', OWNER_ONLY);
  try {
    try {
      for await (const piece of pieces) await file.writeFile(piece);
      await file.sync();
    } finally {
      await file.close();
    }
    const verified = await withBackupErrors(path, () => readFile(temporary, undefined), SAVE_AGAIN);
    await keepOtherIncarnation(path, temporary);
    await rename(temporary, target);
    await nodeFiles.syncDirectory(dirname(target));
    return verified;
  } finally {
    await rm(temporary, { force: true });
  }
}

/**
 * Throws {@link BackupRefused} unless the backup `successor` may replace the file at `path`. A cluster that has lost its data
 * starts a new incarnation, whose empty backup must not replace the one that has the data.
 */
export async function keepOtherIncarnation(path: string, successor: string): Promise<void> {
  const next = 'It was kept. Give another name, or move that file away';
  const earlier = await withBackupErrors(path, () => headerOf(path));
  if (earlier === undefined || earlier.incarnation === (await headerOf(successor))?.incarnation) return;
  const saved = new Date(earlier.savedAtUnixMs).toISOString();
  const origin = `the cluster ${earlier.cluster}, incarnation ${earlier.incarnation}, saved at ${saved}`;
  throw new BackupRefused(path, `is a backup of another incarnation (${origin})`, next);
}

/** Returns undefined if the file is missing or its header is damaged. Throws `NewerFormat`, which may be an intact backup. */
export async function headerOf(path: string): Promise<BackupHeader | undefined> {
  const file = await open(path, 'r').catch(undefinedIfMissing);
  if (file === undefined) return undefined;
  try {
    return await readHeader(new HashingReader(file));
  } catch (error) {
    if (error instanceof CorruptBytes && !(error instanceof NewerFormat)) return undefined;
    throw error;
  } finally {
    await file.close();
  }
}

const SAVE_AGAIN = 'The new backup was discarded; save it again';

/** Runs `read`, and rethrows `CorruptBytes` as a {@link BackupRefused} that names `path`. */
export async function withBackupErrors<T>(
  path: string,
  read: () => T | Promise<T>,
  next = USE_ANOTHER_BACKUP,
): Promise<T> {
  try {
    return await read();
  } catch (error) {
    if (!(error instanceof CorruptBytes)) throw error;
    throw new BackupRefused(path, error.message, adviceIfIntact(error) ?? next, { cause: error });
  }
}

/** Returns the next step for a file that cannot be read, but may well be intact. */
function adviceIfIntact(error: CorruptBytes): string | undefined {
  if (error instanceof NewerFormat) return 'A newer version of Fencepost wrote it; it is not damaged';
  return error instanceof Compressed ? 'Decompress it, and give the name of the result' : undefined;
}

/** Like `realpath`, but the end of the path, or the target of a symbolic link, need not exist yet. */
export async function followLinks(path: string): Promise<string> {
  const real = await realpath(path).catch(undefinedIfMissing);
  if (real !== undefined) return real;
  const parent = await followLinks(dirname(path));
  const target = await readlink(path).catch(undefinedIfMissing);
  if (target === undefined) return join(parent, basename(path));
  // `resolve` would drop a `..` without following the link before it.
  return await followLinks(isAbsolute(target) ? target : `${parent}${sep}${target}`);
}

/** Returns the file that a rename may replace. A rename would also replace a symbolic link or a device. */
async function replaceableFile(path: string): Promise<string> {
  const found = await stat(path).catch(undefinedIfMissing);
  if (found === undefined) return await followLinks(path);
  if (!found.isFile()) throw new BackupRefused(path, 'is not a regular file', 'Give the name of the file to write');
  if (!(await beginsLikeBackup(path)))
    throw new BackupRefused(path, 'exists and is not a Fencepost backup', 'Give another name, or delete that file');
  return await realpath(path);
}

async function beginsLikeBackup(path: string): Promise<boolean> {
  const file = await open(path, 'r');
  try {
    return isMagic(await new HashingReader(file).upTo(BACKUP_MAGIC.length));
  } finally {
    await file.close();
  }
}

/** A file that ends within the magic counts as a truncated backup. */
function isMagic(start: Uint8Array): boolean {
  return Buffer.compare(start, BACKUP_MAGIC.subarray(0, start.length)) === 0;
}

function notABackup(start: Uint8Array): CorruptBytes {
  const hex = Buffer.from(start).toString('hex');
  const [compression] = Object.entries(COMPRESSIONS).find(([, magic]) => hex.startsWith(magic)) ?? [];
  if (compression !== undefined) return new Compressed('the file', `is compressed with ${compression}`);
  return new CorruptBytes('the file', 'is not a Fencepost backup');
}

async function readFile(path: string, visit: RecordVisitor | undefined): Promise<VerifiedBackup> {
  const file = await open(path, 'r');
  try {
    return await readFrames(new HashingReader(file), visit);
  } finally {
    await file.close();
  }
}

async function readHeader(reader: HashingReader): Promise<BackupHeader> {
  const start = await reader.upTo(BACKUP_MAGIC.length);
  if (!isMagic(start)) throw notABackup(start);
  return decodeBackupHeader(await reader.frame());
}

async function readFrames(reader: HashingReader, visit: RecordVisitor | undefined): Promise<VerifiedBackup> {
  const header = await readHeader(reader);
  for (let records = 0; ;) {
    const [what, before] = [`the frame at byte ${reader.bytes}`, reader.sha256()];
    const frame = decodeBackupFrame(await reader.frame(), what);
    if (frame.type === 'records') {
      records += frame.records.length;
      visit?.(frame.records, header);
      continue;
    }
    if (frame.sha256 !== before) throw new CorruptBytes('the file', 'its SHA-256 is wrong');
    if ((await reader.upTo(1)).length > 0) throw new CorruptBytes('the file', 'continues after the end of the backup');
    return { header, records, bytes: reader.bytes, sha256: reader.sha256() };
  }
}

/** Reads a file sequentially, and hashes what it has read. */
class HashingReader {
  /** The number of bytes read so far. */
  bytes = 0;
  readonly #file: FileHandle;
  readonly #hash = createHash('sha256');

  constructor(file: FileHandle) {
    this.#file = file;
  }

  /** The SHA-256 of the bytes read so far. */
  sha256(): string {
    return this.#hash.copy().digest('hex');
  }

  /** Returns the next frame without its length. */
  async frame(): Promise<Uint8Array> {
    const what = `the frame at byte ${this.bytes}`;
    const length = viewOf(await this.#exactly(FRAME_LENGTH_BYTES)).getUint32(0);
    if (length > MAX_FRAME_BYTES) throw new CorruptBytes(what, `has the impossible length ${length}`);
    return await this.#exactly(length);
  }

  /** Returns the next `count` bytes, or fewer at the end of the file. */
  async upTo(count: number): Promise<Uint8Array> {
    const buffer = new Uint8Array(count);
    let filled = 0;
    while (filled < count) {
      const { bytesRead } = await this.#file.read(buffer, filled, count - filled, null);
      if (bytesRead === 0) break;
      filled += bytesRead;
    }
    const read = buffer.subarray(0, filled);
    this.#hash.update(read);
    this.bytes += filled;
    return read;
  }

  async #exactly(count: number): Promise<Uint8Array> {
    const read = await this.upTo(count);
    if (read.length < count)
      throw new CorruptBytes('the file', `is truncated: it ends after ${this.bytes} bytes, before the backup does`);
    return read;
  }
}
