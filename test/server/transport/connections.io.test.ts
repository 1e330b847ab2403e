import { connect } from 'node:net';
import { afterEach, expect, it, onTestFinished } from 'vitest';
import { poolOf } from '../../support/pools.js';
import { until } from '../../support/until.js';
import { addresses, addressOf, closeAll, TestNode, track } from './harness.js';

afterEach(closeAll);

it('idle connections to the peer port neither keep a member out nor evict it', async () => {
  const list = await addresses('n1', 'n2');
  const pool = poolOf('peer', 8);
  const n1 = await track(new TestNode('n1', addressOf(list, 'n1'), list, { pool })).start();
  const leak = async (kept: number): Promise<void> => {
    const port = Number(n1.bind.split(':')[1]);
    const sockets = Array.from({ length: 40 }, () => connect(port, '127.0.0.1').on('error', () => undefined));
    for (const socket of sockets) onTestFinished(() => void socket.destroy());
    await until('the evictions', () => sockets.filter((socket) => !socket.resume().closed).length <= kept);
    expect(pool.size).toBe(8);
  };
  await leak(8);
  const n2 = await track(new TestNode('n2', addressOf(list, 'n2'), list)).start();
  await until('the four streams of n2', () => n1.all('hello').length === 4);
  await leak(4);
  await n2.reach(n1);
  expect(n1.all('hello')).toHaveLength(4);
});
