import { randomUUID } from 'node:crypto';
import { expect } from 'vitest';
import type { Client } from '../../../../src/client/index.js';
import { until } from '../../../support/until.js';
import { type Adapter, granted } from './adapter.js';

export const HOUR = { ttlMs: 3_600_000, waitMs: 3_600_000 };

/** Starts a wait, an election and a watch. `finish` releases their rivals, and requires all three to proceed. */
export async function longCalls(adapter: Adapter, observer: Client) {
  const prefix = `conformance/${randomUUID()}/`;
  const rivals = await observer.acquireAll([`${prefix}wait`, `${prefix}elect`], HOUR);
  const wait = adapter.send('acquire', { domain: `${prefix}wait`, ...HOUR });
  const election = adapter.send('elect', { domain: `${prefix}elect`, ttlMs: HOUR.ttlMs });
  for (const { domain } of rivals) await until('a waiter', async () => (await observer.get(domain)).queueLength === 1);
  const watch = adapter.send('watch', { prefix });
  await watch.result();
  const hasFailed = (): boolean => [wait, election, watch].some((call) => call.response()?.error !== undefined);
  const finish = async (): Promise<void> => {
    for (const rival of rivals) await rival.release();
    await granted(wait);
    const proceeds = (): boolean => adapter.events(election).length > 0 && adapter.events(watch).length >= 4;
    await adapter.until('the election and the changes', () => hasFailed() || proceeds());
    expect([election.response(), watch.response()]).toEqual([undefined, { id: watch.id }]);
  };
  return { hasFailed, finish };
}
