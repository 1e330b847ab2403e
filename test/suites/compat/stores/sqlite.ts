import { copyFile, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type * as guard from 'fencepost/guard/sqlite';
import type { SqliteConnection, SqliteDriver } from '../../../support/third-party/sqlite.js';
import { outcomeOfSync } from '../../../guard/outcomes.js';
import type { StoreKind } from './store.js';

const FILE = 'app.sqlite';

/** The fixture is the database file. */
export function sqlite({ name, open }: SqliteDriver): StoreKind {
  return {
    name: 'sqlite',
    migrates: true,
    missing: open === undefined ? name : undefined,
    async start(build) {
      if (open === undefined) throw new Error(name);
      const { sqliteFence } = build.load('fencepost/guard/sqlite') as typeof guard;
      const home = await mkdtemp(join(tmpdir(), 'fencepost-compat-'));
      const file = join(home, FILE);
      let connection: SqliteConnection | undefined;
      const db = (): SqliteConnection => (connection ??= open(file));
      return {
        address: `sqlite:${file}`,
        create() {
          db().exec('create table stock (domain text primary key, value text)');
          return Promise.resolve();
        },
        // The connection uses a rollback journal, so the file alone holds every commit.
        save: (folder) => copyFile(file, join(folder, FILE)),
        restore: (folder) => copyFile(join(folder, FILE), file),
        guards() {
          const fence = sqliteFence(db());
          return Promise.resolve([
            {
              layout: 'domain',
              write: (lease, value) =>
                Promise.resolve(
                  outcomeOfSync(() =>
                    fence.fenced(lease, (tx) =>
                      tx.prepare('replace into stock values (?, ?)').run(lease.domain, value),
                    ),
                  ),
                ),
              read(domain) {
                const row = db().prepare('select value from stock where domain = ?').get(domain);
                return Promise.resolve((row as { value: string } | undefined)?.value);
              },
            },
          ]);
        },
        async [Symbol.asyncDispose]() {
          connection?.close();
          await rm(home, { recursive: true, force: true });
        },
      };
    },
  };
}
