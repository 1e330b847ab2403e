/** The folder of blocks, one in each file. A block states its own span, so a lost file is exactly a gap. */
import { access, mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { errorMessage } from '../../base/error-message.js';
import { IDENTITY_FILE } from '../storage/directory.js';
import { nodeFiles } from '../../base/os/files.js';
import { HISTORY_FOLDER } from '../storage/restore.js';
import {
  type Block,
  BLOCK_WEIGHT,
  decodeBlock,
  decodeSummary,
  encodeBlock,
  joined,
  mayJoin,
  partAfter,
  type Summary,
} from './block.js';
import { familiesOf, patternOfFamily } from './families.js';
import { totalWeight } from './tenure.js';

const BLOCK_FILE = /^\d{16}\.block$/;
/** These errors say nothing about the file. */
const TRANSIENT: readonly unknown[] = ['EMFILE', 'ENFILE', 'ENOMEM'];
/** Blocks without tenures take space too, so they count as a family. */
const EMPTY = 'empty';
/** A merge rewrites its blocks, so the result stays below the size of a full one. */
const MERGED_WEIGHT = BLOCK_WEIGHT / 2;

/** Which of the preceding blocks a block may absorb. */
type Absorbs = 'similar sizes' | 'all that fit';

/** The stored history of one node. Calls must not overlap. After a failure, a call may be repeated. */
export class HistoryStore {
  /** In the order of their spans, which do not overlap. */
  readonly blocks: Summary[] = [];
  bytes = 0;
  readonly #familyBytes = new Map<string, number>();
  readonly #dataDir: string;
  readonly #folder: string;
  readonly #base: number;
  readonly #damaged: (file: string, error: string) => void;
  #loaded = false;

  /** `damaged` is called for each file that the store discards. */
  constructor(dataDir: string, base: number, damaged: (file: string, error: string) => void) {
    this.#dataDir = dataDir;
    this.#folder = join(dataDir, HISTORY_FOLDER);
    this.#base = base;
    this.#damaged = damaged;
  }

  /** The highest stored revision, or 0. */
  get through(): number {
    return this.blocks.at(-1)?.span.through ?? 0;
  }

  /** Reads the summaries, unless it has already done so. It must succeed before a change. */
  async load(): Promise<void> {
    if (this.#loaded) return;
    this.#splice(0, this.blocks.length);
    for (const name of await blockFiles(this.#folder)) {
      const file = join(this.#folder, name);
      const summary = await this.#decode(file, (bytes) => decodeSummary(this.#base, bytes));
      if (summary === undefined) continue;
      // A crash interrupted a merge, and the previous block includes this one.
      if (summary.span.after < this.through) await nodeFiles.remove(file);
      else this.#splice(this.blocks.length, 0, summary);
    }
    this.#loaded = true;
  }

  /** Reads one of {@link blocks}. If it is damaged, it is removed and the result is undefined. */
  async read(summary: Summary): Promise<Block | undefined> {
    const block = await this.#decode(this.#fileOf(summary), async (bytes) => {
      const found = await decodeBlock(bytes);
      if (!isDeepStrictEqual(found.span, summary.span)) throw new Error('it was replaced by another block');
      return found;
    });
    if (block === undefined) this.#splice(this.blocks.indexOf(summary), 1);
    return block;
  }

  /** Stores the part of `block` that is new. */
  async append(block: Block): Promise<void> {
    const part = partAfter(this.blocks.at(-1)?.span, block);
    if (part === undefined) return;
    // Each rewrite of a tenure then makes its block at least half as large again, so the rewrites are few.
    await this.#put(this.blocks.length, 0, part, 'similar sizes');
    await this.#mergeLeftovers();
  }

  /** Stores a block whose span overlaps no stored one. */
  async insert(block: Block): Promise<void> {
    const at = this.blocks.findLastIndex(({ span }) => span.through <= block.span.after) + 1;
    await this.#write(at, 0, block);
  }

  /** Takes the mark of an outage off the block that begins after the revision `after`. */
  async clearOutage(after: number): Promise<void> {
    const summary = this.blocks.find(({ span }) => span.after === after);
    const block = summary && (await this.read(summary));
    if (summary === undefined || block === undefined) return;
    const { outage: _, ...span } = block.span;
    await this.#put(this.blocks.indexOf(summary), 1, { ...block, span }, 'all that fit');
  }

  /** Merges the small blocks before the newest one, if that can never absorb them. Each takes a page of the disk. */
  async #mergeLeftovers(): Promise<void> {
    const [previous, last, newest] = [this.blocks.at(-3), this.blocks.at(-2), this.blocks.at(-1)];
    if (previous === undefined || last === undefined || newest === undefined) return;
    if (fits(last, newest) || !fits(previous, last)) return;
    const block = await this.read(last);
    if (block !== undefined) await this.#put(this.blocks.indexOf(last), 1, block, 'all that fit');
  }

  /** Removes the largest family from the oldest block that has it. */
  async prune(): Promise<void> {
    let [largest, most] = [EMPTY, 0];
    for (const [family, bytes] of this.#familyBytes) if (bytes > most) [largest, most] = [family, bytes];
    const at = this.blocks.findIndex((each) => weightsOf(each).some(([family]) => family === largest));
    const summary = this.blocks[at];
    if (summary === undefined) throw new Error(`no block has the family ${largest}`);
    if (largest === EMPTY) {
      await nodeFiles.remove(this.#fileOf(summary));
      this.#splice(at, 1);
      return;
    }
    const block = await this.read(summary);
    if (block === undefined) return;
    const all = block.tenures;
    const removed = new Set(familiesOf(all).get(largest)?.tenures);
    const span = { ...summary.span, pruned: [...new Set([...summary.span.pruned, patternOfFamily(largest)])] };
    await this.#put(at, 1, { span, tenures: all.filter((each) => !removed.has(each)) }, 'all that fit');
  }

  /** Replaces `count` blocks at `at`, and those before them that `block` absorbs. */
  async #put(
    at: number,
    count: number,
    block: Block,
    absorbs: Absorbs,
    weight = totalWeight(block.tenures),
  ): Promise<void> {
    const previous = this.blocks[at - 1];
    const merges =
      previous !== undefined &&
      fits(previous, { span: block.span, weight }) &&
      (absorbs === 'all that fit' || previous.weight <= 2 * weight);
    if (!merges) return this.#write(at, count, block);
    const first = await this.read(previous);
    return first === undefined
      ? this.#write(at - 1, count, block)
      : this.#put(at - 1, count + 1, joined(first, block), absorbs, previous.weight + weight);
  }

  async #write(at: number, count: number, block: Block): Promise<void> {
    const bytes = await encodeBlock(this.#base, block);
    const summary = decodeSummary(this.#base, bytes);
    // A data directory that was deleted or emptied under the node must stay so, or the next start would reject it.
    await access(join(this.#dataDir, IDENTITY_FILE));
    await mkdir(this.#folder, { recursive: true });
    const temporary = join(this.#folder, 'block.tmp');
    // A power loss may take a new block, but not the weeks that a replaced one can hold.
    await (count === 0 ? writeFile(temporary, bytes) : nodeFiles.writeSynced(temporary, bytes));
    await nodeFiles.rename(temporary, this.#fileOf(summary));
    for (const merged of this.#splice(at, count, summary).slice(1)) await nodeFiles.remove(this.#fileOf(merged));
  }

  async #decode<T>(file: string, decode: (bytes: Uint8Array) => T | Promise<T>): Promise<T | undefined> {
    let bytes: Uint8Array | undefined;
    try {
      bytes = await readFile(file);
      return await decode(bytes);
    } catch (error) {
      if (TRANSIENT.includes((error as NodeJS.ErrnoException).code)) throw error;
      this.#damaged(file, errorMessage(error));
      // A file that could not be opened may be intact. A read-only disk must not hide the other blocks.
      if (bytes !== undefined) await nodeFiles.remove(file).catch(() => undefined);
      return undefined;
    }
  }

  #splice(at: number, count: number, ...added: Summary[]): Summary[] {
    const removed = this.blocks.splice(at, count, ...added);
    for (const summary of removed) this.#count(summary, -1);
    for (const summary of added) this.#count(summary, 1);
    return removed;
  }

  #count(summary: Summary, sign: number): void {
    this.bytes += sign * summary.bytes;
    for (const [family, weight] of weightsOf(summary)) {
      const share = Math.ceil((summary.bytes * weight) / Math.max(1, summary.weight));
      const bytes = (this.#familyBytes.get(family) ?? 0) + sign * share;
      if (bytes === 0) this.#familyBytes.delete(family);
      else this.#familyBytes.set(family, bytes);
    }
  }

  #fileOf({ span }: Summary): string {
    return join(this.#folder, `${String(span.after).padStart(16, '0')}.block`);
  }
}

/** Lists the files of blocks in a folder, in the order of their spans. */
export async function blockFiles(folder: string): Promise<string[]> {
  const names = (await nodeFiles.list(folder)) ?? [];
  return names.filter((name) => BLOCK_FILE.test(name)).sort();
}

/** Whether two neighbours can become one block. */
function fits(left: Pick<Summary, 'span' | 'weight'>, right: Pick<Summary, 'span' | 'weight'>): boolean {
  return left.weight + right.weight <= MERGED_WEIGHT && mayJoin(left.span, right.span);
}

function weightsOf({ families }: Summary): Summary['families'] {
  return families.length > 0 ? families : [[EMPTY, 1]];
}
