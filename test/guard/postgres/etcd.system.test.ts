/** Fences PostgreSQL with a real etcd lock, taken by the code in `docs/guides/coming-from.md`. */
import { copyFile, symlink, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { expect, it } from 'vitest';
import { IpcChild } from '../../support/processes/ipc-child.js';
import { ETCD, EtcdServer } from '../../support/third-party/etcd.js';
import { POSTGRES } from '../../support/third-party/postgres.js';
import { snippetsIn, UserProject } from '../../support/snippets.js';
import { editionsOf } from '../../suites/compat/editions.js';
import { FencedDatabase } from './database.js';
import { runOf } from '../../support/gate.js';

const [postgres] = POSTGRES;
const EDITIONS = await editionsOf('docs/guards/other-issuers.md', 'js');

for (const { version, text, full } of EDITIONS)
  it.skipIf(postgres?.bin === undefined || !ETCD.isHere)(
    `${postgres?.name} rejects a holder that was paused until its lock in ${ETCD.name} expired, with the page of ${version}`,
    runOf({ full }),
    async () => {
      if (postgres === undefined) throw new Error('no server');
      await using etcd = await EtcdServer.start();
      await using db = await FencedDatabase.start(postgres);
      await using project = await UserProject.create();
      await db.clear();
      const [lock] = snippetsIn(text);
      const recipe = join(project.home, 'lock.mjs');
      await writeFile(recipe, `export ${lock?.code}`);
      await symlink(resolve('node_modules/pg'), join(project.home, 'node_modules/pg'));
      await copyFile(join(import.meta.dirname, 'etcd-child.mjs'), join(project.home, 'child.mjs'));
      const holders: IpcChild<{ type: 'opened'; status: string } | { type: 'wrote'; status: string }, object>[] = [];
      const start = (qty: number) => {
        const config = { url: etcd.url, connection: db.server.connection, qty, recipe };
        const holder: (typeof holders)[number] = new IpcChild(join(project.home, 'child.mjs'), config);
        holders.push(holder);
        return holder;
      };

      try {
        const first = start(1);
        expect((await first.next('opened')).status).toBe('applied');
        first.signal('SIGSTOP');
        const second = start(2);
        expect((await second.next('opened')).status).toBe('applied');
        second.tell({});
        expect((await second.next('wrote')).status).toBe('applied');
        first.signal('SIGCONT');
        first.tell({});
        expect((await first.next('wrote')).status).toBe('stale');
      } finally {
        await Promise.all(holders.map((holder) => holder.kill()));
      }

      expect(await db.one('select qty from stock where id = 1')).toBe(2);
      expect(await db.one('select issuer from fencing.fence')).toBe('etcd:prod');
    },
  );
