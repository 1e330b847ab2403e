/** Many leases that are due together expire in entries of bounded size, with client calls in between. */
import { expect, it } from 'vitest';
import { MAX_INTERNAL_COMMAND_BYTES } from '../../../../src/base/limits.js';
import { MAX_DUE_PER_TICK } from '../../../../src/core/replica/timer-wheel.js';
import { entryCodec } from '../../../../src/wire/record/command.js';
import type { ClusterCall } from '../../../support/cluster-node.js';
import { MemoryCluster } from '../../../support/memory-cluster.js';
import { acquireOf } from '../helpers.js';
import { outcome } from '../waiters/kit.js';
import { EXTENDED_TAG, sized } from '../../../support/gate.js';

const LEASES = sized(15_000, 50_000);
const TTL_MS = 20_000;

it(
  `${LEASES} due leases expire within two seconds, in entries of at most 64 KiB, while acquires succeed`,
  { tags: [EXTENDED_TAG] },
  async () => {
    const cluster = new MemoryCluster({ nodes: 1 });
    const leader = await cluster.untilLeader();
    const { context } = cluster.replica(leader);
    for (let at = 0; at < LEASES; at++) {
      cluster.call(leader, acquireOf(`storm/${at}`, { ttlMs: TTL_MS }));
      if (at % 5_000 === 4_999) await cluster.run(20);
    }
    expect(context.lease.leases.size).toBe(LEASES);
    // No lease is renewed, as if all holders were in one failed zone. A pause of the leader makes all due at once.
    const begunAt = cluster.now;
    await cluster.run(TTL_MS * 1.01 - 100);
    expect(context.lease.leases.size).toBe(LEASES);
    cluster.pause(leader);
    await cluster.run(700);
    cluster.resume(leader);
    const expiries = new Map<number, number>();
    const acquires: ClusterCall[] = [];
    const endBy = cluster.now + 2_000;
    const live = (): number => [...context.lease.leases.keys()].filter((name) => name.startsWith('storm/')).length;
    while (context.lease.leases.size > acquires.length && cluster.now < endBy) {
      acquires.push(cluster.call(leader, acquireOf(`other/${acquires.length}`, { ttlMs: 60_000 })));
      await cluster.run(5);
      for (const [index, { command }] of context.leadership?.pending ?? []) {
        if (command.type === 'expire') expiries.set(index, entryCodec.encode(command).length);
      }
    }
    expect(live()).toBe(0);
    expect(cluster.now).toBeLessThan(endBy);
    expect(begunAt).toBeLessThan(cluster.now);
    // No Expire entry exceeds the size limit.
    expect(Math.max(...expiries.values())).toBeLessThanOrEqual(MAX_INTERNAL_COMMAND_BYTES);
    await cluster.run(20);
    expect(acquires.length).toBeGreaterThan(20);
    for (const call of acquires) {
      expect(outcome(call)).toMatchObject({ type: 'granted' });
      expect((call.answeredAt ?? Infinity) - call.sentAt).toBeLessThan(50);
    }
  },
);

it('expiries and checkpoints are proposed no faster than they are applied', async () => {
  const cluster = new MemoryCluster({ nodes: 3 });
  const leader = await cluster.untilLeader();
  const { context } = cluster.replica(leader);
  const count = 3 * MAX_DUE_PER_TICK;
  for (let at = 0; at < count; at++) cluster.call(leader, acquireOf(`storm/${at}`, { ttlMs: TTL_MS }));
  await cluster.run(200);
  expect(context.lease.leases.size).toBe(count);
  const onTheWay = (type: 'expire' | 'checkpoint'): number => {
    const commands = [...(context.leadership?.pending.values() ?? [])].map(({ command }) => command);
    return commands.reduce((sum, command) => sum + (command.type === type ? command.leases.length : 0), 0);
  };
  for (const [type, dueMs] of [
    ['checkpoint', TTL_MS / 2],
    ['expire', TTL_MS * 1.01 + 100],
  ] as const) {
    await cluster.until(`an open ${type}`, () => onTheWay(type) > 0, dueMs);
    // Half of the budget remains for the leases that are proposed while these are applied.
    expect(onTheWay(type)).toBe(MAX_DUE_PER_TICK / 2);
    // The partition blocks commits, but ends before the leader would step down.
    cluster.partition(leader, ...[...cluster.nodes.keys()].filter((node) => node !== leader));
    await cluster.run(200);
    expect(context.leadership).toBeDefined();
    expect(onTheWay(type)).toBe(MAX_DUE_PER_TICK);
    cluster.heal();
    await cluster.until('all decided', () => context.leadership?.expiry.leasesInFlight === 0, 1_000);
  }
  await cluster.until('all gone', () => context.lease.leases.size === 0, 2_000);
}, 60_000);
