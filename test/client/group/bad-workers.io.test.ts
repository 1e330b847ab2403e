import { describe, expect, it } from 'vitest';
import type { ShardWork } from '../../../src/client/index.js';
import { pause } from '../../../src/client/pause.js';
import { Fleet, TTL_MS, untilStop } from './fleet.js';
import * as histories from './histories.js';

const fail = (): Promise<never> => Promise.reject(new Error('broken'));
const grants = ({ starts }: Fleet): number => new Set(starts.map(({ shard, token }) => `${shard} ${token}`)).size;

async function fleetOf(count: number, shards: number, work: ShardWork): Promise<Fleet> {
  const fleet = await Fleet.of(0, { shards });
  for (let at = 0; at < count; at++) fleet.join({}, work);
  await fleet.run(1_000);
  fleet.starts.length = 0;
  return fleet;
}

describe.each(Object.entries(histories))('%s', (_, history) => {
  it('seed 1', () => history(1));
});

it('a crash in the middle of a response leaves no second dead member', () => histories.crashLoops(108));

it('a dead newcomer does not keep replacements out of a group that a deploy drains', async () => {
  const fleet = await Fleet.of(3, { shards: 6, ttlMs: 30_000 });
  fleet.worker(2).crash();
  const replacement = fleet.join();
  expect(await fleet.run(2_000)).toEqual([]);
  for (const at of [0, 1]) fleet.worker(at).quit.abort();
  await fleet.run(2_000);
  expect(replacement.running.size).toBe(3);
});

describe('failing work', () => {
  it('moves nothing during or after an outage for all', async () => {
    let isDown = true;
    const fleet = await fleetOf(3, 6, (...all) => (isDown ? fail() : untilStop(...all)));
    await fleet.run(30_000);
    isDown = false;
    await fleet.run(100_000);
    expect([grants(fleet), fleet.shardCounts]).toEqual([6, [2, 2, 2]]);
  });

  it('moves nothing for one bad shard among others', async () => {
    const fleet = await fleetOf(3, 6, (shard, ...rest) => (shard === 0 ? fail() : untilStop(shard, ...rest)));
    await fleet.run(30_000);
    expect(grants(fleet)).toBe(1);
  });

  it('waits a whole period after its last good shard has failed', async () => {
    const fleet = await Fleet.of(1, { shards: 4 });
    const outage = new AbortController();
    let bad: number | undefined;
    const { warnings } = fleet.join({}, async (shard) => {
      bad ??= shard;
      if (shard !== bad) await pause(fleet.time.runtime.timers, 60_000, outage.signal);
      await fail();
    });
    await fleet.run(5 * TTL_MS);
    outage.abort();
    await fleet.run(TTL_MS);
    expect(warnings).toEqual([]);
  });

  it('moves nothing after a single failure of every shard', async () => {
    const fleet = await Fleet.of(1, { shards: 4 });
    let failures = 2;
    const { warnings } = fleet.join({}, (...all) => (failures-- > 0 ? fail() : untilStop(...all)));
    await fleet.run(20_000);
    expect([warnings, fleet.shardCounts]).toEqual([[], [2, 2]]);
  });

  it('moves a bad shard ever less often if a standby looks healthy', async () => {
    const fleet = await fleetOf(2, 1, fail);
    await fleet.run(180_000);
    expect(grants(fleet)).toBeLessThanOrEqual(8);
    expect(fleet.worker(0).warnings.join()).toMatch(/24000 ms.*48000 ms.*96000 ms/);
  });

  it('gives way if it fails slowly, and returns when the healthy worker leaves', async () => {
    const fleet = await Fleet.of(1, { shards: 4 });
    fleet.join({}, (_shard, _lease, stop) => pause(fleet.time.runtime.timers, 10_000, stop).then(fail));
    await fleet.run(35_000);
    expect(fleet.shardCounts).toEqual([4, 0]);
    fleet.worker(0).quit.abort();
    await fleet.run(TTL_MS);
    expect(fleet.shardCounts).toEqual([4]);
  });
});

it.for([
  { kind: 'returns cleanly', work: untilStop },
  { kind: 'never returns', work: () => new Promise(() => undefined) },
])('a worker whose hung work $kind backs off and gives way', async ({ work }) => {
  const fleet = await Fleet.of(1, { shards: 2 });
  const { errors } = fleet.join({ progressTimeoutMs: 100 }, work);
  expect((await fleet.run(20_000)).length).toBeLessThan(10);
  expect(errors[0]).toEqual([expect.stringContaining('progress()'), 1]);
  expect(fleet.worker(0).running.size).toBe(2);
});

it('the progress timeout skips the back-off, and restarts with each run', async () => {
  const fleet = await Fleet.of(0, { shards: 1 });
  let runs = 0;
  const work = () => (++runs < 4 ? Promise.reject(new Error('failed')) : new Promise(() => undefined));
  const { errors } = fleet.join({ progressTimeoutMs: 50 }, work);
  await fleet.run(20_000);
  expect(errors.findIndex(([message]) => message.includes('progress()'))).toBe(3);
});

it('work that returns early causes one warning and no error', async () => {
  const { warnings, errors } = (await fleetOf(1, 3, () => undefined)).worker(0);
  expect([warnings, errors]).toEqual([[expect.stringContaining('returned before')], []]);
});

it('an outage reports the loss of each shard and of the member lease', async () => {
  const fleet = await Fleet.of(1, { shards: 2 });
  await fleet.run(TTL_MS);
  fleet.worker(0).offline = true;
  await fleet.run(2 * TTL_MS);
  const losses = fleet.worker(0).errors.filter(([message]) => message.includes('LeaseLostError'));
  expect(losses.map(([, shard]) => shard).sort()).toEqual([0, 1, undefined]);
});
