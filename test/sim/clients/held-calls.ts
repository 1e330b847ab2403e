import type { AcquireCall } from '../../../src/base/api.js';
import type { RequestId } from '../../../src/base/ids.js';
import type { CallResult } from '../../../src/replica/types.js';
import type { Scheduler } from '../scheduler.js';

/** A waiter leaves the queue after this many milliseconds without an open call. */
const GRACE_MS = 1_000;

type Respond = (result: CallResult) => void;

interface Waiting {
  readonly calls: Set<Respond>;
  disconnectedSince: number;
}

/** The long polls that a {@link SingleCopy} holds, by request id, and the timers that end each wait. */
export class HeldCalls {
  readonly #scheduler: Scheduler;
  readonly #endWait: (requestId: RequestId) => void;
  readonly #waiting = new Map<RequestId, Waiting>();

  /** `endWait` is called when a wait times out, or when the waiter has had no open call for the grace period. */
  constructor(scheduler: Scheduler, endWait: (requestId: RequestId) => void) {
    this.#scheduler = scheduler;
    this.#endWait = endWait;
  }

  /** Whether the request has an open call. */
  has(requestId: RequestId): boolean {
    return (this.#waiting.get(requestId)?.calls.size ?? 0) > 0;
  }

  /** Holds a call for `holdMs`, then responds with the result of `queued`. */
  hold({ requestId, waitMs }: AcquireCall, holdMs: number, respond: Respond, queued: () => CallResult): void {
    let waiting = this.#waiting.get(requestId);
    if (waiting === undefined) {
      this.#waiting.set(requestId, (waiting = { calls: new Set(), disconnectedSince: 0 }));
      this.#scheduler.after(waitMs, () => {
        if (this.#waiting.has(requestId)) this.#endWait(requestId);
      });
    }
    waiting.calls.add(respond);
    this.#scheduler.after(holdMs, () => {
      if (this.#waiting.get(requestId)?.calls.has(respond) !== true) return;
      this.drop(respond);
      respond(queued());
    });
  }

  /** Removes a call that was cancelled or has its response. Removing a waiter's last call starts the grace period. */
  drop(respond: Respond): void {
    for (const [requestId, waiting] of this.#waiting) {
      if (!waiting.calls.delete(respond) || waiting.calls.size > 0) continue;
      const { now } = this.#scheduler;
      waiting.disconnectedSince = now;
      this.#scheduler.after(GRACE_MS, () => {
        const still = this.#waiting.get(requestId);
        if (still === waiting && still.calls.size === 0 && still.disconnectedSince === now) this.#endWait(requestId);
      });
    }
  }

  /** Ends the wait of a request and responds to all its calls with `result`. */
  respondAll(requestId: RequestId, result: () => CallResult): void {
    const calls = this.#waiting.get(requestId)?.calls ?? [];
    this.#waiting.delete(requestId);
    for (const respond of calls) respond(result());
  }
}
