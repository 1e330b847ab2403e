/** The record of every call that a client sent, with its reply. The checkers and the client history are built on it. */
import type { Call } from '../../../../src/base/api.js';
import type { Incarnation, NodeId } from '../../../../src/base/ids.js';
import type { Revision } from '../../../../src/base/revision.js';
import type { Reply } from '../../../../src/client/rpc/channel.js';

/** One transmission of a call to one node. A retry is a new attempt. */
export interface Attempt {
  readonly number: number;
  /** The name of the sending machine, which is unique in the run. */
  readonly client: string;
  /** The name of the sending process. */
  readonly process: string;
  /** The rate of the sender's clocks relative to true time. */
  readonly rate: number;
  readonly node: NodeId;
  readonly call: Call;
  /** The true time of the send. */
  readonly sentAt: number;
  /** The incarnation and revision of the node's response. Set even if the response is then lost. */
  respondedWith: { readonly incarnation: Incarnation | ''; readonly revision: Revision } | undefined;
  /** The reply that the sender received. It stays undefined if the sender cancels the call or is killed. */
  reply: Reply | undefined;
  /** The true time at which the sender received the reply. */
  receivedAt: number | undefined;
}

/** An attempt whose sender has received a reply. A timeout or a broken connection also counts as a reply. */
export type RepliedAttempt = Attempt & { readonly reply: Reply; readonly receivedAt: number };

/** Is notified of every attempt. */
export interface AttemptObserver {
  sent(attempt: Attempt): void;
  replied(attempt: RepliedAttempt): void;
  /** The sender cancelled the attempt or was killed. `reached` is true if the call may have arrived at the node. */
  dropped?(attempt: Attempt, reached: boolean): void;
  /** A client process was killed without closing its client. */
  killed?(process: string): void;
}

/** Numbers the attempts of a run and keeps them all. */
export class Attempts {
  readonly all: Attempt[] = [];
  readonly #observers: readonly AttemptObserver[];
  #open = 0;

  constructor(observers: readonly AttemptObserver[]) {
    this.#observers = observers;
  }

  /** The number of attempts that are still waiting for a reply. Dropped attempts do not count. */
  get open(): number {
    return this.#open;
  }

  /** Records that a call was sent. */
  sent(attempt: Omit<Attempt, 'number' | 'respondedWith' | 'reply' | 'receivedAt'>): Attempt {
    const { client, process, rate, node, call, sentAt } = attempt;
    const recorded: Attempt = {
      client,
      process,
      rate,
      node,
      call,
      sentAt,
      number: this.all.length + 1,
      respondedWith: undefined,
      reply: undefined,
      receivedAt: undefined,
    };
    this.all.push(recorded);
    this.#open++;
    for (const observer of this.#observers) observer.sent(recorded);
    return recorded;
  }

  /** Records that the sender received `reply` at the true time `at`. */
  replied(attempt: Attempt, reply: Reply, at: number): void {
    this.#open--;
    const replied: RepliedAttempt = Object.assign(attempt, { reply, receivedAt: at });
    for (const observer of this.#observers) observer.replied(replied);
  }

  /** Records that the sender cancelled the attempt or was killed. `reached` is true if the call may have arrived. */
  dropped(attempt: Attempt, reached: boolean): void {
    this.#open--;
    for (const observer of this.#observers) observer.dropped?.(attempt, reached);
  }

  /** Reports that a client process was killed without closing its client. */
  killed(process: string): void {
    for (const observer of this.#observers) observer.killed?.(process);
  }
}
