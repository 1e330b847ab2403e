/** Runs the stale-holder scenario of `database-guards.ts` on PostgreSQL. */
import { describe } from 'vitest';
import { FencedDatabase } from '../../postgres/database.js';
import { PGBOUNCER, PgBouncer } from '../../../support/third-party/pgbouncer.js';
import { POSTGRES } from '../../../support/third-party/postgres.js';
import { describeStoppedWorker } from './database-guards.js';
import { describeEach } from '../../../support/matrix.js';

const ROUTES = [
  ...POSTGRES.map((kind) => ({ name: kind.name, kind, pooled: false, full: kind.full })),
  ...POSTGRES.slice(0, 1).map((kind) => ({
    name: `${kind.name} through ${PGBOUNCER.name}`,
    kind,
    pooled: true,
    full: true,
  })),
];

describeEach(ROUTES)('$name', ({ kind, pooled }) => {
  describe.skipIf(kind.bin === undefined || (pooled && !PGBOUNCER.isHere))('postgresFence, postgresRows', () => {
    describeStoppedWorker('postgres-worker.mjs', '55P03', async () => {
      const db = await FencedDatabase.start(kind, []);
      const pooler = pooled ? await PgBouncer.start(db.server) : undefined;
      return {
        connection: { ...db.server.connection, port: pooler?.port ?? db.server.connection.port },
        fill: () =>
          db.pool.query(`
            drop table if exists stock;
            create table stock (id int primary key, qty int, by text, fence_token bigint not null default 0, fence_issuer text);
            insert into stock values (1, 10)`),
        async read() {
          const { rows } = await db.pool.query<{ qty: number; by: string | null }>('select qty, by from stock');
          if (rows[0] === undefined) throw new Error('stock is empty');
          return rows[0];
        },
        async [Symbol.asyncDispose]() {
          await pooler?.[Symbol.asyncDispose]();
          await db[Symbol.asyncDispose]();
        },
      };
    });
  });
});
