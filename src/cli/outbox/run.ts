/** `fencepost outbox run`: campaigns for a queue's lease, and posts its messages while it holds that lease. */
import { hostname } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Address, parseAddress } from '../../base/address.js';
import { errorMessage } from '../../base/error-message.js';
import { MAX_TTL_MS } from '../../base/limits.js';
import { FencepostError } from '../../client/errors.js';
import type { Lease } from '../../client/lease/lease.js';
import { openFailure } from '../admin/open-failure.js';
import { ResourceError } from '../admin/resource-error.js';
import { FenceError, SetupError } from '../../guard/core/sql-errors.js';
import { tlsAdvice } from '../admin/postgres/tls-advice.js';
import { DeliveryError, outboxDispatcher, outboxDomain, type StoredMessage } from '../../guard/postgres/outbox.js';
import { textOf } from '../../guard/postgres/outbox/delivery.js';
import {
  DEFAULT_CONCURRENCY,
  DEFAULT_RETRY_MS,
  MAX_CONCURRENCY,
  MAX_RETRY_MS,
} from '../../guard/postgres/outbox/dispatcher.js';
import { queueError } from '../../guard/postgres/outbox/enqueue.js';
import { mayPass } from '../../guard/postgres/outbox/exchange.js';
import type { OptionSpec } from '../arguments/command.js';
import type { Input } from '../arguments/input.js';
import { connectClient } from '../connection/connect-client.js';
import type { ConnectionSettings } from '../connection/options.js';
import type { Resource } from '../fence/resources.js';
import { EXIT, type Io } from '../io.js';
import { checkSchema, leaveNote, readQueue } from './database.js';
import { Log } from './log.js';
import { type Obstacle, OutboxMetrics } from './metrics.js';
import { openPool, type Pool } from './pool.js';
import { post, type Receiver } from './receiver.js';
import { withoutExcerpt } from './response.js';
import { findRival, type SenderMetadata, senderMetadata } from './rival.js';
import { openRoute, proxyNote, readRoute, type Route, ROUTE_OPTIONS } from './route.js';
import { Throttle } from './throttle.js';
import { readWebhook, type Webhook, WEBHOOK_OPTIONS } from './webhook.js';

/** A sender that has been without its database for this long resigns, because another copy may reach it. */
const RESIGN_MS = 30_000;
const STALE_PAUSE_MS = 1_000;
const DATABASE_POLL_MS = 1_000;
/** The time for the requests in flight after a signal. Docker sends SIGKILL after ten seconds. */
const STOP_GRACE_MS = 5_000;
const SIGNALS = ['SIGINT', 'SIGTERM'] as const;
const DENIAL_ADVICE =
  'a client of fencepost deploy may run only the queues under its own prefixes, such as billing/mail for the prefix billing/';
const HIDDEN_IDENTITY =
  'this role cannot call pg_control_system(), so the sender will not notice a queue of the same name in another database';

export const RUN_OPTIONS: readonly OptionSpec[] = [
  ...WEBHOOK_OPTIONS,
  ...ROUTE_OPTIONS,
  {
    flag: 'concurrency',
    value: 'N',
    about: `with run: post up to this many messages at once, each from a different domain (1 to ${MAX_CONCURRENCY}, default ${DEFAULT_CONCURRENCY})`,
  },
  { flag: 'post-timeout-ms', value: 'MS', about: 'with run: the timeout of one delivery attempt (default 30s)' },
  {
    flag: 'retry-for-ms',
    value: 'MS',
    about: 'with run: park a message that has failed for this long (default 3d)',
  },
  {
    flag: 'overtake-parked',
    about: 'with run: keep sending the later messages of a domain while an earlier message is parked',
  },
  {
    flag: 'pause-per-domain',
    about:
      'with run: let a response such as 429 delay only the domain of its message; by default the whole queue also pauses when the receiver throttles 16 different domains in a row',
  },
  { flag: 'metrics-address', value: 'HOST:PORT', about: 'with run: serve /metrics for Prometheus (default: off)' },
  {
    flag: 'ttl-ms',
    value: 'MS',
    about: "with run: the TTL of the sender's lease (default: the cluster's default TTL)",
  },
];

interface Settings {
  readonly queue: string;
  readonly webhook: Webhook;
  readonly route: Route;
  readonly pausesQueue: boolean;
  readonly delivery: {
    readonly concurrency: number;
    readonly workTimeoutMs: number;
    readonly retryForMs: number;
    readonly keepOrder: boolean;
  };
  readonly metricsAddress: Address | undefined;
  readonly ttlMs: number | undefined;
}

