/**
 * Tests a set under a lease, as Jepsen tests locks. Workers read the set and write it back with one more element. The
 * holder is repeatedly paused past its TTL while leaders are killed. Every acknowledged element must remain in the set.
 */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { FencedDatabase } from '../postgres/database.js';
import { POSTGRES } from '../../servers/postgres.js';
import { until } from '../../support/until.js';
import { ProcessCluster } from '../../process/harness/cluster.js';
import { ROOT } from '../../process/harness/package.js';
import type { SetWorkerConfig } from './set-child.js';
import { bundle, IpcChild } from '../../process/harness/ipc-child.js';

const NAMES = ['a', 'b', 'c'];
/** The limit on rounds. Without the guard, a run usually loses an element in the first or second round. */
const MAX_ROUNDS = 12;
/** The guarded run must add more elements than this for its result to mean anything. */
const FEW = 10;

// One version is enough. They differ only in how they abort a paused transaction; see `postgres.process.test.ts`.
const kind = POSTGRES.find(({ bin }) => bin !== undefined);

describe(kind?.name ?? POSTGRES.map(({ name }) => name).join('; '), () => {
  describe.skipIf(kind === undefined)('a set under a lease, with pauses and leader kills', () => {
    let cluster: ProcessCluster;
    let db: FencedDatabase;
    let programs: string;

    beforeAll(async () => {
      if (kind === undefined) return;
      [cluster, db, programs] = await Promise.all([
        ProcessCluster.started(),
        FencedDatabase.start(kind, []),
        bundle('set', 'guard/workers/set-child.ts'),
      ]);
      await cluster.untilAllServe();
    });
    afterAll(async () => {
      await db[Symbol.asyncDispose]();
      await cluster[Symbol.asyncDispose]();
      await rm(programs, { recursive: true, force: true });
    });

    const lost = () =>
      db.one(`select count(*)::int from answer a
        where status = 'applied' and not exists (select from lock_set s where a.element = any (s.elements))`);
    const answers = (status: string) => db.one('select count(*)::int from answer where status = $1', [status]);
    const writer = async () => String(await db.one('select by from lock_set'));

    /** Runs rounds of one pause and one leader kill until `enough`. Returns the number of lost elements. */
    async function play(guarded: boolean, enough: () => Promise<boolean>): Promise<number> {
      await db.pool.query(`
        truncate fencing.fence; drop table if exists lock_set, answer;
        create table lock_set (elements text[], by text); insert into lock_set values ('{}', '');
        create table answer (element text, status text)`);
      const workers = new Map(
        NAMES.map((name) => {
          const order: SetWorkerConfig = {
            name,
            package: ROOT,
            endpoints: cluster.endpoints,
            connection: db.server.connection,
            ttlMs: 3_000,
            guarded,
          };
          return [name, new IpcChild<never, never>(join(programs, 'set-child.mjs'), order)];
        }),
      );
      try {
        await until('the first element', async () => (await writer()) !== '');
        for (let round = 0; round < MAX_ROUNDS && !(await enough()); round++) {
          const holder = await writer();
          workers.get(holder)?.signal('SIGSTOP');
          const leader = await cluster.untilLeader();
          await cluster.kill(leader);
          await until(`another than ${holder} to write`, async () => (await writer()) !== holder);
          workers.get(holder)?.signal('SIGCONT');
          cluster.start(leader);
          const before = await db.one("select count(*)::int from answer where element like $1 || '-%'", [holder]);
          await until(`${holder} to be told again`, async () => {
            const sql = "select count(*)::int > $2 from answer where element like $1 || '-%'";
            return (await db.one(sql, [holder, before])) === true;
          });
        }
      } finally {
        await Promise.all([...workers.values()].map((each) => each.kill()));
      }
      return Number(await lost());
    }

    it('loses no element with the guard, which rejects some writes', async () => {
      let rounds = 0;
      const [applied, stale] = [
        async () => Number(await answers('applied')),
        async () => Number(await answers('stale')),
      ];
      const left = await play(true, async () => rounds++ >= 3 && (await stale()) > 0 && (await applied()) > FEW);
      expect([left, (await stale()) > 0, (await applied()) > FEW]).toEqual([0, true, true]);
    });

    it('loses elements without the guard', async () => {
      expect(await play(false, async () => Number(await lost()) > 0)).toBeGreaterThan(0);
    });
  });
});
