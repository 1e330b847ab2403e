/** Acquire and release cycles through the public client, as an application gets them. One client calls three nodes. */
import { performance } from 'node:perf_hooks';
import { connect } from '../../dist/client/index.js';
import { BenchCluster, quantile } from './cluster.js';

const WARM_UP_MS = 3_000;
const MEASURE_MS = 5_000;
const IN_FLIGHT = [1, 64, 256, 1_024];

export async function benchClient() {
  const cluster = await BenchCluster.start();
  const client = connect({ endpoints: cluster.nodes.map(({ clientAddress }) => clientAddress) });
  try {
    // The first run only warms up the JIT compilers of the client and the nodes.
    await measure(client, 256);
    const rows = [];
    for (const count of IN_FLIGHT) rows.push(await measure(client, count));
    return rows;
  } finally {
    await client.close();
    await cluster.stop();
  }
}

/**
 * @param {ReturnType<typeof connect>} client
 * @param {number} count the number of cycles in flight
 */
async function measure(client, count) {
  /** @type {number[]} */
  const latencies = [];
  const from = performance.now() + WARM_UP_MS;
  const end = from + MEASURE_MS;
  await Promise.all(
    Array.from({ length: count }, async (_, at) => {
      for (let begin = performance.now(); begin < end; begin = performance.now()) {
        const lease = await client.acquire(`bench/${count}/${at}`);
        if (begin >= from) latencies.push(performance.now() - begin);
        await lease.release();
      }
    }),
  );
  return {
    'in flight': count,
    'cycles/s': Math.round(latencies.length / (MEASURE_MS / 1_000)),
    'acquire p50 ms': quantile(latencies, 0.5).toFixed(2),
    'acquire p99 ms': quantile(latencies, 0.99).toFixed(2),
  };
}
