/**
 * Applies one log entry to the lease state. The outcome depends only on the state and the entry, so all members reach
 * the same state. This file dispatches the commands and asserts the postconditions.
 */
import { unreachable, violation } from '../../base/assert.js';
import { NO_ITEMS } from '../../base/collections/short-list.js';
import type { Revision } from '../../base/revision.js';
import { adoptAccess } from './access.js';
import { acquire } from './acquire.js';
import { advance, raiseVersion } from './advance.js';
import { changeSchedule, stepSchedules } from './change-schedule.js';
import { changeSemaphore } from './change-semaphore.js';
import { checkpoint, checkpointHolds, endCoolDown, endGrantFreeze, clearCheckpoints } from './checkpoint.js';
import type { Command } from './commands.js';
import { changeLimits } from './limits.js';
import { evictOldest } from './mutate.js';
import { endWait, expire, forceRelease, release, withdraw } from './release.js';
import { trackIdleSemaphores } from './semaphore-quota.js';
import type { State } from './state.js';
import type { Applied, ApplyEffects, Result } from './types.js';

/** The position of an entry in the log. */
export interface EntryAt {
  /** The entry's revision, which is one higher than the revision of the previous entry. An Advance then raises it. */
  readonly revision: Revision;
  /** The entry's Raft term. Some internal commands take effect only if they were decided in this term. */
  readonly term: number;
}

const DONE: Result = { type: 'done' };

/**
 * Applies one entry and returns its effects. `command` is undefined for a no-op or a configuration entry, which only
 * advances the revision.
 *
 * Throws `AssertionFailed` if an entry is skipped or applied twice, or if an invariant would be broken. The state must
 * not be used after that.
 */
export function apply(state: State, at: EntryAt, command: Command | undefined): Applied {
  if (at.revision !== state.revision + 1) {
    throw violation`revision ${at.revision} does not directly follow applied revision ${state.revision}`;
  }
  state.revision = at.revision;
  const effects: ApplyEffects = {
    result: DONE,
    granted: NO_ITEMS,
    ended: NO_ITEMS,
    queued: undefined,
    left: NO_ITEMS,
    closed: NO_ITEMS,
    opened: NO_ITEMS,
  };
  if (command === undefined) return effects;
  effects.result = dispatch(state, at.term, command, effects) ?? DONE;
  trackIdleSemaphores(state, effects);
  evictOldest(state);
  check(state, effects);
  return effects;
}

/** Returns the result for the client, or undefined for an internal command. */
function dispatch(state: State, term: number, command: Command, effects: ApplyEffects): Result | undefined {
  switch (command.type) {
    case 'acquire':
      return acquire(state, command, effects);
    case 'withdraw':
      return withdraw(state, command, effects);
    case 'release':
      return release(state, command, effects);
    case 'forceRelease':
      return forceRelease(state, command, effects);
    case 'limits':
      return changeLimits(state, command);
    case 'changeSemaphore':
      return changeSemaphore(state, command, effects);
    case 'changeSchedule':
      return changeSchedule(state, command, effects);
    case 'stepSchedules':
      stepSchedules(state, command, effects);
      return undefined;
    case 'expire':
      expire(state, command, term, effects);
      return undefined;
    case 'endWait':
      endWait(state, command, term, effects);
      return undefined;
    case 'endCoolDown':
      endCoolDown(state, command, term, effects);
      return undefined;
    case 'checkpoint':
      checkpoint(state, command);
      return undefined;
    case 'checkpointHolds':
      checkpointHolds(state, command);
      return undefined;
    case 'clearCheckpoint':
      clearCheckpoints(state, command);
      return undefined;
    case 'endFreeze':
      endGrantFreeze(state, command, term);
      return undefined;
    case 'raiseVersion':
      raiseVersion(state, command);
      return undefined;
    case 'advance':
      advance(state, command);
      return undefined;
    case 'adoptAccess':
      adoptAccess(state, command);
      return undefined;
  }
  return unreachable(command);
}

/**
 * Asserts that the reported effects match the state; `mutate.ts` asserts the preconditions. This also detects an entry
 * that grants one domain twice, because the state holds only one of the two leases.
 */
function check(state: State, { granted, ended, queued, left, closed }: ApplyEffects): void {
  const { revision } = state;
  for (const lease of granted) {
    if (lease.token !== revision || state.leases.get(lease.domain) !== lease) {
      throw violation`the grant of ${lease.domain} at revision ${revision} does not match the state`;
    }
  }
  for (const { lease } of ended) {
    const { domain, token } = lease;
    if (state.requests.finished.leaseEndedAt(domain, token) !== revision || state.leases.get(domain) === lease) {
      throw violation`the end of lease ${token} of ${domain} at revision ${revision} does not match the state`;
    }
  }
  if (queued !== undefined && state.requests.open.get(queued.requestId) !== queued) {
    throw violation`request ${queued.requestId} was queued at revision ${revision} but is not waiting`;
  }
  for (const waiter of left) {
    if (state.requests.open.get(waiter.requestId) === waiter) {
      throw violation`request ${waiter.requestId} left its queue at revision ${revision} but still waits`;
    }
  }
  for (const { domain, since } of closed) {
    if (since !== revision || state.coolDowns.get(domain)?.since !== since) {
      throw violation`the cool-down of ${domain} at revision ${revision} does not match the state`;
    }
  }
}
