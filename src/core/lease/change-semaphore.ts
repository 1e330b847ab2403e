/** Applies the command by which an operator grows, shrinks or deletes a semaphore. */
import type { SemaphoreOutcome, SemaphoreView } from '../../base/semaphores.js';
import type { CommandOf } from './commands.js';
import { grantNext } from './grant-next.js';
import { deleteSemaphore, resizeSemaphore } from './mutate.js';
import { semaphoreView } from './slots.js';
import type { State } from './state.js';
import type { ApplyEffects, Result } from './types.js';

type ChangeCommand = CommandOf<'changeSemaphore'>;

/** Applies the change if it is allowed. New slots are handed to the waiters in the same entry. */
export function changeSemaphore(state: State, command: ChangeCommand, effects: ApplyEffects): Result {
  const { name, action, slots } = command;
  const table = state.slots.get(name);
  if (table === undefined) return { type: 'semaphoreChanged', outcome: 'not_found', before: undefined };
  const before = semaphoreView(state, table);
  const outcome = outcomeOf(state, command, before);
  if (outcome === 'done' && slots !== before.slots) {
    if (action === 'delete') deleteSemaphore(state, table);
    else resizeSemaphore(state, table, slots);
    grantNext(state, name, command, effects);
  } else if (outcome === 'done' && table.semaphore.usedAt !== undefined) {
    // The operator has chosen this number, even though a client named it first.
    resizeSemaphore(state, table, slots);
  }
  return { type: 'semaphoreChanged', outcome, before };
}

function outcomeOf(state: State, { action, slots }: ChangeCommand, before: SemaphoreView): SemaphoreOutcome {
  if (slots === before.slots) return 'done';
  if (action === 'grow') return slots > before.slots ? 'done' : 'wrong_direction';
  if (slots > before.slots) return 'wrong_direction';
  // During a grant freeze, holders from an earlier incarnation may still work in slots that look free.
  const idle = before.taken === 0 && before.queueLength === 0 && !state.grantsFrozen;
  return idle ? 'done' : 'in_use';
}
