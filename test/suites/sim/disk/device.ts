/** The behaviour that both kinds of disk share: latency, operations in flight, stalls and failures. */
import type { DirectoryId } from '../../../../src/base/ids.js';
import { nextInt, type Random } from '../../../../src/base/random.js';
import { DirectoryRefused } from '../../../../src/server/storage/refused.js';
import type { CrashOptions, SimRuntime } from '../ports.js';
import { between, hexId, split, type Streams } from '../random.js';
import { Countdown } from './countdown.js';

/** The latency ranges of a disk, as minimum and maximum in milliseconds of true time. */
export interface DiskLatency {
  /** For operations that wait for the medium: a synced batch, a synced file or an explicit sync. */
  readonly syncMs: readonly [number, number];
  /** For all other file operations, and for unsynced writes. */
  readonly stepMs: readonly [number, number];
}

/** One disk operation of a process. */
export interface DiskOperation<T> {
  readonly latencyKind: keyof DiskLatency;
  /** False for reads, which are exempt from stalls and from the failures of writes. */
  readonly writes: boolean;
  /** Applies the full effect. Runs when the operation completes, or when a crash or failure keeps the whole write. */
  readonly apply: () => T;
  /** Applies the partial effect of an interrupted operation; the default is none. Returns whether it tore anything. */
  readonly torn?: () => boolean;
  /** True if a failure leaves no effect. Otherwise a failed write may still reach the disk, in part or in full. */
  readonly failsCleanly?: boolean;
}

/** The error of a failed write: the disk is broken (EIO), full (ENOSPC) or read-only (EROFS). */
export type FaultCode = 'EIO' | 'ENOSPC' | 'EROFS';

/** A fault that lasts until it is ended, also across restarts. It loses no data. */
export interface Outage {
  /** Reads of a file's contents fail. `once` ends with the first of them. */
  readonly failsReads?: true | 'once';
  readonly failsWrites?: FaultCode;
}

/** Whether `error` is that of an injected fault. */
export function isInjected(error: Error): boolean {
  return 'code' in error && (error.code === 'EIO' || error.code === 'ENOSPC' || error.code === 'EROFS');
}

interface PendingOperation {
  readonly operation: DiskOperation<unknown>;
  readonly finish: () => void;
  cancel: () => void;
}

/** The disk of one machine. It outlives the processes that use it. */
export class Device {
  readonly name: string;
  readonly runtime: SimRuntime;
  readonly latency: DiskLatency;
  /** Counts the write operations. */
  readonly countdown: Countdown;
  /** The current process, or the next one if none is running. */
  process: DiskProcess = new DiskProcess(this);
  stalled = false;
  /** The time that each sync takes on top of its drawn latency. */
  syncDelayMs = 0;
  /** The error with which the next write to complete will fail. */
  fault: FaultCode | undefined;
  outage: Outage = {};
  /** Is called just before a write takes effect, while the disk is still as the previous write left it. */
  beforeWrite: () => void = noop;
  readonly #streams: Streams;

  constructor(name: string, runtime: SimRuntime, latency: DiskLatency) {
    this.name = name;
    this.runtime = runtime;
    this.#streams = split(runtime.random);
    this.latency = latency;
    this.countdown = new Countdown(runtime.scheduler);
  }

  /** Decides the effects of crashes, failures and damage. */
  get random(): Random {
    return this.#streams('faults');
  }

  /** Returns true with a probability of 1 / `times`. */
  oneIn(times: number): boolean {
    return nextInt(this.random, 1, times) === 1;
  }

