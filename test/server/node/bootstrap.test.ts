/** Tests when the bootstrap driver ticks. Time is virtual. */
import { afterEach, expect, it, vi } from 'vitest';
import type { BootId, DirectoryId, Incarnation, NodeId } from '../../../src/base/ids.js';
import { STATE_LIMITS } from '../../../src/base/limits.js';
import { createBootstrap } from '../../../src/core/bootstrap/machine.js';
import { BootstrapDriver } from '../../../src/server/node/bootstrap.js';
import { START_UNIX_MS } from '../../support/memory-cluster.js';

afterEach(() => {
  vi.useRealTimers();
});

const memberOf = (digit: string) => ({
  node: `n${digit}` as NodeId,
  directory: digit.repeat(32) as DirectoryId,
  peerAddress: `n${digit}:1`,
});

it('stops ticking once every member holds the record, and ticks again for a new member', async () => {
  vi.useFakeTimers({ now: START_UNIX_MS });
  const [first, second, third] = [memberOf('1'), memberOf('2'), memberOf('3')];
  const drivers = new Map<NodeId, BootstrapDriver>();
  const formed: NodeId[] = [];
  const start = ({ node, directory }: typeof first, form: boolean): void => {
    const machine = createBootstrap({
      self: { node, directory },
      boot: directory as string as BootId,
      cluster: 'test',
      members: form ? [first, second] : [first, second, third],
      form,
      floor: undefined,
      freezeMs: 0,
      limits: STATE_LIMITS,
      incarnation: directory as string as Incarnation,
      genesis: undefined,
    });
    const driver = new BootstrapDriver(machine, {
      time: () => ({ nowMs: Date.now(), unixMs: Date.now() }),
      // The third node reaches no peer, so only an offer can give it the record.
      ask: (peer, request) =>
        (form ? drivers.get(peer.node)?.respond(request) : undefined) ?? Promise.reject(new Error('unreachable')),
      store: () => Promise.resolve(true),
      formed: () => formed.push(node),
      refused: (message) => expect.fail(message),
      superseded: (reason) => expect.fail(reason),
      rival: ({ node }) => expect.fail(node),
      failed: () => expect.fail('the record was not stored'),
      log: () => undefined,
    });
    drivers.set(node, driver);
    driver.start();
  };

  start(first, true);
  start(second, true);
  await vi.advanceTimersByTimeAsync(2_000);
  expect([formed, vi.getTimerCount()]).toEqual([['n1', 'n2'], 0]);

  drivers.get(first.node)?.configured([first, second, third]);
  await vi.advanceTimersByTimeAsync(2_000);
  start(third, false);
  await vi.advanceTimersByTimeAsync(2_000);
  expect(formed).toEqual(['n1', 'n2', 'n3']);

  for (const driver of drivers.values()) driver.stop();
  drivers.get(first.node)?.configured([first, second, third]);
  expect(vi.getTimerCount()).toBe(0);
});