interface Sender extends Settings {
  readonly pool: Pool;
  readonly receiver: Receiver;
  readonly log: Log;
  readonly metrics: OutboxMetrics;
  /** Describes an error of the database without its password. */
  readonly failure: (error: unknown) => ResourceError;
}

export function readRun(input: Input, io: Io): Settings {
  const queue = input.optionalOperand();
  const problem = queue === undefined ? 'is missing' : queueError(queue);
  if (problem !== undefined) input.addProblem(`the queue ${problem}`);
  const listen = input.text('metrics-address');
  const metricsAddress = listen === undefined ? undefined : parseAddress(listen);
  if (listen !== undefined && metricsAddress === undefined)
    input.addProblem(`--metrics-address must be HOST:PORT, such as 0.0.0.0:7501, not ${JSON.stringify(listen)}`);
  const webhook = readWebhook(input, io);
  return {
    queue: queue ?? '',
    webhook,
    route: readRoute(input, io, webhook.url),
    pausesQueue: !input.has('pause-per-domain'),
    delivery: {
      concurrency: input.integer('concurrency', 1, MAX_CONCURRENCY) ?? DEFAULT_CONCURRENCY,
      // The HTTP library gives up after five minutes.
      workTimeoutMs: input.integer('post-timeout-ms', 1, 300_000) ?? 30_000,
      retryForMs: input.integer('retry-for-ms', 1, MAX_RETRY_MS) ?? DEFAULT_RETRY_MS,
      keepOrder: !input.has('overtake-parked'),
    },
    metricsAddress,
    ttlMs: input.integer('ttl-ms', 1, MAX_TTL_MS),
  };
}

export async function run(
  settings: Settings,
  { address, source }: Resource,
  where: ConnectionSettings,
  io: Io,
  json: boolean,
): Promise<number> {
  const { queue, webhook, route, pausesQueue, metricsAddress } = settings;
  const log = new Log(io, json);
  const pool = openPool(address, io.folder, where.timeoutMs);
  const failure = (error: unknown): ResourceError => {
    if (error instanceof SetupError)
      return new ResourceError(error.code === 'NOT_MIGRATED' ? error.code : 'REFUSED', error.message);
    const { code, message } = openFailure(address, source, error);
    return new ResourceError(code, message + tlsAdvice(error));
  };
  const metrics = new OutboxMetrics(queue, () => readQueue(pool, queue));
  const receiver = {
    webhook,
    connections: await openRoute(route),
    timeoutMs: settings.delivery.workTimeoutMs,
    proxyNote: proxyNote(route),
    throttle: pausesQueue ? new Throttle() : undefined,
  };
  const sender = { ...settings, pool, receiver, log, metrics, failure };
  try {
    // A standby must not learn of a wrong password only when it is needed.
    await checkDatabase(sender);
    if (metricsAddress !== undefined) await metrics.listen(metricsAddress);
    if (webhook.keys.length === 0) log.say('unsigned', 'the receiver cannot verify the messages: give --secret-file');
    if (route.proxy.kind === 'none' && route.proxy.ignoredVariable !== undefined)
      log.say(
        'direct',
        `${route.proxy.ignoredVariable} is ignored: to use it, set NODE_USE_ENV_PROXY=1 or give --proxy`,
      );
    await campaign(sender, where).catch(async (error: unknown) => {
      await leaveNote(pool, queue, errorMessage(error)).catch(() => undefined);
      throw error;
    });
    return EXIT.ok;
  } finally {
    metrics.close();
    await Promise.all([receiver.connections.destroy(), pool.end()]);
  }
}

async function checkDatabase({ pool, log, failure }: Sender): Promise<void> {
  try {
    await checkSchema(pool);
  } catch (error) {
    if (!mayPass(error)) throw failure(error);
    log.sayRarely('database', failure(error).message);
  }
}

/** Tells the log, the metrics and `outbox status` why this copy cannot send. */
function report({ queue, pool, log, metrics }: Sender, obstacle: Obstacle, message: string): void {
  metrics.obstructedBy(obstacle);
  if (log.sayRarely(obstacle, message)) leaveNote(pool, queue, message).catch(() => undefined);
}

/**
 * Waits for the database, and returns the metadata of the lease, or undefined if `signal` aborts first. Without that
 * metadata, neither this copy nor a rival could notice the other.
 */
