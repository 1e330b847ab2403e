/**
 * Checks the work that a process must have finished by the end of a step. Most other checks restrict what a process may
 * do. These detect a forgotten call at once, instead of when its client times out.
 */
import type { LeaseRef } from '../../../src/base/api.js';
import type { Calls } from './calls.js';
import { type LeaderClock, leaseKey } from './leader-clock.js';
import type { LeaseModel } from './lease-model.js';
import type { RaftModel } from './raft-state.js';

/** The model state that the obligations are checked against. */
export interface ObligationContext {
  readonly model: RaftModel;
  readonly leases: LeaseModel;
  readonly calls: Calls;
  readonly clock: LeaderClock | undefined;
  readonly fail: (text: string) => void;
}

/** Runs after each step. */
export function checkObligations(context: ObligationContext): void {
  const { model, clock } = context;
  if (model.leading === undefined) checkForwardedReturned(context);
  else checkForwardedTerm(context, model.leading.term);
  if (model.leading !== undefined && clock !== undefined && model.ready) {
    checkEndedRenewals(context, clock, model.leading);
  }
}

/**
 * A node that is not the leader must have no forwarded call open: it returns such calls when it steps down. A
 * leadership transfer is exempt, because it gets its response when it ends.
 */
function checkForwardedReturned({ calls, fail }: ObligationContext): void {
  for (const { from, id, ended, duplicateId, call } of calls.all()) {
    if (from === '' || ended || duplicateId || call.type === 'transferLeadership') continue;
    fail(`keeps call ${id} from ${from} although it is not the leader`);
  }
}

/**
 * A leader must not keep a call that was forwarded for another term. The forwarder may have sent it to an intermediate
 * leader and already have a response. A leadership transfer is exempt.
 */
function checkForwardedTerm({ calls, fail }: ObligationContext, term: number): void {
  for (const { from, id, ended, duplicateId, call, forwardedTerm } of calls.all()) {
    if (
      forwardedTerm === undefined ||
      ended ||
      duplicateId ||
      forwardedTerm === term ||
      call.type === 'transferLeadership'
    )
      continue;
    fail(`serves call ${id} from ${from} in term ${term}, although it was forwarded for term ${forwardedTerm}`);
  }
}

/**
 * A renewal whose leases have all ended must get its response once a later ReadIndex round is confirmed. It must not
 * keep waiting for an Expire or a ClearCheckpoint that has already been applied.
 */
function checkEndedRenewals(
  { leases, calls, fail }: ObligationContext,
  clock: LeaderClock,
  { confirmed, issued }: NonNullable<RaftModel['leading']>,
): void {
  for (const { call, id, ended, duplicateId, forwardedTo, since } of calls.all()) {
    if (call.type !== 'renew' || ended || duplicateId || forwardedTo !== undefined) continue;
    const waits = ({ domain, token }: LeaseRef): boolean =>
      leases.live.get(domain)?.token === token || clock.clears.has(leaseKey({ domain, token }));
    if (call.leases.some(waits)) continue;
    // If one step sent several rounds, the model cannot tell which of them the call waits for.
    const sent = clock.rounds[confirmed] ?? 0;
    if (sent > since.step || (confirmed === issued && sent === since.step)) {
      const names = call.leases.map(leaseKey).join(', ');
      fail(`does not respond to renewal ${id} of the ended ${names}, although round ${confirmed} is confirmed`);
    }
  }
}
