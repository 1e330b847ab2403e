/** BOUND, at any moment: a call that nothing will ever answer ends at its deadline all the same, so the end of a run hides it. */
import type { Context } from '../../../../src/replica/state.js';

/** It leads, and has no entry, round, deferred call or hand-over under way: whatever it still holds waits for time or for a client. */
export function isIdle({ leadership, raft: { role } }: Readonly<Context>): boolean {
  if (leadership === undefined || role.type !== 'leader' || role.handover !== undefined) return false;
  const { pending, rounds, waiting, holderCalls, largeRenewals, otherCalls } = leadership;
  if ([holderCalls, largeRenewals, otherCalls].some((queue) => queue.waiting.length > 0)) return false;
  return pending.size + rounds.length + waiting.length === 0;
}

/** What a process still holds although nothing is under way for it, in words; undefined when there is none. */
export function forgottenCall(context: Readonly<Context>): string | undefined {
  const { calls, leadership } = context;
  if (leadership === undefined) {
    for (const { at, call } of calls.values()) {
      if (at.type === 'served' && call.type !== 'transferLeadership')
        return `a ${call.type} waits for a leadership that is over`;
    }
  } else if (isIdle(context)) {
    for (const { call } of leadership.served.values())
      if (call.type === 'renew') return 'a renewal waits at a leader that is idle';
  }
  return undefined;
}
