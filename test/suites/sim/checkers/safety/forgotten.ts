/**
 * Finds calls that a replica has forgotten (BOUND). The check runs after every step: a forgotten call still times out
 * at its deadline, so a check at the end of the run would miss it.
 */
import type { Context } from '../../../../../src/core/replica/state.js';
import { mayNotPropose } from '../../observation.js';

/**
 * Whether the process is a leader with no pending entry, ReadIndex round, deferred call or leadership transfer. Any
 * call that it still holds then waits for a timer or for a client.
 */
export function isIdle(context: Readonly<Context>): boolean {
  const { leadership } = context;
  if (leadership === undefined || mayNotPropose(context)) return false;
  if (leadership.expiry.beforeTransfer !== undefined) return false;
  const { pending, rounds, waiting, holderCalls, largeRenewals, otherCalls } = leadership;
  if ([holderCalls, largeRenewals, otherCalls].some((queue) => queue.waiting.length > 0)) return false;
  return pending.size + rounds.length + waiting.length === 0;
}

/** Describes a call that the process holds without any pending work for it. Returns undefined if there is none. */
export function forgottenCall(context: Readonly<Context>): string | undefined {
  const { routing, leadership } = context;
  if (leadership === undefined) {
    for (const { at, call } of routing.calls.values()) {
      if (at.type === 'served' && call.type !== 'transferLeadership')
        return `a ${call.type} call waits for a leader term that has ended`;
    }
  } else if (isIdle(context)) {
    for (const { call } of leadership.requests.values())
      if (call.type === 'renew') return 'a renewal waits at an idle leader';
  }
  return undefined;
}
