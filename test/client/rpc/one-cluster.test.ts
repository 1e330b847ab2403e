import { expect, it, vi } from 'vitest';
import type { Header } from '../../../src/base/api.js';
import type { Revision } from '../../../src/base/revision.js';
import { createClient } from '../../../src/client/client.js';
import type { OpenChannel, Reply } from '../../../src/client/rpc/channel.js';
import { OneCluster } from '../../../src/client/rpc/one-cluster.js';
import type { OpenWatch } from '../../../src/client/watch/channel.js';
import { systemRuntime } from '../../../src/client/runtime.js';
import { BASE, grantEverything, header, OTHER_INCARNATION } from '../world.js';

const FOREIGN = header({
  cluster: 'other',
  incarnation: 'f'.repeat(32) as Header['incarnation'],
  revision: (BASE + 9_000) as Revision,
});
const DOWN: Reply = { type: 'noResponse', reached: false, why: 'refused' };

/** An endpoint without a header is down. */
function setUp(headers: Record<string, Header | undefined>) {
  const sent: string[] = [];
  const grant = grantEverything();
  const cluster = new OneCluster();
  const open: OpenChannel = (endpoint) => ({
    send(call, _, done) {
      sent.push(`${call.type} ${endpoint}`);
      const reply = grant({ call: call.type === 'getStatus' ? { type: 'renew', leases: [] } : call });
      const result = headers[endpoint] === undefined ? DOWN : { ...reply, header: headers[endpoint] };
      setImmediate(done, result);
      return () => true;
    },
    close: vi.fn(),
  });
  const openWatch: OpenWatch = (endpoint, _, listener) => {
    setImmediate(() => {
      listener.message({ header: headers[endpoint] ?? FOREIGN, update: { type: 'events', events: [] } });
    });
    return { pause: vi.fn(), resume: vi.fn(), close: vi.fn() };
  };
  const runtime = { ...systemRuntime(), random: () => 0 };
  return { sent, client: createClient({ endpoints: Object.keys(headers) }, runtime, { open, openWatch, cluster }) };
}

it('a new client changes neither of two clusters', async () => {
  const { client, sent } = setUp({ 'a:1': header(), 'b:1': FOREIGN, 'c:1': undefined });
  await expect(client.transferLeadership()).rejects.toThrow('two clusters');
  await expect(client.acquire('a')).rejects.toThrow(/two clusters, .* \(a:1\) and other \(b:1\)/);
  expect(sent.join()).not.toMatch(/acquire|transferLeadership/);
  await client.close();
});

it('a running client ignores another cluster, and follows a restore of its own', async () => {
  const headers: Record<string, Header | undefined> = { 'b:1': undefined, 'a:1': header() };
  const { client, sent } = setUp(headers);
  await client.withLease('a', {}, () => undefined);
  Object.assign(headers, { 'a:1': undefined, 'b:1': FOREIGN });
  sent.length = 0;
  const lease = client.acquire('a');
  await expect.poll(() => sent, { timeout: 60_000 }).toContain('get b:1');
  headers['a:1'] = header({ incarnation: OTHER_INCARNATION, revision: (BASE + 500) as Revision });
  expect((await lease).incarnation).toBe(OTHER_INCARNATION);
  expect(sent).not.toContain('acquire b:1');
  expect((await client.observe().next()).value?.revision).toBe(BigInt(BASE + 500));
  await client.close();
});

it.each([
  [4_000, 2_000],
  [600_000, 8_000],
])(
  "an operator's change of %i ms spends at most %i ms on a node that does not name its cluster",
  async (timeoutMs, mostMs) => {
    const cluster = new OneCluster();
    const timeouts: number[] = [];
    cluster.add('a:1', (_, probeMs, done) => {
      timeouts.push(probeMs);
      setImmediate(done, DOWN);
      return () => false;
    });
    const change = { type: 'transferLeadership', to: undefined } as const;
    expect(await new Promise((end) => cluster.identify('a:1', change, timeoutMs, end))).toEqual(DOWN);
    expect(timeouts.at(-1)).toBeLessThanOrEqual(mostMs);
  },
);