  /** Draws a time uniformly from the range. */
  draw([low, high]: readonly [number, number]): number {
    return between(this.#streams('latency'), low, high);
  }

  /** Throws if an outage fails the read of an existing file. */
  read(): void {
    const { failsReads } = this.outage;
    if (failsReads === undefined) return;
    if (failsReads === 'once') this.outage = {};
    throw Object.assign(new Error('EIO: the read failed'), { code: 'EIO', syscall: 'read' });
  }

  newDirectoryId(): DirectoryId {
    return hexId(this.#streams('directory ids')) as DirectoryId;
  }

  count(name: string): void {
    this.runtime.coverage.count(name);
  }

  trace(line: string): void {
    this.runtime.trace(`disk ${this.name}: ${line}`);
  }

  /** Kills the current process. `how` decides whether its writes in flight reach the disk. */
  crash(how: CrashOptions): void {
    this.process.end(how);
    this.process = new DiskProcess(this);
  }

  /** Records that a start was rejected or failed. */
  startFailed(error: unknown): void {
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
  replaced(): void {
    this.fault = undefined;
  }
}

/** The disk operations and timers of one process. */
export class DiskProcess {
  #alive = true;
  readonly #device: Device;
  readonly #inFlight = new Set<PendingOperation>();
  #stalled: PendingOperation[] = [];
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
    for (const { operation } of this.#inFlight) if (operation.writes) return true;
    return false;
  }

  /** Whether any operation is in flight. */
  get busy(): boolean {
    return this.#inFlight.size > 0;
  }

  /** Whether every submitted write is on the disk, has been reported and is covered by the MARK. */
  get markIsCurrent(): boolean {
    return this.committed && !this.#failed && !this.writing;
  }

  /** Starts an operation. The promise never settles if the process ends first. */
  perform<T>(operation: DiskOperation<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.begin(operation, resolve, reject);
    });
  }

  /** Like {@link perform}, but calls `done` or `failed` synchronously in the task that completes the operation. */
  begin<T>(operation: DiskOperation<T>, done: (value: T) => void, failed: (error: Error) => void): void {
    if (!this.#alive) return;
    const device = this.#device;
    const inFlight: PendingOperation = {
      operation,
      finish: () => {
        if (operation.writes && device.stalled) {
          this.#stalled.push(inFlight);
          return;
        }
        this.#inFlight.delete(inFlight);
        if (operation.writes) device.beforeWrite();
        const code = operation.writes ? this.#failure() : undefined;
        if (code !== undefined) {
          if (operation.failsCleanly !== true && code !== 'EROFS') this.#leaveHalfDone(operation);
          failed(Object.assign(new Error(`${code}: the write failed`), { code }));
          return;
        }
        let value: T;
        try {
          value = operation.apply();
        } catch (error) {
          failed(error instanceof Error ? error : new Error(String(error)));
          return;
        }
        done(value);
      },
      cancel: noop,
    };
    this.#inFlight.add(inFlight);
    if (operation.writes) device.countdown.began();
    inFlight.cancel = device.runtime.scheduler.after(
      device.draw(device.latency[operation.latencyKind]) +
        (operation.latencyKind === 'syncMs' ? device.syncDelayMs : 0),
      inFlight.finish,
    );
  }

  /** Like {@link perform}, but immediate unless the disk stalls or fails. Models a write to the page cache. */
  performNow(operation: DiskOperation<void>): Promise<void> {
    const device = this.#device;
    const fault = device.fault ?? device.outage.failsWrites ?? this.#broken;
    const plain = this.#alive && !device.stalled && fault === undefined;
    if (!plain) return this.perform(operation);
    device.beforeWrite();
    device.countdown.began();
    operation.apply();
    return Promise.resolve();
  }

  /** Sets a timer that a crash cancels. Returns a function that cancels it. */
  after(ms: number, run: () => void): () => void {
    if (!this.#alive) return noop;
    const cancel = this.#device.runtime.scheduler.after(ms, () => {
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
  end({ inFlight }: CrashOptions): void {
    this.#alive = false;
    for (const cancel of this.#timers) cancel();
    const device = this.#device;
    if (this.writing) device.count('crash while a write was under way');
    for (const { operation, cancel } of this.#inFlight) {
      cancel();
      if (!operation.writes || inFlight === 'lost') continue;
      if (inFlight === 'kept') applyIgnoringErrors(operation.apply);
      else if (operation.torn?.() === true) device.count('write torn');
    }
    this.#inFlight.clear();
    this.#stalled = [];
  }

  /** Completes the writes that a stall blocked, each in its own task. */
  resume(): void {
    const { scheduler } = this.#device.runtime;
    for (const inFlight of this.#stalled.splice(0)) inFlight.cancel = scheduler.after(0, inFlight.finish);
  }

  #failure(): FaultCode | undefined {
    const device = this.#device;
    const { fault, outage } = device;
    if (outage.failsWrites !== undefined) {
      this.#failed = true;
      return outage.failsWrites;
    }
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

  #leaveHalfDone(operation: DiskOperation<unknown>): void {
    switch (nextInt(this.#device.random, 0, 2)) {
      case 0:
        return;
      case 1:
        if (operation.torn?.() === true) this.#device.count('write torn');
        return;
      default:
        applyIgnoringErrors(operation.apply);
    }
  }
}

/** Applies an operation and ignores its error, because no caller is waiting for the result. */
function applyIgnoringErrors(apply: () => unknown): void {
  try {
    apply();
  } catch {
    return;
  }
}

function noop(): void {
  return;
}

/** Returns a promise that never settles. It stands for any result that a dead process would have received. */
export function never<T>(): Promise<T> {
  return new Promise<T>(noop);
}
