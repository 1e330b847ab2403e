/** Cases about the identity of a token: its 64 bits, its issuer and its incarnation. */
import { errorMessage } from '../../base/error-message.js';
import {
  Actor,
  assertApplied,
  check,
  DOMAIN,
  ITEM,
  leaseOf,
  requireMember,
  OTHER_CLUSTER,
  OTHER_DOMAIN,
  OTHER_INCARNATION,
  show,
} from './check.js';
import type { GuardedStore } from './subject.js';

export async function lengths(store: GuardedStore): Promise<void> {
  const actor = new Actor(store);
  await actor.expectApplied(leaseOf(9), 'nine');
  await actor.expectApplied(leaseOf(10), 'ten');
  await actor.expectStale(leaseOf(9), 10n);
  await actor.expectApplied(leaseOf(100), 'a hundred');
  await actor.expectStale(leaseOf(99), 100n);
}

export async function boundary(store: GuardedStore): Promise<void> {
  const actor = new Actor(store);
  const middle = 2n ** 53n;
  const last = 2n ** 63n - 1n;
  await actor.expectApplied(leaseOf(middle), '2^53');
  await actor.expectApplied(leaseOf(middle + 1n), '2^53 + 1');
  await actor.expectStale(leaseOf(middle), middle + 1n);
  await actor.expectApplied(leaseOf(middle + 1n), '2^53 + 1 again');
  // Use another domain, because the first token of a domain is exempt from the jump limit.
  const other = (token: bigint) => leaseOf(token, { domain: OTHER_DOMAIN });
  await actor.expectApplied(other(last - 1n), '2^63 - 2');
  await actor.expectApplied(other(last), '2^63 - 1');
  await actor.expectStale(other(last - 1n), last);
  await actor.expectApplied(other(last), '2^63 - 1 again');
}

export async function poisonCapped(store: GuardedStore): Promise<void> {
  const actor = new Actor(store);
  const cap = requireMember(store, 'maxJump');
  await actor.expectApplied(leaseOf(5), 'mine');
  await actor.expectRejected(leaseOf(5n + cap + 1n), 'jump');
  await actor.expectApplied(leaseOf(5), 'still mine');
  await actor.expectApplied(leaseOf(5n + cap), 'as far as it goes');
  await actor.expectStale(leaseOf(5n + cap - 1n), 5n + cap);
}

export async function poisonReset(store: GuardedStore): Promise<void> {
  const actor = new Actor(store);
  const reset = requireMember(store, 'reset');
  const poison = 5n + (store.maxJump ?? 2n ** 62n);
  await actor.expectApplied(leaseOf(5), 'mine');
  await actor.expectApplied(leaseOf(poison), 'poison');
  await actor.expectStale(leaseOf(7), poison);
  await reset(leaseOf(7));
  await actor.expectStale(leaseOf(6), 7n);
  await actor.expectApplied(leaseOf(7), 'mine again');
  await actor.expectApplied(leaseOf(8), 'and the next');
  await actor.expectStale(leaseOf(7), 8n);
}

export async function equalIncarnation(store: GuardedStore): Promise<void> {
  const actor = new Actor(store);
  await actor.expectApplied(leaseOf(5), 'a');
  await actor.expectRejected(leaseOf(5, { incarnation: OTHER_INCARNATION }), 'incarnation');
  await actor.expectApplied(leaseOf(5), 'b');
  await actor.expectValue('b');
}

export async function greaterIncarnation(store: GuardedStore): Promise<void> {
  const actor = new Actor(store);
  const ofNewIncarnation = (token: number) => leaseOf(token, { incarnation: OTHER_INCARNATION });
  await actor.expectApplied(leaseOf(5), 'a');
  const earlier = await actor.expectApplied(ofNewIncarnation(6), 'b');
  const { incarnation } = leaseOf(5);
  check(
    earlier === incarnation,
    `the first write of a new incarnation reported earlierIncarnation ${show(earlier)}; expected ${show(incarnation)}`,
  );
  const again = await actor.expectApplied(ofNewIncarnation(6), 'c');
  check(again === undefined, `the second write of a new incarnation reported an earlier incarnation, ${show(again)}`);
  await actor.expectStale(leaseOf(5), 6n);
  await actor.expectRejected(leaseOf(6), 'incarnation');
  await actor.expectValue('c');
}

export async function anotherIssuer(store: GuardedStore, otherIssuers: boolean | undefined): Promise<void> {
  const actor = new Actor(store);
  const ofOtherCluster = (token: number) => leaseOf(token, { cluster: OTHER_CLUSTER, incarnation: OTHER_INCARNATION });
  await actor.expectApplied(leaseOf(5), 'a');
  for (const token of [9, 5, 1]) await actor.expectRejected(ofOtherCluster(token), 'issuer');
  await actor.expectApplied(leaseOf(5), 'b');
  await actor.expectValue('b');
  if (otherIssuers === false) return;
  try {
    await anotherCoordinator(actor);
  } catch (error) {
    const problem = `the guard must store and compare lease.issuer: ${errorMessage(error)}`;
    if (otherIssuers === true) throw new Error(problem, { cause: error });
    process.emitWarning(
      `${problem}. If all its leases come from Fencepost, give the conformance kit otherIssuers: false`,
    );
  }
}

/** These leases have one cluster name and one incarnation, so only `issuer` tells them apart. The fence is at 5. */
async function anotherCoordinator(actor: Actor): Promise<void> {
  const { cluster } = leaseOf(5);
  const issuer = `etcd:${cluster}`;
  for (const token of [9, 5, 1]) await actor.expectRejected(leaseOf(token, { issuer }), 'issuer');
  await actor.expectApplied(leaseOf(5, { issuer: `fencepost:${cluster}` }), 'c');

  const domain = OTHER_DOMAIN;
  await actor.expectApplied(leaseOf(5, { domain, issuer }), 'd');
  await actor.expectRejected(leaseOf(9, { domain }), 'issuer');
  await actor.expectApplied(leaseOf(6, { domain, issuer }), 'e');
}

export async function issuerAllowed(store: GuardedStore): Promise<void> {
  const actor = new Actor(store);
  const moved = (token: number) => leaseOf(token, { cluster: OTHER_CLUSTER, incarnation: OTHER_INCARNATION });
  await actor.expectApplied(leaseOf(5), 'a');
  await requireMember(store, 'allowIssuer')(DOMAIN, OTHER_CLUSTER);
  // Changing the issuer must not lower the fence.
  await actor.expectStale(moved(4), 5n);
  await actor.expectApplied(moved(6), 'b');
  await actor.expectRejected(leaseOf(7), 'issuer');
  await actor.expectValue('b');
}

export async function withoutLease(store: GuardedStore): Promise<void> {
  const actor = new Actor(store);
  const attempt = async (when: string): Promise<void> => {
    let passed = true;
    try {
      await requireMember(store, 'writeWithoutLease')(DOMAIN, ITEM, 'unguarded');
    } catch {
      passed = false;
    }
    check(!passed, `a write without a lease succeeded ${when}`);
  };
  requireMember(store, 'writeWithoutLease');
  await attempt('before any guarded write');
  await actor.expectValue(undefined);
  // A pooled connection must not keep the lease of an earlier guarded write, whether applied or stale.
  await actor.expectApplied(leaseOf(6), 'mine');
  await attempt('after a guarded write');
  await actor.expectStale(leaseOf(5), 6n);
  await attempt('after a stale write');
  const handle = await actor.expectOpen(leaseOf(6));
  await attempt('within a tenure');
  assertApplied(await handle.write('mine again'), 'a write of the tenure under token 6');
  await actor.expectValue('mine again');
}
