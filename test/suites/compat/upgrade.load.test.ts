/** A cluster of the last release is upgraded to the current build, one node at a time, under load. */
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import type { ProcessNode } from '../../../src/testing/processes/nodes.js';
import { temporaryFolder } from '../../support/cleanup.js';
import { EXTENDED_TAG, sized } from '../../support/gate.js';
import { ProcessCluster } from '../../support/processes/cluster.js';
import { until } from '../../support/until.js';
import type { Subject } from '../clients/conformance/stage.js';
import { buildAdapter } from '../clients/go/toolchain.js';
import { type Build, CURRENT } from './build.js';
import { buildRelease } from './history.js';
import { connectWith, Load } from './load.js';
import { GO, JAVA, PYTHON } from './released-clients.js';
import { LAST_RELEASE } from './releases.js';
import { adapterWorker, typescriptWorker } from './workers.js';

/** The rounds that every worker completes under each leader. */
const ROUNDS = 5;
/** The clients besides TypeScript's. The first build of Java's takes about a minute. */
const RELEASED_CLIENTS = sized([PYTHON, GO], [PYTHON, GO, JAVA]);

test(
  `a rolling upgrade from ${LAST_RELEASE.version} loses no lease and fails no call`,
  { tags: [EXTENDED_TAG], timeout: 900_000 },
  async (context) => {
    for (const { missing } of RELEASED_CLIENTS) if (missing !== undefined) context.skip(missing);
    const old = await buildRelease(LAST_RELEASE, context);
    const subjects = new Map<string, Subject>();
    for (const { language, build } of RELEASED_CLIENTS) subjects.set(language, await build(old, temporaryFolder()));
    await using newGo = await buildAdapter();

    await using cluster = await ProcessCluster.create({ package: old.root });
    const start = (node: ProcessNode): unknown => cluster.start(node, '--api-address', node.apiAddress);
    cluster.nodes.forEach(start);
    await cluster.untilAllServe();
    await using load = new Load();
    const endpoints = cluster.endpoints;
    for (const transport of ['pipelined', 'unary'] as const) {
      load.add(await typescriptWorker(`old-${transport}`, old, { endpoints, transport }));
      load.add(await typescriptWorker(`new-${transport}`, CURRENT, { endpoints, transport }));
    }
    for (const [language, subject] of subjects)
      load.add(await adapterWorker(`old-${language}`, subject, cluster.nodes));
    load.add(await adapterWorker('new-Go', { command: [newGo.path], port: 'clientAddress' }, cluster.nodes));

    for (const node of cluster.nodes) {
      // The node leads when it is stopped, so an old leader also has to transfer leadership as it shuts down.
      await workUnder(node, cluster, load);
      await callEveryNode(cluster, [old, CURRENT]);
      await expectSharing(cluster, [old, CURRENT]);
      cluster.signal(node, 'SIGTERM');
      expect(await node.exited, node.log).toBe(0);
      node.package = CURRENT.root;
      start(node);
      await untilReplicated(cluster, load);
      await workUnder(node, cluster, load);
      await callEveryNode(cluster, [old, CURRENT]);
    }

    await load.stop();
    expect(load.failures).toEqual([]);
    await Promise.all(load.workers.map((worker) => worker.untilRenewed()));
    expect(load.tokens).toEqual([...new Set(load.tokens)].sort((a, b) => Number(a - b)));
    await untilReplicated(cluster, load);
    for (const node of cluster.nodes) {
      await using client = connectWith(CURRENT, { endpoints: [node.clientAddress] });
      for (const { name, kept } of load.workers) {
        const { lease } = await client.get(kept.domain, 'local');
        expect(lease, `${name} on ${node.name}`).toMatchObject({ token: kept.token });
      }
    }

    await using reader = connectWith(CURRENT, { endpoints });
    await using oldClient = connectWith(old, { endpoints });
    const { token } = await reader.acquire('catalog', { shared: true });
    expect((await oldClient.get('catalog')).lease).toMatchObject({ token });
    expect(await oldClient.tryAcquire('catalog')).toBeUndefined();
  },
);

/** Readers of both builds share one token, through old and new nodes. */
async function expectSharing({ endpoints }: ProcessCluster, builds: readonly Build[]): Promise<void> {
  const options = { shared: true, ttlMs: 60_000 };
  await using first = connectWith(CURRENT, { endpoints });
  const { token } = await first.acquire('readers', options);
  for (const build of builds) {
    for (const endpoint of endpoints) {
      await using client = connectWith(build, { endpoints: [endpoint] });
      expect((await client.acquire('readers', options)).token).toBe(token);
    }
  }
}

