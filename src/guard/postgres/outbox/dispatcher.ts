import { checkLease } from '../../core/fence.js';
import { FencedCalls, requireApplied } from '../../core/fenced.js';
import { fencedOutcome } from '../../core/fenced-sql.js';
import { FenceMovedBackError } from '../../core/moved-back.js';
import { observerOf } from '../../core/observer.js';
import { FenceError } from '../../core/sql-errors.js';
import { withTimeout } from '../../core/timeout.js';
import type { FencedLease, LeaseInput, Outcome } from '../../core/types.js';
import { poolDriver } from '../fenced.js';
import { checkPool, codeOf, type FencedTransaction, type PostgresPool, warnOfLostConnections } from '../transaction.js';
import { senderOf } from './delivery.js';
import { outboxDomain } from './enqueue.js';
import {
  exchange,
  exchangeAtOnce,
  ISOLATION,
  mayPass,
  type Request,
  type Response,
  type Rules,
  withAsciiErrors,
} from './exchange.js';
import { payloadReader } from './large-payloads.js';
import { largePlaces, runLoop } from './loop.js';
import { withGrace } from './stopping.js';
import type { DispatcherOptions, OutboxDispatcher } from './types.js';
import { parkedReporter, warningOfFailures, warnOfOutage } from './warnings.js';

export const DEFAULT_CONCURRENCY = 16;
export const MAX_CONCURRENCY = 1_000;
export const DEFAULT_RETRY_MS = 3 * 86_400_000;
/** The SQL needs a count, although the span of a message's retries overrides it. */
const ATTEMPTS_WITH_SPAN = 10;
const MAX_ATTEMPTS = 1_000;
const MAX_GRACE_MS = 3_600_000;
export const MAX_RETRY_MS = 365 * 86_400_000;
/** The limit of a transaction. The default of three seconds is too short for a claim that meets a large cleanup. */
const LIMIT_MS = 10_000;
/** The server's limits do not end a wait on a connection to a host that has vanished. */
export const SILENCE_MS = 3 * LIMIT_MS;
/** The SQLSTATE of a character that the database's encoding lacks. */
const UNTRANSLATABLE = '22P05';

/**
 * Creates a dispatcher for one queue in the pool's database. Throws a TypeError if an option is invalid.
 *
 * Payloads of more than 256 KiB are read one at a time on a second connection, so the pool should allow two connections.
 * They use at most three quarters of the concurrent deliveries, and at most 12, so that they do not delay other messages.
 */
