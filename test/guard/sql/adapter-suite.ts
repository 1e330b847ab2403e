/** The tests that `postgresTransactions` and `mysqlTransactions` both pass. */
import { expect, it } from 'vitest';
import type { TransactionAdapter, TransactionFence } from '../../../src/guard/core/adapter.js';
import { outcomeOf } from '../../../src/guard/core/fenced.js';
import type { GuardEvent } from '../../../src/guard/core/observer.js';
import { FenceError, isStale } from '../../../src/guard/core/sql-errors.js';
import { lease } from '../lease.js';
import { type Dialect, type Options, PATIENT, put, type Route, stored, type Tx } from './dialect.js';
import { describeSqlGuard } from './guard-suite.js';

/** A lease whose TTL covers MySQL's default `wait_timeout`, as `advance` requires there. */
export const joinable = (token: number, cluster = 'prod') => ({ ...lease(token, { cluster }), ttlMs: 28_800_000 });

export function describeAdapterGuard<T extends Tx>(
  dialect: () => Dialect,
  adapterOf: (isolation?: Options['isolation'], route?: Route) => TransactionAdapter<T>,
  create: (adapter: TransactionAdapter<T>, options: Options) => TransactionFence<T>,
): void {
  describeSqlGuard(dialect, (options, route) => create(adapterOf(undefined, route), options));

  it('advance throws a FenceError that rolls the transaction back, and reports to the observer', async () => {
    const events: GuardEvent[] = [];
    const adapter = adapterOf();
    const guard = create(adapter, { observer: (event) => events.push(event) });
    const errorOf = (token: number, cluster = 'prod') =>
      adapter
        .transaction((tx) => guard.advance(tx, joinable(token, cluster)).then(() => put(token)(tx)))
        .then(undefined, (error: unknown) => error);
    await guard.fenced(joinable(6), () => undefined);
    const [stale, foreign] = [await errorOf(5), await errorOf(7, 'staging')];
    expect(stale).toBeInstanceOf(FenceError);
    expect(foreign).toMatchObject({ code: 'FT003', outcome: { status: 'rejected', reason: 'issuer' } });
    expect([isStale(stale), isStale(foreign), await stored(dialect())]).toEqual([true, false, { qty: 10, fence: 6 }]);
    expect([await errorOf(8), await stored(dialect())]).toEqual([undefined, { qty: 8, fence: 8 }]);
    const reported = events.map(({ leases, outcome }) => `${leases[0]?.token} ${outcome.status}`);
    expect(reported).toEqual(['6 applied', '5 stale', '7 rejected', '8 applied']);
  });

  it('advance notices a fence that has moved back, and lets nothing commit', async () => {
    const adapter = adapterOf();
    const guard = create(adapter, {});
    await guard.fenced(joinable(6), () => undefined);
    await dialect().db.one(`update ${dialect().fences} set token = 5`);
    let caught: unknown;
    const careless = adapter.transaction(async (tx) => {
      caught = await guard.advance(tx, joinable(6)).catch((error: unknown) => error);
      await put(1)(tx);
    });
    await expect(careless).rejects.toThrow(/aborted|READ ONLY/);
    expect([caught, await stored(dialect())]).toMatchObject([{ code: 'MOVED_BACK' }, { qty: 10, fence: 5 }]);
  });

  it('advance does not take its own undone raise for a lost commit', async () => {
    const adapter = adapterOf();
    const guard = create(adapter, {});
    const twice = adapter.transaction(async (tx) => {
      for (let call = 0; call < 2; call++) await guard.advance(tx, joinable(6));
      throw new Error('rolled back');
    });
    await expect(twice).rejects.toThrow('rolled back');
    await guard.fenced(joinable(6), put(6));
    expect(await stored(dialect())).toEqual({ qty: 6, fence: 6 });
  });

  it('a stale advance that nobody awaits lets nothing commit', async () => {
    const adapter = adapterOf();
    const guard = create(adapter, {});
    await guard.fenced(joinable(6), () => undefined);
    await adapter.transaction(async (tx) => {
      guard.advance(tx, joinable(5)).catch(() => undefined);
      await put(1)(tx).catch(() => undefined);
    });
    expect(await stored(dialect())).toEqual({ qty: 10, fence: 6 });
  });

  it('fenced commits nothing of work that does not await its statements', async () => {
    const hasty = create(adapterOf(), PATIENT).fenced(lease(5), (tx) => {
      put(1)(tx)
        .then(() => put(2)(tx))
        .catch(() => undefined);
    });
    await expect(hasty).rejects.toThrow('Await every statement');
    expect((await stored(dialect())).qty).toBe(10);
  });

  it('rejects an unknown option', () => {
    expect(() => create(adapterOf(), { isolationLevel: 'serializable' } as Options)).toThrow('isolationLevel');
  });

  it('fenced never repeats work that has been committed', async () => {
    const adapter = adapterOf();
    await create(adapter, PATIENT).fenced(lease(5), () => undefined);
    const deadlock = Object.assign(new Error('a hook failed'), dialect().errors.deadlock);
    const transaction: typeof adapter.transaction = (work) =>
      adapter.transaction(work).then(() => Promise.reject(deadlock));
    const hooked = create({ ...adapter, transaction }, PATIENT);
    const done = outcomeOf(hooked.fenced(lease(5), (tx) => tx.query('update stock set qty = qty + 1')));
    // On PostgreSQL, `fenced` leaves the commit to the library, and throws the library's error.
    if (dialect().name === 'postgres') await expect(done).rejects.toBe(deadlock);
    else expect((await done).status).toBe('applied');
    expect((await stored(dialect())).qty).toBe(11);
  });
}
