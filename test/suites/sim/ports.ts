/** The interfaces between the components of the simulator. */
import type { Call, Header } from '../../../src/base/api.js';
import type { DirectoryId, NodeId } from '../../../src/base/ids.js';
import type { Random } from '../../../src/base/random.js';
import type { WatchCall } from '../../../src/base/watch.js';
import type { Store } from '../../../src/core/replica/ports.js';
import type { CallResult, Genesis, Principal } from '../../../src/core/replica/types.js';
import type { WatchSink } from '../../../src/server/api/admission/watch-table.js';
import type { RestoredState } from '../../../src/server/storage/format/restore.js';
import type { Replacement } from '../../../src/server/storage/replace.js';
import type { RestoreInfo } from '../../../src/server/storage/restore.js';
import type { Retirement } from '../../../src/server/storage/retired.js';
import type { Coverage } from './coverage.js';
import type { Accept } from './rpc/frames.js';
import type { Scheduler } from './scheduler.js';

/** The services that every component receives. Each has its own random stream, so its draws do not affect others. */
export interface SimRuntime {
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly coverage: Coverage;
  /** Adds a line in the language of test/suites/scenario to the run's trace and to its digest. */
  readonly trace: (line: string) => void;
}

/** The state of a data directory at startup. */
export type DirectoryState =
  | { readonly type: 'empty'; readonly restored?: RestoreInfo | undefined }
  | { readonly type: 'new'; readonly directory: DirectoryId; readonly restored?: RestoreInfo | undefined }
  | { readonly type: 'member'; readonly directory: DirectoryId; readonly restored?: undefined };

/** Which writes survive a crash. */
export interface CrashOptions {
  /** `unsynced` is a power loss: unsynced writes may be lost even if later synced ones survive. `none` is a kill. */
  readonly lose: 'unsynced' | 'none';
  /** The write in flight is lost, torn (part of a batch or file survives), or complete but never reported. */
  readonly inFlight: 'lost' | 'torn' | 'kept';
}

/** One data directory on one disk. It outlives the processes that use it. */
export interface Disk {
  /** Restores a backup, unless one was restored completely since the last `wipe`. */
  restoreBackup(state: RestoredState): Promise<void>;
  /** Inspects the directory as production code does. Rejects if the node must not start on it. */
  inspect(): Promise<DirectoryState>;
  /** Gives an empty directory its identity. */
  prepare(): Promise<DirectoryId>;
  /** Initialises the directory for a member, in the same steps as production code. A crash can follow any step. */
  storeGenesis(genesis: Genesis): Promise<void>;
  /** Opens the directory for a process. Rejects if a startup check fails. */
  open(): Promise<Store>;
  /** The next three do what the functions of `src/server/storage/replace.ts` do. Only a disk that holds bytes has them. */
  replacementAfter(error: unknown, unixMs: number): Promise<Replacement>;
  replacementOfEmpty(directory: DirectoryId): Promise<Replacement>;
  beginReplacement(replacement: Replacement, unixMs: number): Promise<void>;
  /** Retires the directory. Only a disk that holds bytes can. */
  retire(retirement: Retirement): Promise<void>;
  /** Crashes the process that has the directory open. Its pending promises never settle. */
  crash(how: CrashOptions): void;
  /** Makes the write or sync in flight fail, or else the next one. Only one operation fails. */
  fail(code: 'EIO' | 'ENOSPC'): void;
  /** Keeps all writes from completing until `resume` is called. */
  stall(): void;
  /** Adds `ms` to each later sync. */
  delaySyncs(ms: number): void;
  resume(): void;
  /**
   * Calls `run` in a task of its own once `count` more write operations have begun, in any process. Replaces an earlier
   * trigger.
   */
  atOperation(count: number, run: () => void): void;
  /** Cancels the trigger of `atOperation`. */
  cancelAtOperation(): void;
  /** Describes any leftover data that the last startup should have removed. */
  leftOver(): string | undefined;
  /** Copies the contents, for a rolled-back or cloned directory. No process may have the directory open. */
  copy(): unknown;
  /** Replaces the contents with a copy. No process may have the directory open. */
  restore(copy: unknown): void;
  /** Erases the contents, as if the machine had a new disk. */
  wipe(): void;
  /**
   * Corrupts one stored byte. Returns false if this kind of disk stores no
   * bytes. Afterwards, `open` must either reject or load exactly what it would have loaded without the damage.
   */
  corruptByte(): boolean;
}

/** A process's client listener. */
export interface Server {
  readonly node: NodeId;
  /** False while no process is listening. Connections are then refused. */
  readonly listening: boolean;
  readonly accept: Accept;
  /**
   * Passes a call straight to the replica. `done` is called at most once. If the process ends first, `lost` is called
   * instead. The returned function cancels the call, as when the client disconnects.
   */
  call(
    principal: Principal,
    timeoutMs: number,
    call: Call,
    done: (header: Header, result: CallResult) => void,
    lost: () => void,
  ): () => void;
  /**
   * Passes a watch to the process. `lost` is called once if the process ends before the stream does. The returned
   * function closes the stream.
   */
  watch(principal: Principal, call: WatchCall, sink: WatchSink, lost: () => void): () => void;
}
