/** Turns the callbacks of a watch into promises. */
import { WATCH_SILENCE_MS } from '../../base/protocol-times.js';
import type { Revision } from '../../base/revision.js';
import type { DecodedWatchMessage, WatchCall } from '../../base/watch.js';
import { onAbort } from '../abort.js';
import { errorFromFailure, type FencepostError, UnexpectedAnswerError, UnreachableError } from '../errors.js';
import { asOutage } from '../rpc/channel.js';
import { type Liveness, MOVED } from '../rpc/liveness.js';
import type { Runtime } from '../runtime.js';
import type { OpenedWatch, OpenWatch, WatchEnd, WatchListener } from './channel.js';

/** Why a watch has no further messages. */
export type Ending =
  | { readonly type: 'failed'; readonly error: FencepostError }
  | { readonly type: 'compacted'; readonly oldest: Revision }
  /** The caller's signal aborted, or the client was closed. */
  | { readonly type: 'aborted' };

/** The next message, or the reason why there is none. */
export type Next = { readonly type: 'message'; readonly message: DecodedWatchMessage } | Ending;

interface ReaderPorts {
  readonly open: OpenWatch;
  readonly liveness: Liveness;
  readonly runtime: Runtime;
  readonly closed: AbortSignal;
}

/**
 * Reads the messages of one watch on demand. The stream is paused while no read is pending, so a slow observer's
 * backlog stays on the server, which limits it.
 */
export class WatchReader {
  readonly #ports: ReaderPorts;
  readonly #prefix: string;
  readonly #endpoint: string;
  readonly #signals: readonly AbortSignal[];
  readonly #subscriptions: readonly (() => void)[];
  readonly #queue: DecodedWatchMessage[] = [];
  readonly #watch: OpenedWatch;
  #ending: Ending | undefined;
  #waiting: ((next: Next) => void) | undefined;

  constructor(ports: ReaderPorts, endpoint: string, call: WatchCall, signal: AbortSignal | undefined) {
    this.#ports = ports;
    this.#prefix = call.prefix;
    this.#endpoint = endpoint;
    this.#signals = signal === undefined ? [ports.closed] : [ports.closed, signal];
    const listener: WatchListener = {
      message: (message) => {
        ports.liveness.heard(endpoint, message.header);
        if (this.#waiting === undefined) {
          this.#queue.push(message);
          this.#watch.pause();
        } else this.#deliver({ type: 'message', message });
      },
      end: (end) => {
        const cause = end.type === 'unexpected' && ports.liveness.hasMetNode ? asOutage(end) : end;
        this.#end({ type: 'failed', error: errorFor(cause, endpoint) });
      },
    };
    this.#watch = ports.open(endpoint, call, listener, ports.closed);
    this.#subscriptions = this.#signals.map((each) => onAbort(each, this.#abort));
    if (this.#signals.some(({ aborted }) => aborted)) this.#abort();
  }

  /** Resolves with the next message. Buffered messages are delivered before a failure, but not before an abort. */
  next(): Promise<Next> {
    const message = this.#queue.shift();
    if (this.#ending?.type === 'aborted') return Promise.resolve(this.#ending);
    if (message !== undefined) return Promise.resolve({ type: 'message', message });
    if (this.#ending !== undefined) return Promise.resolve(this.#ending);
    return new Promise((resolve) => {
      const cancel = this.#ports.runtime.timers.set(WATCH_SILENCE_MS, () => {
        const message = `${this.#endpoint}: the watch received no message for ${WATCH_SILENCE_MS} ms`;
        this.#end({ type: 'failed', error: new UnreachableError(message, { outcome: 'not-done' }) });
      });
      const untrack = this.#ports.liveness.track(this.#endpoint, this.#prefix, () => {
        this.#end({
          type: 'failed',
          error: errorFor({ type: 'noResponse', reached: true, why: MOVED }, this.#endpoint),
        });
      });
      this.#waiting = (next) => {
        untrack();
        cancel();
        resolve(next);
      };
      this.#watch.resume();
    });
  }

  /** Ends the watch. */
  close(): void {
    for (const unsubscribe of this.#subscriptions) unsubscribe();
    this.#watch.close();
  }

  readonly #abort = (): void => {
    this.#end({ type: 'aborted' });
  };

  #end(ending: Ending): void {
    this.#ending ??= ending;
    if (ending.type === 'aborted') this.#ending = ending;
    this.#deliver(this.#ending);
  }

  #deliver(next: Next): void {
    const waiting = this.#waiting;
    this.#waiting = undefined;
    waiting?.(next);
  }
}

function errorFor(end: WatchEnd, endpoint: string): FencepostError {
  const notDone = { outcome: 'not-done' } as const;
  switch (end.type) {
    case 'failure':
      return errorFromFailure(end.failure, endpoint);
    case 'noResponse':
      return new UnreachableError(`${endpoint}: ${end.why}`, notDone);
    case 'unexpected':
      return new UnexpectedAnswerError(`${endpoint}: ${end.why}.`, notDone);
    case 'ended':
      return new UnreachableError(`${endpoint}: the node ended the watch without a reason`, notDone);
  }
}
