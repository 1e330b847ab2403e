import type { LogWrite } from '../../../../src/core/raft/types.js';
import type { SnapshotReader, Store, StoreListener } from '../../../../src/core/replica/ports.js';
import type { SnapshotWrite, Loaded, SnapshotChunk, StoreContents } from '../../../../src/core/replica/types.js';
import { never, type DiskProcess } from './device.js';

/** The callbacks from a {@link ProcessStore} to its disk. */
interface StoreHooks {
  /** Is called before a write or a snapshot is submitted. `rare` is true if a write truncates or replaces the log. */
  readonly beforeSubmit?: (rare: boolean) => void;
  /** Returns the contents that the store gets. */
  readonly beforeRewrite?: (contents: StoreContents) => StoreContents;
  /** Is called when the process has closed the store, even if the close failed. */
  readonly closed: () => void;
}

/** Binds a store to one process. After the process has ended, calls are ignored and no result is reported. */
export class ProcessStore implements Store {
  readonly #store: Store;
  readonly #process: DiskProcess;
  readonly #hooks: StoreHooks;

  constructor(store: Store, process: DiskProcess, hooks: StoreHooks) {
    this.#store = store;
    this.#process = process;
    this.#hooks = hooks;
  }

  get loaded(): Loaded {
    return this.#store.loaded;
  }

  get filesVersion(): number | undefined {
    return this.#store.filesVersion;
  }

  releaseLoaded(): void {
    this.#store.releaseLoaded();
  }

  listen(listener: StoreListener): void {
    const process = this.#process;
    this.#store.listen({
      written(seq) {
        if (process.isAlive()) listener.written(seq);
      },
      snapshotWritten(index) {
        if (process.isAlive()) listener.snapshotWritten(index);
      },
      staged(request, sequence) {
        if (process.isAlive()) listener.staged(request, sequence);
      },
      report(report) {
        if (process.isAlive()) listener.report(report);
      },
      failed(error) {
        if (process.isAlive()) listener.failed(error);
      },
    });
  }

  write(write: LogWrite): void {
    if (!this.#process.isAlive()) return;
    this.#hooks.beforeSubmit?.(write.truncateFrom !== undefined || write.install !== undefined);
    this.#store.write(write);
  }

  saveSnapshot(snapshot: SnapshotWrite): void {
    if (!this.#process.isAlive()) return;
    this.#hooks.beforeSubmit?.(false);
    this.#store.saveSnapshot(snapshot);
  }

  stage(chunk: SnapshotChunk): void {
    if (this.#process.isAlive()) this.#store.stage(chunk);
  }

  scrub(): void {
    if (this.#process.isAlive()) this.#store.scrub();
  }

  rewrite(contents: StoreContents): void {
    if (!this.#process.isAlive()) return;
    this.#store.rewrite(this.#hooks.beforeRewrite?.(contents) ?? contents);
  }

  openSnapshot(): SnapshotReader {
    const process = this.#process;
    const reader = this.#store.openSnapshot();
    return {
      next: (maxBytes) => (process.isAlive() ? reader.next(maxBytes) : never()),
      close: () => (process.isAlive() ? reader.close() : never()),
    };
  }

  async close(): Promise<void> {
    if (!this.#process.isAlive()) return never();
    try {
      await this.#store.close();
    } finally {
      // If the process has crashed meanwhile, the close must not settle.
      if (!this.#process.isAlive()) await never();
      this.#hooks.closed();
    }
  }
}
