/** Fails the calls that have timed out, and retries the parked calls that are due. */
import { MAX_PARKED_MS } from '../../../base/limits.js';
import type { Context } from '../state.js';
import { nextDueAt, takeDue } from '../timer-wheel.js';
import { cancelCall, failCall, route } from './route.js';
import { giveUpAt, respondBy } from './state.js';

export function tick(context: Context): void {
  const { nowMs } = context.time;
  for (const clientRequest of takeDue(context.routing.callsDue, nowMs, Infinity)) {
    const { at } = clientRequest;
    const parkedTooLong = at.type === 'parked' && nowMs - at.since >= MAX_PARKED_MS;
    if (nowMs >= (at.type === 'parked' ? respondBy(clientRequest) : giveUpAt(clientRequest)) || parkedTooLong) {
      const mayBeInLog = at.type === 'forwarded' || (at.type === 'served' && at.request.proposed);
      const outcome = clientRequest.attempted || mayBeInLog ? 'unknown' : 'not-done';
      cancelCall(context, clientRequest.id);
      const waited = parkedTooLong ? `for ${MAX_PARKED_MS} ms` : 'until shortly before its deadline';
      const message = `node ${context.options.self.node} waited ${waited} and no leader responded to the call`;
      failCall(context, clientRequest.id, 'NO_LEADER', message, outcome);
    } else if (at.type === 'parked') route(context, clientRequest);
  }
}

export function dueAt({ routing }: Context, horizon: number): number {
  return nextDueAt(routing.callsDue, horizon);
}
