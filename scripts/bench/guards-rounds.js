/** Compares ways to do the same work on one database server, by their rates and by the server's CPU time. */
import { existsSync, readFileSync } from 'node:fs';
import { median } from './stats.js';
import { cpuMeter } from './usage.js';

const ROUNDS = 5;

/**
 * Prepares a round, and returns the part of it that is measured.
 * @typedef {() => Promise<() => Promise<unknown>>} Way
 */

/**
 * Returns the medians of each way over alternating rounds, and its median ratios to the first way.
 * @param {number | undefined} pid the server's process
 * @param {number} count the number of operations in a round
 * @param {Readonly<Record<string, Way>>} ways
 */
export async function alternate(pid, count, ways) {
  const series = Object.entries(ways).map(([variant, prepare]) => ({
    variant,
    prepare,
    rounds: /** @type {{ rate: number, cpuUs: number }[]} */ ([]),
  }));
  for (let round = -1; round < ROUNDS; round++) {
    for (const { prepare, rounds } of series) {
      const run = await prepare();
      const meters = [pid, ...childrenOf(pid)].map(cpuMeter);
      const start = performance.now();
      await run();
      const rate = (1_000 * count) / (performance.now() - start);
      // A process that has ended, such as an autovacuum worker, has no figure.
      const cpuUs = meters.reduce((sum, meter) => sum + (meter() || 0), 0) / count;
      // The first round is a warm-up, which also opens the connections.
      if (round >= 0) rounds.push({ rate, cpuUs });
    }
  }
  const bases = series[0]?.rounds ?? [];
  return series.map(({ variant, rounds }) => {
    const ratioOf = (/** @type {'rate' | 'cpuUs'} */ key) =>
      median(rounds.map((figures, at) => figures[key] / (bases[at]?.[key] ?? NaN))).toFixed(2);
    return {
      variant,
      'per second': Math.round(median(rounds.map(({ rate }) => rate))),
      'database µs': Math.round(median(rounds.map(({ cpuUs }) => cpuUs))),
      'rate ratio': ratioOf('rate'),
      'CPU ratio': ratioOf('cpuUs'),
    };
  });
}

/**
 * PostgreSQL has a process for each connection.
 * @param {number | undefined} pid
 */
function childrenOf(pid) {
  const path = `/proc/${pid}/task/${pid}/children`;
  return existsSync(path) ? (readFileSync(path, 'utf8').match(/\d+/g) ?? []).map(Number) : [];
}
