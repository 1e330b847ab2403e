import type { Violation } from './observation.js';
import type { ReplicaParameters } from './parameters.js';

/** The outcome of one run. */
export interface RunResult {
  readonly seed: number;
  /** Undefined if all checks passed. `by` names a checker, a production assertion or the refinement check. */
  readonly failure: (Violation & { readonly by: 'check' | 'assertion' | 'relation'; readonly at: number }) | undefined;
  /** A hash of all events. It is the same for two runs of one seed on the same source code. */
  readonly digest: string;
  /** The number of tasks that ran, such as deliveries, ticks, disk completions and client calls. */
  readonly events: number;
  /** The number of granted acquires. */
  readonly grants: number;
  readonly counts: Readonly<Record<string, number>>;
  /** The last events, in the language of test/suites/scenario. Empty unless the run failed or a trace was requested. */
  readonly trace: readonly string[];
  /** The faults that were injected, one line each, numbered as in `RunOptions.without`. */
  readonly faults: readonly string[];
}

/** The options for running one seed. */
export interface RunOptions {
  /** The numbers of planned faults to skip, for reducing a failure. */
  readonly without?: ReadonlySet<number>;
  /** Overrides the replica parameters that the seed draws. */
  readonly replica?: Partial<ReplicaParameters>;
  /** Overrides the drawn factor for the length of the safety phase. */
  readonly stretch?: number;
  /** Return the trace even if the run passes. */
  readonly trace?: boolean;
  /**
   * Selects the checkers that can fail the run; the default is `all`. `relation` is the refinement check (STATE and
   * CALL), and `checks` is everything else. `harm` is limited to the codes in `checkers/violations.ts`.
   */
  readonly checkers?: 'all' | 'checks' | 'harm' | 'relation';
}
