/** The payloads of `command` entries. `record.proto` defines and documents them. */
import type * as stored from '../../base/generated/internal.js';
import type { SemaphoreChange } from '../../base/semaphores.js';
import type { ChangeableLimits } from './types.js';

/** A command of the lease state machine. Two commands have a more convenient form than their messages. */
export type Command =
  | Exclude<stored.Command['command'], stored.LimitsCommand | stored.ChangeSemaphoreCommand>
  | (Omit<stored.LimitsCommand, 'change'> & { readonly change: Partial<ChangeableLimits> })
  | (Omit<stored.ChangeSemaphoreCommand, 'grow'> & SemaphoreChange);

/** The command of one type. */
export type CommandOf<Type extends Command['type']> = Extract<Command, { readonly type: Type }>;

/**
 * The disconnected waiters that a handoff skips, as the proposer saw the queue. They keep their queue positions. If a
 * command frees several slots of one semaphore, only the first of those slots carries the list.
 */
export type SkipList = Pick<stored.ReleaseCommand, 'skippedWaiters'>;
/** The leader's wall clock at the proposal. It is shown as the time of a grant and decides nothing. */
export type Timestamped = Pick<stored.ReleaseCommand, 'atUnixMs'>;
/** For a lease with a minimum hold: the time since its grant, as the proposer measured it. Absent counts as 0. */
export type HeldFor = Pick<stored.ReleaseCommand, 'heldMs'>;
