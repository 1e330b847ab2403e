/** The faults of the simulated network. */
import { describe, expect, test } from 'vitest';
import type { NodeId } from '../../../../src/base/ids.js';
import { NetworkFaults } from './faults.js';
import { QUIET, type TestProcess, TestWorld } from './fixtures.js';
import type { NetworkParameters } from './parameters.js';

const rounds = (process: TestProcess | undefined): number[] =>
  (process?.messages ?? []).flatMap((message) => (message.type === 'heartbeat' ? [message.round] : []));
const upTo = (n: number): number[] => Array.from({ length: n }, (_, at) => at + 1);

/** n1 sends n2 a heartbeat every millisecond. */
async function thousand(parameters: Partial<NetworkParameters>, calm = false): Promise<[TestWorld, number[]]> {
  const world = new TestWorld(['n1', 'n2'], { latencyMs: [1, 5], ...parameters });
  const [n1, n2] = (await world.cluster('n1', 'n2')) as [TestProcess, TestProcess];
  if (calm) world.network.endRandomFaults();
  for (const round of upTo(1_000)) {
    world.scheduler.after(round, () => {
      n1.beat(n2, round);
    });
  }
  await world.run(2_000);
  return [world, rounds(n2)];
}

const isSorted = (numbers: readonly number[]): boolean =>
  numbers.every((n, at) => at === 0 || n >= (numbers[at - 1] ?? 0));

describe('Raft messages', () => {
  test('all arrive in order when only latency spikes are enabled', async () => {
    const [, got] = await thousand({ spikeChance: 50 });
    expect(got).toEqual(upTo(1_000));
  });

  test('can be lost', async () => {
    const [world, got] = await thousand({ loss: 300 });
    expect(got.length).toBe(1_000 - (world.coverage.counts.get('message lost') ?? 0));
    expect(got.length).toBeGreaterThan(600);
    expect(got.length).toBeLessThan(800);
    expect(isSorted(got)).toBe(true);
  });

  test('can be duplicated', async () => {
    const [world, got] = await thousand({ duplicate: 500 });
    expect(new Set(got).size).toBe(1_000);
    expect(got.length).toBe(1_000 + (world.coverage.counts.get('message duplicated') ?? 0));
    expect(got.length).toBeGreaterThan(1_400);
  });

  test('can be replayed much later', async () => {
    const [world, got] = await thousand({ replay: 100 });
    expect(new Set(got).size).toBe(1_000);
    expect(got.length).toBe(1_000 + (world.coverage.counts.get('message replayed') ?? 0));
    let newest = 0;
    let oldest = 0;
    for (const round of got) {
      newest = Math.max(newest, round);
      oldest = Math.max(oldest, newest - round);
    }
    expect(oldest).toBeGreaterThan(300);
  });

  test('are not replayed once forgotten, as after a rollback of all directories', async () => {
    const world = new TestWorld(['n1', 'n2'], { replay: 1_000 });
    const [n1, n2] = (await world.cluster('n1', 'n2')) as [TestProcess, TestProcess];
    for (const round of upTo(100)) n1.beat(n2, round);
    await world.run(100);
    const before = rounds(n2).length;
    world.network.forgetMessages();
    n1.beat(n2, 101);
    await world.run(100);
    expect(rounds(n2).slice(before)).toEqual([101]);
  });

  test('can be reordered', async () => {
    const [world, got] = await thousand({ reorder: true });
    expect(got.toSorted((a, b) => a - b)).toEqual(upTo(1_000));
    expect(isSorted(got)).toBe(false);
    expect(world.coverage.counts.get('message reordered')).toBeGreaterThan(100);
  });

  test('all arrive in order after random faults have ended', async () => {
    const [, got] = await thousand({ loss: 300, duplicate: 500, replay: 200, reorder: true, spikeChance: 500 }, true);
    expect(got).toEqual(upTo(1_000));
  });

  test('of an earlier process are replayed only on new streams, and never to another incarnation', async () => {
    const world = new TestWorld(['n1', 'n2'], { replay: 1_000 });
    const [n1, n2] = (await world.cluster('n1', 'n2')) as [TestProcess, TestProcess];
    for (const round of upTo(100)) n1.beat(n2, round);
    await world.run(100);
    world.network.detach(n1.member.node, n1.boot, 'closed');
    await world.run(100);
    const before = n2.events.length;
    const again = world.start('n1');
    for (const round of upTo(100)) again.beat(n2, 1_000 + round);
    await world.run(500);
    const types = n2.events.slice(before).map(({ type }) => type);
    expect(types.indexOf('hello')).toBeLessThan(types.indexOf('message'));
    expect(
      rounds(n2)
        .slice(-100)
        .some((round) => round < 1_000),
    ).toBe(true);
    for (const [node, { boot }] of [
      ['n1', again],
      ['n2', n2],
    ] as const)
      world.network.detach(node as NodeId, boot, 'closed');
    const other = world.start('n2', 2);
    const from = world.start('n1', 2);
    for (const round of upTo(50)) from.beat(other, 2_000 + round);
    await world.run(500);
    expect(rounds(other).length).toBeGreaterThan(50);
    expect(rounds(other).every((round) => round > 2_000)).toBe(true);
  });
});

