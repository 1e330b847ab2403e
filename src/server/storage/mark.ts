/** Maintains the MARK file. It is written after every synced batch, and lowered before the log is truncated. */
import { join } from 'node:path';
import { MARK_FILE } from './directory.js';
import { replaceFile, type Files, type OpenFile } from '../../base/os/files.js';
import { decodeMarkFile, encodeMarkSlot, MARK_SLOT_OFFSETS, type Mark, type NumberedMark } from './format/mark.js';
import type { StoragePorts } from './ports.js';

/** The delay before a written mark is synced. A power loss can leave the mark this stale; a killed process cannot. */
export const MARK_SYNC_MS = 1_000;

/** Durably creates the MARK file of a new member. */
export async function createMark(files: Files, directory: string, mark: Mark): Promise<void> {
  await replaceFile(files, directory, MARK_FILE, encodeMarkSlot({ ...mark, counter: 0 }));
}

/** Returns the current mark, or undefined if the file is missing. Throws `CorruptBytes`. */
export async function readMark(files: Files, directory: string): Promise<NumberedMark | undefined> {
  const bytes = await files.read(join(directory, MARK_FILE));
  return bytes === undefined ? undefined : decodeMarkFile(bytes);
}

/** The open MARK file. Calls must not overlap; only the timer's sync runs concurrently. */
export class MarkFile {
  #file: OpenFile;
  readonly #files: Files;
  readonly #directory: string;
  readonly #after: StoragePorts['after'];
  readonly #failed: (error: unknown) => void;
  #counter: number;
  #cancelSync: (() => void) | undefined;
  #syncing: Promise<void> | undefined;

  private constructor(
    { files, after }: Pick<StoragePorts, 'files' | 'after'>,
    directory: string,
    file: OpenFile,
    counter: number,
    failed: (error: unknown) => void,
  ) {
    this.#file = file;
    this.#files = files;
    this.#directory = directory;
    this.#after = after;
    this.#counter = counter;
    this.#failed = failed;
  }

  /**
   * Opens the file, copies `current` into the other slot and syncs it. A power loss may have torn the other slot, and
   * the next one may tear the current slot. `failed` receives the errors of syncs that the timer starts.
   */
  static async open(
    ports: Pick<StoragePorts, 'files' | 'after'>,
    directory: string,
    current: NumberedMark,
    failed: (error: unknown) => void,
  ): Promise<MarkFile> {
    const file = await ports.files.openInPlace(join(directory, MARK_FILE));
    const mark = new MarkFile(ports, directory, file, current.counter, failed);
    try {
      await mark.#put(current);
      await mark.#file.sync();
    } catch (error) {
      await mark.#file.close();
      throw error;
    }
    return mark;
  }

  /** Writes the mark to the operating system and schedules a sync. */
  async write(mark: Mark): Promise<void> {
    await this.#put(mark);
    this.#cancelSync ??= this.#after(MARK_SYNC_MS, () => {
      this.#cancelSync = undefined;
      this.#syncing = this.#file.sync().catch(this.#failed);
    });
  }

  /**
   * Durably lowers the mark. This must finish before the batch that removes entries starts. Otherwise a crash could
   * leave the mark ahead of the log, and a healthy node would fail its checks at start. Both slots are written, so that
   * a later torn write cannot expose the old, higher mark.
   */
  async lower(mark: Mark): Promise<void> {
    await this.#put(mark);
    await this.#put(mark);
    await this.#file.sync();
  }

  /** Durably writes the mark into a new file, because the open one may be damaged or deleted. */
  async recreate(mark: Mark): Promise<void> {
    this.#cancelSync?.();
    this.#cancelSync = undefined;
    await this.#syncing;
    await createMark(this.#files, this.#directory, mark);
    const old = this.#file;
    this.#file = await this.#files.openInPlace(join(this.#directory, MARK_FILE));
    this.#counter = 0;
    await old.close();
    // The first slot must stay untouched until the second is durable.
    await this.#put(mark);
    await this.#file.sync();
  }

  /** Syncs and closes. */
  async close(): Promise<void> {
    this.#cancelSync?.();
    await this.#syncing;
    try {
      await this.#file.sync();
    } finally {
      await this.#file.close();
    }
  }

  async #put({ write, term, vote, index, indexTerm, chain }: Mark): Promise<void> {
    this.#counter++;
    await this.#file.write(
      encodeMarkSlot({ write, term, vote, index, indexTerm, chain, counter: this.#counter }),
      MARK_SLOT_OFFSETS[this.#counter % 2 === 0 ? 0 : 1],
    );
  }
}
