import { describe, expect, it } from 'vitest';
import { failure } from '../../../src/base/errors.js';
import type { Domain } from '../../../src/base/ids.js';
import { ClosedError, throwIfRejected } from '../../../src/client/errors.js';
import type { ShardWork } from '../../../src/client/index.js';
import { pause } from '../../../src/client/pause.js';
import { clientWorld, errorReply } from '../world.js';
import { ascending, Fleet, TTL_MS, untilStop } from './fleet.js';

function stopsAfter(fleet: Fleet, ms: number): ShardWork {
  return async (...all) => {
    await untilStop(...all);
    await pause(fleet.time.runtime.timers, ms);
  };
}

async function leasesOf({ cluster }: Fleet, prefix = ''): Promise<{ domain: string; token: bigint }[]> {
  const call = cluster.call('n1', { type: 'list', prefix, pageSize: 1_000, after: '', freshness: 'local' });
  const result = await cluster.answered(call);
  if (result.type !== 'answer' || result.answer.type !== 'list') throw new Error('the list failed');
  return result.answer.domains.map(({ domain, lease }) => ({ domain, token: BigInt(lease?.token ?? 0) }));
}

async function forceRelease(fleet: Fleet, prefix: string): Promise<void> {
  for (const { domain, token } of (await leasesOf(fleet, prefix)).slice(0, 1))
    throwIfRejected(fleet.worker(0).client.forceRelease(domain, token, 'test'));
}

function grow({ cluster }: Fleet, slots: number): Promise<unknown> {
  const name = 'g/shards' as Domain;
  return cluster.answered(cluster.call('n1', { type: 'changeSemaphore', name, action: 'grow', slots }));
}

function denyWatches({ watches }: Fleet): void {
  for (const listener of watches.keys())
    listener.end({ type: 'failure', failure: failure('UNAUTHENTICATED', 'the token has expired'), retryDelayMs: 0 });
}

describe('the division', () => {
  it("moves only the newcomer's shards at a join", async () => {
    const fleet = await Fleet.of(1, { shards: 64 });
    for (const moves of [32, 21, 16, 12]) {
      fleet.join();
      expect(await fleet.run(1_000)).toHaveLength(moves);
    }
    expect(fleet.shardCounts).toEqual([13, 13, 13, 13, 12]);
    expect(ascending(fleet.workers.flatMap(({ running }) => [...running.keys()]))).toEqual([...Array(64).keys()]);
  });

  it.each([0, 1, 2, 3, 4])("moves only the leaver's shards when rank %i leaves", async (rank) => {
    const fleet = await Fleet.of(5, { shards: 7 });
    const { quit, running } = fleet.worker(rank);
    const own = ascending(running.keys());
    quit.abort();
    expect(await fleet.run(500)).toEqual(own);
    expect(fleet.shardCounts).toEqual([2, 2, 2, 1]);
  });

  it.each([1, 2])('keeps standbys for %i shards, which take over from a dead worker after a TTL', async (shards) => {
    const fleet = await Fleet.of(4, { shards });
    expect(fleet.shardCounts).toEqual([1, shards - 1, 0, 0]);
    fleet.worker(0).offline = true;
    expect(await fleet.run(TTL_MS + 300)).toEqual([0]);
    expect(fleet.shardCounts).toEqual([1, shards - 1, 0]);
  });

  it('keeps at most 16 acquires open', async () => {
    const fleet = await Fleet.of(1, { shards: 100 });
    const { net } = fleet.worker(0);
    const { respond } = net;
    net.respond = (one) => (one.call.type === 'release' ? undefined : respond(one));
    const newcomer = fleet.join();
    await fleet.run(500);
    expect(newcomer.net.of('acquire').filter(({ call }) => call.domain === 'g/shards')).toHaveLength(16);
  });

  it('only renews once it has settled', async () => {
    const fleet = await Fleet.of(3, { shards: 2 });
    await fleet.run(TTL_MS);
    for (const { net } of fleet.workers) net.arrived.length = 0;
    await fleet.run(20_000);
    const types = fleet.workers.flatMap(({ net }) => net.arrived.map(({ call }) => call.type));
    expect(new Set(types)).toEqual(new Set(['renew']));
  });

  it('never runs the extra slots of a grown semaphore', async () => {
    const fleet = await Fleet.of(0, { shards: 4 });
    fleet.join({}, stopsAfter(fleet, 1_000));
    await fleet.run(2_000);
    await grow(fleet, 8);
    const { net } = fleet.join();
    expect(await fleet.run(3_000)).toEqual([2, 3]);
    expect(net.of('release').filter(({ call }) => JSON.stringify(call).includes('g/shards'))).toHaveLength(4);
    expect(await leasesOf(fleet, 'g/shards')).toHaveLength(4);
  });
});

