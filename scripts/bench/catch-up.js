/** What clients notice while a fresh member is added to a cluster with many live leases and gets them all. */
import { performance } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { openPipelineChannel } from '../../dist/client/rpc/pipeline-channel.js';
import { call, fill, granted } from './calls.js';
import { BenchCluster, quantile } from './cluster.js';

/** Clients that acquire, release and pause, so that the machine is not full before the member comes. */
const CLIENTS = 4;
const PAUSE_MS = 10;
/** Before each member: the machine's speed drifts, so both sides of the ratio are taken in turn. */
const BEFORE_MS = 10_000;
/** Load that is not counted, after filling and after a removal: what they leave behind would flatter the ratio. */
const SETTLE_MS = 5_000;

/** @typedef {import('../../dist/client/rpc/channel.js').Channel} Channel */

/**
 * @param {number} count live leases
 * @param {number} runs each with a member of its own, which is removed again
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
      const node = await cluster.newcomer(`n${4 + run}`);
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
        ...rowOf('a member catches up', during),
        'p99 to that before': (quantile(during, 0.99) / p99).toFixed(2),
        'until it votes, median ms': Math.round(quantile(took, 0.5)),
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
 * Milliseconds that each acquire took while `work` went on.
 * @param {Channel} channel
 * @param {() => Promise<void>} work
 */
async function acquireDuring(channel, work) {
  /** @type {number[]} */
  const times = [];
  let goesOn = true;
  const clients = Array.from({ length: CLIENTS }, async (_, at) => {
    while (goesOn) {
      const begin = performance.now();
      const lease = await granted(channel, `client/${at}`);
      times.push(performance.now() - begin);
      await call(channel, { type: 'release', lease });
      await sleep(PAUSE_MS);
    }
  });
  await work();
  goesOn = false;
  await Promise.all(clients);
  return times;
}

/**
 * Repeats the call until the change is done.
 * @param {Channel} channel
 * @param {object} what
 */
async function change(channel, what) {
  while (!(await call(channel, { type: 'changeMembers', change: what, force: false })).done);
}
