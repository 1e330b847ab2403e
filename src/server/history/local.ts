/** A node's own history: it moves recorded blocks to the store, keeps the bound, and contains every disk error. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Registry } from '@prometheus-io/client';
import type { NodeWarning } from '../../base/api.js';
import { errorMessage } from '../../base/error-message.js';
import type { Command } from '../../core/lease/commands.js';
import type { Applied } from '../../core/lease/types.js';
import type { Context } from '../../core/replica/state.js';
import type { NodeConfig } from '../config/types.js';
import type { Log } from '../log/log.js';
import { scraped } from '../log/scraped.js';
import { decodeBlock, decodeSummary, encodeBlock, type Span } from './block.js';
import type { Source } from './page.js';
import { Recorder } from './recorder.js';
import { HistoryStore } from './store.js';
import { readStretch } from './stretch.js';
import { disprovesOutage, partIn, type Wanted, wantedIn } from './wanted.js';
import { WitnessedAdvances } from './witnessed-advances.js';

const FLUSH_MS = 1_000;
/** A slow disk, or the pruning after a lowered bound, must not hold up a shutdown. */
const CLOSE_MS = 10_000;
/** Writes stop this far above the free-disk limit. It is much more than is written between two checks of the free space. */
const RESERVE_BYTES = 64 * 2 ** 20;

/** The settings that history uses. */
export type HistorySettings = Pick<NodeConfig, 'dataDir' | 'historyBytes'>;

/** Records, stores and reads the tenures that this node has seen end. */
export class LocalHistory {
  readonly #context: Readonly<Context>;
  readonly #maxBytes: number;
  readonly #store: HistoryStore;
  /** Undefined if history is turned off. */
  readonly #recorder: Recorder | undefined;
  /** Defined only if history is turned off. */
  readonly #advances: WitnessedAdvances | undefined;

  #lastUse: Promise<unknown> = Promise.resolve();
  #flushing: Promise<void> | undefined;
  #timer: NodeJS.Timeout | undefined;
  #problem: string | undefined;
  #errors = 0;
  #closed = false;

