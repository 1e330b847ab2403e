import { performance } from 'node:perf_hooks';
import type { NodeConfig } from '../config/types.js';
import type { Replica } from '../../core/replica/replica.js';
import type { Event, Time } from '../../core/replica/types.js';
import { inspectDirectory, prepareDirectory } from '../storage/directory.js';
import { type Files, nodeFiles } from '../../base/os/files.js';
import { diskFree } from '../storage/free-space.js';
import { storeGenesis } from '../storage/initialize.js';
import { lostFileCheck } from '../storage/lost-files.js';
import { openStore } from '../storage/open.js';
import { replacementAfter, replacementOfEmpty } from '../storage/replace.js';
import { createTransport } from '../transport/transport.js';
import type { DirectorySteps } from './data-directory.js';

/** The disk, network and clocks of a node. The embedded test server substitutes its own. */
export interface NodePorts {
  /** Reads the monotonic clock and the wall clock. */
  readonly time: () => Time;
  readonly createTransport: typeof createTransport;
  readonly inspectDirectory: typeof inspectDirectory;
  readonly prepareDirectory: typeof prepareDirectory;
  readonly makePrivate: Files['makePrivate'];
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
  makePrivate: (path) => nodeFiles.makePrivate(path),
  storeGenesis,
  openStore,
  diskFree,
  lostFileCheck,
  onReplicaStarted: () => undefined,
};

/** Returns the steps with which a node opens the directory of `config`. */
export function directorySteps(config: NodeConfig, ports: NodePorts, listen: () => Promise<void>): DirectorySteps {
  const { dataDir: path, cluster, nodeId: node } = config;
  const expected = { cluster, node };
  return {
    inspectDirectory: async () => {
      const found = await ports.inspectDirectory(path, expected);
      return found.type === 'member' ? { type: 'member', directory: found.identity.directory } : found;
    },
    listen,
    openStore: () => ports.openStore(path, expected),
    prepareDirectory: () => ports.prepareDirectory(path, expected),
    replacementAfter: (error) => replacementAfter(path, error, ports.time().unixMs),
    replacementOfEmpty: (directory) => replacementOfEmpty(path, directory),
  };
}
