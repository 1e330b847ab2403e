/**
 * A transactional outbox for irreversible effects, such as an email, a payment or a call to an external service. A
 * guard cannot roll such an effect back. So the guarded transaction only records a message with {@link enqueue}, and a
 * dispatcher delivers it after the commit. The outbox needs PostgreSQL 14 or later, with this package's `fencing.sql`
 * and `outbox.sql` applied.
 *
 * The dispatcher holds its own lease, on {@link outboxDomain}. Claiming a message and marking it as delivered are
 * fenced, but sending cannot be. Delivery is therefore at least once. A message is sent again if the dispatcher
 * crashes, or is paused beyond its lease, between sending and marking. **The receiver must deduplicate by message id.**
 *
 * The producer's token is not checked again at delivery. The message was valid when it was committed, so it is
 * delivered even after the producer's tenure has ended. {@link OutboxEntry.cancelIfSuperseded} changes that.
 *
 * @packageDocumentation
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { domainProblem } from '../../base/domain.js';
import { serializable } from '../../base/json.js';
import { copyLease } from '../core/fence.js';
import { rejectGenerator } from '../core/finished.js';
import { observerOf, type ObserverOptions } from '../core/observer.js';
import { withTimeout, type WorkTimeOptions, workTimeoutOf } from '../core/timeout.js';
import type { FencedLease, LeaseInput, Outcome, Rejected, Stale } from '../core/types.js';
import { postgresFence } from './index.js';
import { checkPool, withSetupAdvice, type FencedTransaction, type PostgresPool } from './transaction.js';

export type { FencedTransaction, PostgresConnection, PostgresPool, PostgresResult } from './transaction.js';
export type { Applied, FencedLease, LeaseInput, Missing, Outcome, Rejected, Retry, Stale } from '../core/types.js';
export type { GuardEvent, ObserverOptions } from '../core/observer.js';
export type { WorkTimeOptions } from '../core/timeout.js';

/** A message to add to the outbox with {@link enqueue}. */
export interface OutboxEntry {
  /**
   * The queue, which selects the dispatcher, such as `mail`. It has 1 to 200 characters: letters, digits and
   * `._~:@+=-`, in segments separated by a single `/`.
   */
  readonly queue: string;
  /** The domain of one of the transaction's leases. Messages of one domain are delivered in transaction order. */
  readonly domain: string;
  /**
   * Any JSON value that PostgreSQL can store, which excludes U+0000. Include all data that the effect depends on,
   * because delivery may happen much later.
   */
  readonly payload: unknown;
  /**
   * Cancels the message if the domain accepts a higher token before a dispatcher claims the message. A delivery that
   * has already started is not stopped. Default: false.
   */
  readonly cancelIfSuperseded?: boolean;
}

/** A message as the dispatcher passes it to {@link DispatcherOptions.deliver}. */
export interface OutboxMessage {
  /** A UUID that stays the same across attempts. The receiver must use it as an idempotency key. */
  readonly id: string;
  /** The domain of the producer's lease. */
  readonly domain: string;
  /** The producer's token, for information. A receiver that fenced on it would reject validly committed messages. */
  readonly token: bigint;
  /** The enqueued payload. */
  readonly payload: unknown;
  /** The number of this delivery attempt, starting at 1. */
  readonly attempt: number;
}

/** Options for {@link outboxDispatcher}. */
export interface DispatcherOptions extends WorkTimeOptions, ObserverOptions {
  /** The queue whose messages the dispatcher delivers. */
  readonly queue: string;
  /**
   * Delivers one message. It must resolve only once the receiver has durably accepted the message.
   *
   * If it throws, the error is stored with the message and the delivery is retried. The delay starts at one second and
   * doubles up to five minutes. `signal` aborts when `workTimeoutMs` expires or the dispatcher is stopped. Up to 16
   * messages, each from a different domain, are delivered concurrently.
   */
  readonly deliver: (message: OutboxMessage, signal: AbortSignal) => Promise<void>;
  /**
   * The number of attempts after which a message is parked: an integer from 1 to 1 000. Default: 10. A parked message
   * appears in the view `fencing.outbox_set_aside` and no longer blocks later messages of its domain.
   */
  readonly maxAttempts?: number;
}

