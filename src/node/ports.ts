import { performance } from 'node:perf_hooks';
import type { Replica } from '../replica/replica.js';
import type { Event, Time } from '../replica/types.js';
import { inspectDirectory, prepareDirectory } from '../storage/directory.js';
import { diskFree } from '../storage/free-space.js';
import { storeGenesis } from '../storage/initialize.js';
import { lostFileCheck } from '../storage/lost-files.js';
import { openStore } from '../storage/open.js';
import { createTransport } from '../transport/transport.js';

/** The disk, network and clocks of a node. The embedded test server substitutes its own. */
export interface NodePorts {
  /** Reads the monotonic clock and the wall clock. */
  readonly time: () => Time;
  readonly createTransport: typeof createTransport;
  readonly inspectDirectory: typeof inspectDirectory;
  readonly prepareDirectory: typeof prepareDirectory;
  readonly storeGenesis: typeof storeGenesis;
  readonly openStore: typeof openStore;
  readonly diskFree: typeof diskFree;
  readonly lostFileCheck: typeof lostFileCheck;
  /** Called once when the replica starts, with the function that dispatches events to it. */
  readonly onReplicaStarted: (replica: Replica, dispatch: (event: Event) => void) => void;
}

/** The real disk, network and clocks, which `fencepost start` uses. */
export const systemPorts: NodePorts = {
  time: () => ({ nowMs: performance.now(), unixMs: Date.now() }),
  createTransport,
  inspectDirectory,
  prepareDirectory,
  storeGenesis,
  openStore,
  diskFree,
  lostFileCheck,
  onReplicaStarted: () => undefined,
};
