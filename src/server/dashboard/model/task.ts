/** Background loops that can be cancelled. */

/** Resolves after `ms`, or at once when `signal` aborts. */
export function sleep(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      clearTimeout(timer);
      signal.removeEventListener('abort', done);
      resolve();
    };
    const timer = setTimeout(done, signal.aborted ? 0 : ms);
    signal.addEventListener('abort', done);
  });
}

/** One round of a loop. It returns the pause before the next round in milliseconds, or undefined to end the loop. */
export interface Loop {
  step(signal: AbortSignal): Promise<number | undefined>;
  /** Takes the place of a step that threw. It is not called after a cancellation. */
  failed(error: unknown): number | undefined;
}

/** Runs at most one loop at a time. Steps never overlap, so a slow node gets fewer calls. */
export class Task {
  #running: AbortController | undefined;

  /** Cancels the current loop and starts `loop`. Calls `changed` after each round. */
  start(loop: Loop, changed: () => void): void {
    this.stop();
    this.#running = new AbortController();
    const { signal } = this.#running;
    const run = async (): Promise<void> => {
      while (!signal.aborted) {
        const pauseMs = await loop.step(signal).catch((error: unknown) => (signal.aborted ? 0 : loop.failed(error)));
        changed();
        if (pauseMs === undefined) return;
        await sleep(pauseMs, signal);
      }
    };
    run().catch(console.error);
  }

  stop(): void {
    this.#running?.abort();
  }
}