describe('partitions', () => {
  /** Applies `shape`, makes each node send to every other, and returns the links that delivered. */
  async function heard(
    names: readonly string[],
    shape: (faults: NetworkFaults) => void,
    seed = 1,
  ): Promise<Set<string>> {
    const world = new TestWorld(names, {}, seed);
    const processes = await world.cluster(...names);
    shape(new NetworkFaults(world.runtime, world.network, names as readonly NodeId[]));
    for (const from of processes) for (const to of processes) if (from !== to) from.beat(to, 1);
    await world.run(100);
    const links = (): string[] =>
      processes.flatMap((to) => to.messages.map((message) => `${message.from.node}>${to.member.node}`));
    const got = new Set(links());
    world.network.heal();
    await world.run(100);
    expect(links()).toHaveLength(names.length * (names.length - 1));
    return got;
  }
  const FIVE = ['n1', 'n2', 'n3', 'n4', 'n5'];

  test('can split the cluster in two, isolate a node, or isolate the leader', async () => {
    for (let seed = 1; seed <= 5; seed++) {
      const got = await heard(
        FIVE,
        (faults) => {
          faults.splitInTwo();
        },
        seed,
      );
      expect([8, 12]).toContain(got.size);
    }
    const rest = await heard(FIVE, (faults) => {
      faults.isolate('n2' as NodeId);
    });
    expect(rest.size).toBe(12);
    expect([...rest].some((link) => link.includes('n2'))).toBe(false);
    const three = await heard(['n1', 'n2', 'n3'], (faults) => {
      faults.isolateLeader('n3' as NodeId);
    });
    expect(three).toEqual(new Set(['n1>n2', 'n2>n1']));
  });

  test('can leave a bridge node between two groups that cannot reach each other', async () => {
    const got = await heard(FIVE, (faults) => {
      faults.bridge();
    });
    expect(got.size).toBe(2 * 2 + 4 * 2);
    const reach = FIVE.map((name) => [...got].filter((link) => link.startsWith(name)).length);
    expect(reach.toSorted()).toEqual([2, 2, 2, 2, 4]);
    const three = await heard(['n1', 'n2', 'n3'], (faults) => {
      faults.bridge();
    });
    expect(three.size).toBe(4);
  });

  test('can form a ring of neighbours, which is one-way for three nodes', async () => {
    const got = await heard(FIVE, (faults) => {
      faults.ring();
    });
    expect(FIVE.map((name) => [...got].filter((link) => link.startsWith(name)).length)).toEqual([2, 2, 2, 2, 2]);
    const three = await heard(['n1', 'n2', 'n3'], (faults) => {
      faults.ring();
    });
    expect(three.size).toBe(3);
    expect(new Set([...three].map((link) => link.slice(0, 2))).size).toBe(3);
  });

  test('can form a random graph, block one direction, or stall a link', async () => {
    const got = await heard(FIVE, (faults) => {
      faults.randomGraph(500);
    });
    expect(got.size).toBeGreaterThan(3);
    expect(got.size).toBeLessThan(17);
    const way = await heard(['n1', 'n2'], (faults) => {
      faults.anyOneWay();
    });
    expect(way.size).toBe(1);
    const clogged = await heard(['n1', 'n2'], (faults) => {
      faults.stall(150);
    });
    expect(clogged.size).toBe(1);
  });

  test('can swizzle: the links of one node fail one by one, and then recover one by one', async () => {
    const world = new TestWorld(FIVE);
    const processes = await world.cluster(...FIVE);
    const [n1, ...others] = processes;
    new NetworkFaults(world.runtime, world.network, FIVE as NodeId[]).swizzle('n1' as NodeId, 1_000);
    const hears = async (): Promise<number> => {
      const before = others.map((each) => each.messages.length);
      for (const each of others) n1?.beat(each, 1);
      await world.run(5);
      return others.filter((each, at) => each.messages.length > (before[at] ?? 0)).length;
    };
    const counts = new Set<number>();
    for (let step = 0; step < 100; step++) {
      counts.add(await hears());
      await world.run(7);
    }
    expect(counts.has(0)).toBe(true);
    expect([...counts].some((count) => count > 0 && count < 4)).toBe(true);
    await world.run(100);
    expect(await hears()).toBe(4);
  });
});

test.each([
  ['closed', 'refused', 2],
  ['power', 'other', 0],
  ['paused', 'other', 0],
  ['partitioned', 'other', 0],
] as const)(
  'after the fault "%s", a probe gives "%s" and %i streams end before the keepalive',
  async (how, outcome, early) => {
    const world = new TestWorld(['n1', 'n2']);
    const [n1, n2] = (await world.cluster('n1', 'n2')) as [TestProcess, TestProcess];
    const { node } = n2.member;
    const ended = (): number => n1.events.filter(({ type }) => type === 'streamEnded').length;
    if (how === 'paused') world.network.pause(node, n2.boot);
    else if (how === 'partitioned') world.network.partition(node, n1.member.node);
    else world.network.detach(node, n2.boot, how);
    n1.peers.perform({ type: 'probe', node });
    await world.run(1_000);
    expect(n1.events).toContainEqual({ type: 'probed', node, outcome });
    expect(ended()).toBe(early);
    await world.run(QUIET.keepAliveMs);
    expect(ended()).toBe(2);
  },
);

test('a second process on a machine dials its peers, which can challenge the first', async () => {
  const world = new TestWorld(['n1', 'n2']);
  const [first] = (await world.cluster('n1', 'n2')) as [TestProcess];
  const { counts } = world.coverage;
  await world.cluster('n1');
  expect([counts.has('second process refused'), counts.has('silent process replaced')]).toEqual([true, false]);
  world.network.pause(first.member.node, first.boot);
  await world.run(1_900);
  expect(counts.has('silent process replaced')).toBe(true);
});
