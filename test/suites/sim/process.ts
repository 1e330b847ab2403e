/** The state of a member's process, and the ways in which it can exit. */
import type { BootId } from '../../../src/base/ids.js';
import type { Executor } from '../../../src/server/node/executor.js';
import type { Store } from '../../../src/core/replica/ports.js';
import type { Replica } from '../../../src/core/replica/replica.js';
import type { SimBootstrap } from './bootstrap-driver.js';
import type { Listener } from './listener.js';
import type { Process } from './observation.js';
import type { Processor } from './processor.js';

/** The name of every simulated cluster. */
export const CLUSTER = 'sim';

/** Why a process exited by itself. */
export type ExitReason =
  | { readonly type: 'stopped' }
  /** A startup check or the bootstrap did not allow the process to run. */
  | { readonly type: 'refused'; readonly message: string; readonly where: 'directory' | 'forming' }
  /** The disk is failing, and the leader can spare the member. */
  | { readonly type: 'retired' }
  /** The member has found a successor of its cluster. */
  | { readonly type: 'superseded' }
  | { readonly type: 'disk'; readonly error: Error }
  | { readonly type: 'assertion'; readonly error: Error };

/** The state of one process, from its start to its end. */
export interface ProcessState {
  readonly boot: BootId;
  readonly run: number;
  readonly processor: Processor;
  /** The monotonic time of the last client call. */
  lastCallAt: number;
  paused: boolean;
  /** The tasks that were buffered during a pause. `timer` tells timers from incoming events. */
  buffered: { readonly task: () => void; readonly timer: boolean }[];
  bootstrap: SimBootstrap | undefined;
  running:
    | {
        readonly executor: Executor;
        readonly replica: Replica;
        readonly process: Process;
        readonly listener: Listener;
      }
    | undefined;
  store: Store | undefined;
}