/** Delivers the messages of one queue. Its methods need a lease on the queue's {@link outboxDomain}. */
export interface OutboxDispatcher {
  /**
   * Delivers one batch of due messages: at most one per domain, and 16 in total. The value of an `applied` outcome is
   * the number of deliveries attempted, including failed ones; 0 means that no message was due.
   *
   * `stale` or `rejected` means that the lease is no longer usable, and the next dispatcher may send the last batch
   * again. Throws database errors, and a TypeError if the lease has the wrong domain.
   */
  deliverDue(lease: LeaseInput, signal?: AbortSignal): Promise<Outcome<number>>;
  /**
   * Delivers messages until `signal` aborts or the lease is stale or rejected. Pass the lease's own signal. While idle,
   * it polls every 500 ms. Returns the `stale` or `rejected` outcome, or undefined after an abort. Throws database
   * errors.
   */
  run(lease: LeaseInput, signal: AbortSignal): Promise<Stale | Rejected | undefined>;
}

/** The maximum number of concurrent deliveries, each from a different domain. */
const BATCH = 16;
const POLL_MS = 500;
const DEFAULT_ATTEMPTS = 10;
const MAX_ATTEMPTS = 1_000;
const MAX_QUEUE_BYTES = 200;

/**
 * Returns the domain on which the dispatcher of a queue must hold a lease: `outbox/` followed by the queue's name.
 * Throws a TypeError if the name is invalid.
 */
export function outboxDomain(queue: string): string {
  const problem = queueError(queue);
  if (problem !== undefined) throw new TypeError(`queue ${problem}`);
  return `outbox/${queue}`;
}

/**
 * Adds a message to the outbox as part of a guarded transaction, and returns its id. The message is delivered only if
 * the transaction commits. Throws a TypeError if the entry is invalid, and the database error FT002 if the transaction
 * has no lease on the entry's domain.
 */
export async function enqueue(tx: FencedTransaction, entry: OutboxEntry): Promise<string> {
  const { queue, domain, payload, cancelIfSuperseded = false } = entry;
  const json: unknown = JSON.stringify(payload);
  const problems = [];
  const problem = queueError(queue);
  if (problem !== undefined) problems.push(`queue ${problem}`);
  if (typeof json !== 'string') problems.push('payload must be JSON');
  if (problems.length > 0) throw new TypeError(`not an outbox entry: ${problems.join('; ')}`);
  const sql = 'select fencing.outbox_put($1, $2, $3::jsonb, $4)::text as id';
  const { rows } = await withSetupAdvice(tx.query(sql, [queue, domain, json, cancelIfSuperseded]));
  return String(rows[0]?.['id']);
}

