/** Runs the conformance kit on a table that the database also protects. Each operation has its own connection. */
import { afterAll, beforeAll, describe } from 'vitest';
import type { Between, GuardedStore, GuardSubject } from '../../../src/guard/conformance/index.js';
import {
  type FencedLease,
  type PostgresConnection,
  postgresFence,
  type PostgresPool,
  postgresTransactions,
  type TransactionFence,
} from '../../../src/guard/postgres/index.js';
import { PGBOUNCER, PgBouncer } from '../../support/third-party/pgbouncer.js';
import { POSTGRES } from '../../support/third-party/postgres.js';
import { OBSERVED, observed } from '../outcomes.js';
import { describeConformance } from '../suite.js';
import { FencedDatabase } from './database.js';
import { pgAdapter } from './pg-adapter.js';
import { describeEach } from '../../support/matrix.js';

/** The limit is longer than the kit's pauses. */
const OPTIONS = { ...OBSERVED, limitMs: 30_000 };

/** The part of a transaction, and of a guard, that both PostgreSQL guards have. */
type Tx = Pick<PostgresConnection, 'query'>;
type Guard = Pick<TransactionFence<Tx>, 'fenced'>;

const onPool = (pool: PostgresPool): Guard => postgresFence(pool, OPTIONS);
const onAdapter = (pool: PostgresPool): Guard => postgresTransactions(pgAdapter(pool), OPTIONS);

/** A pool that loses the response to the commit of a write. */
class LosingPool implements PostgresPool {
  readonly #pool: PostgresPool;
  constructor(pool: PostgresPool) {
    this.#pool = pool;
  }
  query(text: string, values?: unknown[]): ReturnType<PostgresPool['query']> {
    return this.#pool.query(text, values);
  }
  async connect(): Promise<PostgresConnection> {
    const connection = await this.#pool.connect();
    let hasWritten = false;
    return {
      async query(text, values) {
        const result = await connection.query(text, values);
        hasWritten ||= text.startsWith('insert into item');
        if (hasWritten && text.endsWith('commit'))
          throw Object.assign(new Error('read ECONNRESET'), { code: 'ECONNRESET' });
        return result;
      },
      release: (destroy) => {
        connection.release(destroy);
      },
      on: (event, listener) => connection.on(event, listener),
      removeListener: (event, listener) => connection.removeListener(event, listener),
    };
  }
}

function put(leases: readonly FencedLease[], item: string, value: string, between?: Between) {
  return async (tx: Tx) => {
    await between?.();
    // A fixed order avoids deadlocks on the rows. That is the application's job, with or without a guard.
    for (const domain of leases.map((lease) => lease.domain).sort()) {
      await tx.query(
        'insert into item values ($1, $2, $3) on conflict (domain, name) do update set value = excluded.value',
        [domain, item, value],
      );
    }
  };
}

async function create(
  db: FencedDatabase,
  newGuard = onPool,
  newPool: () => PostgresPool = () => db.server.pool(),
): Promise<GuardedStore> {
  await db.clear();
  await db.pool.query(`
    drop table if exists item;
    create table item (domain text, name text, value text, primary key (domain, name));
    select fencing.protect('item', domain_column => 'domain', mode => 'enforce')`);
  const guardOn = (pool: PostgresPool): Guard => newGuard(pool);
  let pool = newPool();
  let fence = guardOn(pool);
  const operator = postgresFence(db.pool);
  return {
    open: (lease) => observed(() => fence.fenced(lease, () => undefined)),
    write: (lease, item, value, between) => observed(() => fence.fenced(lease, put([lease], item, value, between))),
    async read(domain, item) {
      const { rows } = await db.pool.query<{ value: string }>(
        'select value from item where domain = $1 and name = $2',
        [domain, item],
      );
      return rows[0]?.value;
    },
    // The pool's connections close when the server stops.
    close: () => Promise.resolve(),
    remove: (lease, item) =>
      observed(() =>
        fence.fenced(lease, (tx) => tx.query('delete from item where domain = $1 and name = $2', [lease.domain, item])),
      ),
    writeAll: (leases, item, value) => observed(() => fence.fenced(leases, put(leases, item, value))),
    async writeAndCrash(lease, item, value) {
      const killed = observed(() =>
        fence.fenced(lease, async (tx) => {
          await put([lease], item, value)(tx);
          const { rows } = await tx.query('select pg_backend_pid() as pid');
          await db.pool.query('select pg_terminate_backend($1)', [rows[0]?.['pid']]);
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
    restart() {
      pool = newPool();
      fence = guardOn(pool);
      return Promise.resolve();
    },
    async age() {
      await db.pool.query('vacuum full');
    },
    maxJump: 631_152_000_000_000n,
    async reset(lease) {
      await operator.reset(lease, 'conformance');
      // A guard that remembers a higher token would report a fence that has moved back, so the holder restarts.
      fence = guardOn(pool);
    },
    async allowIssuer(domain, cluster) {
      await operator.allowIssuer(domain, cluster, 'conformance');
    },
    async writeWithoutLease(domain, item, value) {
      await pool.query('insert into item values ($1, $2, $3)', [domain, item, value]);
    },
  };
}

describeEach(POSTGRES)('$name', (kind) => {
  describe.skipIf(kind.bin === undefined)('postgresFence', () => {
    let db: FencedDatabase;
    beforeAll(async () => {
      db = await FencedDatabase.start(kind);
    }, 120_000);
    afterAll(() => db[Symbol.asyncDispose]());
    const subject: GuardSubject = { name: 'PostgreSQL', create: () => create(db) };
    describeConformance(subject);
  });
});

const [debian] = POSTGRES;

describe.skipIf(debian?.bin === undefined || !PGBOUNCER.isHere)(
  `${debian?.name} through ${PGBOUNCER.name}`,
  { tags: ['full'] },
  () => {
    let db: FencedDatabase;
    let pooler: PgBouncer;
    beforeAll(async () => {
      if (debian === undefined) throw new Error('no server');
      db = await FencedDatabase.start(debian);
      pooler = await PgBouncer.start(db.server);
    }, 120_000);
    afterAll(async () => {
      await pooler[Symbol.asyncDispose]();
      await db[Symbol.asyncDispose]();
    });
    describe.each([
      ['postgresFence', onPool],
      ['postgresTransactions', onAdapter],
    ])('%s', (_, guardOn) => {
      describeConformance({ name: 'PostgreSQL', create: () => create(db, guardOn, () => pooler.pool()) });
    });
  },
);
