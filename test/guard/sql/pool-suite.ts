/** The tests that `postgresFence` and `mysqlFence` both pass. */
import { describe, expect, it, onTestFinished } from 'vitest';
import type { PostgresFence } from '../../../src/guard/postgres/index.js';
import { TcpProxy } from '../../support/tcp-proxy.js';
import { until } from '../../support/until.js';
import { OBSERVED, observed } from '../outcomes.js';
import { viaJson } from '../json.js';
import { D, lease } from '../lease.js';
import {
  APPLIED,
  type Dialect,
  type Guard,
  type Options,
  PATIENT,
  put,
  type Route,
  select,
  set,
  stored,
  type Tx,
} from './dialect.js';
import { describeSqlGuard } from './guard-suite.js';

interface Handle extends Tx {
  change(sql: string): Promise<unknown>;
}

type PoolGuard = Guard<Handle> & Pick<PostgresFence, 'fence' | 'allowIssuer'>;

/** `create` makes a guard on a pool that fails every call. `minLimitMs` is its lowest valid `limitMs`. */
export function describeValidation(create: (options: Options) => PoolGuard, minLimitMs: number): void {
  describe('validation', () => {
    it('rejects invalid options and lists every problem', () => {
      const wrong = { limitMs: minLimitMs - 1, isolation: 'read uncommitted' as 'serializable' };
      expect(() => create(wrong)).toThrow(
        new RegExp(`limitMs must be .* not ${wrong.limitMs}; isolation must be one of`),
      );
      expect(() => create({ limitMs: 3_600_001 })).toThrow(TypeError);
    });

    it('fenced rejects an invalid lease before it reaches the database', async () => {
      const guard = create({});
      await expect(guard.fenced(lease(0, { cluster: '' }), put(1))).rejects.toThrow(/token must .* cluster must/);
      await expect(guard.fenced([], put(1))).rejects.toThrow(/needs at least one lease/);
      await expect(guard.fenced([lease(1), lease(2)], put(1))).rejects.toThrow(/takes only one lease per domain/);
    });
  });
}

