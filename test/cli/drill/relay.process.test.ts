/** The relays of a drill pass each protocol through, and report its grants and releases. */
import { once } from 'node:events';
import type { Server } from 'node:net';
import { gzipSync } from 'node:zlib';
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import { History } from '../../../src/cli/drill/history.js';
import { Holdings } from '../../../src/cli/drill/holdings.js';
import { grpcRelay } from '../../../src/cli/drill/relay/grpc.js';
import { httpRelay } from '../../../src/cli/drill/relay/http.js';
import { Workload } from '../../../src/cli/drill/workload.js';
import { connect } from '../../../src/client/index.js';
import { freeAddress, freePort } from '../../../src/testing/processes/ports.js';
import { LeaseService } from '../../../src/wire/generated/v1.js';
import { ProcessCluster } from '../../support/processes/cluster.js';
import { until } from '../../support/until.js';

let clientAddress: string;
let apiAddress: string;

beforeAll(async () => {
  const cluster = await ProcessCluster.started({ nodes: 1 });
  ({ clientAddress, apiAddress } = cluster.node());
  return () => cluster[Symbol.asyncDispose]();
});

async function relayed(create: (endpoint: string, holdings: Holdings) => Server, endpoint: string) {
  const holdings = new Holdings('worker', new History(), new Workload());
  const port = await freePort();
  const server = create(endpoint, holdings).listen(port, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  return { holdings, address: `127.0.0.1:${port}`, held: () => holdings.live().map(({ token }) => token) };
}

it.each(['unary', 'pipelined'] as const)('gRPC, %s', async (transport) => {
  const { address, held } = await relayed(grpcRelay, clientAddress);
  await using client = connect({ endpoints: [address], transport });
  await using other = connect({ endpoints: [clientAddress] });
  await other.acquire(transport, { shared: true });
  expect(await client.tryAcquire(transport)).toBeFalsy();
  await expect(client.acquire('short', { ttlMs: 1_000 })).rejects.toThrow('3000');
  expect(held()).toEqual([]);
  const lease = await client.acquire(transport, { shared: true });
  expect(held()).toEqual([lease.token]);
  await lease.release();
  expect(held()).toEqual([]);
});

it('JSON, with a malformed and a compressed request', async () => {
  const { address, held } = await relayed(httpRelay, apiAddress);
  const post = (path: string, body: string | Buffer, headers = {}) =>
    fetch(`http://${address}${path}`, {
      method: 'POST',
      body,
      headers: { 'content-type': 'application/json', ...headers },
    });
  expect((await post(LeaseService.acquire.path, '{')).status).toBe(400);
  const response = await post(
    `${LeaseService.acquire.path}?wait=true`,
    '{"domain":"json","holder":"h","ttl_ms":60000}',
  );
  const { token } = ((await response.json()) as { granted: { token: string } }).granted;
  expect(held()).toEqual([BigInt(token)]);
  const release = gzipSync(JSON.stringify({ lease: { domain: 'json', token } }));
  expect((await post(LeaseService.release.path, release, { 'content-encoding': 'gzip' })).status).toBe(200);
  expect(held()).toEqual([]);
});

it('gRPC, whose responses can be held back', async () => {
  const { address, held, holdings } = await relayed(grpcRelay, clientAddress);
  await using client = connect({ endpoints: [address] });
  await (await client.acquire('warm-up')).release();
  holdings.delayResponses();
  let token: bigint | undefined;
  const acquired = client.acquire('delayed').then((lease) => (token = lease.token));
  await until('the grant at the relay', () => held().length > 0);
  expect(token).toBeUndefined();
  holdings.passResponses();
  expect([await acquired]).toEqual(held());
});

it('a dead node is unreachable through its relays', async () => {
  const dead = await freeAddress();
  await expect(fetch(`http://${(await relayed(httpRelay, dead)).address}/health`)).rejects.toThrow('fetch failed');
  await using client = connect({ endpoints: [(await relayed(grpcRelay, dead)).address], callTimeoutMs: 1_000 });
  await expect(client.get('a')).rejects.toMatchObject({ retryable: true });
});
