/** The scenarios of a client that has one endpoint for the whole cluster: a name or a proxy. */
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect } from 'vitest';
import { connect } from '../../../../src/client/index.js';
import { freeAddress } from '../../../../src/testing/processes/ports.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { TcpProxy } from '../../../support/tcp-proxy.js';
import { Haproxy } from '../../../support/third-party/haproxy.js';
import { until } from '../../../support/until.js';
import { Adapter, granted } from './adapter.js';
import { HOUR, longCalls } from './long-calls.js';
import type { Subject } from './stage.js';

const TTL_MS = 15_000;
/** HAProxy allows 100 streams on a connection. */
const WAITERS = 800;
/** A longer lease would outlast the long polls in front of its renewal. */
const SHORT_TTL_MS = 6_000;

/** The first address of a name leads to a node that responds, but is cut off from its peers. */
export async function cutOffAddress(subjects: readonly Subject[]): Promise<void> {
  await using cluster = await ProcessCluster.create({ config: { apiHosts: ['nodes.test'] } });
  const hosts = join(dirname(cluster.node().dataDir), 'hosts');
  writeFileSync(hosts, '127.0.0.1 nodes.test\n127.0.0.2 nodes.test\n');
  const proxies: TcpProxy[] = [];
  const adapters: Adapter[] = [];
  const proxyTo = async (address: string, port?: number, host?: string): Promise<TcpProxy> => {
    const proxy = await TcpProxy.start(Number(address.split(':')[1]), port, host);
    proxies.push(proxy);
    return proxy;
  };
  try {
    const ways = await Promise.all(cluster.nodes.map(async (node) => ({ node, way: await proxyTo(node.peerAddress) })));
    const members = ways.map(({ node, way }) => ({ nodeId: node.name, peerAddress: way.address }));
    for (const node of cluster.nodes) await cluster.configure(node, { members });
    for (const node of cluster.nodes) cluster.start(node);
    await cluster.untilAllServe();
    const healthy = await cluster.untilLeader();
    const cutOff = cluster.other(healthy);
    await using observer = connect({ endpoints: [healthy.clientAddress] });
    const start = async ({ command, port }: Subject): Promise<Adapter> => {
      const first = await proxyTo(cutOff[port]);
      await proxyTo(healthy[port], first.port, '127.0.0.2');
      const variables = { JDK_JAVA_OPTIONS: `-Djdk.net.hosts.file=${hosts}` };
      const adapter = await Adapter.start(command, [`nodes.test:${first.port}`], variables);
      adapters.push(adapter);
      return adapter;
    };
    const clients = await Promise.all(
      subjects.map(async (subject) => {
        const [holder, waiter] = [await start(subject), await start(subject)];
        return { holder, lease: await holder.hold(randomUUID(), TTL_MS), calls: await longCalls(waiter, observer) };
      }),
    );
    for (const { node, way } of ways) if (node === cutOff) way.partition();
    await Promise.all(clients.map(({ holder, lease }) => holder.untilRenewed(lease, TTL_MS)));
    await Promise.all(clients.map(({ calls }) => calls.finish()));
  } finally {
    await Promise.all(adapters.map((adapter) => adapter[Symbol.asyncDispose]()));
    await Promise.all(proxies.map((proxy) => proxy.close()));
  }
}

/**
 * The holder's node falls silent, and its load balancer sends the next `picks` connections there too. Resolves to
 * whether the holder has kept its lease.
 */
export async function keepsLeaseThroughPicks(
  cluster: ProcessCluster,
  { command, port }: Subject,
  { ttlMs, picks }: { readonly ttlMs: number; readonly picks: number },
): Promise<boolean> {
  const nodePort = Number(cluster.node()[port].split(':')[1]);
  const silent = await TcpProxy.start(nodePort);
  let picksLeft = Infinity;
  const balancer = await TcpProxy.start(() => ({ host: '127.0.0.1', port: picksLeft-- > 0 ? silent.port : nodePort }));
  try {
    await using adapter = await Adapter.start(command, [balancer.address], {});
    const lease = await adapter.hold(`conformance/${randomUUID()}`, ttlMs);
    // A client may open the connection or the stream of its renewals only for the first one.
    await adapter.untilRenewed(lease, ttlMs);
    silent.partition();
    picksLeft = picks;
    const beyond = performance.now() + ttlMs;
    const verdict = await until('a renewal or the loss', async () => {
      const askedAt = performance.now();
      const { remainingMs = 0 } = await adapter.check(lease);
      if (remainingMs === 0) return 'lost';
      return askedAt + remainingMs > beyond ? 'kept' : undefined;
    });
    return verdict === 'kept';
  } finally {
    await Promise.all([balancer.close(), silent.close()]);
  }
}

/** The holder's connection breaks on a link so slow that a new connection's first response takes over 10 s. */
export async function cutOnSlowLink(cluster: ProcessCluster, { command, port }: Subject): Promise<void> {
  const [ttlMs, roundTripMs] = [45_000, 7_500];
  const link = await TcpProxy.start(Number(cluster.node()[port].split(':')[1]));
  try {
    await using adapter = await Adapter.start(command, [link.address], {});
    const lease = await adapter.hold(`conformance/${randomUUID()}`, ttlMs);
    link.delay(roundTripMs / 2);
    link.reset();
    for (let renewals = 0; renewals < 2; renewals++) await adapter.untilRenewed(lease, ttlMs);
  } finally {
    await link.close();
  }
}

/** A holder's process also has more waiters for that domain than its proxy allows streams. */
export async function manyWaiters(cluster: ProcessCluster, { command, port }: Subject): Promise<void> {
  const address = await freeAddress();
  const protocol = port === 'clientAddress' ? 'proto h2' : '';
  const proxy = await Haproxy.start(`global
    maxconn 1000
  listen nodes
    mode http
    timeout connect 10s
    timeout client 60s
    timeout server 60s
    bind ${address} ${protocol}
    server n1 ${cluster.node()[port]} ${protocol}`);
  try {
    await using observer = connect({ endpoints: cluster.endpoints });
    await using adapter = await Adapter.start(command, [address], {});
    const domain = `conformance/${randomUUID()}`;
    const queueLength = async (): Promise<number> => (await observer.get(domain)).queueLength;
    const lease = await adapter.hold(domain, SHORT_TTL_MS);
    const waiters = Array.from({ length: WAITERS }, () => adapter.send('acquire', { domain, ...HOUR }));
    await until('all waiters', async () => (await queueLength()) === WAITERS);
    for (let renewals = 0; renewals < 4; renewals++) await adapter.untilRenewed(lease, SHORT_TTL_MS);
    expect(await queueLength()).toBe(WAITERS);
    await adapter.release(lease);
    await granted(await adapter.until('the next holder', () => waiters.find((each) => each.response() !== undefined)));
  } finally {
    await proxy[Symbol.asyncDispose]();
  }
}
