/** Cases in which an operation pauses, fails or crashes between its check and its commit. */
import {
  assertApplied,
  Actor,
  check,
  waitBriefly,
  Barrier,
  ITEM,
  leaseOf,
  requireMember,
  retryUntilSettled,
  show,
  assertStale,
} from './check.js';
import type { GuardedStore } from './subject.js';

/** The previous holder writes while the new holder's write, which raises the fence, is in flight. */
export async function staleBehindRaise(store: GuardedStore): Promise<void> {
  const actor = new Actor(store);
  await actor.expectApplied(leaseOf(5), 'before');
  const barrier = new Barrier();
  const raising = actor.write(leaseOf(6), 'new', ITEM, barrier.pass);
  await barrier.reached(raising);
  const late = settled(actor.write(leaseOf(5), 'late'));
  await waitBriefly(late);
  barrier.open();
  assertApplied(await raising, 'the write under token 6, which raised the fence');
  await late;
  // The late write may be ordered before the raise or be stale. Either way its value must not remain.
  await actor.expectValue('new');
  await actor.expectStale(leaseOf(5), 6n);
}

export async function raiseDuringStaleWrite(store: GuardedStore): Promise<void> {
  await new Actor(store).expectApplied(leaseOf(5), 'before');
  await raiseDuringWrite(store, 'before');
}

export async function raiseDuringFirstWrite(store: GuardedStore): Promise<void> {
  await raiseDuringWrite(store, undefined);
}

/** The successor calls `open` while the previous holder is paused between its check and its commit. */
async function raiseDuringWrite(store: GuardedStore, before: string | undefined): Promise<void> {
  const actor = new Actor(store);
  const barrier = new Barrier();
  const old = actor.write(leaseOf(5), 'old', ITEM, barrier.pass);
  await barrier.reached(old);
  const opened = { first: false };
  const opening = actor.expectOpen(leaseOf(6)).then((handle) => {
    opened.first = !barrier.isOpen;
    return handle;
  });
  await waitBriefly(opening);
  barrier.open();
  const [outcome, six] = await Promise.all([settled(old), opening]);
  // Either the successor waits for the write, or the write fails at its commit.
  if (opened.first || outcome.status !== 'applied') {
    const what = 'a write under token 5 that was checked before the fence was raised to 6, and committed after it,';
    check(outcome.status !== 'applied', `${what} ended as applied`);
    await actor.expectValue(before);
  } else await actor.expectValue('old');
  assertApplied(await six.write('new'), 'a write of the tenure under token 6');
  await actor.expectStale(leaseOf(5), 6n);
  await actor.expectValue('new');
}

export async function failedWork(store: GuardedStore): Promise<void> {
  const actor = new Actor(store);
  await actor.expectApplied(leaseOf(5), 'before');
  let awaited = false;
  const failing = settled(
    actor.write(leaseOf(6), 'torn', ITEM, () => {
      awaited = true;
      return Promise.reject(new Error('failure injected by the conformance kit'));
    }),
  );
  const outcome = await failing;
  check(
    awaited,
    '`between` was never awaited. If the guard runs no work between its check and its commit, skip this case with ' +
      'that reason',
  );
  check(outcome.status === 'thrown', `a write whose work failed ended as ${show(outcome)}; expected it to throw`);
  await actor.expectValue('before');
  // The failed write must not leave a lock behind.
  await actor.expectApplied(leaseOf(6), 'after');
  await actor.expectStale(leaseOf(5), 6n);
}

export async function crash(store: GuardedStore): Promise<void> {
  const actor = new Actor(store);
  await actor.expectApplied(leaseOf(5), 'before');
  await requireMember(store, 'writeAndCrash')(leaseOf(6), ITEM, 'torn');
  // If the data survived, the raised fence must have survived too. A raised fence without the data is harmless.
  if ((await store.read(leaseOf(6).domain, ITEM)) === 'torn') await actor.expectStale(leaseOf(5), 6n);
  else await actor.expectValue('before');
  await actor.expectApplied(leaseOf(6), 'after');
  await actor.expectStale(leaseOf(5), 6n);
}

export async function lostResponse(store: GuardedStore): Promise<void> {
  const actor = new Actor(store);
  await actor.expectApplied(leaseOf(5), 'before');
  const outcome = await settled(requireMember(store, 'writeLosingResponse')(leaseOf(6), ITEM, 'sent'));
  const isAllowed = ['applied', 'retry', 'thrown'].includes(outcome.status);
  check(
    isAllowed,
    `a write whose response was lost ended as ${show(outcome)}: the guard mistook its own write for a conflict`,
  );
  await actor.expectValue('sent');
  await actor.expectStale(leaseOf(5), 6n);
  await actor.expectApplied(leaseOf(6), 'again');
}

export async function restart(store: GuardedStore): Promise<void> {
  const actor = new Actor(store);
  await actor.expectApplied(leaseOf(6), 'mine');
  await requireMember(store, 'restart')();
  await actor.expectValue('mine');
  await actor.expectStale(leaseOf(5), 6n);
  await actor.expectApplied(leaseOf(6), 'mine again');
}

export async function passageOfTime(store: GuardedStore): Promise<void> {
  const actor = new Actor(store);
  await actor.expectApplied(leaseOf(6), 'mine');
  await requireMember(store, 'age')();
  // The store may expire the data, but never the fence.
  const late = await actor.write(leaseOf(5), 'late');
  assertStale(late, 6n, 'a write under token 5, long after one under 6');
  assertApplied(await retryUntilSettled(() => store.open(leaseOf(6))), 'open under token 6, long after its write');
}

/** Returns the outcome of `work`, or the status `thrown` if it rejects. */
async function settled<T extends { readonly status: string }>(
  work: Promise<T>,
): Promise<T | { readonly status: 'thrown'; readonly error: unknown }> {
  try {
    return await work;
  } catch (error) {
    return { status: 'thrown', error };
  }
}
