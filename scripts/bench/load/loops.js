/** The ways to put load on clients. A cycle is one acquire and one release. */
import { setTimeout as sleep } from 'node:timers/promises';
import { quantile } from '../stats.js';

/** @typedef {import('../../../dist/client/index.js').Client} Client */

/**
 * The number of cycles, their total time, and the latencies of their acquires in milliseconds.
 * @typedef {{ cycles: number, ms: number, p50: number, p99: number, max: number }} Outcome
 */

/**
 * Keeps `inFlight` cycles of each client in flight, until `count` have started or `ms` have passed. Each has a domain
 * of its own, unless they are `contended`.
 * @param {readonly Client[]} clients
 * @param {{ inFlight: number, count?: number, ms?: number, contended?: boolean }} load
 * @param {import('./job.js').Job} [job] runs under each lease
 */
export async function closedLoop(clients, { inFlight, count = Infinity, ms = Infinity, contended = false }, job) {
  /** @type {number[]} */
  const latencies = [];
  const options = contended ? { waitMs: 600_000 } : undefined;
  const workers = Array.from({ length: inFlight }, () => clients).flat();
  const start = performance.now();
  let started = 0;
  await Promise.all(
    workers.map(async (client, at) => {
      const name = contended ? 'bench/contended' : `bench/${at}`;
      for (let now = performance.now(); now < start + ms && started++ < count; now = performance.now()) {
        await cycle(client.acquire(name, options), now, latencies, job);
      }
    }),
  );
  return outcomeOf(latencies, start);
}

/**
 * Starts cycles at a fixed rate, whether or not earlier ones have finished. Latency counts from the scheduled start, so
 * a stall counts once for every call that it delays. It includes up to a millisecond by which a timer is late.
 * @param {Client} client
 * @param {{ perSecond: number, ms?: number }} load
 * @param {AbortSignal} stop
 */
export async function openLoop(client, { perSecond, ms = Infinity }, stop) {
  /** @type {number[]} */
  const latencies = [];
  /** @type {unknown[]} */
  const errors = [];
  const cycles = [];
  const start = performance.now();
  for (let due = start; due < start + ms && !stop.aborted; due += 1_000 / perSecond) {
    while (performance.now() < due) await sleep(Math.max(0, due - performance.now()));
    cycles.push(cycle(client.acquire(`bench/${cycles.length}`), due, latencies).catch((error) => errors.push(error)));
  }
  await Promise.all(cycles);
  if (errors.length > 0) throw errors[0];
  return outcomeOf(latencies, start);
}

/**
 * @param {ReturnType<Client['acquire']>} acquiring
 * @param {number} since
 * @param {number[]} latencies
 * @param {import('./job.js').Job} [job]
 */
async function cycle(acquiring, since, latencies, job) {
  const lease = await acquiring;
  latencies.push(performance.now() - since);
  if (job !== undefined) await job(lease);
  await lease.release();
}

/**
 * @param {readonly number[]} latencies
 * @param {number} start
 * @returns {Outcome}
 */
function outcomeOf(latencies, start) {
  const ms = performance.now() - start;
  const [p50 = NaN, p99 = NaN, max = NaN] = [0.5, 0.99, 1].map((share) => quantile(latencies, share));
  return { cycles: latencies.length, ms, p50, p99, max };
}
