/** The write queue of a data directory. Log writes, snapshots and chunks run one at a time, in submission order. */
import type { LogWrite } from '../../core/raft/types.js';
import type { StoreListener } from '../../core/replica/ports.js';
import type { SnapshotChunk, StoreReport } from '../../core/replica/types.js';
import type { DiskState } from './disk-state.js';
import { type KeyRange, prefixRange } from './format/keys.js';
import { merge, performLogWrite, toMergedWrite, type MergedWrite } from './write-log.js';
import { performSnapshotSave, performStage, sweepSome, type EncodedSnapshot } from './write-table.js';

/** A write that the replica has asked for. */
export type DataJob =
  | { readonly type: 'log'; readonly write: MergedWrite }
  | { readonly type: 'saveSnapshot'; readonly encoded: EncodedSnapshot }
  | { readonly type: 'stage'; readonly chunk: SnapshotChunk };

type Job =
  | DataJob
  | { readonly type: 'sweep'; readonly range: KeyRange }
  | { readonly type: 'between'; readonly run: () => Promise<void>; readonly reject: (error: Error) => void };

/** Performs a write. Returns the prefix of the table that the write has made obsolete, if there is one. */
export async function performDataJob(disk: DiskState, job: DataJob): Promise<number | undefined> {
  if (job.type === 'stage') return performStage(disk, job.chunk);
  const before = disk.table.prefix;
  await (job.type === 'log' ? performLogWrite(disk, job.write) : performSnapshotSave(disk, job.encoded));
  return disk.table.prefix === before ? undefined : before;
}

const HAS_FAILED = 'a write to the disk has failed';

/** Runs jobs until one fails. It reports that failure once, and then neither runs nor reports anything else. */
export class WriteQueue {
  readonly #disk: DiskState;
  readonly #jobs: Job[] = [];
  #listener: StoreListener | undefined;
  #running: Promise<void> | undefined;
  #failed = false;
  #copies: DataJob[] | undefined;

  constructor(disk: DiskState) {
    this.#disk = disk;
  }

  get hasFailed(): boolean {
    return this.#failed;
  }

  /** Sets the listener for completed and failed writes. */
  listen(listener: StoreListener): void {
    this.#listener = listener;
  }

  /** Queues a log write. It is merged into the last queued job if that is also a log write. */
  log(write: LogWrite): void {
    const tail = this.#jobs.at(-1);
    const merged = tail?.type === 'log' ? merge(tail.write, write) : undefined;
    if (merged !== undefined) this.#jobs.pop();
    this.#push({ type: 'log', write: merged ?? toMergedWrite(write) });
  }

  /** Queues a snapshot of the local state. */
  save(encoded: EncodedSnapshot): void {
    this.#push({ type: 'saveSnapshot', encoded });
  }

  /** Queues a chunk of an incoming snapshot. */
  stage(chunk: SnapshotChunk): void {
    this.#push({ type: 'stage', chunk });
  }

  /** Queues the deletion of an unused table. */
  sweep(prefix: number): void {
    this.#push({ type: 'sweep', range: prefixRange(prefix) });
  }

  /** Runs `task` after the jobs that are queued now, and before all later ones. Its error does not fail the queue. */
  between<T>(task: () => T | Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      if (this.#failed) reject(new Error(HAS_FAILED));
      this.#push({ type: 'between', run: () => Promise.resolve().then(task).then(resolve, reject), reject });
    });
  }

  /** Appends each write that is performed from now on to `copies`. */
  copyJobsTo(copies: DataJob[] | undefined): void {
    this.#copies = copies;
  }

  /** Passes on the result of background work, unless the queue has failed. */
  report(report: StoreReport): void {
    this.#report((listener) => {
      listener.report(report);
    });
  }

  /**
   * Reports a failure and discards the queued jobs. An `AssertionFailed` is a bug, and any other error is a disk
   * failure. A failed sync of MARK also arrives here.
   */
  fail(error: unknown): void {
    if (this.#failed) return;
    this.#failed = true;
    for (const job of this.#jobs.splice(0)) if (job.type === 'between') job.reject(new Error(HAS_FAILED));
    this.#listener?.failed(Error.isError(error) ? error : new Error(String(error)));
  }

  /** Resolves when the queue is empty and no job is running. */
  async idle(): Promise<void> {
    await this.#running;
  }

  #push(job: Job): void {
    if (this.#failed) return;
    this.#jobs.push(job);
    this.#running ??= this.#run();
  }

  async #run(): Promise<void> {
    // Yielding first lets the writes that the caller submits in the same turn merge into one batch.
    await Promise.resolve();
    for (let job = this.#jobs.shift(); job !== undefined; job = this.#jobs.shift()) {
      try {
        await this.#perform(job);
      } catch (error) {
        this.fail(error);
      }
    }
    this.#running = undefined;
  }

  async #perform(job: Job): Promise<void> {
    if (job.type === 'between') {
      await job.run();
      return;
    }
    if (job.type === 'sweep') {
      const rest = await sweepSome(this.#disk, job.range);
      if (rest !== undefined) this.#jobs.push({ type: 'sweep', range: rest });
      return;
    }
    const unused = await performDataJob(this.#disk, job);
    this.#copies?.push(job);
    if (unused !== undefined) this.sweep(unused);
    switch (job.type) {
      case 'log':
        for (const seq of job.write.seqs)
          this.#report((listener) => {
            listener.written(seq);
          });
        return;
      case 'saveSnapshot':
        this.#report((listener) => {
          listener.snapshotWritten(job.encoded.snapshot.index);
        });
        return;
      case 'stage':
        this.#report((listener) => {
          listener.staged(job.chunk.request, job.chunk.sequence);
        });
    }
  }

  /** Reports nothing after a failure. The timer's sync of MARK can fail while a job is running. */
  #report(notify: (listener: StoreListener) => void): void {
    if (!this.#failed && this.#listener !== undefined) notify(this.#listener);
  }
}
