/** The single-process stores that `store-server-child.ts` and `service-child.ts` serve. */
import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { outcomeOf } from '../../../src/guard/core/fenced.js';
import type { FencedLease } from '../../../src/guard/core/types.js';
import type * as leveldb from '../../../src/guard/leveldb.js';
import type * as memory from '../../../src/guard/memory.js';
import type * as sqlite from '../../../src/guard/sqlite/index.js';
import { SQLITE } from '../../support/third-party/sqlite.js';
import { outcomeOfSync } from '../outcomes.js';
import type { Status } from './resource.js';

/** One string behind a guard. */
export interface Store {
  open(lease: FencedLease): Promise<{ readonly status: Status }>;
  write(lease: FencedLease, value: string): Promise<{ readonly status: Status }>;
  /** Writes as the same program would without a guard. */
  writeUnguarded(value: string): Promise<void>;
  read(): Promise<string>;
}

export type StoreKind = keyof typeof STORES;

/** Each function opens a store, given the root of the package and a folder for the data. */
export const STORES = {
  async LevelDB(path: string, directory: string): Promise<Store> {
    const { levelFence } = (await import(join(path, 'dist/guard/leveldb.js'))) as typeof leveldb;
    const db = new ClassicLevel(directory);
    await db.open();
    const fence = levelFence(db);
    return {
      open: (lease) => outcomeOf(fence.fenced(lease, () => undefined)),
      write: (lease, value) =>
        outcomeOf(
          fence.fenced(lease, (data) => {
            data.put('text', value);
          }),
        ),
      writeUnguarded: (value) => db.put('text', value),
      read: async () => (await db.get('text')) ?? '',
    };
  },

  async SQLite(path: string, directory: string): Promise<Store> {
    const { sqliteFence } = (await import(join(path, 'dist/guard/sqlite/index.js'))) as typeof sqlite;
    const db = SQLITE[0]?.open?.(join(directory, 'data.db'));
    if (db === undefined) throw new Error('no SQLite driver is installed');
    db.exec('pragma journal_mode = WAL');
    db.exec('pragma synchronous = FULL');
    db.exec("create table data (text text); insert into data values ('')");
    const fence = sqliteFence(db);
    const write = db.prepare('update data set text = ?');
    return {
      open: (lease) => Promise.resolve(outcomeOfSync(() => fence.fenced(lease, () => null))),
      write: (lease, value) => Promise.resolve(outcomeOfSync(() => fence.fenced(lease, () => write.run(value)))),
      writeUnguarded(value) {
        write.run(value);
        return Promise.resolve();
      },
      read: () => Promise.resolve((db.prepare('select text from data').get() as { readonly text: string }).text),
    };
  },

  async 'in-process'(path: string): Promise<Store> {
    const { memoryFence } = (await import(join(path, 'dist/guard/memory.js'))) as typeof memory;
    const state = { text: '' };
    const fence = memoryFence(state);
    return {
      open: (lease) => outcomeOf(fence.fenced(lease, () => undefined)),
      write: (lease, value) =>
        outcomeOf(
          fence.fenced(lease, (act) =>
            act((owned) => {
              owned.text = value;
            }),
          ),
        ),
      writeUnguarded(value) {
        state.text = value;
        return Promise.resolve();
      },
      read: () => Promise.resolve(state.text),
    };
  },
};
