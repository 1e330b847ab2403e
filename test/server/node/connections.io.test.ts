import { once } from 'node:events';
import { connect, Socket } from 'node:net';
import { Registry } from '@prometheus-io/client';
import { describe, expect, it, onTestFinished } from 'vitest';
import { connectionLimits, Connections } from '../../../src/server/node/connections.js';
import { addConnectionMetrics } from '../../../src/server/node/connection-metrics.js';
import { createHttpServer, type Page } from '../../../src/server/monitoring/http-server.js';
import { freePort } from '../../../src/testing/processes/ports.js';
import { probe } from '../../support/processes/http.js';
import { poolOf } from '../../support/pools.js';
import { samplesOf } from '../../support/samples.js';
import { until } from '../../support/until.js';

const GIB = 1024 ** 3;

it.each([
  [256, 4 * GIB, [64, 48, 16]],
  [1_024, 4 * GIB, [576, 64, 64]],
  [65_536, 4 * GIB, [48_576, 256, 256]],
  [Infinity, GIB / 4, [4_096, 256, 256]],
])('%d descriptors and a heap of %d bytes allow %j connections', (descriptors, heapBytes, expected) => {
  const { client, peer, http } = connectionLimits(descriptors, heapBytes);
  expect([client, peer, http].map(({ connections }) => connections)).toEqual(expected);
});

it('every closed connection is counted, and one a minute is logged', async () => {
  const lines: unknown[] = [];
  let nowMs = 0;
  const log = { warn: (_: string, fields: unknown) => lines.push(fields) };
  const connections = new Connections(log, connectionLimits(256, GIB), () => nowMs);
  const registry = new Registry();
  addConnectionMetrics(registry, connections, { requests: 3, responses: 5 });
  for (let count = 0; count < 100; count++) connections.pools.http.admit(new Socket());
  await registry.metrics();
  nowMs = 60_000;
  connections.pools.http.admit(new Socket());
  expect(lines).toMatchObject([{ port: 'http', maxConnections: 16, total: 1 }, { total: 85 }]);
  expect(samplesOf(await registry.metrics())).toMatchObject({
    'connections{port="http"}': 16,
    'max_connections{port="client"}': 64,
    'connections_rejected_total{port="http",reason="evicted"}': 85,
    pending_request_bytes: 3,
    unread_response_bytes: 5,
  });
});

describe('the HTTP port', () => {
  async function listening() {
    const port = await freePort();
    const httpAddress = `127.0.0.1:${port}`;
    const pool = poolOf('http', 8);
    const seen = { slow: 0 };
    const slow = (): Promise<Page> => new Promise(() => seen.slow++);
    const pages = new Map<string, () => Page | Promise<Page>>([
      ['/livez', () => ({ status: 200, body: 'ok' })],
      ['/slow', slow],
    ]);
    const server = createHttpServer(httpAddress, pool, pages, () => undefined);
    await server.listen();
    onTestFinished(() => server.close());
    const send = async (text: string): Promise<Socket> => {
      const socket = connect(port, '127.0.0.1').on('error', () => undefined);
      onTestFinished(() => void socket.destroy());
      await once(socket, 'connect');
      socket.resume().write(text);
      return socket;
    };
    return { httpAddress, pool, seen, send };
  }

  it.each([
    ['send nothing', ''],
    ['send half a request', 'GET /livez HT'],
    ['stay open after a request', 'GET /livez HTTP/1.1\r\nHost: a\r\n\r\n'],
    ['wait for a response', 'GET /slow HTTP/1.1\r\nHost: a\r\n\r\n'],
  ])('responds to a probe while 300 connections %s', async (_, text) => {
    const { httpAddress, pool, send } = await listening();
    for (let count = 0; count < 300; count++) await send(text);
    expect(await probe({ httpAddress }, '/livez')).toBe('200 ok');
    expect(pool.size).toBeLessThanOrEqual(8);
  });

  it('closes a connection that piles up requests', async () => {
    const { seen, send } = await listening();
    const socket = await send('GET /slow HTTP/1.1\r\nHost: a\r\n\r\n'.repeat(500));
    await until('the connection to close', () => socket.closed);
    expect(seen.slow).toBe(16);
  });
});
