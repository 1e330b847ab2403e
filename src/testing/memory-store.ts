/**
 * An in-memory implementation of the store. Its disk survives simulated crashes, and tests control when writes complete
 * or fail. One test suite runs against both this store and the real one.
 */
import { isError } from '../base/is-error.js';
import { digestHex } from '../base/digest.js';
import type { LogWrite } from '../core/raft/types.js';
import type { SnapshotReader, Store, StoreListener } from '../core/replica/ports.js';
import type { SnapshotWrite, Genesis, Loaded, SnapshotChunk } from '../core/replica/types.js';
import { encodeStateRecord } from '../wire/record/state.js';
import {
  applyBatch,
  copyImage,
  loadImage,
  newImage,
  replayBatch,
  sortedRecords,
  type MemoryBatch,
  type MemoryImage,
  type WrittenBatch,
} from './memory-image.js';

/** Controls how writes are synced and when they complete. */
export interface MemoryStoreOptions {
  /**
   * If false for a write, the write is reported as durable without a sync. A power loss then loses it, while later
   * synced writes survive. This exists to test that the checkers detect such a bug. Default: every write is synced.
   */
  readonly sync?: boolean | ((kind: MemoryBatch['type']) => boolean);
  /** Called once per write with the function that completes it. Default: the write completes in a microtask. */
  readonly schedule?: (complete: () => void) => void;
}

/** Describes which writes survive a crash. */
export interface CrashOptions {
  /** `unsynced` simulates a power loss. `none` simulates a killed process, whose unsynced writes survive. */
  readonly lose: 'unsynced' | 'none';
  /** Whether the write in flight reached the disk completely, without being reported. Default: `lost`. */
  readonly inFlight?: 'kept' | 'lost';
}

/** An in-memory disk. It outlives its stores, and only one store has it open at a time. */
export class MemoryDisk {
  /** The contents, including unsynced writes. */
  image: MemoryImage;
  /** The contents before the first unsynced batch; undefined while everything is synced. */
  #synced: MemoryImage | undefined;
  #since: { readonly written: WrittenBatch; readonly synced: boolean }[] = [];
  /** The store that may write. */
  owner: MemoryStore | undefined;

  constructor(genesis: Genesis) {
    this.image = newImage(genesis);
  }

