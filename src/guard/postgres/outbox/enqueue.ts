import { domainProblem } from '../../../base/domain.js';
import { type FencedTransaction, type PostgresStatement, withSetupAdvice } from '../transaction.js';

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
   * because delivery may happen much later. The database rejects JSON of more than 16 MiB.
   */
  readonly payload: unknown;
  /**
   * Cancels the message if the domain accepts a higher token before a dispatcher claims the message. A delivery that
   * has already started is not stopped. Default: false.
   */
  readonly cancelIfSuperseded?: boolean;
}

/** A message whose payload is JSON text already, so its numbers need not fit a JavaScript number. */
export interface OutboxJsonEntry extends Omit<OutboxEntry, 'payload'> {
  /** The payload, such as `{"account": 1541815603606036481}`. The database rejects text that is not JSON. */
  readonly json: string;
}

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
export async function enqueue(tx: FencedTransaction, entry: OutboxEntry | OutboxJsonEntry): Promise<string> {
  const { text, values } = enqueueStatement(entry);
  const { rows } = await withSetupAdvice(tx.query(text, values));
  return String(rows[0]?.['id']);
}

/**
 * Returns the statement of {@link enqueue}, for `write` or an ORM's transaction. Its one row has the message's `id`.
 * Throws a TypeError if the entry is invalid.
 */
export function enqueueStatement(entry: OutboxEntry | OutboxJsonEntry): Required<PostgresStatement> {
  const { queue, domain, cancelIfSuperseded = false } = entry;
  const given: Partial<OutboxEntry & OutboxJsonEntry> = entry;
  const json: unknown = given.payload === undefined ? given.json : JSON.stringify(given.payload, rejectNonFinite);
  const problems = [];
  const problem = queueError(queue);
  if (problem !== undefined) problems.push(`queue ${problem}`);
  if (typeof json !== 'string') problems.push('json' in entry ? 'json must be a string' : 'payload must be JSON');
  else if (/\p{Surrogate}/u.test(json)) problems.push('json has half of a surrogate pair');
  if (problems.length > 0) throw new TypeError(`not an outbox entry: ${problems.join('; ')}`);
  // Unlike fencing.enqueue, this function is in every schema. Some drivers would encode a jsonb parameter again.
  const text = 'select fencing.outbox_put($1, $2, $3::text::jsonb, $4)::text as id';
  return { text, values: [queue, domain, json, cancelIfSuperseded] };
}

function rejectNonFinite(key: string, value: unknown): unknown {
  if (typeof value === 'number' && !Number.isFinite(value))
    throw new TypeError(
      `not an outbox entry: ${JSON.stringify(key)} of the payload is ${value}, which JSON cannot hold`,
    );
  return value;
}

/** Returns the problem of a queue's name, or undefined if it is valid. */
export function queueError(queue: string): string | undefined {
  if (queue.length > MAX_QUEUE_BYTES) return `has ${queue.length} bytes; at most ${MAX_QUEUE_BYTES} are allowed`;
  return domainProblem(queue);
}
