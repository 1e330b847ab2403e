/** Applies the `limits` command, by which an operator changes the replicated limits. */
import type { CommandOf } from './commands.js';
import { setLimits } from './mutate.js';
import type { State } from './state.js';
import type { Result } from './types.js';

/**
 * Sets the limits that the command names. It is idempotent. A lowered limit rejects only new requests: existing leases
 * can still be renewed, and existing waiters are still granted.
 */
export function changeLimits(state: State, { change }: CommandOf<'limits'>): Result {
  const before = state.limits;
  const after = { ...before, ...change };
  setLimits(state, after);
  return { type: 'limitsChanged', before, after };
}
