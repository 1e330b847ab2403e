/**
 * Runs the conformance kit on a table that the database also protects. Each operation has its own connection.
 * A restart kills the server and starts it again with the same data.
 */
import { afterAll, beforeAll, describe } from 'vitest';
import type { Between, GuardedStore, GuardSubject } from '../../../src/guard/conformance/index.js';
import {
  type FencedLease,
  type MysqlConnection,
  mysqlFence,
  type MysqlPool,
  type MysqlWork,
} from '../../../src/guard/mysql/index.js';
import { MARIADB_AND_MYSQL } from '../../support/third-party/mariadb.js';
import { OBSERVED, observed } from '../outcomes.js';
import { describeConformance } from '../suite.js';
import { FencedDatabase } from './database.js';
import { describeEach } from '../../support/matrix.js';

/** Longer than the kit's pauses. */
const LIMIT_MS = 30_000;

/** A pool that loses the response to the commit of a write. */
class LosingPool implements MysqlPool {
  readonly #pool: MysqlPool;
  constructor(pool: MysqlPool) {
    this.#pool = pool;
  }
  query(...args: Parameters<MysqlPool['query']>): ReturnType<MysqlPool['query']> {
    return this.#pool.query(...args);
  }
  async getConnection(): Promise<MysqlConnection> {
    const connection = await this.#pool.getConnection();
    let hasWritten = false;
    return {
      async query(statement, values) {
        const result = await connection.query(statement, values);
        hasWritten ||= statement.sql.startsWith('insert into item');
        if (hasWritten && statement.sql === 'call fencing_leave(true)')
          throw Object.assign(new Error('read ECONNRESET'), { code: 'ECONNRESET' });
        return result;
      },
      release: () => {
        connection.release();
      },
      destroy: () => {
        connection.destroy();
      },
    };
  }
}

function put(leases: readonly FencedLease[], item: string, value: string, between?: Between): MysqlWork<void> {
  return async (tx) => {
    await between?.();
    // A fixed order avoids deadlocks on the rows. That is the application's job, with or without a guard.
    for (const domain of leases.map((lease) => lease.domain).sort()) {
      const sql = 'insert into item values (?, ?, ?) on duplicate key update value = values(value)';
      await tx.query(sql, [domain, item, value]);
    }
  };
}

async function create(db: FencedDatabase): Promise<GuardedStore> {
  await db.clear();
  await db.pool.query('drop table if exists item');
  await db.pool.query(
    'create table item (domain varbinary(255), name varchar(64), value text, primary key (domain, name))',
  );
  await db.protect('fencing_protect_by_column', ['item', 'domain']);
  const guardOn = (pool: MysqlPool) => mysqlFence(pool, { ...OBSERVED, limitMs: LIMIT_MS });
  let pool = db.server.pool();
  let fence = guardOn(pool);
  return {
    open: (lease) => observed(() => fence.fenced(lease, () => undefined)),
    write: (lease, item, value, between) => observed(() => fence.fenced(lease, put([lease], item, value, between))),
    async read(domain, item) {
      const value = await db.one('select value from item where domain = ? and name = ?', [domain, item]);
      return value as string | undefined;
    },
    close: () => pool.end(),
    remove: (lease, item) =>
      observed(() =>
        fence.fenced(lease, (tx) => tx.query('delete from item where domain = ? and name = ?', [lease.domain, item])),
      ),
    writeAll: (leases, item, value) => observed(() => fence.fenced(leases, put(leases, item, value))),
    async writeAndCrash(lease, item, value) {
      const killed = observed(() =>
        fence.fenced(lease, async (tx) => {
          await put([lease], item, value)(tx);
          const { rows } = await tx.query('select connection_id() as id');
          await db.pool.query(`kill connection ${String(rows[0]?.['id'])}`);
        }),
      );
      await killed.then(
        () => {
          throw new Error('the operation came through without its connection');
        },
        () => undefined,
      );
    },
    writeLosingResponse: (lease, item, value) =>
      observed(() => guardOn(new LosingPool(pool)).fenced(lease, put([lease], item, value))),
    async restart() {
      await pool.end();
      await db.server.kill();
      await db.server.run();
      pool = db.server.pool();
      fence = guardOn(pool);
    },
    async age() {
      await db.pool.query('optimize table item, fencing_fence');
    },
    maxJump: 631_152_000_000_000n,
    reset: (lease) => fence.reset(lease, 'conformance'),
    async allowIssuer(domain, cluster) {
      await fence.allowIssuer(domain, cluster, 'conformance');
    },
    async writeWithoutLease(domain, item, value) {
      await pool.query('insert into item values (?, ?, ?)', [domain, item, value]);
    },
  };
}

describeEach(MARIADB_AND_MYSQL)('$name', (kind) => {
  describe.skipIf(kind.program === undefined)('mysqlFence', () => {
    let db: FencedDatabase;
    beforeAll(async () => {
      db = await FencedDatabase.start(kind);
    }, 120_000);
    afterAll(() => db[Symbol.asyncDispose]());
    const subject: GuardSubject = { name: kind.product, create: () => create(db) };
    describeConformance(subject);
  });
});
