/** When a client in a large fleet keeps a silent connection, and when it opens another. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import type { TcpProxy } from '../../../support/tcp-proxy.js';
import { granted } from './adapter.js';
import { HOUR } from './long-calls.js';
import type { Stage } from './stage.js';

/** Two attempts of an acquire time out in this time. The first timeout that may cost a connection comes after 9 s. */
const STALL_MS = 4_000;
const DEFAULT_TTL_MS = 15_000;
/** A client may open its stream only after a few calls. */
const WARM_UPS = 3;

const closedSockets = (link: TcpProxy): number => 2 * link.accepted - link.open;

/** All links stall during an acquire. The client may connect to a further node, but replaces no connection. */
export async function keepsSlowConnections(stage: Stage, hasOneEndpoint: boolean): Promise<void> {
  const { adapter, links, domain } = stage;
  for (let n = 0; n < WARM_UPS; n++) await stage.warmUp();
  for (const link of links) link.lookFor(domain);
  await adapter.release(await adapter.hold(domain, HOUR.ttlMs));
  const before = links.map((link) => ({
    link,
    isInUse: link.hasCarried,
    accepted: link.accepted,
    closed: closedSockets(link),
  }));
  expect(
    before.some(({ isInUse }) => isInUse),
    'a link must have carried the lease',
  ).toBe(true);

  for (const link of links) link.partition();
  const acquire = adapter.send('acquire', { domain, ...HOUR });
  await sleep(STALL_MS);
  for (const link of links) link.heal();
  await adapter.release(await granted(acquire));

  for (const { link, isInUse, accepted, closed } of before) {
    const allowed = hasOneEndpoint || isInUse ? 0 : 1;
    expect(link.accepted - accepted, 'new connections after a stall').toBeLessThanOrEqual(allowed);
    // On a busy machine, the silence of another link may date from a probe that timed out long before the stall.
    if (isInUse) expect(closedSockets(link) - closed, 'closed sockets after a stall').toBe(0);
  }
}

/** A proxy swallows all connections of a holder, which must renew on a new one in time. */
export async function renewsPastDeadConnections(stage: Stage): Promise<void> {
  const { adapter, links, domain } = stage;
  const lease = await adapter.hold(domain, DEFAULT_TTL_MS);
  for (const link of links) link.swallow();
  // Each look at the lease costs CPU time, and no renewal can succeed yet.
  await sleep(DEFAULT_TTL_MS / 3);
  await stage.untilRenewed(lease, DEFAULT_TTL_MS);
  await adapter.release(lease);
}

/** A proxy swallows all connections of a waiter, which has no renewal that would replace them. */
export async function waitsPastDeadConnections(stage: Stage): Promise<void> {
  const { adapter, observer, links, domain } = stage;
  const rival = await observer.acquire(domain, HOUR);
  const waiting = adapter.send('acquire', { domain, ...HOUR });
  await stage.untilQueued();
  for (const link of links) link.swallow();
  await rival.release();
  await adapter.release(await granted(waiting));
}
