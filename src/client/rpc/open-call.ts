/** A call in flight, and its result. */
import type { Answer, Call, Header } from '../../base/api.js';
import type { ListEntry, LinkedList } from '../../base/collections/linked-list.js';
import { type Revision, ZERO_REVISION } from '../../base/revision.js';
import type { Moment } from '../clock.js';
import type { FencepostError } from '../errors.js';

/** The response type of a call. */
export type ResponseTo<C extends Call> = Extract<Answer, { readonly type: C['type'] }>;

/** A call that succeeded. */
export interface Succeeded<C extends Call> {
  readonly type: 'answer';
  readonly answer: ResponseTo<C>;
  /** Undefined for the few responses that have no header. */
  readonly header: Header | undefined;
  /** The time just before the successful attempt was sent. */
  readonly sentAt: Moment;
  /** The node's version. It is empty except in a status response. */
  readonly version: string;
  /** Whether an earlier attempt of the call has an unknown outcome, and so may still take effect. */
  readonly earlierUnknown: boolean;
}

/** A call that failed. */
export interface Failed {
  readonly type: 'failed';
  /** The error. Its `outcome` is `unknown` if the outcome of any attempt is unknown. */
  readonly error: FencepostError;
  /** The value of the `fencepost-revision` trailer (see `Failure`), or 0 if there was none. */
  readonly revision: Revision;
}

/** The result of a call after all its retries. */
export type CallOutcome<C extends Call> = Succeeded<C> | Failed;

/** A call in flight. */
export interface OpenCall<C extends Call> {
  /** Never rejects. */
  readonly result: Promise<CallOutcome<C>>;
  /** Fails the call with `error` at once, and ignores any later response. Has no effect on a finished call. */
  cancel(error: FencepostError): void;
}

/** The transport's side of an {@link OpenCall}. */
export class PendingCall<C extends Call> implements OpenCall<C> {
  readonly result: Promise<CallOutcome<C>>;
  /** Stops the current attempt or pause. */
  stop: (() => void) | undefined;
  readonly #entry: ListEntry;
  #resolve: ((outcome: CallOutcome<C>) => void) | undefined;

  /** The call stays in `open` until it ends. */
  constructor(open: LinkedList<Pick<OpenCall<Call>, 'cancel'>>) {
    this.result = new Promise((resolve) => {
      this.#resolve = resolve;
    });
    this.#entry = open.add(this);
  }

  /** Settles the result. Only the first call has an effect. */
  end(outcome: CallOutcome<C>): void {
    this.#entry.remove();
    this.#resolve?.(outcome);
  }

  cancel(error: FencepostError): void {
    this.stop?.();
    this.end(failed(error));
  }
}

/** Returns the result of a call that failed with `error`. */
export function failed(error: FencepostError, revision = ZERO_REVISION): Failed {
  return { type: 'failed', error, revision };
}
