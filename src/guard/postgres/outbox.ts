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
export { GuardError, type GuardErrorCode } from '../core/guard-error.js';
export { outboxDispatcher } from './outbox/dispatcher.js';
export { DeliveryError } from './outbox/delivery.js';
export { enqueue, enqueueStatement, outboxDomain } from './outbox/enqueue.js';
export type { OutboxEntry, OutboxJsonEntry } from './outbox/enqueue.js';
export type {
  DispatcherOptions,
  OutboxDispatcher,
  OutboxMessage,
  ParkedMessage,
  StoredMessage,
} from './outbox/types.js';
export type {
  FencedTransaction,
  PostgresConnection,
  PostgresPool,
  PostgresResult,
  PostgresStatement,
} from './transaction.js';
export type { Applied, FencedLease, LeaseInput, Missing, Outcome, Rejected, Retry, Stale } from '../core/types.js';
export type { SqlStatement } from '../core/statements.js';
export type { GuardEvent, ObserverOptions } from '../core/observer.js';
export type { WorkTimeOptions } from '../core/timeout.js';