/** Creates a dispatcher for one queue in the pool's database. Throws a TypeError if an option is invalid. */
export function outboxDispatcher(pool: PostgresPool, options: DispatcherOptions): OutboxDispatcher {
  const { queue, deliver, maxAttempts = DEFAULT_ATTEMPTS } = options;
  if (!Number.isInteger(maxAttempts) || maxAttempts < 1 || maxAttempts > MAX_ATTEMPTS) {
    throw new TypeError(`maxAttempts must be an integer from 1 to ${MAX_ATTEMPTS}, not ${maxAttempts}`);
  }
  const deliverMs = workTimeoutOf(options);
  const domain = outboxDomain(queue);
  const observe = observerOf(options);
  checkPool('outboxDispatcher', pool, ['connect', 'query']);
  const fence = postgresFence(pool);

  const claim = (lease: FencedLease): Promise<Outcome<OutboxMessage[]>> =>
    fence.run(lease, async (tx) => {
      const sql =
        'select c.id::text, c.domain, c.token::text, c.payload::text, c.attempt::text from fencing.outbox_claim($1, $2, $3) c';
      const { rows } = await withSetupAdvice(tx.query(sql, [queue, BATCH, maxAttempts]));
      return rows.map((row) => messageOf(row as ClaimedRow));
    });

  /** Delivers a message. Returns the error text if that failed, and undefined otherwise. */
  const send = async (message: OutboxMessage, stop: AbortSignal): Promise<string | undefined> => {
    const timeout = new AbortController();
    try {
      const sent = deliver(message, AbortSignal.any([timeout.signal, stop]));
      // Nothing reads the result, so a generator would never run and its message would be lost.
      await withTimeout(Promise.resolve(sent).then(rejectGenerator), deliverMs, () => {
        const error = new Error(`not delivered within ${deliverMs} ms`);
        timeout.abort(error);
        return error;
      });
      return undefined;
    } catch (error) {
      return textOf(error);
    }
  };

  const sendAndMark = async (lease: FencedLease, message: OutboxMessage, stop: AbortSignal) => {
    const error = await send(message, stop);
    return fence.run(lease, async (tx) => {
      await tx.query('select fencing.outbox_mark($1, $2, $3, $4)', [queue, message.id, error ?? null, maxAttempts]);
    });
  };

  const deliverBatch = async (lease: FencedLease, stop: AbortSignal): Promise<Outcome<number>> => {
    const claimed = await claim(lease);
    if (claimed.status !== 'applied') return claimed;
    const { value: messages, earlierIncarnation } = claimed;
    // Wait for the whole batch even if one message fails, so that no query is in flight when this function returns.
    const ends = await Promise.allSettled(messages.map((message) => sendAndMark(lease, message, stop)));
    for (const end of ends) {
      if (end.status === 'rejected') throw end.reason;
      if (end.value.status !== 'applied') return end.value;
    }
    return { status: 'applied', value: messages.length, earlierIncarnation };
  };

  const deliverDue = async (given: LeaseInput, stop = new AbortController().signal): Promise<Outcome<number>> => {
    const lease = copyLease(given);
    if (lease.domain !== domain) throw new TypeError(`the lease must be on ${domain}, not on ${lease.domain}`);
    // The copy has no listener, so a batch counts as one rejection.
    return observe([lease], await deliverBatch({ ...lease }, stop));
  };

  return {
    deliverDue,
    async run(lease, signal) {
      while (!signal.aborted) {
        const done = await deliverDue(lease, signal);
        if (done.status === 'stale' || done.status === 'rejected') return done;
        const more = done.status === 'applied' && done.value > 0;
        if (!more) await sleep(POLL_MS, undefined, { signal }).catch(() => undefined);
      }
      return undefined;
    },
  };
}

/** Converts any thrown value to a string that PostgreSQL can store. A `text` column cannot contain U+0000. */
function textOf(thrown: unknown): string {
  try {
    return String(thrown).replaceAll('\0', '\ufffd');
  } catch {
    return 'failed with something that has no text';
  }
}

/** A row from `fencing.outbox_claim`. The query casts all columns to text, so the driver's parsers do not matter. */
type ClaimedRow = Readonly<Record<'id' | 'domain' | 'token' | 'payload' | 'attempt', string>>;

function messageOf({ id, domain, token, payload, attempt }: ClaimedRow): OutboxMessage {
  return serializable({
    id,
    domain,
    token: BigInt(token),
    payload: JSON.parse(payload) as unknown,
    attempt: Number(attempt),
  });
}

function queueError(queue: string): string | undefined {
  if (queue.length > MAX_QUEUE_BYTES) return `has ${queue.length} bytes; at most ${MAX_QUEUE_BYTES} are allowed`;
  return domainProblem(queue);
}
