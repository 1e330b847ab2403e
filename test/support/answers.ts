/** Default calls and responses for tests that do not involve queues, cool-downs or slots. */
import type { GetAnswer, LeaseView, NotGranted, NotGrantedReason } from '../../src/base/api.js';
import type { Domain } from '../../src/base/ids.js';

/** The fields of an Acquire that does not wait, has no cool-down and allows one holder. */
export const PLAIN = { waitMs: 0, coolDownMs: 0, slots: 1 } as const;

/** The response to a Get of a domain without waiters. */
export function domainAnswer(domain: Domain, lease?: LeaseView, leftMs = 0): GetAnswer {
  return { type: 'get', domain, lease, leftMs, waiters: [], queueLength: 0, coolDownLeftMs: 0 };
}

/** The `notGranted` outcome for a domain without waiters. */
export function notGranted(reason: NotGrantedReason = 'held', current?: LeaseView): NotGranted {
  return { type: 'notGranted', reason, current, queueLength: 0, coolDownLeftMs: 0 };
}
