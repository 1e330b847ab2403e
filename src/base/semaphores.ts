/** The operator's calls for semaphores, as validated plain data. See `proto/fencepost/v1/cluster.proto`. */
import type { Domain } from './ids.js';

/** The lowest number of slots of a semaphore. A name with one slot is an exclusive domain. */
export const MIN_SLOTS = 2;

/** The kind of change. The caller names the direction, so that a request to grow can never drop a slot. */
export type SemaphoreAction = 'grow' | 'shrink' | 'delete';

/** A change of one semaphore. */
export interface SemaphoreChange {
  readonly name: Domain;
  readonly action: SemaphoreAction;
  /** The new number of slots, from 2 to 1 000; 0 for `delete`. */
  readonly slots: number;
}

/**
 * The outcome of a change. Only `done` may have changed the semaphore.
 *
 * - `done`: the semaphore has the requested number of slots, or is deleted.
 * - `not_found`: the name is not a semaphore.
 * - `in_use`: a slot has a lease or a cool-down, a request waits, or grants are frozen.
 * - `wrong_direction`: `grow` named fewer slots than there are, or `shrink` named more.
 */
export type SemaphoreOutcome = 'done' | 'not_found' | 'in_use' | 'wrong_direction';

/** A semaphore as operators see it. */
export interface SemaphoreView {
  readonly name: Domain;
  readonly slots: number;
  /** The lowest number of slots that it ever had. An acquire may name any number from this one to `slots`. */
  readonly minSlots: number;
  /** The number of slots with a lease or a cool-down. */
  readonly taken: number;
  readonly queueLength: number;
}

/** Resizes or deletes a semaphore. */
export interface ChangeSemaphoreCall extends SemaphoreChange {
  readonly type: 'changeSemaphore';
}
/** The response to a ChangeSemaphore. */
export interface ChangeSemaphoreAnswer {
  readonly type: 'changeSemaphore';
  readonly outcome: SemaphoreOutcome;
  /** The semaphore before the change. Undefined for `not_found`. */
  readonly before: SemaphoreView | undefined;
}

/** Reads a page of semaphores, linearizably. */
export interface ListSemaphoresCall {
  readonly type: 'listSemaphores';
  /** A byte prefix of the names; '' matches every semaphore. */
  readonly prefix: string;
  /** The last name of the previous page; '' for the first page. */
  readonly after: string;
}
/** The response to a ListSemaphores: semaphores in the byte order of their names. */
export interface ListSemaphoresAnswer {
  readonly type: 'listSemaphores';
  readonly semaphores: readonly SemaphoreView[];
  /** The `after` value for the next page; '' on the last page. */
  readonly next: string;
}
