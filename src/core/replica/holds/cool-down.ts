/** The leader's cool-down timers. It ends a cool-down with an EndCoolDown of its own term. `elapsed.ts` has their starts. */
import { assert } from '../../../base/assert.js';
import type { Domain } from '../../../base/ids.js';
import { coolDownOf, coolDowns, slotsOf } from '../../lease/lookup.js';
import { firstFree, slotDomain } from '../../lease/slots.js';
import type { Applied, CoolDown } from '../../lease/types.js';
import { itemBytes } from '../batches.js';
import { proposeInternal } from '../leader/propose.js';
import type { Context, Leadership } from '../state.js';
import { dropDue, setDue, takeDue } from '../timer-wheel.js';
import { freeingBatches } from '../waiters/skip.js';
import { holdStart } from './elapsed.js';
import type { CoolDownTimer } from './state.js';

/** The delay before a proposal that a leadership transfer blocked is retried, in milliseconds. */
const RETRY_MS = 50;

/** Inherits all cool-downs. Their timers are created over several ticks, as for leases. */
export function inheritCoolDowns({ lease }: Context, leadership: Leadership): void {
  leadership.holds.inheritedCoolDowns = coolDowns(lease)[Symbol.iterator]();
}

/** Creates the timers of at most `limit` inherited cool-downs. */
function startInheritedTimers(context: Context, leadership: Leadership, limit: number): void {
  for (let visits = 0; leadership.holds.inheritedCoolDowns !== undefined && visits < limit; visits++) {
    const next = leadership.holds.inheritedCoolDowns.next();
    if (next.done === true) leadership.holds.inheritedCoolDowns = undefined;
    // A cool-down that started under this leader already has a timer.
    else if (!leadership.holds.coolDownTimers.has(next.value.domain))
      startCoolDownTimer(leadership, next.value, holdStart(context, next.value.domain));
  }
}

/** Updates the timers for the cool-downs that an entry started or ended. */
export function settleCoolDowns(context: Context, leadership: Leadership, applied: Applied): void {
  for (const { domain } of applied.opened) {
    const timer = leadership.holds.coolDownTimers.get(domain);
    // An operator can end a cool-down before it is due.
    if (timer !== undefined) dropDue(leadership.holds.coolDownsDue, timer);
    leadership.holds.coolDownTimers.delete(domain);
  }
  for (const coolDown of applied.closed) startCoolDownTimer(leadership, coolDown, context.time.nowMs);
}

function startCoolDownTimer({ holds }: Leadership, coolDown: CoolDown, from: number): void {
  const { coolDownTimers, coolDownsDue } = holds;
  const { domain, ms } = coolDown;
  assert(!coolDownTimers.has(domain), () => `domain ${domain} already has a cool-down timer`);
  const begun: CoolDownTimer = { coolDown, until: from + ms, dueAt: Infinity, bucketEntry: undefined };
  coolDownTimers.set(domain, begun);
  setDue(coolDownsDue, begun, begun.until);
}

/**
 * Returns the remaining cool-down of `domain` in whole milliseconds. For a semaphore without a free slot, it returns
 * the time until the first slot's cool-down ends. Returns 0 if there is no cool-down or this node is not the leader.
 */
export function coolDownLeftMs(context: Context, domain: Domain): number {
  const { time, lease, leadership } = context;
  if (leadership?.ready === undefined || lease.coolDowns.size === 0) return 0;
  if (firstFree(lease, domain) !== undefined) return 0;
  const slots = slotsOf(lease, domain);
  let until = endOf(context, domain);
  for (let number = 0; number < (slots ?? 0); number++) {
    until = Math.min(until, endOf(context, slotDomain(domain, number)));
  }
  return until === Infinity ? 0 : Math.max(0, Math.ceil(until - time.nowMs));
}

/** Returns the time at which the cool-down of a domain or slot ends, or Infinity if it has none. */
function endOf(context: Context, domain: Domain): number {
  const coolDown = coolDownOf(context.lease, domain);
  return coolDown === undefined ? Infinity : holdStart(context, domain) + coolDown.ms;
}

/** Proposes an EndCoolDown for the cool-downs that are due. Called at each tick. */
export function scanCoolDowns(context: Context, leadership: Leadership): void {
  const { nowMs, unixMs } = context.time;
  startInheritedTimers(context, leadership, context.options.timersPerTick);
  const parts = freeingBatches(
    context,
    leadership,
    takeDue(leadership.holds.coolDownsDue, nowMs),
    ({ coolDown }) => coolDown.domain,
    ({ coolDown }) => itemBytes(coolDown),
  );
  for (const part of parts) {
    const domains = part.map(({ item: { coolDown }, skippedWaiters }) => {
      const { domain, since } = coolDown;
      return { domain, since, skippedWaiters };
    });
    const command = { type: 'endCoolDown', term: leadership.term, domains, atUnixMs: unixMs } as const;
    const frees = part.map(({ name }) => name);
    if (proposeInternal(context, leadership, command, { frees }) !== undefined) continue;
    for (const { item } of part) setDue(leadership.holds.coolDownsDue, item, nowMs + RETRY_MS);
  }
}
