/** The tests that every SQL guard passes, on a pool or through an adapter. The conformance kit tests the order of tokens. */
import { describe, expect, it, vi } from 'vitest';
import { outcomeOf } from '../../../src/guard/core/fenced.js';
import type { GuardEvent } from '../../../src/guard/core/observer.js';
import { until } from '../../support/until.js';
import { checkFenced } from '../fenced-store.js';
import { lease, PROD } from '../lease.js';
import {
  APPLIED,
  type Dialect,
  type Guard,
  type Options,
  PATIENT,
  put,
  type Route,
  select,
  stored,
  type Tx,
} from './dialect.js';

const US = 'orders/us';

export function describeSqlGuard(dialect: () => Dialect, create: (options: Options, route?: Route) => Guard): void {
  const qty = async () => (await stored(dialect())).qty;

  describe('fenced', () => {
    it('keeps its promises', () =>
      checkFenced<Tx>({
        guard: create(PATIENT),
        lower: ({ token }) => dialect().db.one(`update ${dialect().fences} set token = ${token}`),
        write: (tx, value) => put(Number(value))(tx),
        read: qty,
      }));

    it('rejects work that is no function', () =>
      expect(create(PATIENT).fenced(lease(5), Promise.resolve() as never)).rejects.toThrow(
        'the work must be a function',
      ));

    it('with a shared and an exclusive lease writes only in the domain of the latter', async () => {
      await dialect().protect();
      const leases = [lease(5), lease(5, { domain: US, shared: true })];
      const guard = create(PATIENT);
      await guard.fenced(leases, put(1));
      await expect(guard.fenced(leases, (tx) => tx.query('update stock set qty = 2'))).rejects.toThrow(
        /shared|protected/,
      );
      expect(await qty()).toBe(1);
    });

    const guardWith = (options: Options = {}, route?: Route) => create({ ...PATIENT, ...options }, route);

    it('calls only the work of an accepted lease, and reports each outcome to the observer', async () => {
      const events: GuardEvent[] = [];
      const guard = guardWith({ observer: (event) => events.push(event) });
      const work = vi.fn(() => 'value');
      const token = 2n ** 53n + 1n;
      const issuer = "etcd:?$1:name'\\";
      const steps = [
        [lease(token, { issuer }), { status: 'applied' }],
        [lease(token - 1n, { issuer }), { status: 'stale', fence: token }],
        [lease(token), { status: 'rejected', reason: 'issuer' }],
        [lease(token, { issuer, incarnation: 'b' }), { status: 'rejected', reason: 'incarnation' }],
        [lease(2n ** 62n, { issuer }), { status: 'rejected', reason: 'jump' }],
      ] as const;
      for (const [given, outcome] of steps) expect(await outcomeOf(guard.fenced(given, work))).toMatchObject(outcome);
      expect(work).toHaveBeenCalledOnce();
      await guard.fenced(lease(token + 1n, { issuer, incarnation: 'b' }), () => undefined);
      expect(events).toMatchObject([
        ...steps.map(([given, outcome]) => ({ leases: [given], outcome })),
        { outcome: { status: 'applied', earlierIncarnation: PROD.incarnation } },
      ]);
    });

    it('raises the fences of several domains all or not at all', async () => {
      const guard = guardWith();
      const us = (token: number) => lease(token, { domain: US });
      await guard.fenced(us(7), () => undefined);
      expect(await outcomeOf(guard.fenced([us(6), lease(5)], put(1)))).toEqual({ status: 'stale', fence: 7n });
      expect(await stored(dialect())).toEqual({ qty: 10, fence: undefined });
      expect(await outcomeOf(guard.fenced([us(8), lease(5)], put(1)))).toEqual(APPLIED);
      expect([await stored(dialect()), await stored(dialect(), US)]).toMatchObject([
        { qty: 1, fence: 5 },
        { fence: 8 },
      ]);
    });

    it('writes nothing if the work throws or a statement fails', async () => {
      const guard = guardWith();
      await guard.fenced(lease(5), put(5));
      const throwing = outcomeOf(
        guard.fenced(lease(6), (tx) => put(6)(tx).then(() => Promise.reject(new Error('no paper')))),
      );
      await expect(throwing).rejects.toThrow('no paper');
      const failing = outcomeOf(
        guard.fenced(lease(6), (tx) => put(6)(tx).then(() => tx.query('select absent from stock'))),
      );
      await expect(failing).rejects.toMatchObject(dialect().errors.unknownColumn);
      // The raise is committed before the work.
      expect(await stored(dialect())).toEqual({ qty: 5, fence: 6 });
    });

    it.each(['read committed', 'repeatable read', 'serializable'] as const)(
      'lets the calls of one token overlap, and a successor at %s waits and reads their commits',
      async (isolation) => {
        const first = guardWith();
        await first.fenced(lease(5), () => undefined);
        let inside = 0;
        const work = async (tx: Tx) => {
          inside++;
          await until('the successor to wait', async () => (await dialect().waiting()) > 0);
          await tx.query('update stock set qty = qty + 1 where id = 1');
        };
        const both = Promise.all([outcomeOf(first.fenced(lease(5), work)), outcomeOf(first.fenced(lease(5), work))]);
        await until('both to be inside', () => inside === 2);
        const read = await outcomeOf(
          guardWith({ isolation }).fenced(lease(6), (tx) => select(tx, 'select qty from stock where id = 1')),
        );
        expect([await both, read]).toEqual([[APPLIED, APPLIED], { ...APPLIED, value: 12 }]);
        expect(await outcomeOf(first.fenced(lease(5), put(1)))).toEqual({ status: 'stale', fence: 6n });
      },
    );

    it('rejects a call inside the work of a guard on another pool of the same database', async () => {
      const [outer, inner] = [guardWith(), guardWith({}, {})];
      const nested = outer.fenced(lease(5), () => inner.write(lease(5), [{ text: 'update stock set qty = 1' }]));
      await expect(nested).rejects.toMatchObject({ code: 'UNSAFE_USE' });
      expect(await qty()).toBe(10);
    });

    it('write commits its statements together, and returns their row counts', async () => {
      const text = `update stock set qty = qty + 1 where id <= ${dialect().name === 'postgres' ? '$1' : '?'}`;
      const results = await guardWith().write(lease(5), [
        { text, values: [2] },
        { text, values: [0] },
      ]);
      await expect(guardWith().write(lease(5), [{ text, values: [1] }, { text: 'select absent' }])).rejects.toThrow(
        'absent',
      );
      expect([results, await qty()]).toMatchObject([[{ rowCount: 2 }, { rowCount: 0 }], 11]);
    });

    it('names the command that sets up a database without the schema', async () => {
      const database = 'bare';
      await dialect().db.one(`create database ${database}`);
      const opening = outcomeOf(guardWith({}, { database }).fenced(lease(5), () => undefined));
      await expect(opening).rejects.toMatchObject({ name: 'SetupError', code: 'NOT_MIGRATED' });
      await expect(opening).rejects.toThrow('fencepost fence migrate');
    });
  });
}
