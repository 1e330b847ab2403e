/** Posts messages over kept connections. No error quotes a secret or the URL's path. */
import type { Dispatcher } from 'undici';
import { DeliveryError, type StoredMessage } from '../../guard/postgres/outbox.js';
import { untilAborted } from '../../guard/postgres/outbox/stopping.js';
import { excerptOf, readStart } from './response.js';
import { retryAfterMsOf, type Throttle } from './throttle.js';
import { headersOf, type Webhook } from './webhook.js';

export interface Receiver {
  readonly webhook: Webhook;
  readonly connections: Dispatcher;
  /** The timeout of one delivery attempt, which the caller enforces. */
  readonly timeoutMs: number;
  readonly proxyNote: string | undefined;
  /** Without it, no response pauses the queue. */
  readonly throttle: Throttle | undefined;
}

/** Throws unless the response has a status of 2xx. */
export async function post(receiver: Receiver, message: StoredMessage, signal: AbortSignal): Promise<void> {
  const { webhook, connections, proxyNote, throttle } = receiver;
  const endsAtMs = performance.now() + receiver.timeoutMs;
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
  const isAccepted = statusCode >= 200 && statusCode < 300;
  const start = await readStart(body, { isWanted: !isAccepted, leftMs: endsAtMs - performance.now() });
  const retryAfterMs = retryAfterMsOf(headers);
  const pauseMs = throttle?.pauseAfter(message.domain, statusCode, retryAfterMs) ?? 0;
  if (isAccepted) return;
  const hint = 'location' in headers ? ', and redirects are not followed' : '';
  const reason = `the receiver responded with status ${statusCode}${hint}${excerptOf(start, webhook)}`;
  throw new DeliveryError(reason, { retryAfterMs, pauseMs });
}