async function awaitDatabase(sender: Sender, signal: AbortSignal): Promise<SenderMetadata | undefined> {
  while (!signal.aborted) {
    try {
      await checkSchema(sender.pool);
      return await senderMetadata(sender.pool);
    } catch (error) {
      if (!mayPass(error)) throw sender.failure(error);
      report(sender, 'database', sender.failure(error).message);
    }
    await sleep(DATABASE_POLL_MS, undefined, { signal }).catch(() => undefined);
  }
  return undefined;
}

async function campaign(sender: Sender, where: ConnectionSettings): Promise<void> {
  const { queue, ttlMs, log } = sender;
  const quit = new AbortController();
  const onSignal = (): void => {
    log.say('stopping', `any requests in flight have ${STOP_GRACE_MS} ms to finish`);
    quit.abort(new Error('the sender was stopped'));
  };
  for (const signal of SIGNALS) process.once(signal, onSignal);
  const warn = (problem: FencepostError | string): void => {
    log.sayRarely('cluster', problem instanceof FencepostError ? problem.message : problem);
  };
  const client = connectClient(where, `${hostname()}/outbox-${process.pid}`, warn);
  const onRetry = ({ message }: FencepostError): void => {
    report(sender, 'cluster', message);
  };
  try {
    const metadata = await awaitDatabase(sender, quit.signal);
    if (metadata === undefined) return;
    const { database } = metadata;
    if (database === undefined) log.say('unchecked', HIDDEN_IDENTITY);
    const rival = database === undefined ? undefined : findRival(client, queue, database, quit.signal);
    const rivalError = rival?.finally(() => {
      quit.abort();
    });
    const options = { ...(ttlMs !== undefined && { ttlMs }), metadata, signal: quit.signal, onRetry };
    log.say('standby', `waiting for the lease on ${outboxDomain(queue)}`);
    while (!quit.signal.aborted)
      await client.elect(outboxDomain(queue), options, (lease, stop) => lead(sender, lease, stop));
    const error = await rivalError;
    if (error !== undefined) throw error;
  } catch (error) {
    if (error instanceof FencepostError && error.code === 'PERMISSION_DENIED') log.say('denied', DENIAL_ADVICE);
    throw error;
  } finally {
    quit.abort();
    await client.close();
    for (const signal of SIGNALS) process.off(signal, onSignal);
  }
}

async function lead(sender: Sender, lease: Lease, stop: AbortSignal): Promise<void> {
  const { queue, webhook, delivery, pool, log, metrics, failure } = sender;
  const resign = new AbortController();
  const signal = AbortSignal.any([stop, resign.signal]);
  const dispatcher = outboxDispatcher(pool, {
    queue,
    ...delivery,
    stopGraceMs: STOP_GRACE_MS,
    deliver: (message, abort) => deliver(sender, message, abort),
    onParked({ id, domain, attempts, error }) {
      log.say(
        'parked',
        `${id} of ${domain}, attempt ${attempts}: ${withoutExcerpt(error)}. Run fencepost outbox retry or discard`,
      );
    },
    onRetry(error, outageMs) {
      report(sender, 'database', failure(error).message);
      if (outageMs > RESIGN_MS) resign.abort(new Error('this copy cannot use the database, so another copy may try'));
    },
  });
  log.say('sending', `posting ${queue} to ${new URL(webhook.url).origin} with token ${lease.token}`);
  metrics.sender.set(1);
  const end = await dispatcher.run(lease, signal).then(
    () => undefined,
    (error: unknown) => {
      if (error instanceof FenceError) return error.outcome;
      throw failure(error);
    },
  );
  metrics.sender.set(0);
  if (end?.status === 'rejected') throw new ResourceError('REFUSED', end.message);
  if (end === undefined) log.say('resigned', errorMessage(signal.reason));
  else {
    log.say('resigned', `the database has accepted token ${end.fence}`);
    report(sender, 'stale_token', `token ${lease.token} is stale; if this repeats, run fencepost fence doctor`);
    await sleep(STALE_PAUSE_MS, undefined, { signal }).catch(() => undefined);
  }
}

async function deliver(sender: Sender, message: StoredMessage, signal: AbortSignal): Promise<void> {
  const { receiver, log, metrics } = sender;
  try {
    await post(receiver, message, signal);
    metrics.delivered();
  } catch (error) {
    metrics.attempts.inc({ result: 'failed' });
    log.sayRarely(
      'failed',
      `${message.id} of ${message.domain}, attempt ${message.attempt}: ${withoutExcerpt(textOf(error))}`,
    );
    if (error instanceof DeliveryError && error.pauseMs > 0)
      log.sayRarely(
        'throttled',
        `${withoutExcerpt(error.message)}, which asks the whole queue to pause for ${error.pauseMs} ms`,
      );
    throw error;
  }
}
