import { assert } from '../../../base/assert.js';
import type { Failure } from '../../../base/errors.js';
import type { WatchCall, WatchMessage } from '../../../base/watch.js';
import type { WatchEffect, WatchPort } from '../../../core/replica/ports.js';
import type { Event, Principal, WatchId } from '../../../core/replica/types.js';

/** The destination of one watch's messages. Neither method throws. */
export interface WatchSink {
  /** Sends a message and calls `sent` once it has left this process. */
  send(message: WatchMessage, sent: () => void): void;
  /** Ends the stream after the messages already sent, with status OK if `failure` is undefined. */
  end(failure: Failure | undefined): void;
}

/** The open watches of this node's clients. Assigns watch ids and routes the replica's watch effects to the streams. */
export class WatchTable implements WatchPort {
  readonly #open = new Map<WatchId, WatchSink>();
  #dispatch: ((event: Event) => void) | undefined;
  #last = 0;

  /** Attaches the running replica. Watches can be opened from then on. */
  attach(dispatch: (event: Event) => void): void {
    assert(this.#dispatch === undefined, 'a watch table serves one replica');
    this.#dispatch = dispatch;
  }

  /** False until a replica is attached. */
  get attached(): boolean {
    return this.#dispatch !== undefined;
  }

  /** The number of open watches. */
  get size(): number {
    return this.#open.size;
  }

  /** Opens a watch. The caller must call {@link close} when the stream closes for any reason. */
  open(principal: Principal, call: WatchCall, sink: WatchSink): WatchId {
    assert(this.#dispatch !== undefined, 'a watch was opened before the replica started');
    this.#last++;
    const id = this.#last;
    this.#open.set(id, sink);
    this.#dispatch({ type: 'watch', id, principal, call });
    return id;
  }

  /** Removes a watch whose stream has closed, and notifies the replica. */
  close(id: WatchId): void {
    if (this.#open.delete(id)) this.#dispatch?.({ type: 'watchClosed', id });
  }

  perform(effect: WatchEffect): void {
    const { id } = effect;
    const sink = this.#open.get(id);
    // The client has gone. The replica will learn that from its next batch of events.
    if (sink === undefined) return;
    if (effect.type === 'watchFailed') {
      sink.end(effect.failure);
      return;
    }
    const { header, update } = effect;
    sink.send({ header, update }, () => {
      if (this.#open.has(id)) this.#dispatch?.({ type: 'watchReady', id });
    });
    if (update.type === 'compacted') sink.end(undefined);
  }
}
