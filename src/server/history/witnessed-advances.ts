/**
 * The little that a node knows when its history is turned off. It may be the only node that ran through an election.
 * Its peers then suspect a rollback, and only this node can tell that the election's Advance hides no tenure.
 */
import type { HistoryCursor } from '../../base/history.js';
import type { Command } from '../../core/lease/commands.js';
import type { Context } from '../../core/replica/state.js';
import type { Span } from './block.js';
import { loggedTime } from './recorder.js';
import type { Stretch } from './stretch.js';
import { Witness } from './witness.js';

/** A forgotten Advance can only add a gap. */
const MAX_ADVANCES = 1_024;

/** The revisions of the Advances that certainly followed no rollback. They are kept in memory only. */
export class WitnessedAdvances {
  readonly witness: Witness;
  readonly #context: Readonly<Context>;
  readonly #advances: Pick<Span, 'after' | 'through'>[] = [];
  #index: number;
  #revision: number;

  /** Starts after the last entry that `context` has applied. */
  constructor(context: Readonly<Context>) {
    this.#context = context;
    this.#index = context.applied;
    this.#revision = context.lease.revision;
    this.witness = new Witness(context.appliedTerm);
  }

  /** Notes the entry that was just applied. */
  add(index: number, command: Command | undefined): void {
    const { lease, appliedTerm: term, leadership } = this.#context;
    if (leadership !== undefined) this.witness.heardLeader(leadership.term);
    const isAdvance = command?.type === 'advance';
    // Entries that arrived in a snapshot may have ended tenures.
    const followsLastEntry = index === this.#index + 1;
    if (isAdvance && followsLastEntry && this.witness.rulesOutRollback(term)) {
      this.#advances.push({ after: this.#revision, through: lease.revision });
      if (this.#advances.length > MAX_ADVANCES) this.#advances.shift();
    }
    if (isAdvance || loggedTime(this.#context.genesis, command) > 0) this.witness.appliedTime(term);
    this.#index = index;
    this.#revision = lease.revision;
  }

  /** Returns a complete, empty stretch if `from` lies in a witnessed Advance. It excludes `stopRevision`. */
  stretchAt(from: HistoryCursor, stopRevision: number): Stretch | undefined {
    const advance = this.#advances.find(({ after, through }) => after < from.revision && from.revision <= through);
    if (advance === undefined) return undefined;
    const next = { revision: Math.max(advance.after, stopRevision), after: '' };
    return { tenures: [], gap: undefined, clockGaps: [], next };
  }
}