test(`the data directory and a backup of ${LAST_RELEASE.version} open`, async (context) => {
  const old = await buildRelease(LAST_RELEASE, context);
  // A single node has no peer that could send it what it failed to read.
  await using cluster = await ProcessCluster.started({ nodes: 1, package: old.root });
  const node = cluster.node();
  const home = dirname(node.dataDir);
  const file = join(home, 'old.backup');
  const endpoints = [node.clientAddress];
  await using before = connectWith(old, { endpoints });
  const { domain, token, metadata } = await before.slots('gpu', 3).acquire({ ttlMs: 600_000, metadata: { a: 'b' } });
  await old.command(['snapshot', 'save', file, '--endpoints', node.clientAddress], home);

  await cluster.kill(node);
  node.package = CURRENT.root;
  cluster.start(node);
  await cluster.untilAllServe();
  expect((await before.get(domain)).lease).toMatchObject({ token, metadata });
  await before.close();

  await cluster.kill(node);
  await cluster.wipe(node);
  await CURRENT.command(
    ['snapshot', 'restore', file, '--data-dir', node.dataDir, '--floor', '1', '--grant-freeze', '0s'],
    home,
  );
  cluster.start(node);
  await cluster.untilAllServe();
  await using after = connectWith(CURRENT, { endpoints });
  // Only the backup knows that the name is a semaphore.
  await expect(after.acquire('gpu')).rejects.toThrow(/slots/);
  expect((await after.slots('gpu', 3).acquire({ waitMs: 60_000 })).token).toBeGreaterThan(token);
});

/** Makes `leader` lead, and waits until every worker has completed its rounds within one term of it. */
async function workUnder(leader: ProcessNode, cluster: ProcessCluster, load: Load): Promise<void> {
  await using operator = connectWith(CURRENT, { endpoints: [leader.clientAddress] });
  let start: { term: number; rounds: number[] } | undefined;
  await untilUnderLoad(`work under ${leader.name}`, cluster, load, async () => {
    const rounds = [...load.rounds.values()];
    const [seen] = await operator.status();
    if (seen?.type !== 'answered') return false;
    if (seen.status.role !== 'leader') {
      // A busy machine can make a transfer time out, or cause an election after it. Neither is a compatibility error.
      await operator.transferLeadership(leader.name).catch((error: unknown) => {
        if ((error as { code?: string }).code !== 'TRANSFER_FAILED') throw error;
      });
      return false;
    }
    if (start?.term !== seen.status.term) {
      start = { term: seen.status.term, rounds };
    }
    return start.rounds.every((before, at) => (rounds[at] ?? 0) >= before + ROUNDS);
  });
  await untilReplicated(cluster, load);
}

/** Waits until every node has applied the latest grant. Without this, a majority could hide one node that cannot. */
async function untilReplicated(cluster: ProcessCluster, load: Load): Promise<void> {
  await using operator = connectWith(CURRENT, { endpoints: cluster.endpoints });
  const latest = load.tokens.at(-1) ?? 1n;
  await untilUnderLoad('every node to apply the latest grant', cluster, load, async () => {
    const nodes = await operator.status();
    return nodes.every((node) => node.type === 'answered' && node.status.appliedRevision >= latest);
  });
}

/** Clients prefer the leader. Clients with one endpoint make the followers forward calls across versions. */
async function callEveryNode(cluster: ProcessCluster, builds: readonly Build[]): Promise<void> {
  for (const build of builds) {
    for (const node of cluster.nodes) {
      await using client = connectWith(build, { endpoints: [node.clientAddress], holder: node.name });
      const metadata = { through: node.name };
      const { domain, token } = await client.acquire('forwarded', { ttlMs: 60_000, metadata });
      expect((await client.get(domain)).lease).toMatchObject({ token, holder: node.name, ttlMs: 60_000, metadata });
      expect(await client.renew(domain, token)).toEqual({ current: true, ttlMs: 60_000 });
      expect(await client.release(domain, token)).toBe(true);
    }
  }
}

/** Waits for a condition, and fails at once when a worker has failed or a node has exited. */
async function untilUnderLoad(
  what: string,
  cluster: ProcessCluster,
  load: Load,
  condition: () => Promise<boolean>,
): Promise<void> {
  const check = (): Promise<boolean> => {
    expect(load.failures).toEqual([]);
    for (const node of cluster.nodes) expect(node.child, `${node.name} has exited\n${node.log}`).toBeDefined();
    return condition();
  };
  await until(what, check, { more: () => cluster.logs() });
}
