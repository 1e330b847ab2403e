import type { LogWrite } from '../raft/types.js';
import type { SnapshotReader, Store, StoreListener } from '../replica/ports.js';
import type { SnapshotWrite, Loaded, SnapshotChunk } from '../replica/types.js';
import type { DiskState } from './disk-state.js';
import { WriteQueue } from './queue.js';
import { TableReader } from './snapshot-reader.js';
import { encodeSnapshot } from './write-table.js';

/** Implements the {@link Store} port over an open data directory. */
export class LevelStore implements Store {
  loaded: Loaded;
  readonly #disk: DiskState;
  readonly #queue: WriteQueue;

  /** `queue` must be the write queue of `disk`. */
  constructor(disk: DiskState, queue: WriteQueue, loaded: Loaded) {
    this.loaded = loaded;
    this.#disk = disk;
    this.#queue = queue;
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
    return new TableReader(this.#disk.database);
  }

  async close(): Promise<void> {
    await this.#queue.idle();
    // MARK closes last. If closing fails, the writes that it records are already durable.
    await this.#disk.database.close();
    await this.#disk.mark.close();
  }
}
