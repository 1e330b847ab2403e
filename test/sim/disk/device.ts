/** The behaviour that both kinds of disk share: latency, operations in flight, stalls and failures. */
import type { DirectoryId } from '../../../src/base/ids.js';
import { nextInt, nextUint32, type Random } from '../../../src/base/random.js';
import { DirectoryRefused } from '../../../src/storage/refused.js';
import type { CrashHow, Surroundings } from '../ports.js';
import { Countdown } from './countdown.js';

/** The latency ranges of a disk, as minimum and maximum in milliseconds of true time. */
export interface DiskLatency {
  /** For operations that wait for the medium: a synced batch, a synced file or an explicit sync. */
  readonly syncMs: readonly [number, number];
  /** For all other file operations, and for unsynced writes. */
  readonly stepMs: readonly [number, number];
}

/** One disk operation of a process. */
export interface Work<T> {
  readonly takes: keyof DiskLatency;
  /** False for reads, which are exempt from injected failures and stalls. */
  readonly writes: boolean;
  /** Applies the full effect. Runs when the operation completes, or when a crash or failure keeps the whole write. */
  readonly whole: () => T;
  /** Applies the partial effect of an interrupted operation; the default is none. Returns whether it tore anything. */
  readonly torn?: () => boolean;
  /** True if a failure leaves no effect. Otherwise a failed write may still reach the disk, in part or in full. */
  readonly failsCleanly?: boolean;
}

/** The error of a failed write: the disk is broken (EIO) or full (ENOSPC). */
export type FaultCode = 'EIO' | 'ENOSPC';

interface UnderWay {
  readonly work: Work<unknown>;
  readonly finish: () => void;
  cancel: () => void;
}

/** The disk of one machine. It outlives the processes that use it. */
export class Device {
  readonly name: string;
  readonly surroundings: Surroundings;
  readonly latency: DiskLatency;
  /** Counts the write operations. */
  readonly countdown: Countdown;
  /** The current process, or the next one if none is running. */
  process: DiskProcess = new DiskProcess(this);
  stalled = false;
  /** The error with which the next write to complete will fail. */
  fault: FaultCode | undefined;
  /** Is called just before a write takes effect, while the disk is still as the previous write left it. */
  beforeWrite: () => void = nothing;

  constructor(name: string, surroundings: Surroundings, latency: DiskLatency) {
    this.name = name;
    this.surroundings = surroundings;
    this.latency = latency;
    this.countdown = new Countdown(surroundings.scheduler);
  }

  get random(): Random {
    return this.surroundings.random;
  }

  /** Returns true with a probability of 1 / `times`. */
  oneIn(times: number): boolean {
    return nextInt(this.random, 1, times) === 1;
  }

  /** Draws a time uniformly from the range. */
  draw([low, high]: readonly [number, number]): number {
    return low + (nextUint32(this.random) / 2 ** 32) * (high - low);
  }

  newDirectoryId(): DirectoryId {
    const words = Array.from({ length: 4 }, () => nextUint32(this.random).toString(16).padStart(8, '0'));
    return words.join('') as DirectoryId;
  }

  count(name: string): void {
    this.surroundings.coverage.count(name);
  }

  trace(line: string): void {
    this.surroundings.trace(`disk ${this.name}: ${line}`);
  }

  /** Kills the current process. `how` decides whether its writes in flight reach the disk. */
  crash(how: CrashHow): void {
    this.process.end(how);
    this.process = new DiskProcess(this);
  }

  /** Records that a start was rejected or failed. */
  refused(error: unknown): void {
    if (error instanceof DirectoryRefused) this.count('open refused');
    this.trace(error instanceof Error ? error.message : String(error));
  }

  /** Records that `process` has closed the disk. Does nothing if that process has already crashed. */
  closed(process: DiskProcess): void {
    if (process !== this.process) return;
    process.leave();
    this.process = new DiskProcess(this);
  }

  stall(): void {
    if (this.stalled) return;
    this.stalled = true;
    this.count('stall');
  }

  resume(): void {
    if (!this.stalled) return;
    this.stalled = false;
    this.process.resume();
  }

  /** Clears a pending failure, because the machine has a new disk. */
  renew(): void {
    this.fault = undefined;
  }
}

/** The disk operations and timers of one process. */
export class DiskProcess {
  #alive = true;
  readonly #device: Device;
  readonly #underWay = new Set<UnderWay>();
  #waiting: UnderWay[] = [];
  #timers = new Set<() => void>();
  /** Once set, every write of this process fails with this code. Real disks rarely recover while a process runs. */
  #broken: FaultCode | undefined;
  #failed = false;
  /** True once a synced batch has completed. */
  committed = false;

  constructor(device: Device) {
    this.#device = device;
  }

