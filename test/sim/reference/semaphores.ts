/** The reference rules for listing, resizing and deleting semaphores. */
import type { SemaphoreChange, SemaphoreOutcome, SemaphoreView } from '../../../src/base/semaphores.js';
import type { Semaphore } from '../../../src/lease/types.js';
import type { LeaseState } from './lease-state.js';

/** Returns what an operator sees of a semaphore. */
export function viewOf(state: LeaseState, { name, slots, minSlots = slots }: Semaphore): SemaphoreView {
  const taken = [...state.live.keys(), ...state.closed.keys()].filter((slot) => slot.startsWith(`${name}#`)).length;
  return { name, slots, minSlots, taken, queueLength: state.queueOf(name).length };
}

/** Applies a change to the table of semaphores. The caller hands new slots to the waiters. */
export function changeSemaphore(
  state: LeaseState,
  { name, action, slots }: SemaphoreChange,
): { readonly outcome: SemaphoreOutcome; readonly before: SemaphoreView | undefined } {
  const semaphore = state.semaphores.get(name);
  if (semaphore === undefined) return { outcome: 'not_found', before: undefined };
  const before = viewOf(state, semaphore);
  if (action === 'grow' ? slots < before.slots : slots > before.slots) return { outcome: 'wrong_direction', before };
  const busy = before.taken > 0 || before.queueLength > 0 || state.holding;
  if (slots < before.slots && busy) return { outcome: 'in_use', before };
  const { minSlots } = before;
  if (action === 'delete') state.semaphores.delete(name);
  else
    state.semaphores.set(name, { name, slots, principal: semaphore.principal, ...(minSlots < slots && { minSlots }) });
  return { outcome: 'done', before };
}