  constructor(context: Readonly<Context>, { dataDir, historyBytes }: HistorySettings, log: Pick<Log, 'warn'>) {
    this.#context = context;
    this.#maxBytes = historyBytes;
    this.#store = new HistoryStore(dataDir, context.lease.numbering.base, (file, error) => {
      this.#errors++;
      log.warn('skipped an unreadable file of the lease history; queries will ask the other members', {
        file,
        error,
      });
    });
    if (historyBytes === 0) {
      this.#advances = new WitnessedAdvances(context);
      return;
    }

    this.#recorder = new Recorder(context);
    this.#flushSoon();
    this.#timer = setInterval(this.#flushSoon.bind(this), FLUSH_MS).unref();
  }

  /** The first logged time in this node's history, or Infinity. */
  get earliestUnixMs(): number {
    const blocks = [...this.#store.blocks, ...(this.#recorder?.unstored() ?? [])];
    return blocks.find(({ span }) => span.fromUnixMs > 0)?.span.fromUnixMs ?? Infinity;
  }

  /** See {@link Recorder.awaitsAdvance}. */
  get awaitsAdvance(): boolean {
    return this.#recorder?.awaitsAdvance ?? false;
  }

  /** The latest time in an applied entry, or 0 if it is unknown. */
  get latestUnixMs(): number {
    return this.#recorder?.open.span.toUnixMs ?? 0;
  }

  get warnings(): NodeWarning[] {
    if (this.#problem === undefined) return [];
    return [{ message: `the lease history is not being written: ${this.#problem}. Leases are not affected` }];
  }

  /** Records the entry that was just applied. */
  applied(index: number, applied: Applied, command: Command | undefined): void {
    this.#advances?.add(index, command);
    if (this.#recorder === undefined) return;
    this.#recorder.add(index, applied, command);
    if (this.#recorder.waiting.length > 0 && this.#problem === undefined) this.#flushSoon();
  }

  /** Notes a message from the leader of `term`. */
  heardLeader(term: number): void {
    this.#recorder?.witness.heardLeader(term);
    this.#advances?.witness.heardLeader(term);
  }

  readonly read: Source = async (call, from, stopRevision) =>
    this.#advances?.stretchAt(from, stopRevision) ??
    this.#inTurn(() => readStretch(this.#store, this.#recorder?.unstored() ?? [], call, from, stopRevision));

  /** Returns the ranges about which a peer may know more, newest first. */
  wanted(): Promise<Wanted[]> {
    return this.#inTurn(() => this.#wanted());
  }

  /** Returns the newest block that begins before `revision`, encoded for a peer. Rejects if this node is not that far yet. */
  async blockBefore(revision: number): Promise<Uint8Array | undefined> {
    const recorder = this.#recorder;
    if (recorder === undefined) return undefined;
    const { revision: applied, numbering } = this.#context.lease;
    if (revision > applied) throw new Error(`it has applied only the revisions up to ${applied}`);
    return await this.#inTurn(async () => {
      const store = this.#store;
      await store.load();
      const isBefore = ({ span }: { readonly span: Span }): boolean => span.after < Math.min(revision, span.through);
      const unstored = recorder.unstored().findLast((block) => block.span.through > store.through && isBefore(block));
      // The open block grows while it is compressed.
      if (unstored !== undefined) return await encodeBlock(numbering.base, structuredClone(unstored));
      for (const summary of store.blocks.filter(isBefore).reverse()) {
        const block = await store.read(summary);
        if (block !== undefined) return await encodeBlock(numbering.base, block);
      }
      return undefined;
    });
  }

  /** Stores what a peer's block adds to this history, and returns the block's span. Rejects if it cannot. */
  async adopt(bytes: Uint8Array): Promise<Span> {
    const { span } = decodeSummary(this.#context.lease.numbering.base, bytes);
    const block = await decodeBlock(bytes);
    await this.#inTurn(async () => {
      if (this.#closed || !this.#hasSpace()) throw new Error('the history is not being written');
      for (const range of await this.#wanted()) {
        const part = range.isOutage ? undefined : partIn(range, block);
        if (part !== undefined) await this.#store.insert(part);
        if (range.isOutage && disprovesOutage(span, range)) await this.#store.clearOutage(range.after);
      }
      while (this.#store.bytes > this.#maxBytes) await this.#store.prune();
    });
    return span;
  }

  /** A range above the first unstored block is left out, because the store takes this node's own blocks only at its end. */
  async #wanted(): Promise<Wanted[]> {
    if (this.#recorder === undefined) return [];
    const store = this.#store;
    await store.load();
    const next = this.#recorder.unstored().find(({ span }) => span.through > store.through)?.span;
    const { numbering, stateDigest } = this.#context.genesis;
    // A member of a restored cluster may have the history from before the restore.
    const lowest = stateDigest === '' ? numbering.base : 0;
    const spans = [...store.blocks.map(({ span }) => span), ...(next === undefined ? [] : [next])];
    // The mark of an outage can be cleared only once its block is stored.
    return wantedIn(spans, lowest).filter(({ isOutage, through }) => !isOutage || through <= store.through);
  }

  #hasSpace(): boolean {
    const { health, options } = this.#context;
    return (health.diskFree ?? Infinity) >= options.diskFloorBytes + RESERVE_BYTES;
  }

  /** Stores what is left, and stops. It never rejects. */
  async close(): Promise<void> {
    clearInterval(this.#timer);
    await Promise.race([this.#flushAll(), sleep(CLOSE_MS, undefined, { ref: false })]);
    this.#closed = true;
  }

  async #flushAll(): Promise<void> {
    await this.#flushing;
    this.#recorder?.closeBlock();
    this.#flushSoon();
    await this.#flushing;
  }

  addMetrics(registry: Registry): void {
    const { gauge, counter } = scraped(registry);
    gauge('fencepost_history_bytes', "The size of this node's lease history on disk.", () => this.#store.bytes);
    counter(
      'fencepost_history_dropped_total',
      "Ended leases that are missing from this node's lease history, because the node could not write them in time.",
      () => this.#recorder?.dropped ?? 0,
    );
    counter(
      'fencepost_history_errors_total',
      'Failed writes to the lease history, plus history files that the node discarded as unreadable.',
      () => this.#errors,
    );
  }

  #flushSoon(): void {
    if (this.#recorder === undefined) return;
    this.#flushing ??= this.#flush(this.#recorder)
      .catch((error: unknown) => {
        this.#errors++;
        const cause = (error as NodeJS.ErrnoException).code ?? errorMessage(error);
        this.#problem = `${cause}; check the disk and the folder "history" in the data directory`;
      })
      .finally(() => (this.#flushing = undefined));
  }

  async #flush(recorder: Recorder): Promise<void> {
    const store = this.#store;
    const { waiting } = recorder;
    // While writes fail, only full blocks wait, so the buffer lasts as long as it can.
    if (waiting.length === 0) recorder.closeBlock();
    await this.#inTurn(() => store.load());
    const needed = this.#context.options.diskFloorBytes + RESERVE_BYTES;
    const canWrite = (): boolean => waiting.length > 0 && this.#hasSpace();
    const mustPrune = (): boolean => store.bytes > this.#maxBytes;
    while (!this.#closed && (canWrite() || mustPrune())) {
      // One turn writes all blocks, so that neither queries nor a lowered bound make the buffer overflow.
      await this.#inTurn(async () => {
        const ceiling = Math.max(this.#maxBytes, store.bytes - 1);
        for (const block of this.#hasSpace() ? [...waiting] : []) {
          if (this.#closed) return;
          await store.append(block);
          if (waiting[0] === block) waiting.shift();
        }
        while (!this.#closed && store.bytes > ceiling) await store.prune();
      });
    }
    this.#problem =
      waiting.length > 0 && !this.#hasSpace()
        ? `the data disk has less than ${needed} bytes free; free some space`
        : undefined;
  }

  /** Uses of the store take turns. History thus occupies at most one thread of the pool that the Raft log needs. */
  #inTurn<T>(use: () => Promise<T>): Promise<T> {
    const result = this.#lastUse.then(use);
    this.#lastUse = result.catch(() => undefined);
    return result;
  }
}
