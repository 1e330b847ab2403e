/** Handoff: the entry that frees a domain also grants it to the next waiter. That entry's revision is the new token. */
import { appended } from '../../base/collections/short-list.js';
import { nameOf } from '../../base/domain.js';
import type { Domain, RequestId } from '../../base/ids.js';
import { withOptions } from '../../base/lease-options.js';
import type { CommandOf, SkipList, Timestamped } from './commands.js';
import { grant, leaveQueue } from './mutate.js';
import { firstNotSkipped } from './queue.js';
import { targetFor } from './shares.js';
import type { State } from './state.js';
import type { ApplyEffects, Lease, Waiter } from './types.js';

/**
 * Grants the free domain or slots of `name` to its waiters in FIFO order, lowest slot first. The `skippedWaiters` are
 * disconnected and would not learn of a grant; they keep their queue positions. If all waiters are skipped, the domain
 * stays free, and the next Acquire for it is granted. Readers are granted together, up to the first writer.
 */
export function grantNext(state: State, name: Domain, command: SkipList & Timestamped, effects: ApplyEffects): void {
  if (state.queues.has(name)) grantWaiters(state, name, new Set(command.skippedWaiters), command.atUnixMs, effects);
}

function grantWaiters(
  state: State,
  name: Domain,
  skipped: ReadonlySet<RequestId>,
  atUnixMs: number,
  effects: ApplyEffects,
): void {
  const queue = state.queues.get(name);
  if (queue === undefined || state.grantsFrozen) return;
  for (;;) {
    const waiter = firstNotSkipped(queue, skipped);
    const target = waiter && targetFor(state, waiter);
    if (target === undefined || waiter === undefined) return;
    grantWaiter(state, target, waiter, atUnixMs, effects);
  }
}

/**
 * Runs {@link grantNext} for every domain that one entry freed. It runs after all are free, so the lowest slot is
 * granted first. The entry's skip lists are merged, so a proposer needs to list a semaphore's waiters only once.
 */
export function grantNextAll(
  state: State,
  freed: readonly Domain[],
  lists: readonly SkipList[],
  atUnixMs: number,
  effects: ApplyEffects,
): void {
  // In a mass expiry, most freed domains have no waiters.
  const wanted = new Set(freed.map(nameOf).filter((name) => state.queues.has(name)));
  if (wanted.size === 0) return;
  const skipped = new Set(lists.flatMap(({ skippedWaiters }) => skippedWaiters));
  for (const name of wanted) grantWaiters(state, name, skipped, atUnixMs, effects);
}

/** Removes `waiter` from its queue and grants it `target`, a free domain or slot. Returns the lease. */
export function grantWaiter(
  state: State,
  target: Domain,
  waiter: Waiter,
  atUnixMs: number,
  effects: ApplyEffects,
): Lease {
  leaveQueue(state, waiter);
  const lease = grantDomain(state, target, waiter, atUnixMs, effects);
  effects.left = appended(effects.left, waiter);
  return lease;
}

/** Grants `target`, a free domain or slot, with the current revision as its token. Returns the lease. */
export function grantDomain(
  state: State,
  target: Domain,
  request: Waiter | CommandOf<'acquire'>,
  atUnixMs: number,
  effects: ApplyEffects,
): Lease {
  const { requestId, holder, metadata, ttlMs, coolDownMs, owner, principal } = request;
  const plain: Lease = {
    domain: target,
    token: state.revision,
    requestId,
    holder,
    metadata,
    ttlMs,
    coolDownMs,
    grantedAtUnixMs: atUnixMs,
    owner,
    principal,
    version: 0,
    checkpointLeftMs: undefined,
  };
  let lease: Lease = withOptions(plain, request);
  if (lease.shared) lease = { ...lease, sharedToken: state.shared.get(request.domain)?.token ?? state.revision };
  grant(state, lease);
  effects.granted = appended(effects.granted, lease);
  return lease;
}
