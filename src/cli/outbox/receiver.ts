/** Posts messages over kept connections. No error quotes a secret, the URL's path or the response's body. */
import type { Dispatcher } from 'undici';
import { withTimeout } from '../../guard/core/timeout.js';
import { DeliveryError, type StoredMessage } from '../../guard/postgres/outbox.js';
import { untilAborted } from '../../guard/postgres/outbox/stopping.js';
import { retryAfterMsOf, type Throttle } from './throttle.js';
import { headersOf, type Webhook } from './webhook.js';

/** A connection is reusable only once its response has been read. A longer or later body costs the connection. */
const BODY_LIMIT = { bytes: 64 * 1024, ms: 1_000 };
/** A delivery waits this long for the body, because the next one would otherwise open another connection. */
const BODY_WAIT_MS = 100;

export interface Receiver {
  readonly webhook: Webhook;
  readonly connections: Dispatcher;
  readonly proxyNote: string | undefined;
  /** Without it, no response pauses the queue. */
  readonly throttle: Throttle | undefined;
}

/** Throws unless the response has a status of 2xx. */
export async function post(receiver: Receiver, message: StoredMessage, signal: AbortSignal): Promise<void> {
  const { webhook, connections, proxyNote, throttle } = receiver;
  const { origin, pathname, search } = new URL(webhook.url);
  const request = connections.request({
    origin,
    path: pathname + search,
    method: 'POST',
    headers: headersOf(webhook, message),
    body: message.json,
    signal,
  });
  // The library notices an abort only once it has a connection.
  const { statusCode, headers, body } = await untilAborted(request, signal).catch((cause: unknown) => {
    throw proxyNote === undefined ? cause : new Error(`the receiver gave no response (${proxyNote})`, { cause });
  });
  await discard(body);
  const retryAfterMs = retryAfterMsOf(headers);
  const pauseMs = throttle?.pauseAfter(message.domain, statusCode, retryAfterMs) ?? 0;
  if (statusCode >= 200 && statusCode < 300) return;
  const hint = 'location' in headers ? ', and redirects are not followed' : '';
  throw new DeliveryError(`the receiver responded with status ${statusCode}${hint}`, { retryAfterMs, pauseMs });
}

async function discard(body: Dispatcher.ResponseData['body']): Promise<void> {
  const timer = setTimeout(() => body.destroy(), BODY_LIMIT.ms);
  const read = body.dump({ limit: BODY_LIMIT.bytes }).finally(() => {
    clearTimeout(timer);
  });
  await withTimeout(read, BODY_WAIT_MS, Error).catch(() => undefined);
}
