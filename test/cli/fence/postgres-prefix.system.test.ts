/** Tests `fence prune` and `fence allow-issuer` on PostgreSQL. The seeded histories run prunes beside holders. */
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { FencedDatabase, refused } from '../../guard/postgres/database.js';
import { POSTGRES } from '../../support/third-party/postgres.js';
import { addressOf, doctor, fence } from './support.js';
import { describeEach } from '../../support/matrix.js';

describeEach(POSTGRES)('$name', (kind) => {
  describe.skipIf(kind.bin === undefined)('the fences under a prefix', () => {
    let db: FencedDatabase;
    const command = (line: string) => fence(`${line} --note why --json --at ${addressOf(db.server)}`);
    const result = async (line: string): Promise<unknown> => JSON.parse((await command(line)).out);
    const advance = (domain: string, token: number, issuer = 'prod') =>
      db.one('select fencing.advance($1, $2, $3)', [domain, token, issuer]);
    const domains = () => db.one('select array_agg(domain order by domain) from fencing.fence');
    const fill = (count: number) =>
      db.pool
        .query(`insert into fencing.fence select 'order/' || n, n, 'fencepost:prod', null, now() - interval '40 days'
        from generate_series(1, ${count}) n`);

    beforeAll(async () => {
      db = await FencedDatabase.start(kind);
      await fence(`migrate --at ${addressOf(db.server)}`);
    }, 120_000);
    afterAll(() => db[Symbol.asyncDispose]());
    beforeEach(() => db.clear());

    it('are replaced by a floor that rejects their tokens and other issuers', async () => {
      await fill(25_000);
      await advance('order/young', 3);
      expect(await result('prune order_ --older-than 0s')).toEqual({ prefix: 'order_', pruned: 0, floor: null });
      expect(await result('prune order/ --older-than 30d')).toMatchObject({ pruned: 25_000, floor: '25001' });
      expect(await result('prune f --older-than 0s')).toMatchObject({ pruned: 0 });
      expect(await domains()).toEqual(['floor of order/', 'order/young']);
      expect((await doctor(addressOf(db.server))).report.floors).toMatchObject([{ floor: '25001' }]);
      await refused(advance('order/25000', 25_000), 'FT001');
      await refused(advance('order/7', 30_000, 'staging'), 'FT003');
      await refused(advance('order/7', 9e15), 'FT005');
      await Promise.all([advance('order/7', 25_001), advance('order/young', 3), advance('orders', 1)]);
      expect(await result('prune order/y --older-than 0s')).toMatchObject({ floor: '4' });
      await refused(advance('order/yes', 4), 'FT001');
    });

    it('keep the fence that supersedes a waiting message', async () => {
      await db.write("select fencing.outbox_put('mail', 'job/1', '1', true)", 5, 'job/1');
      await advance('job/1', 6);
      expect(await result('prune job/ --older-than 0s')).toMatchObject({ pruned: 0 });
    });

    it('are not pruned if their issuers differ', async () => {
      await fill(1);
      await advance('order/2', 5, 'etcd:old');
      const { code, out, err } = await command('prune order/ --older-than 30d');
      expect([code, out + err]).toEqual([3, expect.stringContaining('belong to etcd:old and fencepost:prod')]);
      expect(await domains()).toEqual(['order/1', 'order/2']);
    });

    it('move to another issuer, also below a floor', async () => {
      await advance('o', 9);
      await command('prune o --older-than 0s');
      await fill(25_000);
      expect(await result('allow-issuer order/ staging')).toMatchObject({
        issuer: 'fencepost:staging',
        changed: 25_001,
      });
      for (const domain of ['order/9', 'order/new']) {
        await refused(advance(domain, 20), 'FT003');
        await refused(advance(domain, 8, 'staging'), 'FT001');
        await advance(domain, 20, 'staging');
      }
      await advance('other', 20);
    });

    it('follow a moved prefix after a prune, with the command of the manual', async () => {
      await advance('orders/old', 9);
      await command('prune orders/ --older-than 0s');
      const manual = readFileSync('docs/operations/sizing.md', 'utf8');
      await command(/fencepost fence (allow-issuer .*) --note/.exec(manual)?.[1] ?? '');
      await refused(advance('orders/new', 20), 'FT003');
      await advance('orders/new', 20, 'west');
    });

    it('can be changed only by the owner', async () => {
      await db.pool.query(`create role app login; select fencing.grant_access('app');
        grant execute on all functions in schema fencing to app`);
      const app = db.server.pool({ user: 'app' });
      for (const call of ["prune('o', '0', 'mine')", "allow_issuer_under('o', 'me', 'mine')"])
        await expect(app.query(`select fencing.${call}`)).rejects.toThrow('only the owner');
    });
  });
});
