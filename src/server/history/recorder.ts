/** Collects ended tenures in memory. This is the only part of history that runs while an entry is applied. */
import { ADVANCE_VERSION } from '../../base/cluster-version.js';
import { CRASH_END } from '../../base/lifeline.js';
import type { Command } from '../../core/lease/commands.js';
import type { Applied } from '../../core/lease/types.js';
import { timeOfRevision } from '../../core/replica/revisions/lead.js';
import type { Context } from '../../core/replica/state.js';
import type { Genesis } from '../../core/replica/types.js';
import { type Block, BLOCK_WEIGHT, stepsBack } from './block.js';
import { tenureOf, weightOf } from './tenure.js';
import { Witness } from './witness.js';

/** Beyond either bound, the oldest block is dropped and leaves a gap. A replay makes two small blocks per election. */
const MAX_FULL_BLOCKS = 32;
const MAX_WAITING_BLOCKS = 1_024;
const NO_CAUSE = { by: '', note: '' };

/** The blocks that are not stored yet. */
export class Recorder {
  /** The closed blocks, oldest first. The writer removes them. */
  readonly waiting: Block[] = [];
  open: Block;
  /** The number of tenures that were dropped. */
  dropped = 0;
  readonly witness: Witness;
  readonly #context: Readonly<Context>;
  readonly #weights = new WeakMap<Block, number>();
  #index: number;
  #term: number;
  #weight = 0;
  /** True while the cluster has certainly logged no time, and so has nothing that a rollback could erase. */
  #isNewCluster: boolean;
  #awaitsAdvance = false;

  /** Starts after the last entry that `context` has applied. */
  constructor(context: Readonly<Context>) {
    this.#context = context;
    this.#index = context.applied;
    this.#term = context.appliedTerm;
    this.#isNewCluster = context.lease.revision <= bootstrapRevision(context.genesis);
    this.witness = new Witness(context.appliedTerm);
    this.open = emptyBlock(context.lease.revision, 0);
  }

  /** True between an election that may follow a rollback and its Advance, which will record that gap. */
  get awaitsAdvance(): boolean {
    const hasInstalledSnapshot = this.#index !== this.#context.applied;
    return this.#awaitsAdvance && !hasInstalledSnapshot;
  }

  /** Records the entry that was just applied. Its times come from the log, so a replay records the same tenures. */
  add(index: number, { ended }: Pick<Applied, 'ended'>, command: Command | undefined): void {
    const { lease, appliedTerm: term, leadership } = this.#context;
    this.#skipTo(index - 1, lease.revision - 1);
    if (leadership !== undefined) this.witness.heardLeader(leadership.term);
    const mayFollowRollback = !this.#isNewCluster && !this.witness.rulesOutRollback(term);
    if (term !== this.#term) this.#awaitsAdvance = mayFollowRollback && lease.clusterVersion >= ADVANCE_VERSION;
    this.#index = index;
    this.#term = term;

    const unixMs = loggedTime(this.#context.genesis, command);
    const endsOutage = command?.type === 'advance' && mayFollowRollback;
    // Queries find outages and steps of the clock at the borders of blocks.
    if (endsOutage || stepsBack(this.open.span.toUnixMs, unixMs)) this.closeBlock();
    const { span } = this.open;
    if (endsOutage) span.outage = { afterRevision: span.after, sinceUnixMs: span.toUnixMs };
    span.through = lease.revision;
    if (unixMs > 0) {
      const isFirstTime = span.fromUnixMs === 0;
      span.fromUnixMs = isFirstTime ? unixMs : Math.min(span.fromUnixMs, unixMs);
      span.toUnixMs = isFirstTime ? unixMs : Math.max(span.toUnixMs, unixMs);
    }
    // An Advance has no time if the clocks are implausible.
    if (unixMs > 0 || command?.type === 'advance') {
      this.witness.appliedTime(term);
      this.#isNewCluster = false;
      this.#awaitsAdvance = false;
    }
    this.#addTenures(ended, command, unixMs);
    if (endsOutage || this.#weight >= BLOCK_WEIGHT) this.closeBlock();
  }

  /** Returns the blocks in memory, up to the last applied entry. */
  unstored(): Block[] {
    this.#skipTo(this.#context.applied, this.#context.lease.revision);
    return [...this.waiting, this.open];
  }

  #addTenures(ended: Applied['ended'], command: Command | undefined, endedAtUnixMs: number): void {
    if (ended.length === 0) return;
    const { span, tenures } = this.open;
    const { by, note } = causeOf(command);
    const sorted = ended.length === 1 ? ended : ended.toSorted((a, b) => (a.lease.domain < b.lease.domain ? 1 : -1));
    for (const { lease, reason } of sorted) {
      const tenure = tenureOf(lease, { endedAtUnixMs, endedRevision: span.through, reason, by, note });
      tenures.push(tenure);
      span.lowestToken = Math.min(span.lowestToken, lease.sharedToken ?? lease.token);
      span.firstGrantUnixMs = Math.min(span.firstGrantUnixMs, lease.grantedAtUnixMs);
      if (endedAtUnixMs < lease.grantedAtUnixMs) span.hasReversedTenure = true;
      this.#weight += weightOf(tenure);
    }
  }

  /** Leaves a gap if the node has reached this entry through a snapshot. */
  #skipTo(index: number, revision: number): void {
    if (index === this.#index) return;
    this.closeBlock(revision);
    this.#index = index;
    this.#term = this.#context.appliedTerm;
    this.#isNewCluster = revision <= bootstrapRevision(this.#context.genesis);
    this.#awaitsAdvance = false;
  }

  /** Closes the open block, and starts the next one after the revision `after`. */
  closeBlock(after = this.open.span.through): void {
    const { span } = this.open;
    if (after === span.after) return;
    if (span.through > span.after) this.waiting.push(this.open);
    this.#weights.set(this.open, this.#weight);
    while (this.#overflows()) this.dropped += this.waiting.shift()?.tenures.length ?? 0;
    this.open = emptyBlock(after, span.toUnixMs);
    this.#weight = 0;
  }

  #overflows(): boolean {
    const weight = this.waiting.reduce((sum, block) => sum + (this.#weights.get(block) ?? 0), 0);
    const isTooHeavy = this.waiting.length > MAX_FULL_BLOCKS && weight > MAX_FULL_BLOCKS * BLOCK_WEIGHT;
    return isTooHeavy || this.waiting.length > MAX_WAITING_BLOCKS;
  }
}

/** Returns the revision after which a cluster's own entries begin. A restored state takes up one revision. */
export function bootstrapRevision({ numbering, stateDigest }: Genesis): number {
  return stateDigest === '' ? numbering.base : numbering.base + 1;
}

/** Returns the wall clock time in an entry, or 0. */
export function loggedTime(genesis: Genesis, command: Command | undefined): number {
  if (command?.type === 'advance') return timeOfRevision(genesis, command.to);
  return command !== undefined && 'atUnixMs' in command ? command.atUnixMs : 0;
}

function causeOf(command: Command | undefined): typeof NO_CAUSE {
  if (command?.type === 'forceRelease') return command;
  if (command?.type === 'release' && command.note !== undefined) return { by: '', note: command.note };
  return command?.type === 'expire' && command.crashed ? CRASH_END : NO_CAUSE;
}

function emptyBlock(after: number, toUnixMs: number): Block {
  const none = Number.MAX_SAFE_INTEGER;
  return {
    span: {
      after,
      through: after,
      fromUnixMs: 0,
      toUnixMs,
      lowestToken: none,
      firstGrantUnixMs: none,
      pruned: [],
    },
    tenures: [],
  };
}
