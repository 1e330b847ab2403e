/** Tests connections that take longer to establish than a call waits, are never established, or die silently. */
import dns from 'node:dns';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { connect as connectCommand } from '../../../src/cli/connection/connect.js';
import { connect, type ConnectOptions } from '../../../src/client/index.js';
import { openPipelineChannel } from '../../../src/client/rpc/pipeline-channel.js';
import { openGrpcChannel } from '../../../src/client/rpc/unary-channel.js';
import { TcpProxy } from '../../support/tcp-proxy.js';
import {
  ACQUIRE,
  cleanUp,
  endAll,
  grantingHandler,
  unusedAddress,
  open,
  send,
  serve,
  silentPeer,
} from '../stub-server.js';
import { loneEndpoint } from './lone-endpoint.js';

afterEach(async () => {
  vi.restoreAllMocks();
  await endAll();
});

const LOOPBACK = [{ address: '127.0.0.1', family: 4 }];
const portOf = (address: string): number => Number(address.split(':')[1]);

function resolveWith(lookup: () => Promise<unknown>): void {
  vi.spyOn(dns.promises, 'lookup').mockImplementation(lookup as never);
}

it('concurrent pipelined calls that time out before the connection is ready are never sent', async () => {
  const server = await serve(grantingHandler());
  const proxy = await TcpProxy.start(portOf(server.address));
  cleanUp.push(() => proxy.close());
  proxy.partition();
  const channel = open(proxy.address, openPipelineChannel);
  const last = send(channel, ACQUIRE, 20_000);
  const early = await Promise.all([50, 60].map((ms) => send(channel, { ...ACQUIRE, holder: 'early' }, ms)));
  expect(early).toMatchObject([{ reached: false }, { reached: false }]);
  proxy.heal();
  await last;
  expect(JSON.stringify(server.calls.map(({ message }) => (message as { holder: string }).holder))).not.toMatch(
    'early',
  );
});

it("a command's call to one node waits for a slow connection", async () => {
  const endpoint = `slow.test:${portOf((await serve(grantingHandler())).address)}`;
  resolveWith(() => sleep(1_500, LOOPBACK));
  const cluster = connectCommand([endpoint], 60_000);
  cleanUp.push(() => {
    cluster.close();
  });
  expect((await cluster.ask(endpoint, ACQUIRE)).answer.type).toBe('acquire');
});

it('concurrent calls get through when each connection takes two seconds', async () => {
  const server = await serve(grantingHandler());
  resolveWith(() => sleep(2_000, LOOPBACK));
  let opened = 0;
  const channel = open(`slow.test:${portOf(server.address)}`, (address) =>
    loneEndpoint(address, () => {
      opened++;
      return openPipelineChannel(address);
    }),
  );
  const untilReached = async (timeoutMs: number): Promise<void> => {
    while (server.calls.length === 0) await send(channel, ACQUIRE, timeoutMs);
  };
  await Promise.all([700, 800, 950].map(untilReached));
  expect(opened).toBe(1);
});

describe.each([
  ['unary', openGrpcChannel],
  ['pipelined', openPipelineChannel],
] as const)('a %s call', (transport, opener) => {
  it('has not reached a node while the channel is reconnecting', async () => {
    const server = await serve(grantingHandler());
    const proxy = await TcpProxy.start(portOf(server.address));
    cleanUp.push(() => proxy.close());
    const channel = open(proxy.address, opener);
    await expect.poll(() => send(channel, ACQUIRE, 20_000), { timeout: 60_000 }).toMatchObject({ type: 'answer' });
    const { accepted } = proxy;
    proxy.silence();
    proxy.reset();
    // The first calls may still use the old connection.
    const reconnecting = vi.waitUntil(
      () => {
        channel.send(ACQUIRE, 20_000, () => undefined);
        return proxy.accepted > accepted;
      },
      { timeout: 60_000 },
    );
    await reconnecting;
    expect(await send(channel, ACQUIRE, 50)).toMatchObject({ type: 'noResponse', reached: false });
  });

  it('that times out in less than a second does not leave its hung connection to the next call', async () => {
    const peer = await silentPeer();
    const channel = open(peer.address, opener);
    const connections = async (): Promise<number> => {
      await send(channel, ACQUIRE, 50);
      return peer.accepted();
    };
    await expect.poll(connections, { timeout: 20_000 }).toBeGreaterThan(1);
  });

  it.each([
    ['without TLS', {}],
    ['with TLS', { tls: {} }],
  ])('%s leaves no socket to a silent peer after the close', async (_, options) => {
    const proxy = await TcpProxy.start(0);
    cleanUp.push(() => proxy.close());
    proxy.silence();
    const client = connect({ endpoints: [proxy.address], transport, ...options });
    const call = client.get('a').catch(() => undefined);
    // The client keeps two slow handshakes, and abandons the third.
    await expect.poll(() => proxy.accepted, { timeout: 60_000 }).toBeGreaterThan(3);
    await Promise.all([client.close(), call]);
    await expect.poll(() => proxy.open, { timeout: 20_000 }).toBe(0);
  });

  describe('names the phase in which connecting', () => {
    async function failureAt(endpoint: string, options: Partial<ConnectOptions> = {}): Promise<string> {
      const client = connect({ endpoints: [endpoint], transport, ...options });
      cleanUp.push(() => client.close());
      const [status] = await client.status();
      return status?.type === 'failed' ? status.error.message : 'no failure';
    }

    it('hangs', async () => {
      resolveWith(() => new Promise(() => undefined));
      const { address } = await silentPeer();
      expect(
        await Promise.all([failureAt('hung.test:1'), failureAt(address, { tls: {} }), failureAt(address)]),
      ).toEqual([
        'hung.test:1: no connection within 1000 ms (waiting for the DNS lookup)',
        `${address}: no connection within 1000 ms (waiting for the TLS handshake)`,
        `${address}: no connection within 1000 ms (waiting for the HTTP/2 handshake)`,
      ]);
    });

    it('hangs, also when the call has less than a second', async () => {
      resolveWith(() => new Promise(() => undefined));
      const client = connect({ endpoints: ['hung.test:1'], transport, callTimeoutMs: 100 });
      cleanUp.push(() => client.close());
      await expect(client.release('d', 7n)).rejects.toThrow('(waiting for the DNS lookup)');
    });

    it('fails', async () => {
      resolveWith(() => Promise.reject(new Error('getaddrinfo ENOTFOUND')));
      const rude = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
      await once(rude, 'listening');
      cleanUp.push(() => void rude.close());
      const address = `127.0.0.1:${(rude.address() as AddressInfo).port}`;
      expect(await failureAt('unknown.test:1')).toMatch('DNS');
      expect(await failureAt(await unusedAddress())).toMatch('TCP');
      expect(await failureAt(address, { tls: {} })).toMatch('TLS handshake');
      expect(await failureAt(address)).toMatch('HTTP/2 handshake');
    });
  });
});
