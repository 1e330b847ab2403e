import { setMaxListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Io } from '../io.js';
import { printable } from '../output/printable.js';

/** Short enough to follow work that takes a few milliseconds. */
const POLL_MS = 4;

/** Prints the events of a drill and times its steps. After {@link abort}, every wait throws the reason. */
export class Timeline {
  readonly #abort = new AbortController();
  readonly signal: AbortSignal = this.#abort.signal;
  readonly #startMs = performance.now();
  readonly #io: Io;

  constructor(io: Io) {
    this.#io = io;
    // Every relay listens to the signal.
    setMaxListeners(0, this.signal);
  }

  say(text: string): void {
    const seconds = (performance.now() - this.#startMs) / 1_000;
    this.#io.out(`${seconds.toFixed(1).padStart(6)} s  ${printable(text)}`);
  }

  readonly abort = (reason?: unknown): void => {
    this.#abort.abort(reason);
  };

  async sleep(ms: number): Promise<void> {
    await sleep(Math.max(0, ms), undefined, { signal: this.signal }).catch(() => {
      this.signal.throwIfAborted();
    });
  }

  /** Polls until `find` returns a value, and returns it. Returns undefined after `limitMs`. */
  async until<T>(limitMs: number, find: () => T | undefined | false): Promise<T | undefined> {
    const endMs = performance.now() + limitMs;
    for (;;) {
      const found = find();
      if (found !== undefined && found !== false) return found;
      if (performance.now() >= endMs) return undefined;
      await this.sleep(Math.min(POLL_MS, endMs - performance.now()));
    }
  }
}
