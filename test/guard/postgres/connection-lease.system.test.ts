/** Tests the lease that a connection gets as an option, for programs that own their transactions. */
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { postgres } from '../../../src/cli/admin/postgres/store.js';
import { POSTGRES } from '../../support/third-party/postgres.js';
import { D } from '../lease.js';
import { FencedDatabase, refused } from './database.js';
import { describeEach } from '../../support/matrix.js';

const UPDATE = 'update stock set qty = qty + 1 where id = 1';

describeEach(POSTGRES)('$name', (kind) => {
  describe.skipIf(kind.bin === undefined)("a connection's lease", () => {
    let db: FencedDatabase;
    const connect = async (lease?: string) => {
      const options = lease === undefined ? '' : `-c fencing.lease=${lease}`;
      const client = await db.server.pool({ user: 'app', options }).connect();
      onTestFinished(() => {
        client.release(true);
      });
      return client.on('error', () => undefined);
    };

    beforeAll(async () => {
      db = await FencedDatabase.start(kind);
      await db.pool.query(`${postgres.migration().sql}; create role app login; select fencing.grant_access('app')`);
    }, 120_000);
    afterAll(() => db[Symbol.asyncDispose]());
    beforeEach(async () => {
      await db.clear();
      await db.pool.query("grant all on stock to app; select fencing.protect('stock', null, 'domain', 'enforce')");
      await db.tryAdvance(5, 'prod', 'a');
    });

    it.each([`'${D}', null`, "null, 'domain'"])(
      'admits writes until a successor comes, with protect(%s)',
      async (by) => {
        await db.pool.query(`select fencing.protect('stock', ${by}, 'enforce')`);
        const client = await connect(`other,9,prod,a;${D},5,prod,a`);
        const statements = [UPDATE, `select fencing.enqueue('mail', '${D}', '1')`];
        for (const sql of statements) await client.query(sql);
        await db.advance(6);
        for (const sql of statements) await refused(client.query(sql), 'FT001');
        expect(await db.one('select qty from stock where id = 1')).toBe(11);
      },
    );

    it.each([
      [`${D},6,prod,a`, 'FT002'],
      ['orders/us,5,prod,a', 'FT002'],
      [`${D},5,staging,a`, 'FT003'],
      [`${D},5,prod,b`, 'FT004'],
      [`${D},5`, '22023'],
    ])('rejects %s with %s, and raises no fence', async (lease, code) => {
      await refused((await connect(lease)).query(UPDATE), code);
      expect(await db.one('select array_agg(token::int) from fencing.fence')).toEqual([5]);
    });

    it('neither revives nor creates a fence after a prune', async () => {
      await db.pool.query("select fencing.prune('orders/', '0', 'old orders')");
      await refused((await connect(`${D},5,prod,a`)).query(UPDATE), 'FT001');
      await refused((await connect(`${D},6,prod,a`)).query(UPDATE), 'FT002');
    });

    it.each([
      [undefined, 'FT002'],
      [`${D},4,prod,a`, 'FT001'],
    ])('ignores SET on a connection with the lease %s', async (lease, code) => {
      const client = await connect(lease);
      await client.query(`set fencing.lease = '${D},5,prod,a'`);
      await refused(client.query(UPDATE), code);
    });

    it.each([
      ['issuer', 6, 'staging'],
      ['jump', 9e15, 'prod'],
    ])("leaves a writer's transaction alone when it rejects a lease for its %s", async (status, token, issuer) => {
      const writer = await connect(`${D},5,prod,a`);
      // A successor would end the transaction after this deadline.
      await writer.query(`begin; ${UPDATE}; select pg_sleep(1.1)`);
      const leases = JSON.stringify([{ domain: D, token, issuer }]);
      const { rows } = await (await connect()).query('select fencing.start(60000, $1)::json as report', [leases]);
      expect([rows, await db.tryAdvance(token, issuer)]).toMatchObject([[{ report: { status } }], { status }]);
      await writer.query('commit');
      expect(await db.one('select qty from stock where id = 1')).toBe(11);
    });

    it("lets a successor end a paused writer's transaction", async () => {
      const paused = await connect(`${D},5,prod,a`);
      await paused.query(`begin; ${UPDATE}`);
      await (await connect()).query(`select fencing.start(60000, '[{"domain": "${D}", "token": 6}]')`);
      await expect(paused.query('commit')).rejects.toThrow();
      expect(await db.one('select qty from stock where id = 1')).toBe(10);
    });
  });
});
