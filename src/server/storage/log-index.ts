/**
 * An in-memory index of the log on disk: its blocks, and the term and chain value of each entry. It holds no payloads,
 * because a running node takes its entries from memory.
 */
import { assert } from '../../base/assert.js';
import type { ChainPosition } from './format/records.js';

/** The live entries of a block, without its truncated tail. */
interface Block {
  readonly first: number;
  readonly terms: number[];
  readonly chains: number[];
}

/** The term and chain value of each entry in a new block. */
export interface BlockContents {
  readonly first: number;
  readonly terms: readonly number[];
  readonly chains: readonly number[];
}

/** The log's blocks. Every change must be accompanied by a batch that makes the same change on disk. */
export class LogIndex {
  #compactionPoint: ChainPosition;
  #blocks: Block[] = [];

  /** Creates an empty log that starts after `compactionPoint`. */
  constructor(compactionPoint: ChainPosition) {
    this.#compactionPoint = compactionPoint;
  }

  /** The position just before the first retained entry. */
  get compactionPoint(): ChainPosition {
    return this.#compactionPoint;
  }

  /** The position of the last entry, or the compaction point if the log is empty. */
  get last(): ChainPosition {
    for (let i = this.#blocks.length - 1; i >= 0; i--) {
      const block = this.#blocks[i];
      if (block !== undefined && block.terms.length > 0) return positionIn(block, lastOf(block));
    }
    return this.#compactionPoint;
  }

  /** Returns the position of a retained entry or of the compaction point, and undefined for any other index. */
  at(index: number): ChainPosition | undefined {
    if (index === this.#compactionPoint.index) return this.#compactionPoint;
    const block = this.#blocks.findLast((candidate) => candidate.first <= index);
    return block === undefined || index > lastOf(block) ? undefined : positionIn(block, index);
  }

  /** Drops the entries from `index` on. Returns the first index of each block to delete. */
  truncate(index: number): readonly number[] {
    const deleted: number[] = [];
    for (let block = this.#blocks.at(-1); block !== undefined && lastOf(block) >= index; block = this.#blocks.at(-1)) {
      if (block.first < index) {
        block.terms.length = index - block.first;
        block.chains.length = index - block.first;
        break;
      }
      deleted.push(block.first);
      this.#blocks.pop();
    }
    return deleted;
  }

  /** Appends a block. It replaces an empty block with the same first index. */
  append(block: BlockContents): void {
    assert(block.first === this.last.index + 1, () => `block ${block.first} does not follow entry ${this.last.index}`);
    if (this.#blocks.at(-1)?.first === block.first) this.#blocks.pop();
    this.#blocks.push({ first: block.first, terms: [...block.terms], chains: [...block.chains] });
  }

  /** Drops the blocks that lie entirely below `keepFrom`. Returns the first index of each. */
  compact(keepFrom: number): readonly number[] {
    const deleted: number[] = [];
    for (let block = this.#blocks[0]; block !== undefined && lastOf(block) < keepFrom; block = this.#blocks[0]) {
      if (block.terms.length > 0) this.#compactionPoint = positionIn(block, lastOf(block));
      deleted.push(block.first);
      this.#blocks.shift();
    }
    return deleted;
  }

  /** Empties the log and restarts it after `compactionPoint`. Returns the first index of each dropped block. */
  reset(compactionPoint: ChainPosition): readonly number[] {
    const deleted = this.#blocks.map((block) => block.first);
    this.#blocks = [];
    this.#compactionPoint = compactionPoint;
    return deleted;
  }
}

function lastOf(block: Block): number {
  return block.first + block.terms.length - 1;
}

function positionIn(block: Block, index: number): ChainPosition {
  const term = block.terms[index - block.first];
  const chain = block.chains[index - block.first];
  assert(
    term !== undefined && chain !== undefined,
    () => `entry ${index} is not in the block that begins at ${block.first}`,
  );
  return { index, term, chain };
}
