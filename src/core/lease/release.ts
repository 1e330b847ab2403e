/**
 * The commands that end leases and waits: Release, Withdraw, ForceRelease, Expire and EndWait. Each hands a freed
 * domain to the next waiter in the same entry. Withdraw and EndWait end only grants that no job has seen, so a scheduled
 * run stays open after them.
 */
import { COOL_DOWN_CONTROL_VERSION } from '../../base/cluster-version.js';
import { appended } from '../../base/collections/short-list.js';
import { nameOf } from '../../base/domain.js';
import type { Domain } from '../../base/ids.js';
import { CRASH_END } from '../../base/lifeline.js';
import { ZERO_REVISION } from '../../base/revision.js';
import { ABANDONED_NOTE } from '../../base/work-outcome.js';
import type { CommandOf, HeldFor } from './commands.js';
import { grantNext, grantNextAll } from './grant-next.js';
import { termsOf, currentToken, describeEnd, findRequest, finishedLease, liveLease } from './lookup.js';
import { close, end, finishUngranted, leaveQueue, open } from './mutate.js';
import { hasOtherOwner } from './reuse.js';
import { completeRun, failRun } from './runs.js';
import { holdersOf } from './shares.js';
import type { State } from './state.js';
import type { ApplyEffects, FinishedRequest, Lease, Result, Waiter } from './types.js';

/**
 * Ends the lease (domain, token) if it is live. The command names the token, so a late or repeated Release cannot end a
 * newer lease. A repeat of a successful Release also succeeds. Only the owner may release a lease that has one.
 */
export function release(state: State, command: CommandOf<'release'>, effects: ApplyEffects): Result {
  const lease = liveLease(state, command);
  if (lease !== undefined) {
    if (hasOtherOwner(lease, command)) return { type: 'reused', difference: 'owner' };
    endLease(state, lease, 'released', effects);
    if (command.succeeded) completeRun(state, lease, command.atUnixMs);
    else failRun(state, lease, command.note ?? ABANDONED_NOTE, command.atUnixMs);
    closeFor(state, lease, holdLeftMs(lease, command), effects);
    grantNext(state, nameOf(lease.domain), command, effects);
    return { type: 'released', released: true, ended: undefined };
  }
  const finished = finishedLease(state, command);
  if (finished !== undefined && hasOtherOwner(finished, command)) return { type: 'reused', difference: 'owner' };
  if (finished?.reason === 'released') return { type: 'released', released: true, ended: undefined };
  return { type: 'released', released: false, ended: describeEnd(state, command) };
}

/**
 * Ends the request's lease or removes it from its queue. An unknown id is recorded as finished, so that an Acquire
 * which the Withdraw overtook has no effect. In every case the request then neither holds nor waits.
 */
export function withdraw(state: State, command: CommandOf<'withdraw'>, effects: ApplyEffects): Result {
  const { requestId, domain } = command;
  const found = findRequest(state, requestId);
  if (found === undefined) {
    finishUngranted(state, command, undefined, 'withdrawn');
    return { type: 'withdrawn' };
  }
  const known = found.type === 'live' ? found.lease : found.type === 'waiting' ? found.waiter : found.request;
  if (hasOtherOwner(known, command)) return { type: 'reused', difference: 'owner' };
  if (nameOf(known.domain) !== domain) return { type: 'reused', difference: 'domain' };
  if (found.type === 'waiting') endWaiter(state, found.waiter, 'withdrawn', effects);
  if (found.type === 'live') {
    endLease(state, found.lease, 'withdrawn', effects);
    grantNext(state, domain, command, effects);
  }
  return { type: 'withdrawn' };
}

/**
 * Ends the lease (domain, token), whatever its owner. The command names the token, so a retry cannot end the next
 * lease. The token of a shared domain ends all its shares.
 */
export function forceRelease(state: State, command: CommandOf<'forceRelease'>, effects: ApplyEffects): Result {
  if (command.coolDown) return forceOpen(state, command, effects);
  const { domain, token, by, note } = command;
  const current = currentToken(state, domain);
  if (current !== token) return { type: 'forceReleased', released: false, currentToken: current };
  for (const lease of holdersOf(state, domain)) {
    endLease(state, lease, 'force_released', effects, by, note);
    failRun(state, lease, 'force-released', command.atUnixMs);
  }
  grantNext(state, nameOf(domain), command, effects);
  return { type: 'forceReleased', released: true, currentToken: ZERO_REVISION };
}

