import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { expect, test } from 'vitest';
import { systemRuntime } from '../../src/client/runtime.js';
import { blockEventLoop } from './stub-server.js';
import { settle } from './world.js';

test('an overdue timer fires after pending I/O, and a cancelled timer never fires', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const accepted = once(server, 'connection') as Promise<[Socket]>;
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  const [other] = await accepted;
  const { timers } = systemRuntime();
  const order: string[] = [];
  socket.on('data', () => order.push('data'));
  await settle();
  other.write('x');
  const fired = new Promise<void>((resolve) => {
    timers.set(1, () => {
      order.push('timer');
      resolve();
    });
  });
  timers.set(1, () => order.push('cancelled'))();
  blockEventLoop(50);
  await fired;
  expect(order).toEqual(['data', 'timer']);
  socket.destroy();
  server.close();
});
