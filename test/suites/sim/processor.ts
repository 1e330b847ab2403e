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

/** The CPU of the nodes. Each has a core of its own, until a scenario makes them share one. */
export class Cores {
  /** The time that all processors have been asked to spend, at the speed of a whole core. */
  demandMs = 0;
  /** The part of one core that all nodes have together. */
  sharedPart: number | undefined;
  readonly #countBusy: () => number;

  constructor(countBusy: () => number) {
    this.#countBusy = countBusy;
  }

  /** Returns the true time of work that starts now. */
  spend(costMs: number): number {
    this.demandMs += costMs;
    return this.sharedPart === undefined ? costMs : (costMs * Math.max(1, this.#countBusy())) / this.sharedPart;
  }
}

/** One simulated client stands for many, so its handshake takes this many turns of the event loop. */
const TURNS_PER_HANDSHAKE = 16;
/** The kernel's backlog of 1 024 connections, at that scale. */
const LISTEN_BACKLOG = 10;

/** A connection that a node has not accepted yet. */
export interface Handshake {
  readonly costMs: number;
  readonly isAbandoned: () => boolean;
  readonly complete: () => void;
}

/** The one thread of a node's process. It works through its tasks in order, so costly tasks delay all later ones. */
export class Processor {
  readonly #after: (ms: number, run: () => void) => void;
  /** The first task is in progress. */
  readonly #queue: { readonly costMs: number; readonly task: (() => void) | undefined }[] = [];
  /** The first handshake is in progress. */
  readonly #backlog: Handshake[] = [];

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

  /**
   * Like {@link run}, for a handshake. Node.js accepts one connection per turn, and serves the others in between. Returns
   * false if the backlog is full.
   */
  accept(handshake: Handshake): boolean {
    if (this.#backlog.length >= LISTEN_BACKLOG) return false;
    if (this.#backlog.push(handshake) === 1) this.#acceptNext();
    return true;
  }

  #acceptNext(turnsLeft = TURNS_PER_HANDSHAKE): void {
    const [next] = this.#backlog;
    if (next === undefined) return;
    this.run(next.costMs / TURNS_PER_HANDSHAKE, () => {
      if (turnsLeft > 1) {
        this.#acceptNext(turnsLeft - 1);
        return;
      }
      this.#backlog.shift();
      this.#acceptNext();
      next.complete();
    });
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