export function outboxDispatcher(pool: PostgresPool, options: DispatcherOptions): OutboxDispatcher {
  const rules = rulesOf(options);
  const { queue, onRetry = warnOfOutage(queue) } = options;
  const onParked = parkedReporter(options);
  const send = warningOfFailures(options, senderOf(options, payloadReader(pool, queue, SILENCE_MS)));
  const { concurrency = DEFAULT_CONCURRENCY, stopGraceMs = 0 } = options;
  checkRange('concurrency', concurrency, 1, MAX_CONCURRENCY);
  checkRange('stopGraceMs', stopGraceMs, 0, MAX_GRACE_MS);
  const domain = outboxDomain(queue);
  const observe = observerOf(options);
  checkPool('outboxDispatcher', pool, ['connect', 'query']);
  warnOfLostConnections(pool);

  const leaseOf = (given: LeaseInput): FencedLease => {
    const lease = checkLease(given);
    if (lease.domain !== domain) throw new TypeError(`the lease must be on ${domain}, not on ${lease.domain}`);
    return lease;
  };

  const driver = poolDriver(pool, ISOLATION);
  const calls = new FencedCalls();

  const attempt = async (lease: FencedLease, request: Request, abandoned?: AbortSignal): Promise<Outcome<Response>> => {
    const work = async (tx: FencedTransaction): Promise<Response> => {
      const response = await exchange(tx, rules, request);
      // Nobody would send these messages, and their claims would use up attempts.
      abandoned?.throwIfAborted();
      return response;
    };
    const run = (): Promise<Outcome<Response>> => fencedOutcome(driver, calls.begin(lease), LIMIT_MS, work);
    if (!calls.begin(lease).isFirst) {
      const value = await exchangeAtOnce(pool, { lease, limitMs: LIMIT_MS, abandoned }, rules, request);
      if (value !== undefined) return { status: 'applied', value, earlierIncarnation: undefined };
    }
    try {
      return await run();
    } catch (error) {
      if (!(error instanceof FenceMovedBackError)) throw error;
      // A lost commit can only repeat a delivery, which receivers expect. So the dispatcher raises the fence again.
      calls.forget(domain);
      return await run();
    }
  };

  const transact = async (
    lease: FencedLease,
    request: Request,
    abandoned?: AbortSignal,
  ): Promise<Outcome<Response>> => {
    try {
      return await attempt(lease, request, abandoned);
    } catch (error) {
      if (codeOf(error) !== UNTRANSLATABLE) throw error;
      return await attempt(lease, withAsciiErrors(request), abandoned);
    }
  };

  const reported = (done: Outcome<Response>): Outcome<Response> => {
    if (done.status === 'applied') for (const message of done.value.parked) onParked(message);
    return done;
  };

  const deliverBatch = async (lease: FencedLease, stop: AbortSignal): Promise<Outcome<number>> => {
    const claim = { wanted: concurrency, large: largePlaces(concurrency) };
    const done = reported(await transact(lease, { results: [], claim }));
    if (done.status !== 'applied') return done;
    const deliveries = done.value.claimed.map((message) => ({ message, abort: new AbortController() }));
    const abortAll = (): void => {
      for (const { abort } of deliveries) abort.abort(stop.reason);
    };
    if (stop.aborted) abortAll();
    stop.addEventListener('abort', abortAll);
    // Wait for the whole batch even if one message fails, so that no query is in flight when this function returns.
    const ends = await Promise.allSettled(
      deliveries.map(async ({ message, abort }) => {
        const result = await send(message, abort);
        return reported(await transact(lease, { results: [result] }));
      }),
    );
    stop.removeEventListener('abort', abortAll);
    for (const end of ends) {
      if (end.status === 'rejected') throw end.reason;
      if (end.value.status !== 'applied') return end.value;
    }
    return { ...done, value: ends.length };
  };

  const outlasting = async (lease: FencedLease, request: Request): Promise<Outcome<Response>> => {
    const abandon = new AbortController();
    try {
      const silence = (): Error => new Error(`the database did not respond within ${SILENCE_MS} ms`);
      return observe([lease], await withTimeout(transact(lease, request, abandon.signal), SILENCE_MS, silence));
    } catch (cause) {
      abandon.abort();
      const isPoolClosed = 'ending' in pool && pool.ending === true;
      if (!mayPass(cause) || isPoolClosed) throw cause;
      return { status: 'retry', attempts: 1, cause };
    }
  };

  return {
    async deliverDue(given, stop = new AbortController().signal) {
      const lease = leaseOf(given);
      return requireApplied(observe([lease], await deliverBatch(lease, stop)));
    },
    async run(given, signal) {
      const lease = leaseOf(given);
      const ports = { send, onRetry, exchange: (request: Request) => outlasting(lease, request).then(reported) };
      const rejection = await withGrace(given, signal, stopGraceMs, (stop) => runLoop(ports, concurrency, stop));
      if (rejection !== undefined) throw new FenceError(rejection);
    },
  };
}

function rulesOf({ queue, maxAttempts, retryForMs, keepOrder = true }: DispatcherOptions): Rules {
  checkRange('maxAttempts', maxAttempts, 1, MAX_ATTEMPTS);
  checkRange('retryForMs', retryForMs, 1, MAX_RETRY_MS);
  if (maxAttempts !== undefined && retryForMs !== undefined)
    throw new TypeError('give either maxAttempts or retryForMs, not both');
  if (maxAttempts !== undefined) return { queue, maxAttempts, retryForMs, keepOrder };
  return { queue, maxAttempts: ATTEMPTS_WITH_SPAN, retryForMs: retryForMs ?? DEFAULT_RETRY_MS, keepOrder };
}

function checkRange(name: string, value: number | undefined, min: number, max: number): void {
  if (value !== undefined && (!Number.isInteger(value) || value < min || value > max))
    throw new TypeError(`${name} must be an integer from ${min} to ${max}, not ${value}`);
}
