/** Measures the cost of 100 000 live leases: the memory of each node, and the time to restart and catch up. */
import { performance } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { acquireOf, BenchCluster, RawClient, residentMiB } from './cluster.js';

const IN_FLIGHT = 256;

/** @param {number} count the number of leases */
export async function benchManyLeases(count = 100_000) {
  const cluster = await BenchCluster.start();
  try {
    const before = memoryOf(cluster);
    const leader = await cluster.untilLeader();
    await fill(leader.clientAddress, count);
    await cluster.untilEqual();
    // Wait for two snapshots, after which all leases are in the state table on disk.
    await sleep(2_500);
    const after = memoryOf(cluster);
    const [victim] = cluster.nodes.filter((node) => node !== leader);
    if (victim === undefined) throw new Error('three nodes expected');
    await cluster.kill(victim);
    const begin = performance.now();
    cluster.startNode(victim);
    await cluster.untilEqual();
    const restart = performance.now() - begin;
    return [
      {
        leases: count,
        'MiB per node, empty': before.map((each) => Math.round(each)).join(' / '),
        'MiB per node, all live': after.map((each) => Math.round(each)).join(' / '),
        'restart of a node until caught up, ms': Math.round(restart),
      },
    ];
  } finally {
    await cluster.stop();
  }
}

/** @param {BenchCluster} cluster */
function memoryOf(cluster) {
  return cluster.nodes.map(({ child }) => residentMiB(child?.pid));
}

/**
 * @param {string} address
 * @param {number} count
 */
async function fill(address, count) {
  const client = new RawClient(address);
  let next = 0;
  await Promise.all(
    Array.from({ length: IN_FLIGHT }, async () => {
      while (next < count) {
        const { outcome } = await client.call(acquireOf(`many/${next++}`, 86_400_000), 30_000);
        if (outcome.type !== 'granted') throw new Error(`not granted: ${JSON.stringify(outcome)}`);
      }
    }),
  );
  client.close();
}
