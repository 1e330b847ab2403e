/**
 * Notices a forward stream that carries nothing. Entries and echoes use other connections, so a leader can commit although
 * no follower can bring it a call. A call may rightly wait for its result, so the leader acknowledges it with an empty frame.
 */
import type { Platform } from './platform.js';

/** The leader acknowledges calls after this long, unless it has sent a result meanwhile. */
export const FORWARD_ACK_MS = 500;

/** Calls `overdue` if something is owed for too long. It keeps one timer, because a debt arises with almost every call. */
export class Debt {
  readonly #platform: Platform;
  readonly #limitMs: number;
  readonly #overdue: () => void;
  #owedSinceMs: number | undefined;
  #cancelTimer: (() => void) | undefined;

  constructor(platform: Platform, limitMs: number, overdue: () => void) {
    this.#platform = platform;
    this.#limitMs = limitMs;
    this.#overdue = overdue;
  }

  /** Starts the time limit, unless it is running or has passed. */
  incur(): void {
    if (this.#owedSinceMs !== undefined) return;
    this.#owedSinceMs = this.#platform.nowMs();
    if (this.#cancelTimer === undefined) this.#checkAfter(this.#limitMs);
  }

  settle(): void {
    this.#owedSinceMs = undefined;
  }

  /** Settles the debt, and ends the timer too. */
  close(): void {
    this.settle();
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
  }

  #checkAfter(ms: number): void {
    this.#cancelTimer = this.#platform.after(ms, () => {
      this.#cancelTimer = undefined;
      if (this.#owedSinceMs === undefined) return;
      const leftMs = this.#owedSinceMs + this.#limitMs - this.#platform.nowMs();
      if (leftMs >= 1) this.#checkAfter(leftMs);
      else this.#overdue();
    });
  }
}
