/** Shows a waiting user who holds the domain, and the position in its queue. */
import { setTimeout as pause } from 'node:timers/promises';
import type { Client } from '../../client/client.js';
import { FencepostError } from '../../client/errors.js';
import type { DomainInfo, WaiterInfo } from '../../client/views.js';

/** The delay before the first read, in milliseconds. A lease that is granted at once needs no read. */
const FIRST_READ_MS = 200;
const READ_INTERVAL_MS = 1_000;
/** How far the leader's clock may be behind this host's without confusing two requests of one name. */
const CLOCK_SLACK_MS = 250;

/** Calls `say` with a line whenever the holder or the position changes, until `signal` aborts. */
export async function showWaiting(
  client: Pick<Client, 'get'>,
  { domain, holder }: { readonly domain: string; readonly holder: string },
  say: (text: string) => void,
  signal: AbortSignal,
): Promise<void> {
  const earliest = Date.now() - CLOCK_SLACK_MS;
  let ownQueuedAt: number | undefined;
  let shown = '';
  for (let ms = FIRST_READ_MS; await pause(ms, true, { signal }).catch(() => false); ms = READ_INTERVAL_MS) {
    const info = await client.get(domain).catch((error: unknown) => {
      // The acquire reports an unreachable cluster. A token may also allow an acquire but no read.
      if (error instanceof FencepostError) return undefined;
      throw error;
    });
    if (info === undefined || info.queueLength === 0 || signal.aborted) continue;
    // Waiters have no public id, and may share a name. This request is the newest of its name when it first appears.
    const namesakes = info.waiters.filter((waiter) => waiter.holder === holder);
    const own = namesakes.find(({ queuedAt }) => queuedAt.getTime() === ownQueuedAt) ?? namesakes.at(-1);
    // On a busy host, a read can overtake the request, and show only an earlier one.
    if (own !== undefined && own.queuedAt.getTime() >= earliest) ownQueuedAt = own.queuedAt.getTime();
    const text = describe(domain, info, own);
    if (text !== shown) say(text);
    shown = text;
  }
}

function describe(domain: string, { lease, waiters, queueLength }: DomainInfo, own: WaiterInfo | undefined): string {
  const held = lease === undefined ? '' : `, held by ${lease.holder} since ${lease.grantedAt.toISOString()}`;
  const position = own === undefined ? `${queueLength} waiting` : `position ${waiters.indexOf(own) + 1} in the queue`;
  return `Waiting for ${domain}${held}; ${position}.`;
}
