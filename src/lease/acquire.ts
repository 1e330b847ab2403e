/** Applies the Acquire command. */
import type { Domain } from '../base/ids.js';
import type { CommandOf } from './commands.js';
import { grantPlace, grantWaiter } from './grant-next.js';
import { askedFor, endedRequest, findRequest, type FoundRequest, leaseInTheWay, queueOf } from './lookup.js';
import { beginCounting, joinQueue } from './mutate.js';
import { overLeases, overNames, overWaiters } from './quotas.js';
import { differenceFrom } from './reuse.js';
import { freePlace, slotDomain, slotsDiffer } from './slots.js';
import type { State } from './state.js';
import type { Doing, RefusalReason, Result, Waiter } from './types.js';

/** An Acquire as it is stored in the log. */
export type AcquireCommand = CommandOf<'acquire'>;

/** Grants the domain, or one of its slots, to a new request id. If none is free, queues or rejects the request. */
export function acquire(state: State, command: AcquireCommand, doing: Doing): Result {
  const found = findRequest(state, command.requestId);
  if (found !== undefined) return repeated(state, command, found, doing);
  const { forgotten } = state.requests;
  // The id may have taken effect already, and its record may have been evicted. A grant could then be the second one.
  if (command.seenRevision < forgotten) return { type: 'tooOld', forgotten };
  const { domain, slots } = command;
  if (slotsDiffer(state, domain, slots)) return refused(state, domain, 'slots_differ');
  // The first grant creates the semaphore and takes slot 0.
  const begins = slots > 1 && !state.slots.has(domain);
  const place = begins ? slotDomain(domain, 0) : freePlace(state, domain);
  if (place === undefined || state.holding) return queueOr(state, command, doing);
  const over = begins ? overNames(state, command) : undefined;
  const refusal = over ?? overLeases(state, command);
  if (refusal !== undefined) return refusal;
  if (begins) beginCounting(state, { name: domain, slots, principal: command.principal });
  return { type: 'granted', lease: grantPlace(state, place, command, command.atUnixMs, doing) };
}

/**
 * Handles an Acquire whose id is known. The result comes from the current state. A recorded response could report a
 * grant whose lease has since ended.
 *
 * The domain, TTL, holder, cool-down, slot count and owner must match the first request. The metadata, `waitMs` and
 * `seenRevision` may differ. A waiter whose domain is free is granted: a handoff had skipped it, or grants were frozen.
 */
function repeated(state: State, command: AcquireCommand, found: FoundRequest, doing: Doing): Result {
  const difference = differenceOf(state, command, found);
  if (difference !== undefined) return { type: 'reused', difference };
  switch (found.type) {
    case 'live':
      return { type: 'granted', lease: found.lease };
    case 'finished':
      return { type: 'ended', ended: endedRequest(state, found.request) };
    case 'waiting': {
      const { waiter } = found;
      const place = state.holding ? undefined : freePlace(state, waiter.domain);
      if (place === undefined) return { type: 'queued', waiter, current: leaseInTheWay(state, waiter.domain) };
      return { type: 'granted', lease: grantWaiter(state, place, waiter, command.atUnixMs, doing) };
    }
  }
}

/** Returns the first field in which an Acquire differs from the known request with its id, or undefined. */
export function differenceOf(
  state: State,
  command: Omit<AcquireCommand, 'type' | 'atUnixMs'>,
  found: FoundRequest,
): string | undefined {
  switch (found.type) {
    case 'live':
      return differenceFrom(found.lease, askedFor(state, found.lease), command);
    case 'waiting':
      return differenceFrom(found.waiter, found.waiter, command);
    case 'finished':
      return differenceFrom(found.request, found.request.asked, command);
  }
}

function queueOr(state: State, command: AcquireCommand, doing: Doing): Result {
  const { domain, waitMs } = command;
  if (waitMs === 0) return refused(state, domain, whyNot(state, domain));
  // The semaphore does not exist yet, so it has no queue to join. This happens only during a grant freeze.
  if (command.slots > 1 && !state.slots.has(domain)) return refused(state, domain, 'recovering');
  if (queueOf(state, domain).length >= state.limits.queue) return refused(state, domain, 'queue_full');
  const over = overWaiters(state, command);
  if (over !== undefined) return over;
  const waiter = waiterFrom(state, command);
  joinQueue(state, waiter);
  doing.queued = waiter;
  return { type: 'queued', waiter, current: leaseInTheWay(state, domain) };
}

/** A domain that is neither held nor free is in a cool-down. For a semaphore, all slots are. */
function whyNot(state: State, domain: Domain): RefusalReason {
  if (state.holding) return 'recovering';
  return leaseInTheWay(state, domain) === undefined ? 'cool_down' : 'held';
}

function refused(state: State, domain: Domain, reason: RefusalReason): Result {
  return { type: 'notGranted', reason, current: leaseInTheWay(state, domain) };
}

function waiterFrom(state: State, command: AcquireCommand): Waiter {
  const { domain, requestId, holder, metadata, ttlMs, coolDownMs, slots, waitMs, atUnixMs, owner, principal } = command;
  return {
    domain,
    queuedAt: state.revision,
    requestId,
    holder,
    metadata,
    ttlMs,
    coolDownMs,
    slots,
    waitMs,
    queuedAtUnixMs: atUnixMs,
    owner,
    principal,
  };
}
