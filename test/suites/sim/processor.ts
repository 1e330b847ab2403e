/** The true time that a node spends on each kind of client work, in milliseconds. */
export interface Costs {
  /** Accepting a connection, with its handshakes. */
  readonly connectionMs: number;
  /** Opening and closing a unary call or a stream. */
  readonly callMs: number;
  /** A request message or a forwarded call, with its response. */
  readonly messageMs: number;
}

/** Returns the costs on a node that is `slowdown` times slower than a real one. At 0, its capacity is unlimited. */
export function costsAt(slowdown: number): Costs {
  return { connectionMs: slowdown, callMs: 0.07 * slowdown, messageMs: 0.05 * slowdown };
}

/** The one thread of a node's process. It works through its tasks in order, so costly tasks delay all later ones. */
export class Processor {
  readonly #after: (ms: number, run: () => void) => void;
  /** The first task is in progress. */
  readonly #queue: { readonly costMs: number; readonly task: (() => void) | undefined }[] = [];

  /** `after` is a timer that does not fire while the process is paused. */
  constructor(after: (ms: number, run: () => void) => void) {
    this.#after = after;
  }

  get busy(): boolean {
    return this.#queue.length > 0;
  }

  /** Spends `costMs` after all earlier work, and then runs `task`. */
  run(costMs: number, task?: () => void): void {
    if (costMs === 0 && !this.busy) task?.();
    else if (this.#queue.push({ costMs, task }) === 1) this.#startNext();
  }

  #startNext(): void {
    const [next] = this.#queue;
    if (next === undefined) return;
    this.#after(next.costMs, () => {
      this.#queue.shift();
      this.#startNext();
      next.task?.();
    });
  }
}
