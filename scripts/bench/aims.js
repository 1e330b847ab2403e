/** The project's aims for speed. The benchmark reports them and never fails on one, because machines differ. */
import { format } from './results.js';
import { SIZES } from './sizes.js';
import { median, pairedRatio } from './stats.js';

const JOBS = { table: 'jobs', figure: 'jobs/s' };
const LONE = { table: 'cycles', load: '1 × 1', figure: 'p50 ms' };
const FLEET = { table: 'cycles', load: '64 × 1', figure: 'cycles/s' };
const BUSY = { table: 'cycles', load: '1 × 256', figure: 'cycles/s' };
const CONTENDED = { table: 'contended', load: '16 × 1', figure: 'cycles/s' };
const WATCHED = { table: 'watchers', load: '100 watchers', figure: 'cycles/s' };
const MILLION = { table: 'million', load: `${format(SIZES.full.liveLeases.many)} leases` };

/**
 * An aim bounds a figure of this build. If `over` is given, the figure is divided by that of the row that differs so.
 * @typedef {object} Aim
 * @property {string} table
 * @property {string} load
 * @property {string} system
 * @property {string} figure
 * @property {{ system: string } | { load: string }} [over]
 * @property {number} [atLeast]
 * @property {number} [atMost]
 */

const ETCD = { system: 'etcd' };
const ZOOKEEPER = { system: 'zookeeper' };

/** @type {readonly Aim[]} */
const AIMS = [
  { ...JOBS, load: '1 × 16', system: 'go', over: ETCD, atLeast: 1 },
  { ...JOBS, load: '1 × 1', system: 'go', over: ETCD, atLeast: 0.9 },
  { table: 'quiet', load: '5 cycles/s', figure: 'nodes, % of a core', system: 'go', over: ETCD, atMost: 1.5 },
  { ...LONE, figure: 'cycles/s', system: 'python', over: { system: 'kazoo' }, atLeast: 1 },
  { ...FLEET, system: 'go', over: ZOOKEEPER, atLeast: 1.1 },
  { ...BUSY, system: 'java', over: ETCD, atLeast: 2 },
  { ...LONE, system: 'python', over: ETCD, atMost: 1.3 },
  { ...LONE, system: 'go', over: ZOOKEEPER, atMost: 1.1 },
  { ...BUSY, system: 'go', over: ETCD, atLeast: 3.5 },
  { ...CONTENDED, system: 'go', over: ZOOKEEPER, atLeast: 2 },
  { ...WATCHED, system: 'fencepost', over: { load: '0 watchers' }, atLeast: 0.35 },
  { table: 'group, idle', load: 'TTL 15 s', system: 'fencepost', figure: 'nodes, % of a core', atMost: 7 },
  ...SIZES.full.bulk.flatMap(({ leases }) => {
    const bulk = { table: `bulk, ${format(leases)} leases`, system: 'fencepost', figure: 's' };
    return [
      { ...bulk, load: 'wiped follower', over: ETCD, atMost: 4 },
      { ...bulk, load: 'backup', over: ETCD, atMost: 2 },
      { ...bulk, load: 'restore', over: ETCD, atMost: 2 },
      { ...bulk, load: 'restart', over: ETCD, atMost: 1 },
    ];
  }),
  { ...MILLION, system: 'fencepost', figure: 'largest RSS MB', atMost: 1_000 },
];

/** The greatest cost of a fenced transaction of one writer, relative to an unfenced one. */
const GUARD_AIMS = [
  { resource: 'PostgreSQL', variant: 'fenced', atMost: 1.4 },
  { resource: 'PostgreSQL', variant: 'domain layout', atMost: 1.5 },
  { resource: 'PostgreSQL', variant: 'domain layout through an adapter', atMost: 2 },
  { resource: 'PostgreSQL, 2 ms away', variant: 'batched write', atMost: 0.6 },
  { resource: 'MariaDB', variant: 'domain layout', atMost: 2.5 },
];

/**
 * The aims that the results allow to evaluate, with the titles in the first row.
 * @param {import('./results.js').Results} results
 * @param {readonly Record<string, any>[]} guardRows the table of the workload `guards`
 * @returns {string[][]}
 */
export function aimCells(results, guardRows = []) {
  const rows = AIMS.flatMap(({ table, load, system, figure, over, ...bounds }) => {
    const row = { table, load, system };
    const ours = results.series(row, figure);
    const value = over ? pairedRatio(ours, results.series({ ...row, ...over }, figure)) : median([...ours.values()]);
    return verdict(`${system}, ${load}: ${figure}`, Object.values(over ?? {}).join(), value, bounds);
  });
  const guards = GUARD_AIMS.flatMap(({ resource, variant, ...bounds }) => {
    const row = guardRows.find(
      (it) => it['resource'].includes(resource) && it['variant'] === variant && it['writers'] === 1,
    );
    return verdict(`${resource}, ${variant}: time`, 'unfenced', Number(row?.['against begin … commit']), bounds);
  });
  return [['figure', 'divided by', 'measured', 'aim', 'result'], ...rows, ...guards];
}

/**
 * One row, or none if the value was not measured.
 * @param {string} figure
 * @param {string} divisor
 * @param {number} value
 * @param {Pick<Aim, 'atLeast' | 'atMost'>} bounds
 */
function verdict(figure, divisor, value, { atLeast, atMost }) {
  if (Number.isNaN(value)) return [];
  const bound = atLeast === undefined ? `≤ ${atMost}` : `≥ ${atLeast}`;
  const isMet = value >= (atLeast ?? -Infinity) && value <= (atMost ?? Infinity);
  return [[figure, divisor, format(value), bound, isMet ? 'met' : 'missed']];
}