export function describePoolGuard(
  dialect: () => Dialect,
  create: (options: Options, route?: Route) => PoolGuard,
): void {
  const qty = async () => (await stored(dialect())).qty;
  const untilNoSession = (condition: string) =>
    until(`no session with ${condition}`, async () => {
      const { db, sql } = dialect();
      return (await db.one(`select id from ${sql.sessions} where ${condition}`)) === undefined;
    });

  describeSqlGuard(dialect, create);

  it('fenced commits nothing of work that forgot an await', async () => {
    const call = create(PATIENT).fenced(lease(5), async (tx) => {
      await tx.change(set(1));
      tx.change(set(1, 404)).catch(() => undefined);
    });
    await expect(call).rejects.toThrow('Await every statement');
    expect(await qty()).toBe(10);
  });

  it('fenced rejects a call inside its work, but not one that the work leaves for later', async () => {
    const guard = () => create(PATIENT);
    const inner = () => guard().fenced(lease(5), put(1));
    await expect(guard().fenced(lease(5), inner)).rejects.toThrow('inside the work of another');
    expect(await qty()).toBe(10);
    const outer: Promise<{ later: Promise<void> }> = guard().fenced(lease(5), () => ({ later: outer.then(inner) }));
    const { later } = await outer;
    await later;
    expect(await qty()).toBe(1);
  });

  describe('fenced', () => {
    const patient = () => create({ ...PATIENT, ...OBSERVED });
    const hasty = (route?: Route) => create({ limitMs: dialect().shortLimitMs }, route);
    /** What failed work under token 5 leaves behind. The raise is committed before the work. */
    const unwritten = { qty: 10, fence: 5 };

    it('keeps issuer and incarnation apart, and quotes unusual cluster names safely', async () => {
      const guard = patient();
      const strange = { cluster: `o'ne \\ "two"`, incarnation: `'; drop table stock; --` };
      expect(await guard.fence(D)).toBeUndefined();
      await guard.fenced(lease(5, strange), put(5));
      const fence = await guard.fence(D);
      expect(fence).toEqual({ token: 5n, issuer: `fencepost:${strange.cluster}`, incarnation: strange.incarnation });
      expect(viaJson(fence)).toMatchObject({ token: '5' });
      expect(await observed(() => guard.fenced(lease(9), put(9)))).toMatchObject({
        status: 'rejected',
        reason: 'issuer',
      });
      expect(await guard.allowIssuer(D, 'prod', 'moved')).toBe(true);
      expect(await guard.allowIssuer('nobody', 'prod', 'moved')).toBe(false);
      expect(await observed(() => guard.fenced(lease(4), put(4)))).toMatchObject({ status: 'stale' });
      expect(await observed(() => guard.fenced(lease(5), put(5)))).toMatchObject({
        status: 'rejected',
        reason: 'incarnation',
      });
      expect(await observed(() => guard.fenced(lease(6), put(6)))).toMatchObject({
        earlierIncarnation: strange.incarnation,
      });
      expect(await observed(() => guard.fenced(lease(6), put(7)))).toEqual(APPLIED);
      await guard.allowIssuer(D, 'zookeeper:prod', 'moved');
      expect(await observed(() => guard.fenced(lease(7, { issuer: 'zookeeper:prod' }), put(8)))).toEqual(APPLIED);
    });

    it('reports a change that matches no row as missing, even if the work catches it', async () => {
      const guard = patient();
      const both = (tx: Handle) => put(1)(tx).then(() => tx.change(set(1, 99)));
      expect(await observed(() => guard.fenced(lease(5), both))).toEqual({ status: 'missing' });
      expect(await observed(() => guard.fenced(lease(5), (tx) => both(tx).catch(() => undefined)))).toEqual({
        status: 'missing',
      });
      expect(await stored(dialect())).toEqual(unwritten);
      expect((await observed(() => guard.fenced(lease(5), (tx) => tx.change(set(1))))).status).toBe('applied');
    });

    it('revokes its handle after the work', async () => {
      let kept: Handle | undefined;
      await patient().fenced(lease(5), (tx) => {
        kept = tx;
      });
      await expect(kept?.query(set(1))).rejects.toThrow(/has ended/);
    });

    it('throws if its connection is killed, writes nothing and does not crash the process', async () => {
      const { db, sql } = dialect();
      let id = 0;
      const ended = observed(() =>
        patient().fenced(lease(5), async (tx) => {
          await tx.query(set(5));
          id = Number(await select(tx, sql.sessionId));
          await db.one(sql.kill(id));
          await untilNoSession(`id = ${id}`);
        }),
      );
      await expect(ended).rejects.toThrow();
      expect(id).toBeGreaterThan(0);
      expect(await stored(dialect())).toEqual(unwritten);
    });

    it('ends work that takes too long, and admits its successor', async () => {
      let release: (() => void) | undefined;
      const slow = observed(() =>
        hasty().fenced(lease(5), async (tx) => {
          await tx.query(set(5));
          await new Promise<void>((done) => (release = done));
          await tx.query(set(55));
        }),
      );
      await expect(slow).rejects.toThrow(new RegExp(`did not finish within its limit of ${dialect().shortLimitMs}`));
      release?.();
      expect([await observed(() => patient().fenced(lease(6), put(6))), await qty()]).toEqual([APPLIED, 6]);
    });

    it('has the server end a statement that takes too long', async () => {
      const { sleep } = dialect().sql;
      const slow = observed(() =>
        hasty().fenced(lease(5), async (tx) => {
          await tx.query(set(5));
          // MySQL interrupts the first sleep without an error.
          await tx.query(sleep);
          await tx.query(sleep);
        }),
      );
      await expect(slow).rejects.toThrow();
      await untilNoSession(`running = '${sleep}'`);
      expect(await stored(dialect())).toEqual(unwritten);
    });

    it('times out when responses stop arriving, and admits its successor', async () => {
      const proxy = await TcpProxy.start(dialect().db.server.connection.port);
      onTestFinished(() => proxy.close());
      const partitioned = observed(() =>
        hasty({ port: proxy.port }).fenced(lease(5), async (tx) => {
          await tx.query(set(5));
          proxy.block('toClient');
          await tx.query(set(55));
        }),
      );
      await expect(partitioned).rejects.toThrow(/did not finish within/);
      expect([await observed(() => patient().fenced(lease(6), put(6))), await qty()]).toEqual([APPLIED, 6]);
    });
  });
}
