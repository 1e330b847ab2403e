import { randomBytes } from 'node:crypto';
import type { DirectoryId } from '../../base/ids.js';
import type { Databases } from './database.js';
import { nodeFiles, type Files } from '../../base/os/files.js';
import { levelDatabases } from './leveldb/database.js';

/** The storage module's access to the machine. Tests and the simulator substitute their own implementation. */
export interface StoragePorts {
  readonly files: Files;
  readonly databases: Databases;
  /** Calls `run` after `ms` milliseconds. Returns a function that cancels the call. */
  readonly after: (ms: number, run: () => void) => () => void;
  /** Returns a globally unique directory id. */
  readonly newDirectoryId: () => DirectoryId;
}

/** The real file system, LevelDB, timers and random ids. */
export const nodeStorage: StoragePorts = {
  files: nodeFiles,
  databases: levelDatabases,
  after(ms, run) {
    const timer = setTimeout(run, ms);
    return () => {
      clearTimeout(timer);
    };
  },
  newDirectoryId: () => randomBytes(16).toString('hex') as DirectoryId,
};
