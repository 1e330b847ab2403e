/** Collects ended tenures in memory. This is the only part of history that runs while an entry is applied. */
import { CRASH_END } from '../base/lifeline.js';
import type { Command } from '../lease/commands.js';
import type { Applied } from '../lease/types.js';
import { type Block, BLOCK_WEIGHT } from './block.js';
import { tenureOf, weightOf } from './tenure.js';

/** Beyond this, the oldest block is dropped and leaves a gap. */
const MAX_WAITING_BLOCKS = 32;
const NO_CAUSE = { by: '', note: '' };

/** The blocks that are not stored yet. */
export class Recorder {
  /** The closed blocks, oldest first. The writer removes them. */
  readonly waiting: Block[] = [];
  open: Block;
  /** The number of tenures that were dropped. */
  dropped = 0;
  #index: number;
  #weight = 0;
  /** Whether an entry has given the open block a time. Until then it has this node's clock, which may be slow. */
  #timed = false;

  /** Starts after the entry with this index and revision. */
  constructor(index: number, revision: number) {
    this.#index = index;
    this.open = emptyBlock(revision, 0);
  }

  /** Records an entry. All its times come from the log, so a replay or a late follower records the same tenures. */
  add(index: number, revision: number, { ended }: Pick<Applied, 'ended'>, command: Command | undefined): void {
    this.skipTo(index - 1, revision - 1);
    this.#index = index;
    const { span, tenures } = this.open;
    span.through = revision;
    const endedAtUnixMs = command !== undefined && 'atUnixMs' in command ? command.atUnixMs : 0;
    if (endedAtUnixMs > 0) {
      span.fromUnixMs = this.#timed ? Math.min(span.fromUnixMs, endedAtUnixMs) : endedAtUnixMs;
      this.#timed = true;
      span.toUnixMs = Math.max(span.toUnixMs, endedAtUnixMs);
    }
    if (ended.length === 0) return;
    const { by, note } = causeOf(command);
    const sorted = ended.length === 1 ? ended : ended.toSorted((a, b) => (a.lease.domain < b.lease.domain ? 1 : -1));
    for (const { lease, reason } of sorted) {
      const tenure = tenureOf(lease, { endedAtUnixMs, endedRevision: revision, reason, by, note });
      tenures.push(tenure);
      span.lowestToken = Math.min(span.lowestToken, lease.sharedToken ?? lease.token);
      span.firstGrantUnixMs = Math.min(span.firstGrantUnixMs, lease.grantedAtUnixMs);
      this.#weight += weightOf(tenure);
    }
    if (this.#weight >= BLOCK_WEIGHT) this.closeBlock();
  }

  /** Leaves a gap if the node has reached this entry through a snapshot. */
  skipTo(index: number, revision: number): void {
    if (index !== this.#index) this.closeBlock(revision);
    this.#index = index;
  }

  /** Closes the open block, and starts the next one after the revision `after`. */
  closeBlock(after = this.open.span.through): void {
    const { span } = this.open;
    if (after === span.after) return;
    if (span.through > span.after) this.waiting.push(this.open);
    if (this.waiting.length > MAX_WAITING_BLOCKS) this.dropped += this.waiting.shift()?.tenures.length ?? 0;
    this.open = emptyBlock(after, span.toUnixMs);
    this.#weight = 0;
    this.#timed = false;
  }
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
      fromUnixMs: Date.now(),
      toUnixMs,
      lowestToken: none,
      firstGrantUnixMs: none,
      pruned: [],
    },
    tenures: [],
  };
}
