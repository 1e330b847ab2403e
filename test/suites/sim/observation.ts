/** What the checkers observe: every start, step and end of a member's process, in the order of true time. */
import type { Meter } from '../../../src/core/replica/metrics.js';
import type { Member } from '../../../src/core/raft/types.js';
import type { Context } from '../../../src/core/replica/state.js';
import type { Effect, Event, Genesis, Loaded, Time } from '../../../src/core/replica/types.js';

/** Identifies one process of one member. */
export interface Process {
  readonly member: Member;
  /** Increases with each start of any process in the run. */
  readonly run: number;
  readonly genesis: Genesis;
}

/** One turn of a member's executor: the batch of events that the replica received, and the resulting effects. */
export interface Step {
  readonly process: Process;
  /** True time, milliseconds since the start of the run. */
  readonly at: number;
  /** The clock readings that the replica received. */
  readonly time: Time;
  readonly events: readonly Event[];
  /** The executor has not performed these yet. */
  readonly effects: readonly Effect[];
  /** The replica's state after the step. Later steps mutate it, so read it at once and keep no reference. */
  readonly context: Readonly<Context>;
}

/** Observes a run. An observer never throws; it passes violations to a {@link Report}. */
export interface Observer {
  /** A process has loaded its disk. Its first step comes later. */
  started(process: Process, loaded: Loaded, context: Readonly<Context>): void;
  /** The process has applied an entry, in the middle of a step. */
  entryApplied?(process: Process, ...entry: Parameters<Meter['applied']>): void;
  stepped(step: Step): void;
  /** The process has ended through a crash, a stop or a failed write. */
  ended(process: Process): void;
}

/** A broken rule. test/suites/sim/README.md and test/suites/scenario/README.md list the values of `code`. */
export interface Violation {
  readonly code: string;
  readonly text: string;
}

/** Reports a violation. The first one ends the run. */
export type Report = (violation: Violation) => void;

/** Whether a leader's proposals are blocked, by a leadership transfer or because its first Advance is missing. */
export function mayNotPropose({ raft: { role }, leadership }: Readonly<Context>): boolean {
  return (role.type === 'leader' && role.transfer !== undefined) || leadership?.revisions.grantsBlocked === true;
}
