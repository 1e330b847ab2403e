/** The node of `fencepost/testing` must stop serving and report the error when its store fails. */
import { createConnection } from 'node:net';
import { describe, expect, it } from 'vitest';
import { connect } from '../../../src/client/index.js';
import { startEmbeddedNode } from '../../../src/server/node/embedded.js';
import { createMemoryDisk, type MemoryStore, openMemoryStore } from '../../../src/testing/memory-store.js';

function listens(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = createConnection(port, '127.0.0.1');
    const end = (open: boolean) => () => {
      socket.destroy();
      resolve(open);
    };
    socket.once('connect', end(true)).once('error', end(false));
  });
}

describe('an embedded node', () => {
  it('reports a failed write once, stops responding, and rejects stop()', async () => {
    let store: MemoryStore | undefined;
    const failures: Error[] = [];
    const node = await startEmbeddedNode({
      cluster: 'test',
      createStore: (genesis) => (store = openMemoryStore(createMemoryDisk(genesis))),
      failed: (error) => failures.push(error),
    });
    await using client = connect({ endpoints: [`127.0.0.1:${node.port}`] });
    const lease = await client.acquire('before');
    expect(lease.isHeld()).toBe(true);
    store?.fail('EIO');
    await expect(client.acquire('after')).rejects.toMatchObject({ outcome: 'unknown' });
    expect(failures).toHaveLength(1);
    await expect(node.stop()).rejects.toBe(failures[0]);
    await expect.poll(() => listens(node.port)).toBe(false);
  });

  it('does not start if its store cannot be created', async () => {
    const start = startEmbeddedNode({
      cluster: 'test',
      createStore: () => {
        throw new Error('no memory');
      },
      failed: () => undefined,
    });
    await expect(start).rejects.toThrow('no memory');
  });
});
