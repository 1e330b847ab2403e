import type { DirectoryId } from '../../../../src/base/ids.js';
import type { Store } from '../../../../src/core/replica/ports.js';
import type { Genesis } from '../../../../src/core/replica/types.js';
import type { ExpectedOwner } from '../../../../src/server/storage/directory.js';
import { DirectoryRefused, REPLACE_MEMBER } from '../../../../src/server/storage/refused.js';
import { copyImage } from '../../../../src/testing/memory-image.js';
import { MemoryDisk, openMemoryStore, type MemoryStore } from '../../../../src/testing/memory-store.js';
import type { CrashOptions, Disk, DirectoryState, SimRuntime } from '../ports.js';
import { Device, type DiskLatency } from './device.js';
import { ProcessStore } from './process-store.js';

/** The steps of `storeGenesis`. The directory belongs to a member once the last step has completed. */
const BOOTSTRAP_STEPS = ['stepMs', 'syncMs', 'syncMs', 'stepMs', 'syncMs'] as const;

type State =
  | { readonly type: 'empty' }
  | { readonly type: 'new'; readonly directory: DirectoryId }
  | { readonly type: 'member'; readonly directory: DirectoryId; readonly memory: MemoryDisk };

/** A copy of the whole contents of an {@link ObjectDisk}. */
class Copy {
  readonly state: State;

  constructor(state: State) {
    this.state = state.type === 'member' ? { ...state, memory: copied(state.memory) } : state;
  }
}

/** The fast kind of disk. It runs the in-memory store, which keeps objects, under a small model of a data directory. */
export class ObjectDisk implements Disk {
  readonly #device: Device;
  readonly #expected: ExpectedOwner;
  #state: State = { type: 'empty' };
  #store: MemoryStore | undefined;
  /** True while `prepare` or `storeGenesis` is running. */
  #bootstrapping = false;

  /** `expected` holds the cluster and node names from the configuration of every process that uses the disk. */
  constructor(runtime: SimRuntime, expected: ExpectedOwner, latency: DiskLatency) {
    this.#device = new Device(expected.node, runtime, latency);
    this.#expected = expected;
  }

  restoreBackup(): Promise<void> {
    throw new Error('only a ByteDisk can hold a restored backup');
  }

  readonly replacementAfter = cannotRepair;
  readonly replacementOfEmpty = cannotRepair;
  readonly beginReplacement = cannotRepair;
  readonly retire = cannotRepair;

  async inspect(): Promise<DirectoryState> {
    const state = await this.#readState();
    return state.type === 'empty' ? state : { type: state.type, directory: state.directory };
  }

  async prepare(): Promise<DirectoryId> {
    const found = await this.inspect();
    if (found.type === 'member') throw this.#rejection('already holds a member');
    if (found.type === 'new') return found.directory;
    this.#bootstrapping = true;
    const directory = this.#device.newDirectoryId();
    await this.#step('syncMs');
    await this.#step('syncMs', () => {
      this.#state = { type: 'new', directory };
    });
    this.#bootstrapping = false;
    return directory;
  }

  async storeGenesis(genesis: Genesis): Promise<void> {
    const state = await this.#readState();
    if (state.type !== 'new') throw this.#rejection('is not a prepared directory');
    this.#bootstrapping = true;
    for (const latencyKind of BOOTSTRAP_STEPS.slice(0, -1)) await this.#step(latencyKind);
    await this.#step('syncMs', () => {
      this.#state = { type: 'member', directory: state.directory, memory: new MemoryDisk(genesis) };
    });
    this.#bootstrapping = false;
  }

  async open(): Promise<Store> {
    const { process } = this.#device;
    const state = await this.#readState();
    if (state.type !== 'member') throw this.#rejection('holds no member');
    try {
      const store = openMemoryStore(state.memory, {
        schedule: (complete) => {
          process.begin(
            { latencyKind: 'syncMs', writes: true, apply: complete, torn: () => true, failsCleanly: true },
            () => undefined,
            (error) => {
              store.fail('code' in error && error.code === 'ENOSPC' ? 'ENOSPC' : 'EIO');
              complete();
            },
          );
        },
      });
      this.#store = store;
      return new ProcessStore(store, process, {
        closed: () => {
          this.#device.closed(process);
        },
      });
    } catch (error) {
      throw this.#rejection(error instanceof Error ? error.message : String(error));
    }
  }

  crash(how: CrashOptions): void {
    const device = this.#device;
    if (this.#bootstrapping && device.process.busy) device.count('crash while forming files');
    this.#bootstrapping = false;
    device.crash(how);
    // `device.crash` has already applied any write in flight that the crash keeps.
    this.#store?.crash({ lose: how.lose });
    this.#store = undefined;
  }

  fail(code: 'EIO' | 'ENOSPC'): void {
    this.#device.fault = code;
  }

  delaySyncs(ms: number): void {
    this.#device.syncDelayMs = ms;
  }

  stall(): void {
    this.#device.stall();
  }

  resume(): void {
    this.#device.resume();
  }

  atOperation(count: number, run: () => void): void {
    this.#device.countdown.set(count, run);
  }

  cancelAtOperation(): void {
    this.#device.countdown.clear();
  }

  /** The in-memory store keeps no obsolete records. */
  leftOver(): undefined {
    return undefined;
  }

  copy(): unknown {
    return new Copy(this.#state);
  }

  restore(copy: unknown): void {
    if (!(copy instanceof Copy)) throw new Error('the value is not a copy of an ObjectDisk');
    this.#device.count('directory restored');
    this.#device.replaced();
    this.#state = new Copy(copy.state).state;
  }

  wipe(): void {
    this.#device.count('directory wiped');
    this.#device.replaced();
    this.#state = { type: 'empty' };
  }

  /** This disk has no bytes to flip. */
  corruptByte(): boolean {
    return false;
  }

  #readState(): Promise<State> {
    return this.#device.process.perform({ latencyKind: 'stepMs', writes: false, apply: () => this.#state });
  }

  #step(latencyKind: keyof DiskLatency, apply: () => void = () => undefined): Promise<void> {
    return this.#device.process.perform({ latencyKind, writes: true, apply });
  }

  #rejection(problem: string): DirectoryRefused {
    const error = new DirectoryRefused(`disk of ${this.#expected.node}`, problem, REPLACE_MEMBER);
    this.#device.startFailed(error);
    return error;
  }
}

function cannotRepair(): never {
  throw new Error('only a ByteDisk can be repaired');
}

function copied(memory: MemoryDisk): MemoryDisk {
  const copy = new MemoryDisk(memory.image.genesis);
  copy.image = copyImage(memory.image);
  return copy;
}
