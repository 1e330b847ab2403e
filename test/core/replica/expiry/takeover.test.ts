/** The takeover bound is the longest time from the last renewal until the domain is free, across failovers. */
import { describe, expect, it } from 'vitest';
import { createRandom, nextInt } from '../../../../src/base/random.js';
import { leaderTtl } from '../../../../src/core/replica/expiry/clock.js';
import { acquireOf, granted, refOf } from '../helpers.js';
import { grantOf, scene, wait } from '../waiters/kit.js';

const TTL_MS = 6_000;

/** The bound is `FREE_MS` after the last renewal or grant reached the leader, plus `CHANGE_MS` per leader change. */
const FREE_MS = 1.03 * TTL_MS + 1_000;
const CHANGE_MS = 0.52 * TTL_MS + 1_000;

describe('a domain whose holder is gone', () => {
  it.each([1, 2, 3, 4, 5, 6])(
    'is granted to the next waiter within the takeover bound, despite repeated leader changes (seed %i)',
    async (seed) => {
      const random = createRandom(seed);
      const { cluster, leader } = await scene({ seed });
      const lease = await granted(cluster, leader, acquireOf('d', { ttlMs: TTL_MS, holder: 'gone' }));
      let lastAt = cluster.now;
      if (seed % 2 === 0) {
        await cluster.run(nextInt(random, 0, (2 * TTL_MS) / 3));
        await cluster.answered(cluster.call(leader, { type: 'renew', leases: [refOf(lease)] }));
        lastAt = cluster.now;
      }
      const nodes = [...cluster.nodes.keys()];
      const waiting = await wait(cluster, nodes.find((node) => node !== leader) ?? '', 'next', { ttlMs: 60_000 });
      const entry = waiting.call.node;
      let changes = 0;
      let leaderlessMs = 0;
      // Up to five leaders in a row lose their leadership before a full TTL has passed.
      while (changes < 5 && waiting.call.result === undefined) {
        const killed = await cluster.untilLeader();
        await cluster.run(nextInt(random, 500, 3_500));
        if (cluster.leader() !== killed) continue;
        if (killed === entry) {
          // The waiter's node must stay alive, so it is partitioned instead of killed.
          const others = nodes.filter((node) => node !== entry);
          cluster.partition(entry, ...others);
          const from = cluster.now;
          await cluster.until('another leader', () => ![undefined, entry].includes(cluster.leader()));
          leaderlessMs += cluster.now - from;
          cluster.heal();
        } else {
          cluster.kill(killed);
          const from = cluster.now;
          await cluster.until('another leader', () => cluster.leader() !== undefined);
          leaderlessMs += cluster.now - from;
          cluster.start(killed);
        }
        changes++;
      }
      const got = await grantOf(cluster, waiting.call, 120_000);
      expect(got.token).toBeGreaterThan(lease.token);
      const tookMs = cluster.now - lastAt;
      expect(changes).toBeGreaterThan(0);
      expect(tookMs).toBeLessThanOrEqual(FREE_MS + changes * CHANGE_MS + leaderlessMs);
      // No early expiry: the grant must not come before the holder's safe deadline.
      expect(tookMs).toBeGreaterThanOrEqual(TTL_MS);
    },
  );
});

describe('a leader that inherits many leases', () => {
  const PER_TICK = 3;
  const COUNT = 10;

  /** Kills a leader with ten leases. Returns as soon as its successor starts to serve. */
  async function successor() {
    const { cluster, leader } = await scene({ options: { timersPerTick: PER_TICK } });
    const leases = [];
    for (let at = 0; at < COUNT; at++) {
      leases.push(await granted(cluster, leader, acquireOf(`d/${at}`, { ttlMs: TTL_MS, holder: 'gone' })));
    }
    cluster.kill(leader);
    const serves = (): string | undefined =>
      [...cluster.nodes.keys()].find(
        (node) => node !== leader && cluster.replica(node).context.leadership?.ready !== undefined,
      );
    await cluster.until('another leader that serves', () => serves() !== undefined);
    const next = serves() ?? '';
    return { cluster, next, leases, context: cluster.replica(next).context };
  }

  const timed = ({ context }: Awaited<ReturnType<typeof successor>>): number | undefined =>
    context.leadership?.expiry.clock.timers.size;

  it('serves before it starts their timers, and starts a bounded number per tick', async () => {
    // Starting a million timers in one step took longer than the election timeout.
    // The leader then stepped down, and so did every later leader.
    const made = await successor();
    expect(timed(made)).toBeLessThanOrEqual(PER_TICK);
    for (let before = timed(made) ?? 0; before < COUNT; before = timed(made) ?? 0) {
      await made.cluster.until('more are timed', () => timed(made) !== before);
      expect((timed(made) ?? 0) - before).toBeLessThanOrEqual(PER_TICK);
    }
  });

  it('renews and shows any of them at once, and expires the others on time', async () => {
    const { cluster, next, leases, context } = await successor();
    const since = context.leadership?.ready?.since ?? 0;
    const [first, last] = [leases[0], leases[COUNT - 1]];
    if (first === undefined || last === undefined) throw new RangeError('ten leases expected');
    const renewal = cluster.call(next, { type: 'renew', leases: [refOf(last)] });
    const shown = cluster.call(next, { type: 'get', domain: first.domain, freshness: 'local' });
    await cluster.answered(renewal);
    expect(renewal.result).toMatchObject({ answer: { results: [{ type: 'live' }] } });
    const left = leaderTtl(TTL_MS) - (cluster.now - since);
    expect(shown.result).toMatchObject({ answer: { type: 'get', leftMs: expect.closeTo(left, -2) as number } });
    await cluster.run(1_000);
    await cluster.answered(cluster.call(next, { type: 'renew', leases: [refOf(last)] }));
    const live = (): number => context.lease.leases.size;
    await cluster.run(since + leaderTtl(TTL_MS) - cluster.now - 20);
    expect(live()).toBe(COUNT);
    await cluster.until('all but the renewed one gone', () => live() <= 1, 100);
    expect(context.lease.leases.has(last.domain)).toBe(true);
    await cluster.until('the renewed one gone', () => live() === 0);
  });
});
