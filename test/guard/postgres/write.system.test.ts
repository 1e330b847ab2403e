/** The rules of `write` that are specific to `pg`. The guard conformance suite has the others. */
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { postgresFence, type PostgresPool } from '../../../src/guard/postgres/index.js';
import { PGBOUNCER, PgBouncer } from '../../support/third-party/pgbouncer.js';
import { POSTGRES } from '../../support/third-party/postgres.js';
import { lease } from '../lease.js';
import { FencedDatabase, MIGRATION } from './database.js';
import { describeEach } from '../../support/matrix.js';

const LONG = { limitMs: 600_000 };
const take = (amount: unknown, id = 1) => ({
  text: 'update stock set qty = qty - $1 where id = $2 returning qty',
  values: [amount, id],
});

describeEach(POSTGRES)('$name', (kind) => {
  describe.skipIf(kind.bin === undefined)('write', () => {
    let db: FencedDatabase;

    beforeAll(async () => {
      db = await FencedDatabase.start(kind);
    }, 120_000);
    afterAll(() => db[Symbol.asyncDispose]());
    beforeEach(() => db.clear());

    async function writesUntilStale(pool: PostgresPool): Promise<void> {
      const observer = vi.fn();
      const fence = postgresFence(pool, { ...LONG, observer });
      for (const qty of [7, 4])
        expect(await fence.write(lease(1), [take(1), take(2)])).toMatchObject([
          { rows: [{ qty: qty + 2 }] },
          { rows: [{ qty }] },
        ]);
      const unencodable = { toPostgres: () => expect.unreachable('no encoding') };
      await expect(fence.write(lease(1), [take(1), take(unencodable)])).rejects.toThrow('no encoding');
      await db.advance(2);
      await expect(fence.write(lease(1), [take(1)])).rejects.toMatchObject({ code: 'FT001' });
      expect(await db.one('select qty from stock where id = 1')).toBe(4);
      expect(observer).toHaveBeenCalledTimes(3);
    }

    it.each([false, true])('returns rows, and reports each outcome once, with pipeline: %s', (pipeline) => {
      const settings = { max: 1, pipeline };
      return writesUntilStale(db.server.pool(settings));
    });

    it.skipIf(!PGBOUNCER.isHere)(`works through ${PGBOUNCER.name}`, async () => {
      await using bouncer = await PgBouncer.start(db.server, 1);
      await writesUntilStale(bouncer.pool());
    });

    it('works on a pool that cannot batch', () =>
      writesUntilStale({
        query: (text, values) => db.pool.query(text, values),
        async connect() {
          const client = await db.pool.connect();
          return {
            query: (text, values) => client.query(text, values),
            release: client.release.bind(client),
            on: (event, listener) => client.on(event, listener),
            removeListener: (event, listener) => client.removeListener(event, listener),
          };
        },
      }));

    it('survives a tracer that copies each query without its prototype', () =>
      writesUntilStale(
        db.server.pool().on('connect', (client) => {
          const query = client.query.bind(client) as (...words: unknown[]) => unknown;
          const copying = (first: unknown, ...rest: unknown[]) =>
            query(typeof first === 'object' ? { ...first } : first, ...rest);
          Object.assign(client, { query: copying });
        }),
      ));

    it("follows a plain read in the pool's open transaction, but commits no write of it", async () => {
      const pool = db.server.pool({ max: 1 });
      const fence = postgresFence(pool, LONG);
      await pool.query('begin; select from stock');
      await fence.write(lease(1), [take(1)]);
      await pool.query('begin; delete from stock');
      await expect(fence.write(lease(1), [take(1)])).rejects.toThrow('open transaction');
      await expect(fence.fenced(lease(1), () => undefined)).rejects.toThrow('open transaction');
      await pool.query('rollback');
      expect(await db.one('select qty from stock where id = 1')).toBe(9);
    });

    it('returns no result that refers to the connection', async () => {
      const results = await postgresFence(db.pool).write(lease(5), [{ text: 'select 1' }]);
      expect(JSON.stringify(results)).not.toContain('secretKey');
    });

    it('checks each of several leases', async () => {
      await db.pool.query("select fencing.protect('stock', domain_column => 'domain', mode => 'enforce')");
      const fence = postgresFence(db.pool, LONG);
      const leases = [lease(1), lease(1, { domain: 'orders/us', shared: true })];
      await fence.write(leases, [take(1)]);
      await expect(fence.write(leases, [take(1), take(1, 2)])).rejects.toThrow('shared');
      await db.advance(2, 'orders/us');
      await expect(fence.write(leases, [take(1)])).rejects.toMatchObject({ code: 'FT001' });
      expect(await db.one('select sum(qty)::int from stock')).toBe(29);
    });

    it('names a wrong use and a missing schema', async ({ onTestFinished }) => {
      const fence = postgresFence(db.pool, LONG);
      await expect(fence.fenced(lease(1), () => fence.write(lease(1), []))).rejects.toThrow('inside the work');
      for (const wrong of [take(1), ['select 1'], [{ text: 'select $1', values: 1 }], [null]])
        await expect(fence.write(lease(1), wrong as never)).rejects.toThrow('an array of statements');
      await db.pool.query('drop function fencing.start, fencing.start_batch');
      onTestFinished(async () => {
        await db.pool.query(MIGRATION);
      });
      await expect(fence.write(lease(1), [take(1)])).rejects.toMatchObject({ code: 'NOT_MIGRATED' });
    });
  });
});
