/** Cases about the order of tokens, with operations run in sequence. */
import {
  assertApplied,
  Actor,
  check,
  DOMAIN,
  ITEM,
  leaseOf,
  requireMember,
  OTHER_DOMAIN,
  retryUntilSettled,
  show,
  assertStale,
} from './check.js';
import type { GuardedStore } from './subject.js';

export async function firstWrite(store: GuardedStore): Promise<void> {
  const actor = new Actor(store);
  await actor.expectValue(undefined);
  const earlier = await actor.expectApplied(leaseOf(5), 'first');
  check(earlier === undefined, `the first write of a domain reported an earlier incarnation, ${show(earlier)}`);
  await actor.expectValue('first');
}

export async function equalToken(store: GuardedStore): Promise<void> {
  const actor = new Actor(store);
  for (const value of ['a', 'b', 'c']) {
    await actor.expectApplied(leaseOf(5), value);
    await actor.expectValue(value);
  }
}

export async function higherToken(store: GuardedStore): Promise<void> {
  const actor = new Actor(store);
  for (const token of [5, 6, 8]) {
    await actor.expectApplied(leaseOf(token), `by ${token}`);
    await actor.expectValue(`by ${token}`);
  }
}

export async function staleToken(store: GuardedStore): Promise<void> {
  const actor = new Actor(store);
  await actor.expectApplied(leaseOf(4), 'old');
  await actor.expectApplied(leaseOf(6), 'mine');
  await actor.expectStale(leaseOf(5), 6n);
  await actor.expectStale(leaseOf(1), 6n);
  // The stale writes must not have lowered the fence.
  await actor.expectStale(leaseOf(5), 6n);
  assertStale(await retryUntilSettled(() => store.open(leaseOf(5))), 6n, 'open under token 5');
}

export async function tenure(store: GuardedStore): Promise<void> {
  const actor = new Actor(store);
  await actor.expectApplied(leaseOf(5), 'old');
  const six = await actor.expectOpen(leaseOf(6));
  // `open` raises the fence before the first write, so the previous holder cannot invalidate the new holder's reads.
  await actor.expectStale(leaseOf(5), 6n);
  assertApplied(await six.write('six'), 'a write of the tenure under token 6');
  await actor.expectValue('six');
  const seven = await actor.expectOpen(leaseOf(7));
  assertStale(await six.write('late'), 7n, 'a write of the tenure under token 6, after 7 had opened');
  await actor.expectValue('six');
  assertApplied(await seven.write('seven'), 'a write of the tenure under token 7');
  await actor.expectValue('seven');
}

export async function deleteAndCreate(store: GuardedStore): Promise<void> {
  const actor = new Actor(store);
  const remove = (token: number) => retryUntilSettled(() => requireMember(store, 'remove')(leaseOf(token), ITEM));
  await actor.expectApplied(leaseOf(6), 'mine');
  assertStale(await remove(5), 6n, 'a removal under token 5');
  await actor.expectValue('mine');
  assertApplied(await remove(6), 'a removal under token 6');
  await actor.expectValue(undefined);
  // The fence must outlive the item. A store that accepts this write has deleted the fence with the data.
  const late = await actor.write(leaseOf(5), 'late');
  check(late.status === 'stale', `a write under token 5, after 6 had removed the item, ended as ${show(late)}`);
  await actor.expectValue(undefined);
  await actor.expectApplied(leaseOf(6), 'again');
  await actor.expectStale(leaseOf(5), 6n);
  await actor.expectValue('again');
}

export async function twoItems(store: GuardedStore): Promise<void> {
  const actor = new Actor(store);
  await actor.expectApplied(leaseOf(5), 'a', 'one');
  await actor.expectApplied(leaseOf(5), 'b', 'two');
  await actor.expectApplied(leaseOf(6), 'c', 'one');
  await actor.expectStale(leaseOf(5), 6n, 'two');
  await actor.expectStale(leaseOf(5), 6n, 'three');
}

export async function twoDomains(store: GuardedStore): Promise<void> {
  const actor = new Actor(store);
  const other = (token: number) => leaseOf(token, { domain: OTHER_DOMAIN });
  await actor.expectApplied(leaseOf(9), 'a');
  await actor.expectApplied(other(5), 'b');
  await actor.expectStale(leaseOf(8), 9n);
  await actor.expectStale(other(4), 5n);
  await actor.expectValue('a');
  await actor.expectValue('b', ITEM, OTHER_DOMAIN);
}

export async function severalDomains(store: GuardedStore): Promise<void> {
  const actor = new Actor(store);
  const other = (token: number) => leaseOf(token, { domain: OTHER_DOMAIN });
  const move = (a: number, b: number, value: string, reversed = false) => {
    const leases = [leaseOf(a), other(b)];
    return retryUntilSettled(() => requireMember(store, 'writeAll')(reversed ? leases.reverse() : leases, ITEM, value));
  };
  const both = async (value: string): Promise<void> => {
    await actor.expectValue(value);
    await actor.expectValue(value, ITEM, OTHER_DOMAIN);
  };
  assertApplied(await move(5, 7, 'first'), 'a write under token 5 of one domain and 7 of the other');
  await both('first');
  assertStale(await move(9, 6, 'late'), 7n, 'a write under a valid token of one domain and a stale one of the other');
  await both('first');
  assertStale(await move(4, 9, 'late'), 5n, 'a write under a stale token of one domain and a valid one of the other');
  await both('first');
  // The leases come in both orders, so a guard that locks domains in the order given deadlocks.
  const many = await Promise.all(Array.from({ length: 10 }, (_, at) => move(9, 9, `move ${at}`, at % 2 === 1)));
  for (const outcome of many) assertApplied(outcome, 'one of several concurrent writes to both domains');
  const [here, there] = [await store.read(DOMAIN, ITEM), await store.read(OTHER_DOMAIN, ITEM)];
  check(here === there, `one mutation of two domains left ${show(here)} in one and ${show(there)} in the other`);
  await actor.expectStale(leaseOf(8), 9n);
  await actor.expectStale(other(8), 9n);
}
