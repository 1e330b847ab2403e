import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect, it } from 'vitest';
import { askResource } from './ask-resource.js';

it('a request fails if its connection is closed as soon as it is accepted', async () => {
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  try {
    const { port } = server.address() as AddressInfo;
    expect(await askResource(`http://127.0.0.1:${port}/open`, '{}', 500)).toBe('failed');
  } finally {
    server.close();
  }
});
