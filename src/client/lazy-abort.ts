/**
 * An `AbortController` that creates its signal on first use. A real one costs about as much as the rest of an acquire,
 * and most acquires and leases never need their signal.
 */
export class LazyAbort {
  /** Called once on an abort, before the listeners of the signal. */
  onAbort: (() => void) | undefined;
  #aborted = false;
  #reason: unknown;
  #controller: AbortController | undefined;

  /** Whether {@link abort} has been called. */
  get aborted(): boolean {
    return this.#aborted;
  }

  /** The reason of the first abort. */
  get reason(): unknown {
    return this.#reason;
  }

  /** The signal. It is already aborted if it is first read after the abort. */
  get signal(): AbortSignal {
    if (this.#controller === undefined) {
      this.#controller = new AbortController();
      if (this.#aborted) this.#controller.abort(this.#reason);
    }
    return this.#controller.signal;
  }

  /** Aborts with `reason`. Later calls have no effect. */
  abort(reason: unknown): void {
    if (this.#aborted) return;
    this.#aborted = true;
    this.#reason = reason;
    this.onAbort?.();
    this.#controller?.abort(reason);
  }
}
