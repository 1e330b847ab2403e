/** The command line of the benchmark. */
import { parseArgs } from 'node:util';
import { SIZES } from './sizes.js';

const DEFAULT_WORKLOADS = [
  'machine',
  'cycles',
  'open-loop',
  'contended',
  'failover',
  'cold',
  'idle',
  'startup',
  'renewals',
  'catchup',
  'expiry',
  'million',
  'growth',
];
const WORKLOADS = [...DEFAULT_WORKLOADS, 'guards', 'heap'];

/** Earlier names, each with the nearest workload. */
const ALIASES = new Map([
  ['client', 'cycles'],
  ['pipeline', 'cycles'],
  ['leases', 'million'],
  ['handover', 'contended'],
  ['memory', 'growth'],
  ['takeover', 'failover'],
]);

const PEERS = ['etcd', 'zookeeper', 'redis'];
const SYSTEMS = ['fencepost', 'against', 'unary', ...PEERS];

const USAGE = `Usage: npm run bench -- [WORKLOAD …] [FLAG …]

Workloads: ${DEFAULT_WORKLOADS.join(', ')}.
All of these run by default. guards and heap run only when they are named.

  --against COMMIT|DIR   also measure another build of Fencepost; a directory must be built already
  --systems NAME,…       some of ${SYSTEMS.join(', ')} (default: all)
  --runs N               runs of every workload (default: 5, and fewer for the expensive ones)
  --in-flight N,…        cycles in flight in the workload cycles (default: 1,64,256,1024)
  --size NAME            full (default); short, for a quick comparison; smoke, which only shows that it works`;

/**
 * @typedef {object} Options
 * @property {boolean} help
 * @property {string[]} workloads in the order in which they run
 * @property {string[]} systems
 * @property {string | undefined} against
 * @property {number | undefined} runs undefined leaves the number to each workload
 * @property {number[]} inFlight
 * @property {import('./sizes.js').Size} size
 */

/**
 * Throws an error that names the first invalid argument.
 * @param {string[]} args
 * @returns {Options}
 */
export function parseOptions(args) {
  const { values, positionals } = parseArgs({
    args,
    allowPositionals: true,
    options: {
      against: { type: 'string' },
      systems: { type: 'string' },
      runs: { type: 'string' },
      'in-flight': { type: 'string', default: '1,64,256,1024' },
      size: { type: 'string', default: 'full' },
      help: { type: 'boolean', short: 'h', default: false },
    },
  });
  const { against, help } = values;
  const named = positionals.map((name) => ALIASES.get(name) ?? name);
  const systems = values.systems?.split(',') ?? SYSTEMS.filter((name) => name !== 'against' || against !== undefined);
  if (systems.includes('against') && against === undefined) throw new Error('the system against needs --against');
  // A build to compare with is measured even if `--systems` names only peers beside this build.
  if (against !== undefined) systems.push('against');
  choose('size', [values.size], Object.keys(SIZES));
  return {
    help,
    workloads: named.length === 0 ? DEFAULT_WORKLOADS : choose('workload', named, WORKLOADS),
    systems: choose('system', systems, SYSTEMS),
    against,
    runs: values.runs === undefined ? undefined : positiveInteger('--runs', values.runs),
    inFlight: [...new Set(values['in-flight'].split(',').map((text) => positiveInteger('--in-flight', text)))],
    size: SIZES[/** @type {keyof typeof SIZES} */ (values.size)],
  };
}

/** The options of this process. Exits after `--help`, and with code 2 after an invalid argument. */
export function optionsOrExit() {
  try {
    const options = parseOptions(process.argv.slice(2));
    if (!options.help) return options;
    console.log(USAGE);
    return process.exit(0);
  } catch (error) {
    console.error(`${/** @type {Error} */ (error).message}\n\n${USAGE}`);
    return process.exit(2);
  }
}

/**
 * Whether the run loads a package of `test/servers`.
 * @param {Options} options
 */
export function needsTestPackages({ workloads, systems }) {
  const comparing = ['cycles', 'open-loop', 'contended', 'failover', 'cold', 'idle'];
  const hasPeers = systems.some((name) => PEERS.includes(name));
  return workloads.includes('guards') || (hasPeers && workloads.some((name) => comparing.includes(name)));
}

/**
 * Returns the named choices once each, in the order of `known`.
 * @param {string} kind
 * @param {readonly string[]} names
 * @param {readonly string[]} known
 */
function choose(kind, names, known) {
  const unknown = names.find((name) => !known.includes(name));
  if (unknown !== undefined) throw new Error(`unknown ${kind} "${unknown}"; choose from ${known.join(', ')}`);
  return known.filter((name) => names.includes(name));
}

/**
 * @param {string} flag
 * @param {string} text
 */
function positiveInteger(flag, text) {
  if (!/^[1-9]\d*$/.test(text)) throw new Error(`${flag} takes positive integers, not "${text}"`);
  return Number(text);
}