  /** False once the process has closed the disk or crashed. */
  isAlive(): boolean {
    return this.#alive;
  }

  /** Records that the process has closed the disk. */
  leave(): void {
    this.#alive = false;
  }

  /** Whether a write is in flight. */
  get writing(): boolean {
    for (const { work } of this.#underWay) if (work.writes) return true;
    return false;
  }

  /** Whether any operation is in flight. */
  get busy(): boolean {
    return this.#underWay.size > 0;
  }

  /** Whether every submitted write is on the disk, has been reported and is covered by the MARK. */
  get exact(): boolean {
    return this.committed && !this.#failed && !this.writing;
  }

  /** Starts an operation. The promise never settles if the process ends first. */
  perform<T>(work: Work<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.begin(work, resolve, reject);
    });
  }

  /** Like {@link perform}, but calls `done` or `failed` synchronously in the task that completes the operation. */
  begin<T>(work: Work<T>, done: (value: T) => void, failed: (error: Error) => void): void {
    if (!this.#alive) return;
    const device = this.#device;
    const underWay: UnderWay = {
      work,
      finish: () => {
        if (work.writes && device.stalled) {
          this.#waiting.push(underWay);
          return;
        }
        this.#underWay.delete(underWay);
        if (work.writes) device.beforeWrite();
        const code = work.writes ? this.#failure() : undefined;
        if (code !== undefined) {
          if (work.failsCleanly !== true) this.#leaveHalfDone(work);
          failed(Object.assign(new Error(`${code}: the write failed`), { code }));
          return;
        }
        let value: T;
        try {
          value = work.whole();
        } catch (error) {
          failed(error instanceof Error ? error : new Error(String(error)));
          return;
        }
        done(value);
      },
      cancel: nothing,
    };
    this.#underWay.add(underWay);
    if (work.writes) device.countdown.began();
    underWay.cancel = device.surroundings.scheduler.after(device.draw(device.latency[work.takes]), underWay.finish);
  }

  /** Like {@link perform}, but immediate unless the disk stalls or fails. Models a write to the page cache. */
  performNow(work: Work<void>): Promise<void> {
    const device = this.#device;
    const plain = this.#alive && !device.stalled && device.fault === undefined && this.#broken === undefined;
    if (!plain) return this.perform(work);
    device.beforeWrite();
    device.countdown.began();
    work.whole();
    return Promise.resolve();
  }

  /** Sets a timer that a crash cancels. Returns a function that cancels it. */
  after(ms: number, run: () => void): () => void {
    if (!this.#alive) return nothing;
    const cancel = this.#device.surroundings.scheduler.after(ms, () => {
      this.#timers.delete(cancel);
      run();
    });
    this.#timers.add(cancel);
    return () => {
      this.#timers.delete(cancel);
      cancel();
    };
  }

  /** See {@link Device.crash}. */
  end({ underWay }: CrashHow): void {
    this.#alive = false;
    for (const cancel of this.#timers) cancel();
    const device = this.#device;
    if (this.writing) device.count('crash while a write was under way');
    for (const { work, cancel } of this.#underWay) {
      cancel();
      if (!work.writes || underWay === 'lost') continue;
      if (underWay === 'kept') settle(work.whole);
      else if (work.torn?.() === true) device.count('write torn');
    }
    this.#underWay.clear();
    this.#waiting = [];
  }

  /** Completes the writes that a stall blocked, each in its own task. */
  resume(): void {
    const { scheduler } = this.#device.surroundings;
    for (const underWay of this.#waiting.splice(0)) underWay.cancel = scheduler.after(0, underWay.finish);
  }

  #failure(): FaultCode | undefined {
    const device = this.#device;
    const { fault } = device;
    if (this.#broken !== undefined || fault === undefined) return this.#broken;
    device.fault = undefined;
    this.#failed = true;
    device.count(`write failed ${fault}`);
    device.trace(`a write fails with ${fault}`);
    // Half of the failures are transient. The next write then succeeds and gives no hint of the gap before it.
    if (device.oneIn(2)) this.#broken = fault;
    else device.count('write failed once');
    return fault;
  }

  #leaveHalfDone(work: Work<unknown>): void {
    switch (nextInt(this.#device.random, 0, 2)) {
      case 0:
        return;
      case 1:
        if (work.torn?.() === true) this.#device.count('write torn');
        return;
      default:
        settle(work.whole);
    }
  }
}

/** Applies an operation and ignores its error, because no caller is waiting for the result. */
function settle(whole: () => unknown): void {
  try {
    whole();
  } catch {
    return;
  }
}

function nothing(): void {
  return;
}

/** Returns a promise that never settles. It stands for any result that a dead process would have received. */
export function never<T>(): Promise<T> {
  return new Promise<T>(nothing);
}
