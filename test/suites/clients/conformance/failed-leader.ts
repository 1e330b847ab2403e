import { expect } from 'vitest';
import type { TcpProxy } from '../../../support/tcp-proxy.js';
import { until } from '../../../support/until.js';
import { granted } from './adapter.js';
import type { Stage } from './stage.js';

const TTL_MS = 15_000;
/** A client finds the leader within this many cycles. */
const WARM_UPS = 3;

/**
 * The link to the leader fails, while the other nodes still name that leader. A busy worker has time for only a few
 * attempts within a TTL, so it must not spend another one there.
 */
export async function failedLeader(stage: Stage): Promise<void> {
  const { adapter, links, domain } = stage;
  for (let n = 0; n < WARM_UPS; n++) await stage.warmUp();
  const lease = await granted(adapter.send('acquire', { domain, slots: 2, ttlMs: TTL_MS, waitMs: 0 }));
  const catchRenewal = async (): Promise<TcpProxy | undefined> => {
    // Only a renewal names a slot. A liveness check names its semaphore.
    for (const link of links) link.blockAt('toTarget', `${domain}#`);
    await until('a renewal', () => links.some(({ holdsBytes }) => holdsBytes));
    return links.find(({ holdsBytes }) => holdsBytes);
  };

  const failed = await catchRenewal();
  for (const link of links) if (link !== failed) link.heal();
  failed?.partition();
  await adapter.untilRenewed(lease, TTL_MS);
  failed?.heal();
  expect((await catchRenewal()) === failed, 'the next renewal must go elsewhere').toBe(false);
}
