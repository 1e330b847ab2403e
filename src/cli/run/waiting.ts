/** Shows a waiting user who holds the domain, and the position in its queue. */
import { setTimeout as pause } from 'node:timers/promises';
import type { Client } from '../../client/client.js';
import { FencepostError } from '../../client/errors.js';
import type { DomainInfo, WaiterInfo } from '../../client/views.js';

/** The delay before the first read, in milliseconds. A lease that is granted at once needs no read. */
const FIRST_READ_MS = 200;
const READ_INTERVAL_MS = 1_000;

/** Calls `say` with a line whenever the holder or the position changes, until `signal` aborts. */
export async function showWaiting(
  client: Pick<Client, 'get'>,
  { domain, holder }: { readonly domain: string; readonly holder: string },
  say: (text: string) => void,
  signal: AbortSignal,
): Promise<void> {
  let own: WaiterInfo | undefined;
  let shown = '';
  for (let ms = FIRST_READ_MS; await pause(ms, true, { signal }).catch(() => false); ms = READ_INTERVAL_MS) {
    const info = await client.get(domain).catch((error: unknown) => {
      // The acquire reports an unreachable cluster. A token may also allow an acquire but no read.
      if (error instanceof FencepostError) return undefined;
      throw error;
    });
    if (info === undefined || info.queueLength === 0 || signal.aborted) continue;
    // Waiters have no public id, and may share a name. This request was the newest of its name at the first read.
    const namesakes = info.waiters.filter((waiter) => waiter.holder === holder);
    own = namesakes.find(({ queuedAt }) => queuedAt.getTime() === own?.queuedAt.getTime()) ?? namesakes.at(-1);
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
