/** The write queue of a data directory. Log writes, snapshots and chunks run one at a time, in submission order. */
import type { LogWrite } from '../raft/types.js';
import type { StoreListener } from '../replica/ports.js';
import type { SnapshotChunk } from '../replica/types.js';
import type { DiskState } from './disk-state.js';
import { merge, performLogWrite, toMergedWrite, type MergedWrite } from './write-log.js';
import { performSnapshotSave, performStage, sweepSome, type EncodedSnapshot } from './write-table.js';

type Job =
  | { readonly type: 'log'; readonly write: MergedWrite }
  | { readonly type: 'saveSnapshot'; readonly encoded: EncodedSnapshot }
  | { readonly type: 'stage'; readonly chunk: SnapshotChunk }
  | { readonly type: 'sweep'; readonly prefix: number };

/** Runs jobs until one fails. It reports that failure once, and then neither runs nor reports anything else. */
export class WriteQueue {
  readonly #disk: DiskState;
  readonly #jobs: Job[] = [];
  #listener: StoreListener | undefined;
  #running: Promise<void> | undefined;
  #failed = false;

  constructor(disk: DiskState) {
    this.#disk = disk;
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

  /**
   * Reports a failure and discards the queued jobs. An `AssertionFailed` is a bug, and any other error is a disk
   * failure. A failed sync of MARK also arrives here.
   */
  fail(error: unknown): void {
    if (this.#failed) return;
    this.#failed = true;
    this.#jobs.length = 0;
    this.#listener?.failed(error instanceof Error ? error : new Error(String(error)));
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
    const disk = this.#disk;
    switch (job.type) {
      case 'log': {
        const before = disk.table.prefix;
        await performLogWrite(disk, job.write);
        if (disk.table.prefix !== before) this.#jobs.push({ type: 'sweep', prefix: before });
        for (const seq of job.write.seqs)
          this.#report((listener) => {
            listener.written(seq);
          });
        return;
      }
      case 'saveSnapshot':
        await performSnapshotSave(disk, job.encoded);
        this.#report((listener) => {
          listener.snapshotWritten(job.encoded.snapshot.index);
        });
        return;
      case 'stage': {
        const abandoned = await performStage(disk, job.chunk);
        if (abandoned !== undefined) this.#jobs.push({ type: 'sweep', prefix: abandoned });
        this.#report((listener) => {
          listener.staged(job.chunk.request, job.chunk.sequence);
        });
        return;
      }
      case 'sweep':
        if (await sweepSome(disk, job.prefix)) this.#jobs.push(job);
        return;
    }
  }

  /** Reports nothing after a failure. The timer's sync of MARK can fail while a job is running. */
  #report(notify: (listener: StoreListener) => void): void {
    if (!this.#failed && this.#listener !== undefined) notify(this.#listener);
  }
}
