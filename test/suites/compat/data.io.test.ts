/** The current build on data directories and LevelDB fences that earlier builds wrote. */
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { FULL_TAG } from '../../support/gate.js';
import type { AcquireRequest } from './api-client.js';
import { CURRENT } from './build.js';
import { checkStore } from './check-fences.js';
import { FixtureCluster, MEMBERS } from './fixture-cluster.js';
import { type ClusterManifest, readFixtures } from './manifest.js';
import { leveldb } from './stores/leveldb.js';

const FIXTURES = readFixtures();

for (const fixture of FIXTURES) {
  const stored = fixture.cluster;
  const nodes = join(fixture.folder, 'nodes');
  // The gate opens the oldest and the newest format.
  const tags = FIXTURES.slice(1, -1).includes(fixture) ? [FULL_TAG] : [];

  describe(`data of format ${fixture.format}`, { timeout: 180_000, tags }, () => {
    test('each directory opens alone, with its snapshot and its log tail', async () => {
      await using cluster = await FixtureCluster.create(CURRENT, nodes);
      // An isolated node cannot learn that its tail is committed, so it shows exactly its snapshot.
      await cluster.start(MEMBERS, { isolated: true });
      expect(BigInt(stored.tail.revision)).toBeGreaterThan(BigInt(stored.snapshot.revision));
      for (const name of MEMBERS) {
        await cluster.untilStatus(name, 'an open directory', (status) => status.limits !== null);
        expect(await cluster.api(name).call('GetStatus'), name).toMatchObject({
          term: stored.term,
          appliedRevision: stored.snapshot.revision,
          lastRevision: stored.tail.revision,
        });
        expect(await cluster.state(name), name).toMatchObject(stored.snapshot.state);
        if (stored.snapshot.hash !== undefined) expect(await cluster.stateHash(name), name).toBe(stored.snapshot.hash);
      }
    });

    test('the cluster replays the tail, continues every request, and issues greater tokens', async () => {
      await using cluster = await FixtureCluster.create(CURRENT, nodes);
      // A new leader drops waiters that stay silent, so these ask from before the first node listens. A waiter that was
      // lost and queued again would show a new time in the state.
      const waiting = stored.waiting.map((request) => ({ request, response: cluster.acquire(request) }));
      for (const { response } of waiting) response.catch(() => undefined);
      await cluster.start(MEMBERS);

      for (const name of MEMBERS) {
        const end = BigInt(stored.tail.revision);
        await cluster.untilStatus(name, 'the replayed tail', (status) => BigInt(status.appliedRevision) >= end);
        expect(await cluster.state(name), name).toMatchObject(stored.tail.state);
      }
      const { failedTenure } = stored.tail;
      if (failedTenure !== undefined) {
        // A page ends after a second or a few outages, even if it is still empty.
        const tenures = [];
        let pageToken = '';
        do {
          const page = await cluster.api('n1').call('GetHistory', { domain: failedTenure.domain, pageToken });
          tenures.push(...page.tenures);
          pageToken = page.nextPageToken;
        } while (pageToken !== '');
        expect(tenures).toMatchObject([failedTenure]);
      }
      await checkRequests(cluster, stored);
      if (stored.semaphores !== undefined) {
        const { semaphores } = await cluster.available(() => cluster.api('n1').call('ListSemaphores'));
        expect(semaphores).toMatchObject(stored.semaphores);
      }
      if (stored.schedules !== undefined) {
        const { schedules } = await cluster.available(() => cluster.api('n1').call('ListSchedules'));
        expect(schedules).toMatchObject(stored.schedules);
      }
      await checkCoolDownsAndSemaphore(cluster, stored);

      let highest = BigInt(stored.tail.revision);
      let share: object | null | undefined;
      for (const { request, response } of waiting) {
        await releaseHolder(cluster, request.domain, share);
        const { granted } = await response;
        expect(granted).toMatchObject({ holder: request.holder, metadata: request.metadata, ttlMs: request.ttlMs });
        expect(BigInt(granted?.token ?? 0)).toBeGreaterThan(highest);
        highest = BigInt(granted?.token ?? 0);
        share = granted?.share;
        expect(Boolean(share)).toBe(request.shared === true);
      }
    });

    test('the LevelDB guard enforces the stored fences', () => checkStore(fixture, leveldb));
  });
}

/** A repeated request gets its first outcome and never a second grant. Live leases can be renewed. */
async function checkRequests(cluster: FixtureCluster, { granted, ended }: ClusterManifest): Promise<void> {
  for (const { request, token } of granted) {
    const response = await cluster.acquire(request);
    expect(response, request.domain).toMatchObject({ granted: { token } });
    const leases = [response.granted?.share ?? { domain: response.granted?.domain, token }];
    const { results } = await cluster.available(() => cluster.api('n2').call('Renew', { leases }));
    expect(results, request.domain).toMatchObject([{ live: { ttlMs: request.ttlMs } }]);
  }
  for (const each of ended) {
    expect(await cluster.acquire(each.request), each.request.domain).toMatchObject({ ended: each.ended });
  }
}

async function checkCoolDownsAndSemaphore(cluster: FixtureCluster, stored: ClusterManifest): Promise<void> {
  const acquire = (fields: Pick<AcquireRequest, 'domain' | 'slots'>) =>
    cluster.acquire({ holder: 'newcomer', requestId: crypto.randomUUID(), ttlMs: 600_000, ...fields });
  const notGranted = (reason: string) => ({ notGranted: { reason: `NOT_GRANTED_REASON_${reason}` } });

  for (const domain of stored.coolingDown) {
    expect(await acquire({ domain }), domain).toMatchObject(notGranted('COOL_DOWN'));
  }
  const { name: domain, slots, freeSlot } = stored.semaphore;
  expect(await acquire({ domain, slots: slots + 1 })).toMatchObject(notGranted('SLOTS_DIFFER'));
  const { granted } = await acquire({ domain, slots });
  expect(granted?.domain).toBe(freeSlot);
  expect(BigInt(granted?.token ?? 0)).toBeGreaterThan(BigInt(stored.tail.revision));
  expect(await acquire({ domain, slots })).toMatchObject(notGranted('HELD'));
}

async function releaseHolder(cluster: FixtureCluster, domain: string, share?: object | null): Promise<void> {
  const api = cluster.api('n3');
  const { lease } = (await cluster.available(() => api.call('Get', { domain }))).domain;
  expect(await cluster.available(() => api.call('Release', { lease: share ?? lease }))).toMatchObject({
    released: true,
  });
}
