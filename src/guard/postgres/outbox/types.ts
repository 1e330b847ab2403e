import type { ObserverOptions } from '../../core/observer.js';
import type { WorkTimeOptions } from '../../core/timeout.js';
import type { Applied, LeaseInput } from '../../core/types.js';

/** A message that a dispatcher has claimed. */
export interface OutboxMessage {
  /** A UUID that stays the same across attempts. The receiver must use it as an idempotency key. */
  readonly id: string;
  /** The domain of the producer's lease. */
  readonly domain: string;
  /** The producer's token, for information. A receiver that fenced on it would reject validly committed messages. */
  readonly token: bigint;
  /** The parsed payload. Reading it throws a RangeError if parsing would round a number. Use {@link StoredMessage.json}. */
  readonly payload: unknown;
  /** The number of this delivery attempt, starting at 1. */
  readonly attempt: number;
}

/** A message as the dispatcher passes it to {@link DispatcherOptions.deliver}. */
export interface StoredMessage extends OutboxMessage {
  /** The payload as PostgreSQL's `jsonb` prints it, with every digit. A spread of the message omits this property. */
  readonly json: string;
}

/** A message that the dispatcher has given up. It stays until an operator retries or discards it. */
export interface ParkedMessage {
  /** The message's UUID. */
  readonly id: string;
  /** The domain of the producer's lease. */
  readonly domain: string;
  /** The number of attempts so far. */
  readonly attempts: number;
  /** The last error, with its causes. */
  readonly error: string;
}

/** Options for {@link outboxDispatcher}. */
export interface DispatcherOptions extends WorkTimeOptions, ObserverOptions {
  /** The queue whose messages the dispatcher delivers. */
  readonly queue: string;
  /**
   * Delivers one message. It must resolve only once the receiver has durably accepted the message.
   *
   * If it throws, the error is stored with the message and the delivery is retried. The delay starts at one second and
   * doubles up to five minutes. `signal` aborts when `workTimeoutMs` expires or the dispatcher is stopped. A
   * {@link DeliveryError} lengthens the delay, pauses the queue, or parks the message at once.
   */
  readonly deliver: (message: StoredMessage, signal: AbortSignal) => Promise<void>;
  /** How many messages are delivered at once, each from a different domain: an integer from 1 to 1 000. Default: 16. */
  readonly concurrency?: number;
  /** Replaces `retryForMs`: the number of attempts after which a message is parked, an integer from 1 to 1 000. */
  readonly maxAttempts?: number;
  /**
   * A message is parked when it fails this many milliseconds after its first attempt: an integer from 1 to
   * 31 536 000 000, which is a year. Default: three days. A parked message appears in the view `fencing.outbox_set_aside`.
   */
  readonly retryForMs?: number;
  /**
   * Whether a parked message still blocks the later messages of its domain, until an operator retries or discards it.
   * With false, they overtake it. Default: true.
   */
  readonly keepOrder?: boolean;
  /**
   * How long the deliveries in flight may continue after the signal of `run` has aborted, in milliseconds: an integer
   * from 0 to 3 600 000. It spares the receiver their repetition at a deploy. The loss of the lease ends them at once.
   * Default: 0.
   */
  readonly stopGraceMs?: number;
  /**
   * Called for each message that this dispatcher parks. If it throws, the dispatcher stops. A process warning reports the
   * message too, unless you give both this option and `keepOrder`.
   */
  readonly onParked?: (message: ParkedMessage) => void;
  /**
   * Called with each database error after which `run` continues, and the milliseconds since the database last served
   * it. If it throws, `run` throws that error. Default: a process warning, at most once a minute.
   */
  readonly onRetry?: (error: unknown, outageMs: number) => void;
}

/** Delivers the messages of one queue. Its methods need a lease on the queue's {@link outboxDomain}. */
export interface OutboxDispatcher {
  /**
   * Delivers one batch of due messages: at most one per domain, and `concurrency` in total. The result's `value` is
   * the number of deliveries attempted, including failed ones; 0 means that no message was due.
   *
   * Throws a `GuardError` if the lease is stale or rejected, and the next dispatcher may then send the last batch
   * again. Throws database errors, and a TypeError if the lease has the wrong domain.
   */
  deliverDue(lease: LeaseInput, signal?: AbortSignal): Promise<Applied<number>>;
  /**
   * Delivers messages until `signal` aborts. Pass the lease's own signal. While idle,
   * it polls every 500 ms. Throws a `FenceError` if the lease is stale or rejected.
   *
   * It outlasts a database that is unreachable, slow, full or read-only. It throws other database errors, such as a
   * wrong password or a missing schema.
   */
  run(lease: LeaseInput, signal: AbortSignal): Promise<void>;
}
