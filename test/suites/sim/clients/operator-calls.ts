/** The random calls of the operators that change limits and semaphores. */
import type { Call } from '../../../../src/base/api.js';
import type { Domain } from '../../../../src/base/ids.js';
import { STATE_LIMITS } from '../../../../src/base/limits.js';
import { nextInt, type Random } from '../../../../src/base/random.js';
import { chance, pick, skewedInt } from '../random.js';

/** The number of slots that an operator may add to those that workers name. */
export const MAX_ADDED_SLOTS = 2;

/**
 * Draws a change of at least one limit. Most values are low enough to reject requests, often below the current number
 * of leases or waiters. The high values are never reached in a run, so they lift the limit again.
 */
export function drawLimitsCall(random: Random): Call {
  const drawLimit = (low: number, max: number, high: number): number =>
    chance(random, 400) ? high : skewedInt(random, low, max);
  const all = {
    queueLimit: chance(random, 300) ? STATE_LIMITS.queue : nextInt(random, 0, 2),
    leasesPerPrincipal: drawLimit(1, 8, STATE_LIMITS.leasesPerPrincipal),
    waitersPerPrincipal: chance(random, 400) ? STATE_LIMITS.waitersPerPrincipal : nextInt(random, 0, 4),
    prefixQuotas: ['d1', 'd', 'd2'].slice(0, nextInt(random, 0, 3)).map((prefix) => ({
      prefix,
      leases: drawLimit(1, 5, 1_000),
      waiters: nextInt(random, 0, 4),
    })),
  };
  const names = Object.keys(all) as (keyof typeof all)[];
  const kept = pick(random, names);
  const change = Object.fromEntries(
    names.filter((name) => name === kept || chance(random, 400)).map((name) => [name, all[name]]),
  );
  return { type: 'changeLimits', change };
}

/**
 * Draws a call for one of `semaphores`, which pairs each name with the slot count that workers name. No size is below
 * that count, so the workers keep getting leases.
 */
export function drawSemaphoreCall(random: Random, semaphores: readonly (readonly [Domain, number])[]): Call {
  if (chance(random, 100)) return { type: 'listSemaphores', prefix: pick(random, ['', 'd2']), after: '' };
  const [name, named] = pick(random, semaphores);
  const action = pick(random, ['grow', 'shrink', 'shrink', 'delete'] as const);
  const added = action === 'grow' ? nextInt(random, 1, MAX_ADDED_SLOTS) : nextInt(random, 0, MAX_ADDED_SLOTS - 1);
  return { type: 'changeSemaphore', name, action, slots: action === 'delete' ? 0 : named + added };
}
