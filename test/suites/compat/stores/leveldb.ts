import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import type * as guard from 'fencepost/guard/leveldb';
import { Level } from 'level';
import { outcomeOf } from '../../../../src/guard/core/fenced.js';
import type { StoreKind } from './store.js';

/** Copies a folder without LevelDB's lock file and diagnostic logs, which hold no data. */
export async function copyLevelFiles(from: string, to: string): Promise<void> {
  await cp(from, to, { recursive: true, filter: (path) => !['LOCK', 'LOG', 'LOG.old'].includes(basename(path)) });
}

/** The fixture is the database's folder. */
export const leveldb: StoreKind = {
  name: 'leveldb',
  missing: undefined,
  async start(build) {
    const { levelFence } = build.load('fencepost/guard/leveldb') as typeof guard;
    const home = await mkdtemp(join(tmpdir(), 'fencepost-compat-'));
    let db: Level | undefined;
    return {
      create: () => Promise.resolve(),
      async save(folder) {
        await db?.close();
        await copyLevelFiles(home, folder);
      },
      restore: (folder) => copyLevelFiles(folder, home),
      async guards() {
        const opened = (db = new Level(home));
        await opened.open();
        const fence = levelFence<string, string>(opened);
        return [
          {
            layout: 'domain',
            write: (lease, value) =>
              outcomeOf(
                fence.fenced(lease, (data) => {
                  data.put(lease.domain, value);
                }),
              ),
            read: (domain) => opened.get(domain),
          },
        ];
      },
      async [Symbol.asyncDispose]() {
        await db?.close();
        await rm(home, { recursive: true, force: true });
      },
    };
  },
};
