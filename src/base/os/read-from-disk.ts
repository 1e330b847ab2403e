/** Reads a file from the disk itself. The page cache could hide a damaged sector for as long as the machine runs. */
import { constants } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';

/** Is awaited after each piece of background work, with its size in bytes. It delays the work, or rejects to end it. */
export type Pace = (bytes: number) => Promise<void>;

const PIECE_BYTES = 64 * 1024;
/** Direct I/O needs a buffer whose address is a multiple of the sector size, which is at most this. */
const SECTOR_BYTES = 4_096;
/** Every allocator aligns its memory to this many bytes. */
const ALLOCATION_ALIGNMENT = 8;

/** An aligned buffer that no read is using. */
let spare: Buffer | undefined;

/** Returns the contents of a file. It uses the page cache only if the file system has no direct I/O. */
export async function readFromDisk(path: string, pace: Pace): Promise<Uint8Array> {
  const direct = (constants as Partial<typeof constants>).O_DIRECT ?? 0;
  try {
    return await readWith(path, constants.O_RDONLY | direct, pace);
  } catch (error) {
    if (!isInvalid(error)) throw error;
    return readWith(path, constants.O_RDONLY, pace);
  }
}

async function readWith(path: string, flags: number, pace: Pace): Promise<Uint8Array> {
  const file = await open(path, flags);
  try {
    const contents = Buffer.allocUnsafeSlow((await file.stat()).size);
    if (contents.length === 0) return contents;
    const kept = spare;
    spare = undefined;
    const piece = kept ?? (await alignedBuffer(file));
    let length = 0;
    for (let isComplete = false; !isComplete;) {
      const { bytesRead } = await file.read(piece, 0, PIECE_BYTES, length);
      length += piece.copy(contents, length, 0, bytesRead);
      isComplete = bytesRead < PIECE_BYTES || length === contents.length;
      await pace(bytesRead);
    }
    if (flags !== constants.O_RDONLY) spare = piece;
    return contents.subarray(0, length);
  } finally {
    await file.close();
  }
}

/** Node does not reveal a buffer's address, so this tries each offset until the kernel accepts one. */
async function alignedBuffer(file: FileHandle): Promise<Buffer> {
  const memory = Buffer.allocUnsafeSlow(PIECE_BYTES + SECTOR_BYTES);
  for (let offset = 0; ; offset += ALLOCATION_ALIGNMENT) {
    const piece = memory.subarray(offset, offset + PIECE_BYTES);
    try {
      await file.read(piece, 0, PIECE_BYTES, 0);
      return piece;
    } catch (error) {
      if (!isInvalid(error) || offset === SECTOR_BYTES) throw error;
    }
  }
}

function isInvalid(error: unknown): boolean {
  return Error.isError(error) && 'code' in error && error.code === 'EINVAL';
}
