/** A cluster of the first release is upgraded to the current build, one node at a time, under load. */
import { expect, test } from 'vitest';
import { ProcessCluster, type ProcessNode, until } from '../process/cluster.js';
import { type Build, CURRENT } from './build.js';
import { buildCommit, findCommit } from './history.js';
import { connectWith, Load } from './load.js';

const FIRST_RELEASE = 'f547148';
/** The rounds that every worker completes under each leader. */
const ROUNDS = 5;

test('a rolling upgrade loses no lease and fails no call', { timeout: 900_000 }, async (context) => {
  const commit = await findCommit(FIRST_RELEASE);
  if (commit === undefined) return context.skip(`commit ${FIRST_RELEASE} is missing: git fetch --unshallow`);
  const old = await buildCommit(commit);

  await using cluster = await ProcessCluster.started({ package: old.root });
  await using load = new Load();
  const endpoints = cluster.nodes.map((node) => node.clientAddress);
  await load.add('old', old, endpoints);
  await load.add('new', CURRENT, endpoints);

  for (const node of cluster.nodes) {
    // The node leads when it is stopped, so an old leader also has to transfer leadership as it shuts down.
    await workUnder(node, cluster, load);
    await callEveryNode(cluster, [old, CURRENT]);
    cluster.signal(node, 'SIGTERM');
    expect(await node.exited, node.log).toBe(0);
    node.package = CURRENT.root;
    cluster.start(node);
    await untilReplicated(cluster, load);
    await workUnder(node, cluster, load);
    await callEveryNode(cluster, [old, CURRENT]);
  }

  await load.stop();
  expect(load.failures).toEqual([]);
  expect(load.tokens).toEqual([...new Set(load.tokens)].sort((a, b) => Number(a - b)));
  await untilReplicated(cluster, load);
  for (const node of cluster.nodes) {
    await using client = connectWith(CURRENT, { endpoints: [node.clientAddress] });
    for (const { name, kept } of load.workers) {
      const { domain, token, holder, metadata } = kept;
      expect(kept.isHeld(), name).toBe(true);
      expect((await client.get(domain, 'local')).lease, node.name).toMatchObject({ token, holder, metadata });
    }
  }
});

/** Makes `leader` lead, and waits until every worker has completed its rounds within one term of it. */
async function workUnder(leader: ProcessNode, cluster: ProcessCluster, load: Load): Promise<void> {
  await using operator = connectWith(CURRENT, { endpoints: [leader.clientAddress] });
  let start: { term: number; rounds: number[] } | undefined;
  await untilUnderLoad(`work under ${leader.name}`, cluster, load, async () => {
    const rounds = load.workers.map((worker) => worker.rounds);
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
      start = { term: seen.status.term, rounds: load.workers.map((worker) => worker.rounds) };
    }
    return start.rounds.every((before, at) => (rounds[at] ?? 0) >= before + ROUNDS);
  });
  await untilReplicated(cluster, load);
}

/** Waits until every node has applied the latest grant. Without this, a majority could hide one node that cannot. */
async function untilReplicated(cluster: ProcessCluster, load: Load): Promise<void> {
  await using operator = connectWith(CURRENT, { endpoints: cluster.nodes.map((node) => node.clientAddress) });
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
  await until(what, check, undefined, () => cluster.logs());
}
