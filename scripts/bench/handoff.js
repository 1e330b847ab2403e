/**
 * Measures the handoff of a lease along a chain of waiters: the time from a holder's release to the next waiter's
 * grant. The same run measures two baselines. An acquire of a free domain takes one log entry, as a handoff does.
 * A Get is a round trip without a log entry.
 */
import { performance } from 'node:perf_hooks';
import { openPipelineChannel } from '../../dist/client/rpc/pipeline-channel.js';
import { openGrpcChannel } from '../../dist/client/rpc/unary-channel.js';
import { call, granted } from './calls.js';
import { acquireOf, BenchCluster, quantile } from './cluster.js';

const CHAIN = 20;
const WARM_UP_CHAINS = 10;

/** @typedef {import('./calls.js').Channel} Channel */

/** @param {number} chains the number of chains, each with {@link CHAIN} waiters */
export async function benchHandoff(chains = 100) {
  const cluster = await BenchCluster.start();
  const { clientAddress } = await cluster.untilLeader();
  const ways = { pipelined: openPipelineChannel(clientAddress), unary: openGrpcChannel(clientAddress) };
  try {
    const rows = [];
    for (const [way, channel] of Object.entries(ways)) {
      await measure(channel, `warm/${way}`, WARM_UP_CHAINS);
      rows.push({ transport: way, ...(await measure(channel, `chain/${way}`, chains)) });
    }
    return rows;
  } finally {
    for (const channel of Object.values(ways)) channel.close();
    await cluster.stop();
  }
}

/**
 * @param {Channel} channel
 * @param {string} prefix
 * @param {number} chains
 */
async function measure(channel, prefix, chains) {
  /** @type {number[]} */
  const handoffs = [];
  /** @type {number[]} */
  const gets = [];
  /** @type {number[]} */
  const acquires = [];
  for (let chain = 0; chain < chains; chain++) {
    const domain = `${prefix}/${chain}`;
    handoffs.push(...(await runChain(channel, domain)));
    // Interleave the same number of baseline calls, with nothing else in flight.
    for (let at = 0; at < CHAIN; at++) {
      gets.push(await timed(() => call(channel, { type: 'get', domain, freshness: 'linearizable' })));
      acquires.push(await timed(() => granted(channel, `${domain}/${at}`)));
    }
  }
  const ratio = (/** @type {number[]} */ times) => (quantile(handoffs, 0.5) / quantile(times, 0.5)).toFixed(2);
  return {
    'hand-overs': handoffs.length,
    'p50 ms': quantile(handoffs, 0.5).toFixed(2),
    'p99 ms': quantile(handoffs, 0.99).toFixed(2),
    'Get p50 ms': quantile(gets, 0.5).toFixed(2),
    'Get p99 ms': quantile(gets, 0.99).toFixed(2),
    'free acquire p50 ms': quantile(acquires, 0.5).toFixed(2),
    'p50 / Get p50': ratio(gets),
    'p50 / free acquire p50': ratio(acquires),
  };
}

/**
 * Queues all waiters before the first release. Each waiter then releases as soon as it learns of its grant.
 * @param {Channel} channel
 * @param {string} domain
 */
async function runChain(channel, domain) {
  let holder = await granted(channel, domain);
  const waiters = Array.from({ length: CHAIN }, () => call(channel, { ...acquireOf(domain), waitMs: 60_000 }));
  for (;;) {
    const { queueLength } = await call(channel, { type: 'get', domain, freshness: 'linearizable' });
    if (queueLength === CHAIN) break;
  }
  const times = [];
  const left = new Set(waiters);
  while (left.size > 0) {
    const begin = performance.now();
    const release = call(channel, { type: 'release', lease: holder });
    // The queue decides the order, so the next holder is the first waiter to get a response.
    const { waiter, answer } = await Promise.race(
      [...left].map(async (each) => ({ waiter: each, answer: await each })),
    );
    times.push(performance.now() - begin);
    left.delete(waiter);
    if (answer.outcome.type !== 'granted') throw new Error(`not granted: ${JSON.stringify(answer.outcome)}`);
    holder = { domain: answer.outcome.lease.domain, token: answer.outcome.lease.token };
    await release;
  }
  await call(channel, { type: 'release', lease: holder });
  return times;
}

/** @param {() => Promise<unknown>} action */
async function timed(action) {
  const begin = performance.now();
  await action();
  return performance.now() - begin;
}
