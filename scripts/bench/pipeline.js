/**
 * Compares pipelined with unary calls from one client to the leader over one connection: acquire+release cycles, and
 * renewals in batches of 1 000. All rows come from one run, so they are comparable.
 */
import { performance } from 'node:perf_hooks';
import { openPipelineChannel } from '../../dist/client/rpc/pipeline-channel.js';
import { openGrpcChannel } from '../../dist/client/rpc/unary-channel.js';
import { BATCH, call, granted, renew } from './calls.js';
import { BenchCluster, quantile } from './cluster.js';

const WARM_UP_MS = 1_500;
const MEASURE_MS = 4_000;
const IN_FLIGHT = [1, 16, 64, 256, 1_024];
/** The number of Renew calls in flight. */
const BATCHES = 8;

/** @typedef {import('./calls.js').Channel} Channel */

export async function benchPipeline(counts = IN_FLIGHT) {
  const cluster = await BenchCluster.start();
  const { clientAddress } = await cluster.untilLeader();
  const transports = { pipelined: openPipelineChannel(clientAddress), unary: openGrpcChannel(clientAddress) };
  try {
    // Warm up the JIT in the nodes and the client.
    for (const channel of Object.values(transports)) await cycles(channel, 'warm', 256);
    const rows = [];
    for (const count of counts) {
      for (const [transport, channel] of Object.entries(transports))
        rows.push({ transport, ...(await cycles(channel, transport, count)) });
    }
    for (const [transport, channel] of Object.entries(transports))
      rows.push({ transport, ...(await renewals(channel, transport)) });
    return rows;
  } finally {
    for (const channel of Object.values(transports)) channel.close();
    await cluster.stop();
  }
}

/**
 * @param {Channel} channel
 * @param {string} transport
 * @param {number} count the number of cycles in flight
 */
async function cycles(channel, transport, count) {
  /** @type {number[]} */
  const latencies = [];
  const from = performance.now() + WARM_UP_MS;
  const end = from + MEASURE_MS;
  let done = 0;
  await Promise.all(
    Array.from({ length: count }, async (_, at) => {
      for (let begin = performance.now(); begin < end; begin = performance.now()) {
        const lease = await granted(channel, `bench/${transport}/${count}/${at}`);
        const took = performance.now() - begin;
        await call(channel, { type: 'release', lease });
        if (begin < from) continue;
        latencies.push(took);
        done++;
      }
    }),
  );
  return {
    'in flight': count,
    'cycles/s': Math.round(done / (MEASURE_MS / 1_000)),
    'acquire p50 ms': quantile(latencies, 0.5).toFixed(2),
    'acquire p99 ms': quantile(latencies, 0.99).toFixed(2),
  };
}

/**
 * @param {Channel} channel
 * @param {string} transport
 */
async function renewals(channel, transport) {
  const names = Array.from({ length: BATCHES * BATCH }, (_, at) => `keep/${transport}/${at}`);
  const leases = await Promise.all(names.map((name) => granted(channel, name)));
  const from = performance.now() + WARM_UP_MS;
  const end = from + MEASURE_MS;
  let renewed = 0;
  await Promise.all(
    Array.from({ length: BATCHES }, async (_, at) => {
      const mine = leases.slice(at * BATCH, (at + 1) * BATCH);
      for (let begin = performance.now(); begin < end; begin = performance.now()) {
        await renew(channel, mine);
        if (begin >= from) renewed += mine.length;
      }
    }),
  );
  return { 'in flight': `${BATCHES} of ${BATCH}`, 'renewals/s': Math.round(renewed / (MEASURE_MS / 1_000)) };
}
