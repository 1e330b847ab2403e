/** The open calls of this node's clients. Each call gets one response, unless its client cancels it. */
import type { Call, Header } from '../../../base/api.js';
import { assert } from '../../../base/assert.js';
import { IntegerMap } from '../../../base/collections/integer-map.js';
import type { ClientPort } from '../../../core/replica/ports.js';
import type { CallId, CallResult, Event, Principal } from '../../../core/replica/types.js';
import type { ResultReceiver } from './call.js';

/** Assigns call ids, dispatches calls to the replica, and routes the responses back. */
export class CallTable implements ClientPort {
  readonly #open = new IntegerMap<ResultReceiver>();
  #dispatch: ((event: Event) => void) | undefined;
  #last = 0;

  /** Attaches the running replica. Calls can be opened from then on. */
  attach(dispatch: (event: Event) => void): void {
    assert(this.#dispatch === undefined, 'a call table serves one replica');
    this.#dispatch = dispatch;
  }

  /** False until a replica is attached. */
  get attached(): boolean {
    return this.#dispatch !== undefined;
  }

  /** The number of calls that are waiting for a response. */
  get size(): number {
    return this.#open.size;
  }

  /**
   * Opens a call. `receiver` gets at most one result, and none after {@link cancel} or if this method throws. With
   * `defer`, the replica gets the call only when that function starts it.
   */
  open(
    principal: Principal,
    timeoutMs: number,
    call: Call,
    receiver: ResultReceiver,
    defer?: (timeoutMs: number, start: (leftMs: number) => void) => void,
    fromFleet = false,
  ): CallId {
    assert(this.#dispatch !== undefined, 'a call was opened before the replica started');
    this.#last++;
    const id = this.#last;
    this.#open.set(id, receiver);
    if (defer !== undefined) {
      defer(timeoutMs, (leftMs) => {
        if (this.#open.has(id)) this.#dispatch?.({ type: 'call', id, principal, timeoutMs: leftMs, call });
      });
      return id;
    }
    try {
      const event = { type: 'call', id, principal, timeoutMs, call } as const;
      this.#dispatch(fromFleet ? { ...event, fromFleet } : event);
    } catch (error) {
      this.#open.delete(id);
      throw error;
    }
    return id;
  }

  /** Cancels a call that its client has abandoned. */
  cancel(id: CallId): void {
    if (this.#open.delete(id)) this.#dispatch?.({ type: 'cancel', id });
  }

  /** Ends every open call with `result`. The replica sees each call as cancelled. */
  endAll(header: Header, result: CallResult): void {
    for (const [id, receiver] of this.#open) {
      this.cancel(id);
      receiver.onResult(header, result);
    }
  }

  answer(id: CallId, header: Header, result: CallResult): void {
    const receiver = this.#open.get(id);
    if (receiver === undefined) return;
    this.#open.delete(id);
    receiver.onResult(header, result);
  }
}