describe('the rebalance delay', () => {
  const options = { shards: 23, rebalanceDelayMs: 6_000 };

  it.each([
    ['stop', 'start'],
    ['start', 'stop'],
    ['crash', 'start', 'wait'],
    ['crash', 'wait', 'start'],
  ])("moves only the restarted worker's shards, once and without the delay: %s, %s", async (...steps) => {
    const fleet = await Fleet.of(4, options);
    for (const worker of [1, 0, 3, 2].map((at) => fleet.worker(at))) {
      const own = ascending(worker.running.keys());
      const moved: number[] = [];
      for (const step of steps) {
        if (step === 'start') fleet.join();
        if (step === 'stop') worker.quit.abort();
        if (step === 'crash') worker.offline = true;
        moved.push(...(await fleet.run(step === 'wait' ? TTL_MS : 1_000)));
      }
      expect(ascending(moved)).toEqual(own);
      expect(fleet.shardCounts).toEqual([6, 6, 6, 5]);
    }
    expect(await fleet.run(7_000)).toEqual([]);
  });

  it('counts from the first of several joins', async () => {
    const fleet = await Fleet.of(2, options);
    fleet.join();
    expect(await fleet.run(4_000)).toEqual([]);
    fleet.join();
    expect(await fleet.run(2_500)).toHaveLength(11);
    expect(fleet.shardCounts).toEqual([6, 6, 6, 5]);
  });

  it('gives the shards to the others if no replacement comes', async () => {
    const fleet = await Fleet.of(3, options);
    fleet.worker(2).quit.abort();
    expect(await fleet.run(5_500)).toEqual([]);
    expect(await fleet.run(1_000)).toHaveLength(7);
  });
});

describe('the work', () => {
  it.each([
    { stopMs: 2_000, handoffMs: 2_000, errors: [] },
    { stopMs: Infinity, handoffMs: 4_000, errors: [[expect.stringContaining('still runs 4000 ms after'), 1]] },
  ])('delays a handoff by $handoffMs ms if it needs $stopMs ms to stop', async ({ stopMs, handoffMs, errors }) => {
    const fleet = await Fleet.of(0, { shards: 2 });
    const first = fleet.join({}, stopsAfter(fleet, stopMs));
    await fleet.run(500);
    fleet.join();
    expect(await fleet.run(handoffMs)).toEqual([]);
    expect(await fleet.run(500)).toEqual([1]);
    expect(first.errors).toEqual(errors);
  });

  it('is reported and restarted with back-off under the same lease if it throws', async () => {
    const fleet = await Fleet.of(0, { shards: 1 });
    const times: number[] = [];
    const { warnings } = fleet.join({ onError: undefined }, async () => {
      if (times.push(fleet.time.reading.monotonicMs) === 4) await pause(fleet.time.runtime.timers, 30_000);
      throw new Error('broken');
    });
    await fleet.run(31_500);
    expect(times.slice(1, 6).map((ms, at) => ms - (times[at] ?? 0))).toEqual([100, 200, 400, 30_100, 200]);
    expect(warnings).toEqual(times.map(() => 'fencepost: group g, shard 0: broken'));
    expect(new Set(fleet.starts.map(({ token }) => token)).size).toBe(1);
  });

  it('keeps its shard if it returns, and gets it again if it has released the lease', async () => {
    const fleet = await Fleet.of(0, { shards: 2 });
    fleet.join({}, (shard, lease) => (shard === 1 && fleet.starts.length <= 2 ? lease.release() : undefined));
    expect(await fleet.run(5_000)).toEqual([0, 1, 1]);
    expect(await leasesOf(fleet, 'g/shards')).toHaveLength(2);
  });

  it('ends before it starts again on a lost shard', async () => {
    const fleet = await Fleet.of(0, { shards: 2 });
    fleet.join({}, stopsAfter(fleet, 2_000));
    await fleet.run(500);
    await forceRelease(fleet, 'g/shards#0');
    expect(await fleet.run(2_000)).toEqual([]);
    expect(await fleet.run(1_500)).toEqual([0]);
  });
});

