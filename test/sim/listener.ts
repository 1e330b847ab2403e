import type { Header } from '../../src/base/api.js';
import type { ClientPort, WatchPort } from '../../src/replica/ports.js';
import type { CallId, CallResult, Event, WatchId } from '../../src/replica/types.js';
import { WatchTable } from '../../src/server/admission/watch-table.js';
import type { Server } from './ports.js';

/** A client call that has no response yet. */
interface Pending {
  readonly done: (header: Header, result: CallResult) => void;
  readonly lost: () => void;
}

/**
 * The client listener of one process, created when its replica starts. It tracks the open calls and watches, and
 * notifies each of them when the process ends.
 */
export class Listener implements ClientPort {
  readonly #dispatch: (event: Event) => void;
  readonly #calls = new Map<CallId, Pending>();
  readonly #table = new WatchTable();
  /** For each watch, the callback that tells its client that the process has ended. */
  readonly #lost = new Map<WatchId, () => void>();
  #lastCallId = 0;

  /** `dispatch` must do nothing once the process has ended. */
  constructor(dispatch: (event: Event) => void) {
    this.#dispatch = dispatch;
    this.#table.attach(dispatch);
  }

  /** The port that receives the replica's watch events. */
  get watchers(): WatchPort {
    return this.#table;
  }

  /** The number of open watch streams. */
  get watched(): number {
    return this.#table.size;
  }

  /** Implements {@link Server.call}. */
  readonly call: Server['call'] = (principal, timeoutMs, call, done, lost) => {
    const id = ++this.#lastCallId;
    this.#calls.set(id, { done, lost });
    this.#dispatch({ type: 'call', id, principal, timeoutMs, call });
    return () => {
      if (this.#calls.delete(id)) this.#dispatch({ type: 'cancel', id });
    };
  };

  answer(id: CallId, header: Header, result: CallResult): void {
    const pending = this.#calls.get(id);
    this.#calls.delete(id);
    pending?.done(header, result);
  }

  /** Implements {@link Server.watch}. */
  readonly watch: Server['watch'] = (principal, call, sink, lost) => {
    const id = this.#table.open(principal, call, sink);
    this.#lost.set(id, lost);
    return () => {
      if (this.#lost.delete(id)) this.#table.close(id);
    };
  };

  /** Tells every open call and watch that the process has ended. */
  end(): void {
    const all = [...[...this.#calls.values()].map(({ lost }) => lost), ...this.#lost.values()];
    this.#calls.clear();
    this.#lost.clear();
    for (const lost of all) lost();
  }
}
