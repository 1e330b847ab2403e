/** The committed log of one incarnation, and the lease state at each of its indexes. */
import type { Command } from '../../../src/lease/commands.js';
import type { Entry } from '../../../src/raft/types.js';
import { LeaseModel, type Outcome } from './lease-model.js';
import { sameEntry } from './log.js';

/** The number of entries between two cached copies of the state. */
const COPY_EVERY = 64;

interface Recorded {
  readonly entry: Entry;
  readonly command: Command | undefined;
}

/**
 * Is called once for each entry, in order, with the resulting state and the entry's outcome. `command` is undefined for
 * a no-op or a configuration.
 */
export type AppliedListener = (command: Command | undefined, state: LeaseModel, outcome: Outcome) => void;

/** Collects the entries that members apply, and checks that all members apply the same ones. */
export class LeaseHistory {
  readonly #entries = new Map<number, Recorded>();
  readonly #states = new Map<number, LeaseModel>();
  readonly #frontier: LeaseModel;
  readonly #first: number;
  readonly #onApplied: AppliedListener;

  /** `state` is the incarnation's initial state. */
  constructor(state: LeaseModel, onApplied: AppliedListener) {
    this.#onApplied = onApplied;
    this.#first = state.index;
    this.#frontier = state;
    this.#states.set(state.index, state.copy());
  }

  /** Records that a member applies `entry`, checks Raft's State Machine Safety, and returns the entry's command. */
  applied(entry: Entry, decode: (payload: Uint8Array) => Command, fail: (text: string) => void): Command | undefined {
    const known = this.#entries.get(entry.index);
    if (known !== undefined) {
      if (!sameEntry(known.entry, entry)) {
        fail(
          `applies entry ${entry.index} of term ${entry.term}; another member applied one of term ${known.entry.term}`,
        );
      }
      return known.command;
    }
    const command = entry.kind === 'command' ? decode(entry.payload) : undefined;
    this.#entries.set(entry.index, { entry, command });
    const frontier = this.#frontier;
    for (let next = this.#entries.get(frontier.index + 1); next !== undefined;) {
      const outcome = frontier.apply(next.entry.term, next.command);
      this.#onApplied(next.command, frontier, outcome);
      if (frontier.index % COPY_EVERY === 0) this.#states.set(frontier.index, frontier.copy());
      next = this.#entries.get(frontier.index + 1);
    }
    return command;
  }

  /** Rebuilds the state at `index` from the log. Returns undefined if some of the entries were never seen. */
  stateAt(index: number): LeaseModel | undefined {
    if (index < this.#first || index > this.#frontier.index) return undefined;
    let from = index - (index % COPY_EVERY);
    while (!this.#states.has(from) && from > this.#first) from -= COPY_EVERY;
    const state = (this.#states.get(from) ?? this.#states.get(this.#first))?.copy();
    if (state === undefined) return undefined;
    while (state.index < index) {
      const next = this.#entries.get(state.index + 1);
      if (next === undefined) return undefined;
      state.apply(next.entry.term, next.command);
    }
    state.touched.clear();
    state.touchedIds.clear();
    state.touchedNames.clear();
    return state;
  }
}
