/** Handoff: the entry that frees a domain also grants it to the next waiter. That entry's revision is the new token. */
import { nameOf } from '../base/domain.js';
import type { Domain, RequestId } from '../base/ids.js';
import type { Passing } from './commands.js';
import { grant, leaveQueue } from './mutate.js';
import { firstBut } from './queue.js';
import { freePlace } from './slots.js';
import type { State } from './state.js';
import type { Doing, Lease, Waiter } from './types.js';

/**
 * Grants the free domain or slots of `name` to its waiters in FIFO order, lowest slot first. The `skipped` waiters are
 * disconnected and would not learn of a grant; they keep their queue positions. If all waiters are skipped, the domain
 * stays free, and the next Acquire for it is granted.
 */
export function handOver(
  state: State,
  name: Domain,
  passed: ReadonlySet<RequestId>,
  atUnixMs: number,
  doing: Doing,
): void {
  const queue = state.queues.get(name);
  if (queue === undefined || state.holding) return;
  for (;;) {
    const place = freePlace(state, name);
    const waiter = place === undefined ? undefined : firstBut(queue, passed);
    if (place === undefined || waiter === undefined) return;
    grantWaiter(state, place, waiter, atUnixMs, doing);
  }
}

/**
 * Runs {@link grantNext} for every domain that one entry freed. It runs after all are free, so the lowest slot is
 * granted first. The entry's skip lists are merged, so a proposer needs to list a semaphore's waiters only once.
 */
export function handOverAll(
  state: State,
  freed: readonly Domain[],
  lists: readonly Passing[],
  atUnixMs: number,
  doing: Doing,
): void {
  // In a mass expiry, most freed domains have no waiters.
  const wanted = new Set(freed.map(nameOf).filter((name) => state.queues.has(name)));
  if (wanted.size === 0) return;
  const passed = new Set(lists.flatMap(({ detached }) => detached));
  for (const name of wanted) handOver(state, name, passed, atUnixMs, doing);
}

/** Removes `waiter` from its queue and grants it `target`, a free domain or slot. Returns the lease. */
export function grantWaiter(state: State, place: Domain, waiter: Waiter, atUnixMs: number, doing: Doing): Lease {
  leaveQueue(state, waiter);
  const lease = grantPlace(state, place, waiter, atUnixMs, doing);
  doing.left.push(waiter);
  return lease;
}

/** Grants `target`, a free domain or slot, with the current revision as its token. Returns the lease. */
export function grantPlace(
  state: State,
  place: Domain,
  asked: Pick<Waiter, 'requestId' | 'holder' | 'metadata' | 'ttlMs' | 'coolDownMs' | 'owner' | 'principal'>,
  atUnixMs: number,
  doing: Doing,
): Lease {
  const { requestId, holder, metadata, ttlMs, coolDownMs, owner, principal } = asked;
  const lease: Lease = {
    domain: place,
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
  grant(state, lease);
  doing.granted.push(lease);
  return lease;
}
