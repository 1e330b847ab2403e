import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { once } from 'node:events';
import { expect, it } from 'vitest';
import { TcpProxy } from '../../support/tcp-proxy.js';
import { until } from '../../support/until.js';

it('a stall holds back the rest of its connection, until its time has passed or the proxy heals', async () => {
  let received = '';
  const server = createServer((socket) => socket.on('data', (bytes) => (received += String(bytes)))).listen(
    0,
    '127.0.0.1',
  );
  await once(server, 'listening');
  const proxy = await TcpProxy.start((server.address() as AddressInfo).port);
  const client = connect(proxy.port, '127.0.0.1');
  try {
    proxy.stall((bytes) => (bytes > 4 ? Infinity : 10));
    client.write('one ');
    await until('the small chunk', () => received === 'one ');
    client.write('large ');
    await until('the large chunk to be held', () => proxy.holdsBytes);
    client.write('two');
    expect(received).toBe('one ');
    proxy.heal();
    await until('all chunks', () => received === 'one large two');
  } finally {
    client.destroy();
    await proxy.close();
    server.close();
  }
});

it('a connection that closes during a partition is closed at the other end when the partition heals', async () => {
  const accepted: Socket[] = [];
  const server = createServer((socket) => accepted.push(socket.on('error', () => undefined))).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const proxy = await TcpProxy.start((server.address() as AddressInfo).port);
  const clients = [0, 1].map(() => connect(proxy.port, '127.0.0.1'));
  const ended = [false, false];
  for (const [at, client] of clients.entries()) {
    client
      .on('error', () => undefined)
      .on('close', () => {
        ended[at] = true;
      });
    client.resume();
  }
  try {
    await until('both to be connected', () => accepted.length === 2);
    proxy.partition();
    accepted[0]?.resetAndDestroy();
    accepted[1]?.destroy();
    await until('the proxy to have noticed', () => proxy.open < 4);
    expect(ended).toEqual([false, false]);
    proxy.heal();
    await until('both to have ended', () => ended.every((each) => each));
  } finally {
    for (const client of clients) client.destroy();
    await proxy.close();
    server.close();
  }
});

it('the delayed bytes of a sender that dies behind a partition all arrive when it heals', async () => {
  const accepted: Socket[] = [];
  const server = createServer((socket) => accepted.push(socket)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const proxy = await TcpProxy.start((server.address() as AddressInfo).port);
  let received = '';
  const client = connect(proxy.port, '127.0.0.1').on('data', (bytes) => (received += String(bytes)));
  try {
    await until('the connection', () => accepted.length === 1);
    proxy.delay(300);
    proxy.partition();
    accepted[0]?.end('last words');
    await until('the bytes to be held', () => proxy.holdsBytes);
    proxy.heal();
    await until('all bytes', () => received === 'last words');
  } finally {
    client.destroy();
    await proxy.close();
    server.close();
  }
});
