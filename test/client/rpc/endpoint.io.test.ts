import { once } from 'node:events';
import { type AddressInfo, connect as dial, createServer } from 'node:net';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it, onTestFinished, vi } from 'vitest';
import { connect } from '../../../src/client/index.js';
import { startTestServer } from '../../../src/testing/index.js';
import { unusedAddress } from '../stub-server.js';

it.for([
  { transport: 'pipelined', connected: true },
  { transport: 'unary', connected: false },
] as const)('leases work in real time under fake timers: %j', async ({ transport, connected }) => {
  await using server = await startTestServer();
  await using client = connect({ endpoints: [await unusedAddress(), ...server.endpoints], transport });
  if (connected) await client.get('a');
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const changes = client.observe();
  await changes.next();
  await client.withLease('a', { crashGraceMs: 1_000, progressTimeoutMs: 600_000 }, () => {
    const fired = vi.fn(() => Date.now());
    setTimeout(fired, 3_600_000);
    vi.runAllTimers();
    expect(fired).toHaveReturnedWith(3_600_000);
  });
  expect((await changes.next()).done).toBe(false);
  await changes.return();
  const lease = await client.acquire('a', { ttlMs: 4_000 });
  await server.expire('a');
  if (!lease.signal.aborted) await once(lease.signal, 'abort');
  expect(lease.signal.reason).toMatchObject({ ended: { reason: 'expired' } });
});

it('a dropped client closes its connection, but only after its last lease', async () => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  await using server = await startTestServer();
  let open = 0;
  const proxy = createServer((socket) => {
    open++;
    const upstream = dial(Number(server.endpoints[0]?.split(':')[1]), '127.0.0.1');
    for (const each of [socket, upstream]) each.on('error', () => undefined);
    socket
      .on('close', () => open--)
      .pipe(upstream)
      .pipe(socket);
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void proxy.close());
  await once(proxy, 'listening');
  const endpoints = [`127.0.0.1:${(proxy.address() as AddressInfo).port}`];
  const afterCollection = (): number => {
    collect();
    return open;
  };
  await (async () => {
    await connect({ endpoints }).acquire('kept', { ttlMs: 9_000 });
    await connect({ endpoints }).withLease('brief', {}, () => undefined);
  })();
  await expect.poll(afterCollection, { timeout: 60_000, interval: 250 }).toBe(1);
  await server.expire('kept');
  await expect.poll(afterCollection, { timeout: 60_000, interval: 250 }).toBe(0);
});
