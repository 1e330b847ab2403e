/** The scenarios that every client must pass. `test/suites/clients/conformance/README.md` describes them. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { until } from '../../../support/until.js';
import type { ProcessCluster } from '../../../support/processes/cluster.js';
import { granted, type Pending } from './adapter.js';
import type { Stage } from './stage.js';

/** For a lease that must survive. It leaves 10 s for the retries of a renewal. */
const KEPT_MS = 15_000;
/** For a lease that must be lost. */
const SHORT_MS = 5_000;
/** For a lease that only the client may end. It outlasts every wait of a test. */
const ENDLESS_MS = 3_600_000;
/** Shorter than the timeout of a client's first attempt, so that the client accepts the response. */
const DELAY_MS = 700;

/** The longest time for which rule 1 in `lease.proto` lets a client trust a call. */
const safeMs = (ttlMs: number): number => ttlMs * 0.99 - 50;

/** All clients share one kill, because each kill needs the whole cluster. */
export async function leaderKill(cluster: ProcessCluster, stages: readonly Stage[]): Promise<void> {
  const prepare = async (stage: Stage): Promise<() => Promise<void>> => {
    const { adapter, observer, domain } = stage;
    const contested = `${domain}/contested`;
    const rival = await observer.acquire(contested, { ttlMs: ENDLESS_MS });
    const waiting = adapter.send('acquire', { domain: contested, ttlMs: KEPT_MS, waitMs: ENDLESS_MS });
    await stage.untilQueued(contested);
    const lease = await adapter.hold(domain, KEPT_MS);
    return async () => {
      await stage.untilRenewed(lease, KEPT_MS);
      expect(waiting.response(), 'the waiter must keep waiting').toBeUndefined();
      await rival.release();
      expect((await granted(waiting)).token).toBeGreaterThan(rival.token);
      await adapter.release(lease);
      await stage.untilFree();
    };
  };
  const checks = await Promise.all(stages.map(prepare));
  await cluster.kill(await cluster.untilLeader());
  await Promise.all(checks.map((check) => check()));
}

/** The node that gets the next renewal stops responding. Behind a balancer, only a new connection gets away from it. */
export async function silentNode(stage: Stage): Promise<void> {
  const { adapter, links, domain } = stage;
  const lease = await adapter.hold(domain, KEPT_MS);
  for (const link of links) link.blockAt('toTarget', domain);
  await until('a renewal', () => links.some(({ holdsBytes }) => holdsBytes));
  const silent = links.find(({ holdsBytes }) => holdsBytes);
  silent?.partition();
  for (const link of links) if (link !== silent) link.heal();
  await stage.untilRenewed(lease, KEPT_MS);
  await adapter.release(lease);
  await stage.untilFree();
}

/** Every response arrives at least `DELAY_MS` after its request. Load only makes the bound easier to meet. */
export async function lateResponse(stage: Stage): Promise<void> {
  await stage.warmUp();
  for (const link of stage.links) link.delay(DELAY_MS, ['toClient']);
  const lease = await stage.adapter.hold(stage.domain, KEPT_MS);
  await stage.untilRenewed(lease, KEPT_MS, (remainingMs) => {
    expect(remainingMs, 'the safe deadline must count from the request').toBeLessThan(safeMs(KEPT_MS) - DELAY_MS + 5);
  });
}

/** Every round trip takes a fifth of the TTL, so each response arrives after a client would have retried its call. */
export async function slowLink(stage: Stage): Promise<void> {
  const lease = await stage.adapter.hold(stage.domain, KEPT_MS);
  for (const link of stage.links) link.delay(KEPT_MS / 10);
  await stage.untilRenewed(lease, KEPT_MS);
}

/** The renewals reach the cluster, but their responses arrive only after the safe deadline. */
export async function responseAfterDeadline(stage: Stage): Promise<void> {
  const { adapter, links } = stage;
  const [checked, unchecked] = [
    await adapter.hold(stage.domain, SHORT_MS),
    await adapter.hold(`${stage.domain}/2`, SHORT_MS),
  ];
  for (const link of links) link.block('toClient');
  await sleep(safeMs(SHORT_MS) + 5);
  expect(await adapter.check(checked)).toMatchObject({ valid: false, remainingMs: 0 });
  await until('both losses', () => adapter.reportedLoss(checked) && adapter.reportedLoss(unchecked));
  for (const link of links) link.heal();
  await stage.untilFree();
  expect(await adapter.check(checked), 'a lost lease must stay lost').toMatchObject({ valid: false });
}