describe('a worker', () => {
  it('joins again as the youngest after the loss of its member lease', async () => {
    const fleet = await Fleet.of(2, { shards: 5 });
    await forceRelease(fleet, 'g/members/');
    await fleet.run(2_000);
    expect(fleet.shardCounts).toEqual([2, 3]);
  });

  it('stops its work during an outage, reports it, and comes back', async () => {
    const fleet = await Fleet.of(2, { shards: 5 });
    const worker = fleet.worker(0);
    worker.offline = true;
    await fleet.run(10_000);
    expect(worker.running.size).toBe(0);
    expect(worker.errors).toContainEqual([expect.stringContaining('UnreachableError'), undefined]);
    worker.offline = false;
    await fleet.run(3_000);
    expect(fleet.shardCounts).toEqual([2, 3]);
  });

  it('keeps its shards and lists the members again after its watch has failed', async () => {
    const fleet = await Fleet.of(2, { shards: 4 });
    denyWatches(fleet);
    fleet.worker(1).quit.abort();
    expect(await fleet.run(1_500)).toHaveLength(2);
    expect(fleet.shardCounts).toEqual([4]);
  });

  it.each(['signal', 'close', 'signal and close', 'denial'])('leaves nothing behind after a %s', async (cause) => {
    const fleet = await Fleet.of(0, { shards: 4, rebalanceDelayMs: 5_000 });
    const work: ShardWork = async (shard, lease, stop) => {
      await untilStop(shard, lease, stop);
      stop.throwIfAborted();
    };
    // The second worker leaves while it waits for shards.
    for (let count = 0; count < 2; count++) {
      fleet.join({}, work);
      await fleet.run(500);
    }
    for (const { quit, client, net } of fleet.workers) {
      const { respond } = net;
      net.respond = (one) => (one.call.type === 'list' ? errorReply('PERMISSION_DENIED') : respond(one));
      if (cause.includes('signal')) quit.abort();
      if (cause.includes('close')) throwIfRejected(client.close());
    }
    if (cause === 'denial') denyWatches(fleet);
    await fleet.run(1_000);
    const error = { code: cause === 'close' ? 'CLOSED' : 'PERMISSION_DENIED' };
    for (const { result, errors } of fleet.workers)
      expect({ result, errors }).toMatchObject({
        result: cause.includes('signal') ? 'left' : error,
        errors: { length: cause === 'denial' ? 1 : 0 },
      });
    expect([await leasesOf(fleet), fleet.time.timers, fleet.watches.size]).toEqual([[], 0, 0]);
  });

  it('leaves if onError throws', async () => {
    const fleet = await Fleet.of(0, { shards: 4 });
    const error = new Error('fatal');
    const fail = (): never => {
      throw error;
    };
    const worker = fleet.join({ onError: fail }, fail);
    await fleet.run(500);
    expect([worker.result, await leasesOf(fleet)]).toEqual([error, []]);
  });

  it('gets all problems of its arguments at once, and cannot use a closed client', async () => {
    const { client, net } = clientWorld();
    const options = { shards: 1_001, ttl: 1, rebalanceDelayMs: -1, stopTimeoutMs: 0, signal: 1, onError: 1 };
    await expect(client.group('x'.repeat(211), options as never, undefined as never)).rejects.toThrow(
      /unknown option ttl; shards .*; rebalanceDelayMs .*; stopTimeoutMs .*at most 210 .*; signal .*; onError .*; the last/,
    );
    await client.close();
    await expect(client.group('g', { shards: 1 }, untilStop)).rejects.toThrow(ClosedError);
    expect(net.arrived).toEqual([]);
  });
});

describe('another number of shards is rejected', () => {
  const DISAGREES = 'InvalidOptionsError: group g: this worker has shards: 8, but the worker "w0" has 4.';

  it('before the worker joins', async () => {
    const fleet = await Fleet.of(1, { shards: 4 });
    const wrong = fleet.join({ shards: 8 });
    await fleet.run(500);
    expect(String(wrong.result)).toContain(DISAGREES);
    expect(wrong.net.of('acquire')).toEqual([]);
  });

  it('for the younger of two workers that start together', async () => {
    const fleet = await Fleet.of(0, { shards: 4 });
    fleet.join();
    const wrong = fleet.join({ shards: 8 });
    expect(await fleet.run(500)).toEqual([0, 1, 2, 3]);
    expect(String(wrong.result)).toContain(DISAGREES);
  });

  it('until the old work has stopped and the semaphore has grown', async () => {
    const fleet = await Fleet.of(0, { shards: 4 });
    const { quit } = fleet.join({}, stopsAfter(fleet, 1_000));
    await fleet.run(2_000);
    await grow(fleet, 8);
    quit.abort();
    await fleet.run(200);
    for (const [shards, message] of [
      [8, DISAGREES],
      [9, 'semaphore delete g/shards'],
    ] as const) {
      const wrong = fleet.join({ shards });
      await fleet.run(1_000);
      expect(String(wrong.result)).toContain(message);
    }
    fleet.join({ shards: 8 });
    expect(await fleet.run(500)).toHaveLength(8);
  });
});
