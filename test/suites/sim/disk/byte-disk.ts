import type { DirectoryId } from '../../../../src/base/ids.js';
import type { MemberAddress } from '../../../../src/core/raft/types.js';
import type { Store } from '../../../../src/core/replica/ports.js';
import type { Genesis, Loaded, StoreContents } from '../../../../src/core/replica/types.js';
import {
  DATABASE,
  IDENTITY_FILE,
  inspectDirectory,
  prepareDirectory,
  type ExpectedOwner,
} from '../../../../src/server/storage/directory.js';
import type { RestoredState } from '../../../../src/server/storage/format/restore.js';
import { storeGenesis } from '../../../../src/server/storage/initialize.js';
import { moveMember } from '../../../../src/server/storage/move.js';
import { openStore, readMember } from '../../../../src/server/storage/open.js';
import type { StoragePorts } from '../../../../src/server/storage/ports.js';
import {
  beginReplacement,
  type Replacement,
  replacementAfter,
  replacementOfEmpty,
} from '../../../../src/server/storage/replace.js';
import { writeRestore } from '../../../../src/server/storage/restore.js';
import { retireDirectory, type Retirement } from '../../../../src/server/storage/retired.js';
import type { CrashOptions, Disk, DirectoryState, SimRuntime } from '../ports.js';
import { flipByte, dataDirectoryOf, plantRecord } from './damage.js';
import { Device, type DiskLatency, type Outage } from './device.js';
import { DirectoryNode, FileNode } from './file-tree.js';
import { leftOver } from './left-over.js';
import { ProcessStore } from './process-store.js';
import { DatabaseNode, simulatedDatabases } from './sim-database.js';
import { directoryAt, find, simulatedFiles } from './sim-files.js';
import { Trials, type TrialOptions } from './trials.js';

const PATH = '/data';
/** A rewrite of a small store ends within this many writes, including those of the node. */
const REWRITE_OPERATIONS = 40;

/** A disk that runs the production storage code over simulated files and a simulated database. */
export class ByteDisk implements Disk {
  /** While it is set, a rewrite gets the result of this function in place of the node's memory. */
  faultyMemory: ((contents: StoreContents) => StoreContents) | undefined;
  readonly #device: Device;
  readonly #expected: ExpectedOwner;
  readonly #trials: Trials | undefined;
  #root = new DirectoryNode();
  /** True while `prepare` or `storeGenesis` is running. */
  #bootstrapping = false;
  #restore: 'none' | 'begun' | 'complete' = 'none';
  /** The directory id that the current process has read or created. */
  #directory = '' as DirectoryId;

  /**
   * `expected` holds the cluster and node names from the configuration of every process that uses the disk. `trials`
   * enables trial starts on copies of the disk; see {@link Trials}.
   */
  constructor(runtime: SimRuntime, expected: ExpectedOwner, latency: DiskLatency, trials?: TrialOptions) {
    this.#device = new Device(expected.node, runtime, latency);
    this.#expected = expected;
    this.#trials = trials && new Trials(trials, PATH, expected, () => this.#root);
    this.#device.beforeWrite = () => {
      // No node starts before the restore has finished.
      if (this.#restore !== 'begun') this.#trials?.beforeWrite();
    };
  }

