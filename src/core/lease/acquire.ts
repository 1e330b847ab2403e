/** Applies the Acquire command. */
import { FROZEN_SEMAPHORE_VERSION } from '../../base/cluster-version.js';
import type { Domain } from '../../base/ids.js';
import { type LeaseOptions, withOptions } from '../../base/lease-options.js';
import { sameSpec } from '../../base/schedules.js';
import type { CommandOf } from './commands.js';
import { grantDomain, grantWaiter } from './grant-next.js';
import { termsOf, endedRequest, findRequest, type FoundRequest, blockingLease, queueOf } from './lookup.js';
import { joinQueue } from './mutate.js';
import { overLeases, overSchedules, overWaiters } from './quotas.js';
import { conflictingTerm } from './reuse.js';
import { createSchedule } from './runs.js';
import { admitSemaphore, overSemaphores } from './semaphore-quota.js';
import { targetFor } from './shares.js';
import { slotDomain, slotsDiffer } from './slots.js';
import type { State } from './state.js';
import type { ApplyEffects, RejectReason, Result, Waiter } from './types.js';

/** An Acquire as it is stored in the log. */
export type AcquireCommand = CommandOf<'acquire'>;

/** Grants the domain, or one of its slots, to a new request id. If none is free, queues or rejects the request. */
export function acquire(state: State, command: AcquireCommand, effects: ApplyEffects): Result {
  const found = findRequest(state, command.requestId);
  if (found !== undefined) return repeatAcquire(state, command, found, effects);
  const { forgotten } = state.requests;
  // The id may have taken effect already, and its record may have been evicted. A grant could then be the second one.
  if (command.seenRevision < forgotten) return { type: 'tooOld', forgotten };
  const { domain, slots } = command;
  // An older program that times the job itself would otherwise run it a second time.
  if (command.schedule === undefined && state.schedules.has(domain)) return { type: 'scheduled' };
  if (slotsDiffer(state, domain, slots)) return notGranted(state, domain, 'slots_differ');
  // The first grant creates the semaphore and takes slot 0.
  const createsSemaphore = slots > 1 && !state.slots.has(domain);
  const target = createsSemaphore ? slotDomain(domain, 0) : targetFor(state, command);
  if (target === undefined || state.grantsFrozen) return queueOrReject(state, command, effects);
  const over = createsSemaphore ? overSemaphores(state, command) : undefined;
  const rejection = over ?? overLeases(state, command);
  if (rejection !== undefined) return rejection;
  if (createsSemaphore) admitSemaphore(state, command);
  return { type: 'granted', lease: grantDomain(state, target, command, command.atUnixMs, effects) };
}

/**
 * Handles an Acquire whose id is known. The result comes from the current state. A recorded response could report a
 * grant whose lease has since ended.
 *
 * The domain, TTL, holder, cool-down, slot count, mode, schedule and owner must match the first request. The metadata, `waitMs`
 * and `seenRevision` may differ. A waiter that nothing blocks is granted: a handoff had skipped it, grants were frozen,
 * or the writer ahead of it has left.
 */
function repeatAcquire(state: State, command: AcquireCommand, found: FoundRequest, effects: ApplyEffects): Result {
  const difference = conflictingField(state, command, found);
  if (difference !== undefined) return { type: 'reused', difference };
  switch (found.type) {
    case 'live':
      return { type: 'granted', lease: found.lease };
    case 'finished':
      return { type: 'ended', ended: endedRequest(state, found.request) };
    case 'waiting': {
      const { waiter } = found;
      const target = state.grantsFrozen ? undefined : targetFor(state, waiter);
      if (target === undefined) return { type: 'queued', waiter, current: blockingLease(state, waiter.domain) };
      return { type: 'granted', lease: grantWaiter(state, target, waiter, command.atUnixMs, effects) };
    }
  }
}

/** Returns the first field in which an Acquire differs from the known request with its id, or undefined. */
export function conflictingField(
  state: State,
  command: Omit<AcquireCommand, 'type' | 'atUnixMs'>,
  found: FoundRequest,
): string | undefined {
  const semaphore = state.slots.get(command.domain)?.semaphore;
  switch (found.type) {
    case 'live':
      return (
        conflictingTerm(found.lease, termsOf(state, found.lease), command, semaphore) ?? otherMode(found.lease, command)
      );
    case 'waiting':
      return conflictingTerm(found.waiter, found.waiter, command, semaphore) ?? otherMode(found.waiter, command);
    case 'finished':
      return conflictingTerm(found.request, found.request.asked, command, semaphore);
  }
}

function otherMode(known: LeaseOptions, command: LeaseOptions): string | undefined {
  // A node of 0.8.0 may have dropped the schedule from the first call. The client withdraws a grant without a run.
  if (known.schedule !== undefined && !sameSpec(known.schedule, command.schedule)) return 'schedule';
  return known.shared === command.shared ? undefined : 'shared';
}

function queueOrReject(state: State, command: AcquireCommand, effects: ApplyEffects): Result {
  const { domain, waitMs, slots } = command;
  if (waitMs === 0) return notGranted(state, domain, rejectReason(state, domain));
  // Only during a grant freeze does a request wait for a semaphore that does not exist yet.
  const createsSemaphore = slots > 1 && !state.slots.has(domain);
  if (createsSemaphore && state.clusterVersion < FROZEN_SEMAPHORE_VERSION)
    return notGranted(state, domain, 'recovering');
  if (queueOf(state, domain).length >= state.limits.queue) return notGranted(state, domain, 'queue_full');
  const newTerms = state.schedules.has(domain) ? undefined : command.schedule;
  const over =
    (createsSemaphore ? overSemaphores(state, command) : undefined) ??
    (newTerms && overSchedules(state, command)) ??
    overWaiters(state, command);
  if (over !== undefined) return over;
  if (newTerms !== undefined) createSchedule(state, command, newTerms);
  if (createsSemaphore) admitSemaphore(state, command);
  const waiter = waiterFrom(state, command);
  joinQueue(state, waiter);
  effects.queued = waiter;
  return { type: 'queued', waiter, current: blockingLease(state, domain) };
}

/** A domain that is neither held nor free is in a cool-down. For a semaphore, all slots are. */
function rejectReason(state: State, domain: Domain): RejectReason {
  if (state.grantsFrozen) return 'recovering';
  return blockingLease(state, domain) === undefined ? 'cool_down' : 'held';
}

function notGranted(state: State, domain: Domain, reason: RejectReason): Result {
  return { type: 'notGranted', reason, current: blockingLease(state, domain) };
}

function waiterFrom(state: State, command: AcquireCommand): Waiter {
  const { domain, requestId, holder, metadata, ttlMs, coolDownMs, slots, waitMs, atUnixMs, owner, principal } = command;
  return withOptions(
    {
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
    },
    command,
  );
}
