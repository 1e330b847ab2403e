import type { BootId } from '../../base/ids.js';
import type { CallId } from '../../core/replica/types.js';

/**
 * Assigns wire ids to the calls that are forwarded to one peer. Each attempt gets a new id, on the same stream or a new
 * one. The result of an earlier attempt can then never be mistaken for that of a retry, which takes effect later. The
 * first id is derived from the boot id, so results for an earlier process of this node do not match either.
 */
export class ForwardIds {
  readonly #wire = new Map<CallId, number>();
  readonly #calls = new Map<number, CallId>();
  #last: number;

  constructor(boot: BootId) {
    // The first id is below 2^51, so ids remain safe integers for any realistic number of calls.
    this.#last = Number.parseInt(boot.slice(0, 8), 16) * 2 ** 19;
  }

  /** Returns the wire id for a new attempt of `call`, and invalidates any earlier attempt. */
  issue(call: CallId): number {
    this.take(call);
    this.#last++;
    this.#wire.set(call, this.#last);
    this.#calls.set(this.#last, call);
    return this.#last;
  }

  /** Ends the attempt of `call` and returns its wire id, or undefined if there is no attempt. */
  take(call: CallId): number | undefined {
    const wire = this.#wire.get(call);
    if (wire === undefined) return undefined;
    this.#wire.delete(call);
    this.#calls.delete(wire);
    return wire;
  }

  /** Ends the attempt with this wire id and returns its call, or undefined if the attempt is no longer valid. */
  returned(wire: number): CallId | undefined {
    const call = this.#calls.get(wire);
    if (call !== undefined) this.take(call);
    return call;
  }

  /** Invalidates all attempts, after the stream to the peer has broken. */
  clear(): void {
    this.#wire.clear();
    this.#calls.clear();
  }
}