  async restoreBackup(state: RestoredState): Promise<void> {
    if (this.#restore === 'complete') return;
    this.#restore = 'begun';
    await this.#recordingErrors(writeRestore(PATH, state, this.#ports().files));
    this.#restore = 'complete';
  }

  async inspect(): Promise<DirectoryState> {
    const { files } = this.#ports();
    const found = await this.#recordingErrors(inspectDirectory(PATH, this.#expected, files));
    if (found.type === 'empty') return found;
    this.#directory = found.type === 'member' ? found.identity.directory : found.directory;
    return found.type === 'new' ? found : { type: 'member', directory: this.#directory };
  }

  async prepare(): Promise<DirectoryId> {
    this.#bootstrapping = true;
    this.#directory = await this.#recordingErrors(prepareDirectory(PATH, this.#expected, this.#ports()));
    this.#bootstrapping = false;
    return this.#directory;
  }

  async storeGenesis(genesis: Genesis): Promise<void> {
    const ports = this.#ports();
    this.#bootstrapping = true;
    this.#trials?.tryEveryOperation();
    await this.#recordingErrors(
      storeGenesis(PATH, genesis, { node: this.#expected.node, directory: this.#directory }, ports),
    );
    this.#bootstrapping = false;
  }

  async open(): Promise<Store> {
    const { process } = this.#device;
    const store = await this.#recordingErrors(openStore(PATH, this.#expected, this.#ports()));
    return new ProcessStore(store, process, {
      beforeSubmit: (rare) => {
        if (process.markIsCurrent) this.#trials?.atRest();
        if (rare) this.#trials?.tryEveryOperation();
      },
      beforeRewrite: (contents) => {
        this.#trials?.tryEveryOperation(REWRITE_OPERATIONS);
        return this.faultyMemory?.(contents) ?? contents;
      },
      closed: () => {
        this.#device.closed(process);
      },
    });
  }

  replacementAfter(error: unknown, unixMs: number): Promise<Replacement> {
    return this.#recordingErrors(replacementAfter(PATH, error, unixMs, this.#ports()));
  }

  replacementOfEmpty(directory: DirectoryId): Promise<Replacement> {
    return this.#recordingErrors(replacementOfEmpty(PATH, directory, this.#ports()));
  }

  async beginReplacement(replacement: Replacement, unixMs: number): Promise<void> {
    await this.#recordingErrors(beginReplacement(PATH, this.#expected, replacement, unixMs, this.#ports()));
    this.#directory = replacement.directory;
  }

  retire(retirement: Retirement): Promise<void> {
    return retireDirectory(PATH, retirement, this.#ports().files);
  }

  /** Returns the sorted names in the data directory, or in one of its folders. */
  list(folder = ''): string[] {
    const directory = find(this.#root, `${PATH}/${folder}`);
    return directory instanceof DirectoryNode ? [...directory.names.keys()].sort() : [];
  }

  /** Adds a record to the state table behind the store's back. Unlike a flipped byte, no later write undoes that. */
  plantRecord(): void {
    const database = find(this.#root, `${PATH}/${DATABASE}`);
    if (database instanceof DatabaseNode) plantRecord(database.records);
  }

  /** Replaces the write-ahead log with `length` zeros, which leave no bad checksum. */
  zeroLog(length: number): void {
    const database = find(this.#root, `${PATH}/${DATABASE}`);
    if (database instanceof DatabaseNode) database.lostLog = new Uint8Array(length);
  }

  /** Empties IDENTITY. A start finds that before its first write. */
  damageIdentity(): void {
    const file = find(this.#root, `${PATH}/${IDENTITY_FILE}`);
    if (file instanceof FileNode) file.replace(new Uint8Array(0));
  }

  /** Deletes a name in the data directory. A process that has the file open keeps writing to it. */
  delete(name: string): void {
    const directory = directoryAt(this.#root, PATH);
    directory.change([[name, undefined]]);
    directory.sync();
  }

  /** Mounts a result of `copy` over the data directory. A running process keeps its open files. */
  mount(volume: unknown): void {
    if (!(volume instanceof DirectoryNode)) throw new Error('the value is not a copy of a ByteDisk');
    this.#root.change([[PATH.slice(1), directoryAt(volume, PATH).copy()]]);
    this.#root.sync();
  }

  /** Returns what a node would load. No process may be running. */
  read(): Promise<Loaded> {
    return readMember(PATH, this.#expected, this.#ports());
  }

  /** Renames the directory, and does what `fencepost move` does. No process may be running. */
  async move(addresses: readonly MemberAddress[]): Promise<void> {
    const ports = this.#ports();
    await ports.files.rename(PATH, `${PATH}.old`);
    await moveMember(`${PATH}.old`, PATH, addresses, ports);
  }

  crash(how: CrashOptions): void {
    if (this.#bootstrapping && this.#device.process.busy) this.#device.count('crash while forming files');
    this.#bootstrapping = false;
    this.#directory = '' as DirectoryId;
    this.#device.crash(how);
    if (how.lose === 'unsynced') this.#root.losePower(this.#device);
  }

  fail(code: 'EIO' | 'ENOSPC'): void {
    this.#device.fault = code;
  }

  /** Begins an outage, or ends it if `outage` is empty. */
  setOutage(outage: Outage): void {
    this.#device.outage = outage;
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

  leftOver(): string | undefined {
    const database = find(this.#root, `${PATH}/${DATABASE}`);
    return database instanceof DatabaseNode ? leftOver(database.records.view) : 'the data directory has no database';
  }

  copy(): unknown {
    return this.#root.copy();
  }

  restore(copy: unknown): void {
    if (!(copy instanceof DirectoryNode)) throw new Error('the value is not a copy of a ByteDisk');
    this.#device.count('directory restored');
    this.#device.replaced();
    this.#root = copy.copy();
  }

  wipe(): void {
    this.#device.count('directory wiped');
    this.#device.replaced();
    this.#root = new DirectoryNode();
    this.#restore = 'none';
  }

  corruptByte(): boolean {
    const directory = find(this.#root, PATH);
    const dataDirectory = directory instanceof DirectoryNode ? dataDirectoryOf(directory) : undefined;
    const where = dataDirectory && flipByte(dataDirectory, this.#device.random);
    if (where === undefined) return false;
    this.#device.count('byte flipped');
    this.#device.trace(`${where} flips`);
    return true;
  }

  /** Returns the storage ports for the current process. */
  #ports(): StoragePorts {
    const device = this.#device;
    const { process } = device;
    return {
      files: simulatedFiles(this.#root, device, process),
      databases: simulatedDatabases(this.#root, process),
      after: (ms, run) => process.after(ms, run),
      newDirectoryId: () => device.newDirectoryId(),
    };
  }

  async #recordingErrors<T>(opening: Promise<T>): Promise<T> {
    try {
      return await opening;
    } catch (error) {
      this.#device.startFailed(error);
      throw error;
    }
  }
}
