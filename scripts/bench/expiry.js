/**
 * Measures mass expiry: the time until all leases are gone, and call latency meanwhile, compared with a quiet period
 * before. The load is open-loop: calls are sent at a fixed rate without waiting for earlier responses, so a stall
 * counts once for every call that it delays.
 */
import { performance } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { openPipelineChannel } from '../../dist/client/rpc/pipeline-channel.js';
import { leaderTtl } from '../../dist/replica/expiry/clock.js';
import { call, fill, granted, renew, renewAll } from './calls.js';
import { BenchCluster, quantile } from './cluster.js';

/** Long enough for a slow machine to create all leases of a storm before the first one expires. */
const TTL_MS = 30_000;
/** The interval between two measured renewals, and between two measured acquires. */
const PACE_MS = 4;
/** Renewals rotate over this many leases, because operations on one domain are serialised. */
const RENEWED_LEASES = 500;
/**
 * The delay between the bulk renewal and the quiet period, and the length of that period. The period must end before
 * half the TTL, when the leader writes checkpoints.
 */
const SETTLE_MS = 500;
const QUIET_MS = 4_000;

/** @typedef {import('./calls.js').Channel} Channel */

/**
 * @param {number} count the number of leases that expire together
 * @param {number} storms at least three, so that the median can differ from the worst
 */
export async function benchExpiry(count = 50_000, storms = 3) {
  const cluster = await BenchCluster.start();
  const channel = openPipelineChannel((await cluster.untilLeader()).clientAddress);
  const quiet = new FixedRateLoad(channel, 'quiet');
  const during = new FixedRateLoad(channel, 'during');
  const gone = [];
  try {
    // Warm up the JIT in the nodes and the client.
    await oneStorm(
      channel,
      'warm',
      count,
      new FixedRateLoad(channel, 'warm'),
      new FixedRateLoad(channel, 'warm/during'),
    );
    for (let storm = 0; storm < storms; storm++) {
      gone.push(await oneStorm(channel, `storm/${storm}`, count, quiet, during));
    }
  } finally {
    channel.close();
    await cluster.stop();
  }
  const rows = [quiet.row('quiet'), during.row(`while ${count} leases expire`)];
  return [
    ...rows,
    {
      when: `first deadline until all ${count} expired`,
      'median ms': Math.round(quantile(gone, 0.5)),
      'worst ms': Math.round(quantile(gone, 1)),
    },
  ];
}

/**
 * @param {Channel} channel
 * @param {string} prefix
 * @param {number} count
 * @param {FixedRateLoad} quiet
 * @param {FixedRateLoad} during
 * @returns {Promise<number>} the time from the first deadline until all leases had expired, in milliseconds
 */
async function oneStorm(channel, prefix, count, quiet, during) {
  const due = await acquireExpiringTogether(channel, prefix, count);
  await sleep(SETTLE_MS);
  await quiet.while(sleep(QUIET_MS));
  await until(due);
  const all = untilGone(channel, `${prefix}/`).then(() => performance.now() - due);
  await during.while(all);
  return all;
}

/**
 * Creates leases and renews them together, so that they expire together. Returns the earliest possible deadline.
 * @param {Channel} channel
 * @param {string} prefix
 * @param {number} count
 */
async function acquireExpiringTogether(channel, prefix, count) {
  const leases = await fill(channel, prefix, 0, count, TTL_MS);
  const begin = performance.now();
  await renewAll(channel, leases);
  return begin + leaderTtl(TTL_MS);
}

/** @param {number} moment */
function until(moment) {
  return sleep(Math.max(0, moment - performance.now()));
}

/**
 * @param {Channel} channel
 * @param {string} prefix
 */
async function untilGone(channel, prefix) {
  for (;;) {
    const list = { type: 'list', prefix, pageSize: 1, after: '', freshness: 'linearizable' };
    const { domains } = await call(channel, list);
    if (domains.length === 0) return;
    await sleep(5);
  }
}

/** Sends single-lease renewals and acquires of free domains at a fixed rate, and records their latencies. */
class FixedRateLoad {
  /**
   * @param {Channel} channel
   * @param {string} name
   */
  constructor(channel, name) {
    this.channel = channel;
    this.name = name;
    this.made = 0;
    /** @type {number[]} */
    this.renewals = [];
    /** @type {number[]} */
    this.acquires = [];
  }

  /**
   * Sends calls until `end` settles.
   * @param {Promise<unknown>} end
   */
  async while(end) {
    const names = Array.from({ length: RENEWED_LEASES }, (_, at) => `pace/${this.name}/kept/${this.made}/${at}`);
    const kept = await Promise.all(names.map((name) => granted(this.channel, name)));
    let ended = false;
    const over = end.finally(() => {
      ended = true;
    });
    const open = [];
    const begin = performance.now();
    for (let beat = 0; !ended; beat++) {
      const due = begin + beat * PACE_MS;
      await until(due);
      open.push(
        timed(due, this.renewals, renew(this.channel, kept.slice(beat % RENEWED_LEASES, (beat % RENEWED_LEASES) + 1))),
      );
      open.push(timed(due, this.acquires, granted(this.channel, `pace/${this.name}/${this.made++}`, TTL_MS * 100)));
    }
    await Promise.all([over, ...open]);
    await Promise.all(kept.map((lease) => call(this.channel, { type: 'release', lease })));
  }

  /** @param {string} when */
  row(when) {
    return {
      when,
      'calls of each': this.renewals.length,
      'renewal p50 ms': quantile(this.renewals, 0.5).toFixed(2),
      'renewal p99 ms': quantile(this.renewals, 0.99).toFixed(2),
      'acquire p50 ms': quantile(this.acquires, 0.5).toFixed(2),
      'acquire p99 ms': quantile(this.acquires, 0.99).toFixed(2),
    };
  }
}

/**
 * Records the latency from the scheduled send time, so that delays in this process count too.
 * @param {number} due
 * @param {number[]} times
 * @param {Promise<unknown>} action
 */
async function timed(due, times, action) {
  await action;
  times.push(performance.now() - due);
}