/** The client wakes up without a network, so only its own clock can tell it of the loss. */
export async function pausePastTtl(stage: Stage): Promise<void> {
  const { adapter, links, observer, domain } = stage;
  const lease = await adapter.hold(domain, SHORT_MS);
  adapter.signal('SIGSTOP');
  const successor = await observer.acquire(domain, { ttlMs: ENDLESS_MS, waitMs: 90_000 });
  for (const link of links) link.partition();
  const first = adapter.send('check', { target: lease.id });
  adapter.signal('SIGCONT');
  expect(await first.result()).toMatchObject({ valid: false, remainingMs: 0 });
  await until('the loss', () => adapter.reportedLoss(lease));
  for (const link of links) link.heal();
  await adapter.release(lease);
  expect([await stage.token(), (await adapter.check(lease)).valid]).toEqual([successor.token, false]);
}

/** The grant of a waiter arrives after its safe deadline, but within the timeout of its poll. */
export async function lateGrant(stage: Stage): Promise<void> {
  const { adapter, observer, links, domain } = stage;
  // The shortest TTL that the cluster allows.
  const ttlMs = 3_000;
  const rival = await observer.acquire(domain, { ttlMs: ENDLESS_MS });
  const waiting = adapter.send('acquire', { domain, ttlMs, waitMs: ENDLESS_MS });
  await stage.untilQueued();
  for (const link of links) link.blockAt('toTarget', domain);
  await until('a poll', () => links.some(({ holdsBytes }) => holdsBytes));
  await rival.release();
  for (const link of links) {
    link.heal();
    link.block('toClient');
  }
  await until('the grant', () => stage.token());
  await sleep(ttlMs);
  for (const link of links) link.heal();
  // A client whose retry has renewed that grant may return it. Any other must ask again.
  expect((await granted(waiting)).token).toBeGreaterThan(rival.token);
}

/** A client that retried with a new request id would find the domain held by its own first attempt. */
export async function lostAcquireResponse(stage: Stage): Promise<void> {
  const acquire = await withheldGrant(stage);
  const token = await stage.token();
  for (const link of stage.links) {
    link.reset();
    link.heal();
  }
  expect((await granted(acquire)).token).toBe(token);
}

/** The cluster has granted the lease when the caller gives up, so the client must withdraw its request. */
export async function cancelAtGrant(stage: Stage): Promise<void> {
  const { adapter, observer, domain } = stage;
  const acquire = await withheldGrant(stage);
  await adapter.send('cancel', { target: acquire.id }).result();
  // A client may return before or after its withdrawal.
  await until('the cancellation', async () => acquire.response() !== undefined || (await stage.token()) === undefined);
  for (const link of stage.links) link.heal();
  expect(await acquire.result()).toMatchObject({ error: 'cancelled' });
  await stage.untilFree();

  // A cancellation races with a handoff. The client must either return the lease or give it back.
  for (const leadMs of [0, 1, 2, 4, 8, 16]) {
    const rival = await observer.acquire(domain, { ttlMs: ENDLESS_MS });
    const waiting = adapter.send('acquire', { domain, ttlMs: ENDLESS_MS, waitMs: ENDLESS_MS });
    await stage.untilQueued();
    await Promise.all([
      rival.release(),
      sleep(leadMs).then(() => adapter.send('cancel', { target: waiting.id }).result()),
    ]);
    const { error, token } = await waiting.result();
    if (token === undefined) expect(error).toBe('cancelled');
    else {
      expect(await stage.token(), 'a returned lease must not be withdrawn').toBe(BigInt(token));
      await adapter.release(waiting);
    }
    await stage.untilFree();
  }
}

/** Starts an acquire whose grant the links hold back. The domain's name identifies that response in either protocol. */
async function withheldGrant(stage: Stage): Promise<Pending> {
  await stage.warmUp();
  for (const link of stage.links) link.blockAt('toClient', stage.domain);
  const acquire = stage.adapter.send('acquire', { domain: stage.domain, ttlMs: ENDLESS_MS, waitMs: 0 });
  await until('the grant', async () => (await stage.token()) !== undefined);
  expect(acquire.response()).toBeUndefined();
  return acquire;
}