  /** Applies a batch. */
  write(batch: MemoryBatch, synced: boolean): void {
    if (!synced) this.#synced ??= copyImage(this.image);
    applyBatch(this.image, batch);
    const { count, sum } = this.image.table;
    if (this.#synced !== undefined) this.#since.push({ written: { batch, count, sum }, synced });
  }

  /** Makes all writes durable, like the kernel's background writeback. */
  flush(): void {
    this.#synced = undefined;
    this.#since = [];
  }

  /** Simulates a power loss. Every unsynced batch is lost, and later synced batches survive. */
  loseUnsynced(): void {
    if (this.#synced === undefined) return;
    const image = this.#synced;
    for (const { written, synced } of this.#since) if (synced) replayBatch(image, written);
    this.image = image;
    this.flush();
  }
}

/** Creates the disk of a member that has just stored `genesis`. */
export function createMemoryDisk(genesis: Genesis): MemoryDisk {
  return new MemoryDisk(genesis);
}

/** Opens a store on `disk`. A store that had the disk open reports nothing more. Throws if the disk is corrupt. */
export function openMemoryStore(disk: MemoryDisk, options: MemoryStoreOptions = {}): MemoryStore {
  const store = new MemoryStore(disk, options);
  disk.owner = store;
  return store;
}

/** A {@link Store} on a {@link MemoryDisk}, with methods that inject faults. */
export class MemoryStore implements Store {
  loaded: Loaded;
  readonly filesVersion = 0;
  readonly #disk: MemoryDisk;
  readonly #syncs: (kind: MemoryBatch['type']) => boolean;
  readonly #schedule: (complete: () => void) => void;
  #queue: MemoryBatch[] = [];
  #listener: StoreListener | undefined;
  #fault: 'EIO' | 'ENOSPC' | undefined;
  #stalled = false;
  #completeLater: (() => void) | undefined;
  #whenIdle: (() => void)[] = [];

  constructor(disk: MemoryDisk, { sync = true, schedule = queueMicrotask }: MemoryStoreOptions) {
    this.loaded = loadImage(disk.image);
    this.#disk = disk;
    this.#syncs = typeof sync === 'function' ? sync : () => sync;
    this.#schedule = schedule;
  }

  releaseLoaded(): void {
    this.loaded = { ...this.loaded, records: [], entries: [] };
  }

  listen(listener: StoreListener): void {
    this.#listener = listener;
  }

  write(write: LogWrite): void {
    this.#submit({ type: 'log', write });
  }

  saveSnapshot(snapshot: SnapshotWrite): void {
    this.#submit({ type: 'saveSnapshot', snapshot });
  }

  stage(chunk: SnapshotChunk): void {
    this.#submit({ type: 'stage', chunk });
  }

  openSnapshot(): SnapshotReader {
    const { table } = this.#disk.image;
    const { snapshot, summary, count, sum } = table;
    const records = [...sortedRecords(table)];
    let done = false;
    return {
      next(maxBytes) {
        if (done) return Promise.resolve(undefined);
        const taken = [];
        for (let bytes = 0, next = records[0]; next !== undefined; next = records[0]) {
          bytes += JSON.stringify(next).length;
          if (taken.length > 0 && bytes > maxBytes) break;
          taken.push(encodeStateRecord(next));
          records.shift();
        }
        done = records.length === 0;
        const total = done ? { count, digest: digestHex(sum) } : undefined;
        return Promise.resolve({ meta: snapshot, summary, records: taken, total });
      },
      close() {
        done = true;
        return Promise.resolve();
      },
    };
  }

  /** Memory has no damage to find. */
  scrub(): void {
    queueMicrotask(() => {
      if (this.#disk.owner === this) this.#listener?.report({ type: 'scrubbed', bytes: 0, error: undefined });
    });
  }

  rewrite(): void {
    throw new Error('a store that reports no damage cannot be rewritten');
  }

  async close(): Promise<void> {
    if (this.#queue.length > 0) await new Promise<void>((resolve) => this.#whenIdle.push(resolve));
    this.#disk.flush();
    this.#release();
  }

  /** Fails the write in flight, or the next write. The store reports nothing after that failure. */
  fail(code: 'EIO' | 'ENOSPC'): void {
    this.#fault = code;
  }

  /** Keeps writes from completing until {@link resume}. */
  stall(): void {
    this.#stalled = true;
  }

  /** Ends a stall. */
  resume(): void {
    this.#stalled = false;
    const complete = this.#completeLater;
    this.#completeLater = undefined;
    complete?.();
  }

  /** Simulates a crash. This store reports nothing more, and the options decide which writes survive. */
  crash({ lose, inFlight = 'lost' }: CrashOptions = { lose: 'unsynced' }): void {
    if (this.#disk.owner !== this) return;
    const [batch] = this.#queue;
    if (batch !== undefined && inFlight === 'kept') this.#disk.write(batch, true);
    if (lose === 'unsynced') this.#disk.loseUnsynced();
    this.#release();
  }

  #submit(batch: MemoryBatch): void {
    if (this.#disk.owner !== this) return;
    this.#queue.push(batch);
    if (this.#queue.length === 1) this.#begin();
  }

  #begin(): void {
    this.#schedule(() => {
      this.#complete();
    });
  }

  #complete(): void {
    const [batch] = this.#queue;
    if (this.#disk.owner !== this || batch === undefined) return;
    if (this.#stalled) {
      this.#completeLater = () => {
        this.#complete();
      };
      return;
    }
    const error = this.#perform(batch);
    if (error !== undefined) {
      this.#release();
      this.#listener?.failed(error);
      return;
    }
    this.#queue.shift();
    if (this.#queue.length > 0) this.#begin();
    this.#report(batch);
    if (this.#queue.length === 0) for (const resolve of this.#whenIdle.splice(0)) resolve();
  }

  #perform(batch: MemoryBatch): Error | undefined {
    if (this.#fault !== undefined)
      return Object.assign(new Error(`${this.#fault}: the write failed`), { code: this.#fault });
    try {
      this.#disk.write(batch, this.#syncs(batch.type));
      return undefined;
    } catch (error) {
      return isError(error) ? error : new Error(String(error));
    }
  }

  #report(batch: MemoryBatch): void {
    switch (batch.type) {
      case 'log':
        this.#listener?.written(batch.write.seq);
        return;
      case 'saveSnapshot':
        this.#listener?.snapshotWritten(batch.snapshot.meta.index);
        return;
      case 'stage':
        this.#listener?.staged(batch.chunk.request, batch.chunk.sequence);
        return;
    }
  }

  #release(): void {
    if (this.#disk.owner === this) this.#disk.owner = undefined;
    this.#queue = [];
    for (const resolve of this.#whenIdle.splice(0)) resolve();
  }
}
