/** Tests the MariaDB guard on Galera, where other servers may also accept writes. */
import { existsSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { outcomeOf } from '../../../src/guard/core/fenced.js';
import { mysqlFence } from '../../../src/guard/mysql/index.js';
import { freePorts } from '../../../src/testing/processes/ports.js';
import { MARIADB } from '../../support/third-party/mariadb.js';
import { D, lease } from '../lease.js';
import { FencedDatabase } from './database.js';

const PROVIDER = '/usr/lib/galera/libgalera_smm.so';
const here = existsSync(PROVIDER);

describe.each(MARIADB)(`$name with Galera${here ? '' : ' (missing: apt-get install galera-4)'}`, (kind) => {
  describe.skipIf(kind.program === undefined || !here)('mysqlFence', () => {
    let db: FencedDatabase;

    beforeAll(async () => {
      const [group = 0, state = 0] = await freePorts(2);
      db = await FencedDatabase.start(kind, [
        'wsrep-on=ON',
        `wsrep-provider=${PROVIDER}`,
        `wsrep-provider-options=gmcast.listen_addr=tcp://127.0.0.1:${group};ist.recv_addr=127.0.0.1:${state}`,
        'wsrep-node-address=127.0.0.1',
        'wsrep-cluster-address=gcomm://',
        'wsrep-new-cluster',
        'binlog-format=row',
        'innodb-autoinc-lock-mode=2',
      ]);
      await db.clear();
    }, 120_000);
    afterAll(() => db[Symbol.asyncDispose]());

    it('writes the fence row even for an equal token, because a lock is local to one server', async () => {
      expect(
        await db.one("select variable_value from information_schema.global_status where variable_name = 'WSREP_READY'"),
      ).toBe('ON');
      const fence = mysqlFence(db.pool, { limitMs: 60_000 });
      const writes = async () => Number(await db.one('select writes from fencing_fence where domain = ?', [D]));
      await fence.fenced(lease(5), () => undefined);
      const before = await writes();
      for (let times = 0; times < 3; times++)
        expect((await outcomeOf(fence.fenced(lease(5), (tx) => tx.query('select 1')))).status).toBe('applied');
      await fence.fenced(lease(5), (tx) => tx.query('select 1'));
      expect(await writes()).toBe(before + 4);
      expect(await outcomeOf(fence.fenced(lease(4), () => undefined))).toEqual({ status: 'stale', fence: 5n });
      for (const shared of [false, true])
        expect(await fence.fenced(lease(shared ? 7 : 6, { shared }), () => 1)).toBe(1);
    });
  });

  describe.skipIf(kind.program === undefined)('mysqlFence with Galera turned off', () => {
    it('does not write the fence row for an equal token', async () => {
      await using db = await FencedDatabase.start(kind);
      const fence = mysqlFence(db.pool, { limitMs: 60_000 });
      const writes = () => db.one('select writes from fencing_fence where domain = ?', [D]);
      await fence.fenced(lease(5), () => undefined);
      const before = await writes();
      await fence.fenced(lease(5), (tx) => tx.query('select 1'));
      expect(await writes()).toBe(before);
    });
  });
});
