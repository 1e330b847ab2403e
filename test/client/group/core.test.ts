/** Runs a worker that has only the core of docs/internals/group-protocol.md, on plain calls, beside the bundled ones. */
import { randomUUID } from 'node:crypto';
import { expect, it } from 'vitest';
import type { LeaseView } from '../../../src/base/api.js';
import type { RequestId } from '../../../src/base/ids.js';
import { acquire, acquireOf, granted, release, renew, responseOf } from '../../core/replica/helpers.js';
import { ascending, Fleet, TTL_MS } from './fleet.js';

const SHARDS = 14;

async function coreWorker({ cluster }: Fleet) {
  const id = randomUUID();
  const terms = () => ({
    requestId: randomUUID() as RequestId,
    ttlMs: TTL_MS,
    metadata: Object.entries({ member: id, shards: String(SHARDS) }),
  });
  const member = await granted(cluster, 'n1', acquireOf(`g/members/${id}`, terms()));
  const held: LeaseView[] = [];
  const step = async () => {
    for (const lease of [member, ...held]) expect(await renew(cluster, 'n1', lease)).toMatchObject([{ type: 'live' }]);
    const call = { type: 'list', prefix: 'g/members/', pageSize: 100, after: '', freshness: 'linearizable' } as const;
    const listed = responseOf(await cluster.answered(cluster.call('n1', call)));
    const members = listed.type === 'list' ? listed.domains.flatMap(({ lease }) => lease ?? []) : [];
    const rank = members.filter(({ token }) => token < member.token).length;
    const share = Math.ceil((SHARDS - rank) / members.length);
    for (const lease of held.splice(share)) await release(cluster, 'n1', lease);
    while (held.length < share) {
      const outcome = await acquire(cluster, 'n1', acquireOf('g/shards', { ...terms(), slots: SHARDS }));
      if (outcome.type !== 'granted') break;
      held.push(outcome.lease);
    }
  };
  return { held, step };
}

it.each([0, 2_000])('shares the shards through joins, leaves and crashes, at a delay of %i ms', async (delayMs) => {
  const fleet = await Fleet.of(2, { shards: SHARDS, rebalanceDelayMs: delayMs });
  const core = await coreWorker(fleet);
  const settled = async () => {
    for (let round = 0; round < 9; round++) await core.step().then(() => fleet.run(TTL_MS / 3));
    const theirs = fleet.workers.flatMap(({ running }) => [...running.keys()]);
    const own = core.held.map(({ domain }) => Number(domain.split('#')[1]));
    expect(ascending([...theirs, ...own])).toEqual([...Array(SHARDS).keys()]);
    return [own.length, ascending(fleet.shardCounts)];
  };
  expect(await settled()).toEqual([4, [5, 5]]);
  fleet.join();
  expect(await settled()).toEqual([3, [3, 4, 4]]);
  fleet.worker(0).quit.abort();
  expect(await settled()).toEqual([5, [4, 5]]);
  fleet.worker(1).crash();
  expect(await settled()).toEqual([7, [7]]);
  // The plain worker dies too.
  await fleet.run(2 * TTL_MS + delayMs);
  expect(fleet.shardCounts).toEqual([SHARDS]);
});
