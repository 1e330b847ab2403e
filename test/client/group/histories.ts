/** Seeded random histories of a group. Each checks what its faults may cost, and that the group settles afterwards. */
import { expect } from 'vitest';
import { createRandom, nextInt } from '../../../src/base/random.js';
import { createClient } from '../../../src/client/client.js';
import type { ShardWork } from '../../../src/client/index.js';
import { pause } from '../../../src/client/pause.js';
import { ascending, Fleet, type TestWorker, TTL_MS, untilStop } from './fleet.js';

const DELAY_MS = 3_000;
const STEP_MS = 100;

/** Every fifth seed has a TTL above the longest period of a worker. */
const ttlOf = (seed: number): number => (seed % 5 === 0 ? 40_000 : TTL_MS);

/** Starts a settled group. About half of its workers use the client `other`, and holder names often repeat. */
async function start(seed: number, other: typeof createClient, delays = [0, DELAY_MS], ttlMs = TTL_MS) {
  const random = createRandom(seed);
  const int = (low: number, high: number) => nextInt(random, low, high);
  const [size, shards, delayMs = 0] = [int(3, 6), int(4, 32), delays[seed % delays.length]];
  const fleet = await Fleet.of(0, { shards, ttlMs, rebalanceDelayMs: delayMs });
  const join = (create = createClient, work = untilStop) => fleet.join({}, work, { holder: `h${int(0, 3)}`, create });
  const joinAny = () => join(int(0, 1) === 0 ? other : createClient);
  const run = (ms: number) => {
    fleet.time.randomValue = int(0, 99) / 100;
    return fleet.run(ms);
  };
  const expectSettled = async (live: readonly TestWorker[]) => {
    await run(2 * ttlMs + 2 * delayMs + 1_000);
    expect(ascending(live.flatMap(({ running }) => [...running.keys()]))).toEqual([...Array(shards).keys()]);
    const counts = live.map(({ running }) => running.size);
    expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(1);
    expect(await run(TTL_MS)).toEqual([]);
  };
  const workers = Array.from({ length: size }, joinAny);
  await run(2 * delayMs + 1_000);
  const takeAny = () => workers.splice(int(0, workers.length - 1), 1)[0];
  return { int, size, shards, delayMs, workers, join, joinAny, takeAny, run, expectSettled };
}

const served = (workers: readonly TestWorker[]) => workers.reduce((sum, { running }) => sum + running.size, 0);

export async function crashLoops(seed: number, other = createClient): Promise<void> {
  const { int, size, shards, workers, join, run, expectSettled } = await start(seed, other);
  const loops = Array.from({ length: int(1, 2) }, () => ({ worker: join(), steps: int(2, 9) }));
  const counts: number[] = [];
  for (let step = 0; step < (4 * TTL_MS) / STEP_MS; step++) {
    await run(STEP_MS);
    counts.push(served(workers));
    for (const loop of loops.filter((each) => --each.steps === 0)) {
      loop.worker.crash();
      Object.assign(loop, { worker: join(), steps: int(2, 9) });
    }
  }
  expect(Math.min(...counts)).toBeGreaterThanOrEqual((shards * size) / (size + loops.length));
  await expectSettled([...workers, ...loops.map(({ worker }) => worker)]);
}

export async function surgeDeploy(seed: number, other = createClient): Promise<void> {
  const { int, size, shards, join, takeAny, run, expectSettled } = await start(seed, other, [DELAY_MS]);
  const ahead = int(0, 2);
  const fresh = Array.from({ length: ahead }, () => join());
  for (let old = takeAny(); old !== undefined; old = takeAny()) {
    await run(int(300, 600));
    if (fresh.length < size) fresh.push(join());
    await run(int(800, 2_000));
    old.quit.abort();
  }
  await run(500);
  expect(served(fresh)).toBe(shards);
  await expectSettled(fresh);
}

export async function failingWorkers(seed: number, other = createClient): Promise<void> {
  const { int, shards, delayMs, workers, join, run, expectSettled } = await start(seed, other);
  let isBroken = true;
  const broken = Array.from({ length: int(1, 3) }, () =>
    join(createClient, (...all) => (isBroken ? Promise.reject(new Error('broken')) : untilStop(...all))),
  );
  await run(7 * TTL_MS + 2 * delayMs);
  expect(served(workers)).toBe(shards);
  isBroken = false;
  await run(7 * TTL_MS);
  await expectSettled([...workers, ...broken]);
}

export async function churn(seed: number, other = createClient): Promise<void> {
  const { int, workers, joinAny, takeAny, run, expectSettled } = await start(seed, other, undefined, ttlOf(seed));
  for (let event = 0; event < 20; event++) {
    const joins = workers.length < 2 || int(0, 1) === 0;
    if (joins) workers.push(joinAny());
    else if (int(0, 1) === 0) takeAny()?.crash();
    else takeAny()?.quit.abort();
    await run(int(0, 1_000));
  }
  await expectSettled(workers);
}

/** An outage for all moves nothing while every worker has a failing shard. Workers of older releases lack that rule. */
export async function commonOutage(seed: number): Promise<void> {
  const random = createRandom(seed);
  const [size, share, ttlMs] = [nextInt(random, 2, 4), nextInt(random, 2, 4), ttlOf(seed)];
  const fleet = await Fleet.of(0, { shards: size * share, ttlMs });
  let failing: readonly number[] = [];
  const work: ShardWork = async (shard, _lease, stop) => {
    while (!stop.aborted) {
      if (failing.includes(shard)) throw new Error('the database is down');
      await pause(fleet.time.runtime.timers, STEP_MS, stop);
    }
  };
  const workers = Array.from({ length: size }, () => fleet.join({}, work));
  await fleet.run(TTL_MS);
  const owned = workers.map(({ running }) => [...running.keys()]);
  const leases = workers.flatMap(({ running }) => [...running.values()]);
  expect(leases).toHaveLength(size * share);
  // The first worker has no quiet shard, and the second has at least one.
  failing = owned.flatMap((shards, at) => shards.slice(at === 0 ? 0 : nextInt(random, at === 1 ? 1 : 0, share - 1)));
  await fleet.run(nextInt(random, 4, 6) * ttlMs);
  failing = [];
  await fleet.run(2 * ttlMs);
  expect(leases.filter((lease) => !lease.isHeld())).toEqual([]);
}