/** Ends the cool-down that the operator saw at the revision `token`. A retry cannot end a later one. */
function forceOpen(state: State, command: CommandOf<'forceRelease'>, effects: ApplyEffects): Result {
  const coolDown = state.coolDowns.get(command.domain);
  if (coolDown === undefined || coolDown.since > command.token)
    return { type: 'forceReleased', released: false, currentToken: currentToken(state, command.domain) };
  open(state, coolDown);
  effects.opened = appended(effects.opened, coolDown);
  grantNext(state, nameOf(coolDown.domain), command, effects);
  return { type: 'forceReleased', released: true, currentToken: ZERO_REVISION };
}

/**
 * Ends each listed lease whose version is still the one that the proposer saw. A higher version means that a Checkpoint
 * or ClearCheckpoint was applied in between; the leader then decides again. If the lease has a cool-down, it starts.
 *
 * The command is ignored unless the entry has the proposer's term. A decision from an earlier term cannot account for
 * the renewals that later leaders acknowledged.
 */
export function expire(state: State, command: CommandOf<'expire'>, term: number, effects: ApplyEffects): void {
  if (command.term !== term) return;
  const freed: Domain[] = [];
  const cause = command.crashed ? CRASH_END : undefined;
  for (const key of command.leases) {
    const lease = liveLease(state, key);
    if (lease?.version !== key.version) continue;
    endLease(state, lease, 'expired', effects, cause?.by, cause?.note);
    failRun(state, lease, 'expired', command.atUnixMs);
    const closedMs = Math.max(lease.coolDownMs, holdLeftMs(lease, key));
    if (closedMs === 0) freed.push(lease.domain);
    closeFor(state, lease, closedMs, effects);
  }
  grantNextAll(state, freed, command.leases, command.atUnixMs, effects);
}

/**
 * Removes each listed waiter. If an entry in between granted the request, that lease ends. No client can know of the
 * grant, because the proposer sends no response for the id while its EndWait is in flight. That holds only for the
 * proposer, so the command is ignored unless the entry has the proposer's term.
 */
export function endWait(state: State, command: CommandOf<'endWait'>, term: number, effects: ApplyEffects): void {
  if (command.term !== term) return;
  const freed: Domain[] = [];
  for (const { requestId } of command.waits) {
    const found = findRequest(state, requestId);
    if (found?.type === 'waiting') endWaiter(state, found.waiter, 'left_queue', effects);
    if (found?.type !== 'live') continue;
    endLease(state, found.lease, 'left_queue', effects);
    freed.push(found.lease.domain);
  }
  // The handoff comes last, so that it cannot grant to a waiter that this same entry removes.
  grantNextAll(state, freed, command.waits, command.atUnixMs, effects);
}

/** Returns what is left of the lease's minimum hold, in milliseconds. */
function holdLeftMs({ minHoldMs = 0 }: Lease, { heldMs = 0 }: HeldFor): number {
  return Math.max(0, minHoldMs - heldMs);
}

/** Starts a cool-down of the ended lease's domain, unless `ms` is 0. */
function closeFor(state: State, { domain, principal }: Lease, ms: number, effects: ApplyEffects): void {
  if (ms === 0) return;
  const since = state.revision;
  const coolDown =
    state.clusterVersion < COOL_DOWN_CONTROL_VERSION ? { domain, since, ms } : { domain, since, ms, principal };
  close(state, coolDown);
  effects.closed = appended(effects.closed, coolDown);
}

function endWaiter(state: State, waiter: Waiter, reason: 'withdrawn' | 'left_queue', effects: ApplyEffects): void {
  leaveQueue(state, waiter);
  const { ttlMs, holder, coolDownMs, slots } = waiter;
  finishUngranted(state, waiter, { ttlMs, holder, coolDownMs, slots }, reason);
  effects.left = appended(effects.left, waiter);
}

function endLease(
  state: State,
  lease: Lease,
  reason: FinishedRequest['reason'],
  effects: ApplyEffects,
  by?: string,
  note?: string,
): void {
  end(state, lease, termsOf(state, lease), reason, by, note);
  effects.ended = appended(effects.ended, { lease, reason });
}
