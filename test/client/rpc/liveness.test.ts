import { expect, it } from 'vitest';
import type { NodeId } from '../../../src/base/ids.js';
import { ConnectionPolicy } from '../../../src/client/rpc/connection-policy.js';
import { Liveness } from '../../../src/client/rpc/liveness.js';
import { GRPC_JS } from '../../../src/client/rpc/retry.js';
import { FakeTime, header } from '../world.js';

/** How a node responds to checks. A node without an entry is silent. */
type Nodes = Record<string, { readonly leader?: string; readonly delayMs?: number }>;

/** Opens one call at the leader `a`. */
function waiting(nodes: Nodes, addresses = ['a', 'b'], subject = 'jobs/1', paceMs = 0) {
  const time = new FakeTime();
  const seen = { checks: [] as string[], movedAtMs: undefined as number | undefined };
  const from = (node: string, leader?: string) =>
    header({ node: node as NodeId, leader: leader as NodeId | undefined, paceMs });
  const policy = new ConnectionPolicy(addresses.length, GRPC_JS, () => 0);
  const liveness = new Liveness(addresses, policy, time.runtime.timers, (at, domain, done) => {
    const address = addresses[at] ?? '';
    seen.checks.push(`${address} ${domain}`);
    const node = nodes[address];
    return time.runtime.timers.set(node === undefined ? 4_000 : (node.delayMs ?? 0), () => {
      done(node && from(address, node.leader));
    });
  });
  const startMs = time.reading.monotonicMs;
  liveness.heard('a', from('a', 'a'));
  const untrack = liveness.track('a', subject, () => {
    seen.movedAtMs = time.reading.monotonicMs - startMs;
    untrack();
  });
  return { time, seen, liveness };
}

it.for<[string, Nodes, number]>([
  ['a frozen leader', { b: { leader: 'b' } }, 750],
  ['a partitioned leader that still responds', { a: {}, b: { leader: 'b' } }, 750],
  ['a leader that only this client cannot reach', { b: { leader: 'a' } }, 1_500],
])('a call leaves %s, and the checks then end', async ([, nodes, atMs]) => {
  const { time, seen } = waiting(nodes);
  await time.run(2_000);
  expect([seen.movedAtMs, time.timers]).toEqual([atMs, 0]);
});

it.for<[string, Nodes]>([
  ['its node is busy', { a: { leader: 'a', delayMs: 900 }, b: { leader: 'a' } }],
  ['all links are slow', { a: { leader: 'a', delayMs: 3_000 }, b: { leader: 'a', delayMs: 1_000 } }],
  ['no node has a leader', { a: {}, b: {} }],
  ['no node responds', {}],
])('a call stays if %s', async ([, nodes]) => {
  const { time, seen } = waiting(nodes);
  await time.run(20_000);
  expect(seen.movedAtMs).toBeUndefined();
});

it.for([
  ['jobs/', 'jobs/x'],
  ['', 'x'],
  ['gpu#3', 'gpu'],
])('an idle call on "%s" checks %s twice a second, even after a pause', async ([subject, domain = '']) => {
  const { time, seen } = waiting({ a: { leader: 'a' }, b: { leader: 'a' } }, undefined, subject);
  time.stall(60_000);
  await time.run(5_000);
  expect(seen).toEqual({ checks: Array<string>(10).fill(`a ${domain}`), movedAtMs: undefined });
});

it('a single endpoint is never checked', async () => {
  const { time, seen } = waiting({}, ['a']);
  await time.run(5_000);
  expect(seen.checks).toEqual([]);
});

it.for<[string, Nodes]>([
  ['responds', { a: { leader: 'a' } }],
  ['has no leader', { a: {}, b: {}, c: {} }],
])('a cluster that %s gets one check per pace', async ([, nodes]) => {
  const { time, seen } = waiting(nodes, ['a', 'b', 'c'], undefined, 1_000);
  await time.run(10_000);
  expect(seen.checks).toHaveLength(10);
});

it('the checks and their timer end in a large fleet, and resume when it has shrunk', async () => {
  const { time, seen, liveness } = waiting({ a: {} }, undefined, undefined, 2_000);
  await time.run(10_000);
  expect([seen.checks, time.timers]).toEqual([[], 0]);
  liveness.heard('a', header());
  await time.run(1_000);
  expect(seen.checks).toHaveLength(1);
});
