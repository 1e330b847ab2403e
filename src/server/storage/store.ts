import { errorMessage } from '../../base/error-message.js';
import type { LogWrite } from '../../core/raft/types.js';
import { type SnapshotReader, type Store, StoreDamaged, type StoreListener } from '../../core/replica/ports.js';
import type { SnapshotWrite, Loaded, SnapshotChunk, StoreContents, StoreReport } from '../../core/replica/types.js';
import { isDamage } from './database.js';
import type { DiskState, OpenDirectory } from './disk-state.js';
import { SlicePacer } from './pacer.js';
import { WriteQueue } from './queue.js';
import { rewrite } from './rewrite.js';
import { scrub } from './scrub.js';
import { TableReader } from './table-reader.js';
import { encodeSnapshot } from './write-table.js';

/** The pauses after each slice of work. They limit a scrub to 4 MiB/s, and a rewrite to 32 MiB/s. */
const SCRUB_PAUSE_MS = 16;
const REWRITE_PAUSE_MS = 2;

/** Implements the {@link Store} port over an open data directory. */
export class LevelStore implements Store {
  loaded: Loaded;
  readonly #directory: OpenDirectory;
  readonly #disk: DiskState;
  readonly #queue: WriteQueue;
  /** The scrub or the rewrite that has started last. */
  #background: { readonly pacer: SlicePacer; readonly ended: Promise<void> } | undefined;
  /** Grows when a rewrite begins and when it ends, so it is odd while the database may be closed at any moment. */
  #rewriteSteps = 0;

  /** `queue` must be the write queue of `disk`. */
  constructor(directory: OpenDirectory, disk: DiskState, queue: WriteQueue, loaded: Loaded) {
    this.loaded = loaded;
    this.#directory = directory;
    this.#disk = disk;
    this.#queue = queue;
  }

  get filesVersion(): number | undefined {
    return this.#rewriteSteps % 2 === 0 ? this.#rewriteSteps : undefined;
  }

  releaseLoaded(): void {
    this.loaded = { ...this.loaded, records: [], entries: [] };
  }

  listen(listener: StoreListener): void {
    this.#queue.listen(listener);
  }

  write(write: LogWrite): void {
    this.#queue.log(write);
  }

  saveSnapshot(snapshot: SnapshotWrite): void {
    this.#queue.save(encodeSnapshot(snapshot));
  }

  stage(chunk: SnapshotChunk): void {
    this.#queue.stage(chunk);
  }

  openSnapshot(): SnapshotReader {
    const version = this.filesVersion;
    const explain = (error: unknown): never => {
      const wasRewritten = version === undefined || version !== this.filesVersion;
      if (!wasRewritten && !isDamage(error)) throw error;
      if (!wasRewritten) this.#queue.report({ type: 'damaged', detail: errorMessage(error) });
      throw new StoreDamaged(errorMessage(error), { cause: error });
    };
    try {
      const reader = new TableReader(this.#disk.database);
      return { next: (maxBytes) => reader.next(maxBytes).catch(explain), close: () => reader.close() };
    } catch (error) {
      return explain(error);
    }
  }

  scrub(): void {
    this.#inBackground(SCRUB_PAUSE_MS, async (pacer) => {
      try {
        await scrub(this.#directory, this.#disk, this.#queue, pacer);
        return { type: 'scrubbed', bytes: pacer.bytes, error: undefined };
      } catch (error) {
        if (isDamage(error)) return { type: 'damaged', detail: errorMessage(error) };
        return { type: 'scrubbed', bytes: pacer.bytes, error: errorMessage(error) };
      }
    });
  }

  rewrite(contents: StoreContents): void {
    this.#rewriteSteps++;
    this.#inBackground(REWRITE_PAUSE_MS, async (pacer) => {
      try {
        await rewrite(this.#directory, this.#disk, this.#queue, contents, pacer);
        return { type: 'rewritten', error: undefined };
      } catch (error) {
        return { type: 'rewritten', error: errorMessage(error) };
      } finally {
        this.#rewriteSteps++;
      }
    });
  }

  async close(): Promise<void> {
    this.#background?.pacer.cancel();
    await this.#background?.ended;
    await this.#queue.idle();
    // MARK closes last. If closing fails, the writes that it records are already durable.
    await this.#disk.database.close();
    await this.#disk.mark.close();
  }

  /** Starts `work` at once, and reports its result. A scrub that is still running is cancelled, and reports nothing. */
  #inBackground(pauseMs: number, work: (pacer: SlicePacer) => Promise<StoreReport>): void {
    const earlier = this.#background;
    earlier?.pacer.cancel();
    const pacer = new SlicePacer(this.#directory.ports.after, pauseMs, () => this.#queue.between(() => undefined));
    const ended = work(pacer).then((report) => {
      if (!pacer.isCancelled) this.#queue.report(report);
      return earlier?.ended;
    });
    this.#background = { pacer, ended };
  }
}
