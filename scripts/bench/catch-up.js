/** Measures acquire latency while a new member catches up with a cluster that has many live leases. */
import { performance } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { openPipelineChannel } from '../../dist/client/rpc/pipeline-channel.js';
import { call, fill, granted } from './calls.js';
import { BenchCluster, quantile } from './cluster.js';

/** The clients pause after each acquire and release, so that they do not saturate the machine by themselves. */
const CLIENTS = 4;
const PAUSE_MS = 10;
/** The baseline is measured for this long before each new member, because the machine's speed drifts. */
const BEFORE_MS = 10_000;
/** Unmeasured load after the fill and after each removal, whose leftover work would inflate the baseline. */
const SETTLE_MS = 5_000;

/** @typedef {import('../../dist/client/rpc/channel.js').Channel} Channel */

/**
 * @param {number} count the number of live leases
 * @param {number} runs the number of runs; each adds a new member and removes it again
 */
export async function benchCatchUp(count = 200_000, runs = 5) {
  const cluster = await BenchCluster.start();
  const channel = openPipelineChannel((await cluster.untilLeader()).clientAddress);
  try {
    await fill(channel, 'catchup', 0, count);
    await cluster.untilEqual();
    /** @type {number[]} */
    const before = [];
    /** @type {number[]} */
    const during = [];
    /** @type {number[]} */
    const took = [];
    for (let run = 0; run < runs; run++) {
      await acquireDuring(channel, () => sleep(SETTLE_MS));
      before.push(...(await acquireDuring(channel, () => sleep(BEFORE_MS))));
      const node = await cluster.startNonMember(`n${4 + run}`);
      const { name, peerAddress } = node;
      try {
        const begin = performance.now();
        const times = await acquireDuring(channel, async () => {
          await change(channel, { type: 'add', node: name, peerAddress });
          await change(channel, { type: 'promote', node: name });
          took.push(performance.now() - begin);
        });
        during.push(...times);
        await change(channel, { type: 'remove', node: name });
      } finally {
        await cluster.kill(node);
      }
    }
    const p99 = quantile(before, 0.99);
    return [
      { 'live leases': count, ...rowOf('before', before) },
      {
        'live leases': count,
        ...rowOf('during catch-up', during),
        'p99 / p99 before': (quantile(during, 0.99) / p99).toFixed(2),
        'time to voter, median ms': Math.round(quantile(took, 0.5)),
      },
    ];
  } finally {
    channel.close();
    await cluster.stop();
  }
}

/**
 * @param {string} when
 * @param {readonly number[]} times
 */
function rowOf(when, times) {
  const [p50, p99] = [0.5, 0.99].map((share) => quantile(times, share).toFixed(1));
  return { when, acquires: times.length, 'p50 ms': p50, 'p99 ms': p99, 'worst ms': Math.max(...times).toFixed(0) };
}

/**
 * Runs acquires until `work` finishes, and returns their latencies in milliseconds.
 * @param {Channel} channel
 * @param {() => Promise<void>} work
 */
async function acquireDuring(channel, work) {
  /** @type {number[]} */
  const times = [];
  let running = true;
  const clients = Array.from({ length: CLIENTS }, async (_, at) => {
    while (running) {
      const begin = performance.now();
      const lease = await granted(channel, `client/${at}`);
      times.push(performance.now() - begin);
      await call(channel, { type: 'release', lease });
      await sleep(PAUSE_MS);
    }
  });
  await work();
  running = false;
  await Promise.all(clients);
  return times;
}

/**
 * Repeats the call until the membership change is complete.
 * @param {Channel} channel
 * @param {object} what
 */
async function change(channel, what) {
  while (!(await call(channel, { type: 'changeMembers', change: what, force: false })).done);
}
