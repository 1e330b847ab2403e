/** Limits the rate of the background work on a store, so that it delays no call. */
import type { Pacer } from './database.js';
import type { StoragePorts } from './ports.js';

/** The work between two pauses. It takes less than a millisecond of the event loop's time. */
export const SLICE_BYTES = 64 * 1024;
/** LevelDB's own thread appends to the MANIFEST, and no queue shows when it has finished. */
const BACKGROUND_WRITE_MS = 1_000;

/** Paces one scrub or one rewrite. */
export class SlicePacer implements Pacer {
  /** The bytes that the work has handled so far. */
  bytes = 0;
  readonly #after: StoragePorts['after'];
  readonly #pauseMs: number;
  readonly #drain: () => Promise<void>;
  #pausedAtBytes = 0;
  #isCancelled = false;
  #wake: (() => void) | undefined;

  /** Each slice is followed by `pauseMs`. `drain` resolves when the writes that are queued now have ended. */
  constructor(after: StoragePorts['after'], pauseMs: number, drain: () => Promise<void>) {
    this.#after = after;
    this.#pauseMs = pauseMs;
    this.#drain = drain;
  }

  get isCancelled(): boolean {
    return this.#isCancelled;
  }

  readonly pace = async (bytes: number): Promise<void> => {
    this.bytes += bytes;
    const slices = Math.floor((this.bytes - this.#pausedAtBytes) / SLICE_BYTES);
    this.#pausedAtBytes += slices * SLICE_BYTES;
    await this.#sleep(slices * this.#pauseMs);
  };

  async awaitWrites(): Promise<void> {
    await this.#drain();
    await this.#sleep(BACKGROUND_WRITE_MS);
  }

  /** Makes the current pause and all later ones reject. */
  cancel(): void {
    this.#isCancelled = true;
    this.#wake?.();
  }

  async #sleep(ms: number): Promise<void> {
    if (ms > 0 && !this.#isCancelled) {
      await new Promise<void>((resolve) => {
        const cancelTimer = this.#after(ms, resolve);
        this.#wake = () => {
          cancelTimer();
          resolve();
        };
      });
    }
    if (this.#isCancelled) throw new Error('the work was cancelled');
  }
}
