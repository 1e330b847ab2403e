/** Converts the messages of ChangeSemaphore and ListSemaphores. */
import { domainProblem, MAX_SLOTS } from '../../base/domain.js';
import type { Domain } from '../../base/ids.js';
import {
  type ChangeSemaphoreAnswer,
  MIN_SLOTS,
  type SemaphoreAction,
  type SemaphoreChange,
  type SemaphoreOutcome,
  type SemaphoreView,
} from '../../base/semaphores.js';
import { known } from './enums.js';
import type { WireChangeSemaphoreRequest, WireChangeSemaphoreResponse, WireSemaphore } from './types.js';
import { UnexpectedResponse } from './unexpected-response.js';

/** The proto name of each action. */
export const SEMAPHORE_ACTIONS = {
  grow: 'SEMAPHORE_ACTION_GROW',
  shrink: 'SEMAPHORE_ACTION_SHRINK',
  delete: 'SEMAPHORE_ACTION_DELETE',
} as const satisfies Record<SemaphoreAction, string>;

/** The proto name of each outcome. */
export const SEMAPHORE_OUTCOMES = {
  done: 'SEMAPHORE_OUTCOME_DONE',
  not_found: 'SEMAPHORE_OUTCOME_NOT_FOUND',
  in_use: 'SEMAPHORE_OUTCOME_IN_USE',
  wrong_direction: 'SEMAPHORE_OUTCOME_WRONG_DIRECTION',
} as const satisfies Record<SemaphoreOutcome, string>;

/** Validates the action and the slot count, and appends the errors to `problems`. */
export function parseSemaphoreChange(
  message: WireChangeSemaphoreRequest,
  problems: string[],
): Omit<SemaphoreChange, 'name'> {
  const { slots } = message;
  const action = known(SEMAPHORE_ACTIONS, message.action);
  if (action === undefined)
    problems.push(`action is ${message.action}; it must be one of ${Object.values(SEMAPHORE_ACTIONS).join(', ')}`);
  else if (action === 'delete') {
    if (slots !== 0) problems.push(`slots is ${slots}; it must be 0 to delete a semaphore`);
  } else if (slots < MIN_SLOTS || slots > MAX_SLOTS)
    problems.push(`slots is ${slots}; it must be from ${MIN_SLOTS} to ${MAX_SLOTS}`);
  return { action: action ?? 'grow', slots };
}

/** Validates a ChangeSemaphoreResponse. Throws {@link UnexpectedResponse}. */
export function readSemaphoreChanged(message: WireChangeSemaphoreResponse): ChangeSemaphoreAnswer {
  const outcome = known(SEMAPHORE_OUTCOMES, message.outcome);
  if (outcome === undefined) throw new UnexpectedResponse('outcome', `is ${message.outcome}, which is not known`);
  const before = message.before === null ? undefined : readSemaphore(message.before);
  return { type: 'changeSemaphore', outcome, before };
}

/** Validates a Semaphore. Throws {@link UnexpectedResponse}. */
export function readSemaphore({ name, slots, minSlots, taken, queueLength }: WireSemaphore): SemaphoreView {
  const problem = domainProblem(name);
  if (problem !== undefined) throw new UnexpectedResponse('name', problem);
  return { name: name as Domain, slots, minSlots, taken, queueLength };
}
