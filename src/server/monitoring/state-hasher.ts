/**
 * Hashes this member's state at an agreed log index, in the background. Under load no two members are at the same index
 * between two steps, so the hash starts inside the step that applies the index. It then proceeds in short slices, while
 * `lease/hash-scan.ts` preserves the records that later entries change.
 */
import { performance } from 'node:perf_hooks';
import { setTimeout as delay } from 'node:timers/promises';
import { hashInSteps } from '../../core/lease/hash.js';
import type { Context } from '../../core/replica/state.js';
import type { StateHash } from '../transport/monitor.js';

/**
 * The version of the hash function. Raise it with every change of `lease/hash.ts` that changes a hash. Two builds can
 * have the same package version, and a healthy member would otherwise be retired.
 */
export const HASH_FORMAT = 1;

/** How long a request waits for this member to apply its index. */
const WAIT_FOR_INDEX_MS = 10_000;
/** A slice of work and the pause after it. Hashing takes a tenth of the event loop's time. */
const SLICE_MS = 2;
const PAUSE_MS = 18;
/**
 * The scan remembers each name that changes before its turn. Under heavy load a slice therefore grows, up to
 * {@link MAX_SLICE_MS}, until it has hashed this many records for each applied entry. That bounds the scan's memory.
 */
const RECORDS_PER_ENTRY = 2;
const MAX_SLICE_MS = 10;
/** The number of records between two readings of the clock. */
const RECORDS_PER_READING = 16;

/** A finished hash. */
interface LastHash extends StateHash {
  readonly index: number;
  /** The `performance.now()` at which it ended. */
  readonly endedAt: number;
  /** Its duration with the pauses. */
  readonly tookMs: number;
}

/** Computes one state hash at a time. */
export class StateHasher {
  readonly #context: Readonly<Context>;
  /** The request that waits for its index. */
  #waiting: { readonly index: number; readonly start: () => void } | undefined;
  #busy = false;
  #stopped = false;
  #last: LastHash | undefined;

  constructor(context: Readonly<Context>) {
    this.#context = context;
  }

  /** The hash that finished last. */
  get last(): LastHash | undefined {
    return this.#last;
  }

  /** Must be called after each applied entry, before the next one is applied. */
  applied(index: number): void {
    if (this.#waiting !== undefined && index >= this.#waiting.index) this.#waiting.start();
  }

  /**
   * Hashes the state after the entry at `index`. Rejects with the reason if this member is past that index, does not
   * reach it in time, or is already hashing.
   */
  async hashAt(index: number): Promise<StateHash> {
    if (this.#busy) throw new Error('it is already hashing its state');
    this.#busy = true;
    let timer: NodeJS.Timeout | undefined;
    try {
      return await new Promise<StateHash>((resolve, reject) => {
        const start = (): void => {
          this.#waiting = undefined;
          clearTimeout(timer);
          const { applied } = this.#context;
          if (applied === index) resolve(this.#hashNow());
          else reject(new Error(`it has applied index ${applied}, and ${index} was asked for`));
        };
        this.#waiting = { index, start };
        timer = setTimeout(start, WAIT_FOR_INDEX_MS).unref();
        this.applied(this.#context.applied);
      });
    } finally {
      this.#busy = false;
    }
  }

  /** Abandons the hash in progress, because the node is stopping. */
  stop(): void {
    this.#stopped = true;
  }

  /** The first step runs synchronously, which fixes the state that is hashed. */
  async #hashNow(): Promise<StateHash> {
    const startedAt = performance.now();
    const { lease, applied: index } = this.#context;
    const { revision } = lease;
    const steps = hashInSteps(lease);
    let step = steps.next();
    while (step.done !== true) {
      const before = this.#context.applied;
      await delay(PAUSE_MS);
      if (this.#stopped) throw new Error('it is stopping');
      // The replaced state would stay in memory until the hash ends.
      if (this.#context.lease !== lease) throw new Error('it has installed a snapshot');
      step = slice(steps, RECORDS_PER_ENTRY * (this.#context.applied - before));
    }
    const endedAt = performance.now();
    this.#last = { index, revision, hash: step.value, endedAt, tookMs: endedAt - startedAt };
    return { revision, hash: step.value };
  }
}

/** Runs one slice, which is extended until it has hashed `minRecords`. Returns its last step. */
function slice(steps: Iterator<number, string>, minRecords: number): IteratorResult<number, string> {
  const startedAt = performance.now();
  for (let records = 1; ; records++) {
    const step = steps.next();
    if (step.done === true) return step;
    if (records % RECORDS_PER_READING !== 0) continue;
    if (performance.now() - startedAt >= (records < minRecords ? MAX_SLICE_MS : SLICE_MS)) return step;
  }
}
