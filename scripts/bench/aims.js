/** The project's aims for speed. The benchmark reports them and never fails on one, because machines differ. */
import { format } from './results.js';
import { SIZES } from './sizes.js';
import { median, pairedRatio } from './stats.js';

/** The aims that compare with another build of Fencepost refer to this commit. */
export const BASELINE = 'f547148';

const AT_256 = { table: 'cycles', load: '256 in flight' };
const MILLION = { table: 'million', load: `${format(SIZES.full.liveLeases.many)} leases` };

/**
 * An aim bounds a figure of this build. If `over` is given, the figure is divided by that of the row that differs so.
 * @typedef {object} Aim
 * @property {string} table
 * @property {string} load
 * @property {string} figure
 * @property {{ system: string } | { load: string }} [over]
 * @property {number} [atLeast]
 * @property {number} [atMost]
 */

const AGAINST = { system: 'against' };

/** @type {readonly Aim[]} */
const AIMS = [
  { ...AT_256, figure: 'cycles/s', over: AGAINST, atLeast: 3 },
  { ...AT_256, figure: 'cycles/s', over: { system: 'etcd' }, atLeast: 6 },
  { ...AT_256, figure: 'cycles/s', over: { system: 'zookeeper' }, atLeast: 3 },
  { ...AT_256, figure: 'client µs', over: AGAINST, atMost: 0.25 },
  { ...AT_256, figure: 'nodes µs', over: AGAINST, atMost: 0.6 },
  { table: 'cycles', load: '1 in flight', figure: 'p50 ms', over: { system: 'etcd' }, atMost: 1 },
  { table: 'failover', load: 'kill -9', figure: 'ms', over: { system: 'etcd' }, atMost: 0.15 },
  { ...MILLION, figure: 'cycles/s', over: { load: `${format(SIZES.full.liveLeases.few)} leases` }, atLeast: 0.9 },
  { ...MILLION, figure: 'largest RSS MB', atMost: 1_000 },
  { table: 'catchup', load: `${format(SIZES.full.catchUpLeases)} leases`, figure: 's', over: AGAINST, atMost: 0.3 },
  { table: 'idle', load: 'no calls', figure: '% of a core per node', over: AGAINST, atMost: 0.5 },
  { table: 'startup', load: 'import the client', figure: 'CPU ms', over: AGAINST, atMost: 0.5 },
  { table: 'startup', load: 'fencepost --version', figure: 'ms', over: AGAINST, atMost: 0.5 },
  { table: 'startup', load: 'fencepost get', figure: 'ms', over: AGAINST, atMost: 0.5 },
];

/**
 * The aims that the results allow to evaluate, with the titles in the first row.
 * @param {import('./results.js').Results} results
 * @returns {string[][]}
 */
export function aimCells(results) {
  const rows = AIMS.flatMap(({ table, load, figure, over, atLeast, atMost }) => {
    const row = { table, load, system: 'fencepost' };
    const ours = results.series(row, figure);
    const value = over ? pairedRatio(ours, results.series({ ...row, ...over }, figure)) : median([...ours.values()]);
    if (Number.isNaN(value)) return [];
    const bound = atLeast === undefined ? `≤ ${atMost}` : `≥ ${atLeast}`;
    const isMet = value >= (atLeast ?? -Infinity) && value <= (atMost ?? Infinity);
    const divisor = Object.values(over ?? {}).join();
    return [[`${table}, ${load}: ${figure}`, divisor, format(value), bound, isMet ? 'met' : 'missed']];
  });
  return [['figure', 'divided by', 'measured', 'aim', 'result'], ...rows];
}
