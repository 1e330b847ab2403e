/** The command line of the benchmark. */
import { parseArgs } from 'node:util';
import { findCores } from './cores.js';
import { FAULTS } from './halfway/faults.js';
import { SIZES } from './sizes.js';

const DEFAULT_WORKLOADS = [
  'jobs',
  'cycles',
  'quiet',
  'open-loop',
  'contended',
  'follower',
  'outage',
  'group',
  'expiry',
  'million',
  'watchers',
  'growth',
];
export const FLEETS = ['fleet', 'fleet-watch', 'fleet-lifelines'];
const WORKLOADS = [
  ...DEFAULT_WORKLOADS,
  'million-memory',
  ...FLEETS,
  'dead-holder',
  'schedules',
  'halfway',
  'lost-disk',
  'bulk',
  'command',
  'reads',
  'guards',
];

const HALFWAY_FAULTS = Object.keys(FAULTS);
const PEERS = ['etcd', 'zookeeper'];
/** Each client of this build, with the name of the same client of the build to compare with. */
const TWINS = new Map([
  ['fencepost', 'against'],
  ['go', 'go-against'],
  ['python', 'python-against'],
  ['unary', 'unary-against'],
  ['java', 'java-against'],
]);
const DEFAULT_SYSTEMS = [...TWINS.keys(), ...PEERS];
const DEFAULT_LOADS = '1x1,64x1,1x256';
const SETTINGS = /** @type {const} */ (['local', 'network']);

const USAGE = `Usage: npm run bench -- [WORKLOAD …] [FLAG …]

Workloads: ${DEFAULT_WORKLOADS.join(', ')}.
All of these run by default, and growth includes watchers. These run only when they are named: million-memory, guards,
dead-holder (with a crash grace), halfway (one node half broken; needs root), lost-disk (the repair of a wiped node),
schedules (idle ones beside as many waiters),
command (the time of get and run), reads (lists, watches, the history and the schedules through each interface),
bulk (list, backup, restore, restart and repair with many leases, and what such
upkeep costs the clients), and the fleets of idle clients: fleet (holders and waiters),
fleet-watch (watchers) and fleet-lifelines (TypeScript or Go with a crash grace, also behind nginx).

  --systems NAME,…       some of ${DEFAULT_SYSTEMS.join(', ')} (default: all);
                         fencepost is the TypeScript client; go, python and java run in jobs, cycles, contended,
                         outage, dead-holder, halfway, reads and the fleets, go also in quiet;
                         unary (stock gRPC) runs only in cycles;
                         kazoo (ZooKeeper from Python) runs in cycles and contended, and only if it is named
  --settings NAME,…      for jobs, cycles, quiet, open-loop and contended: local, which is plain loopback, and network,
                         with mutual TLS and a round trip of 2 ms (default: both); follower needs network;
                         in the fleets and in halfway, network has TLS but no delay
  --against REF|DIR      also measure the nodes and clients of the last release, a commit or a built directory;
                         --systems may limit that to some of ${[...TWINS.values()].join(', ')};
                         in the fleets, its clients call the nodes of this build;
                         in outage, its nodes serve the clients of this build
  --clients N            the size of the fleets (default: ${SIZES.full.fleet.clients} at the full size)
  --separate-cores       in the fleets, run all servers on one core and all clients on another; needs taskset
  --slow-hosts           --separate-cores, with two busy loops on the servers' core during the faults;
                         400 clients start each second unless they use TLS, and a rolling restart waits
                         ${SIZES.full.fleet.restartGapMs / 1_000} s after a node serves before it stops the next
  --runs N               runs of every workload (default: 5, and fewer for the expensive ones);
                         jobs, cycles and contended split each run into turns of half a second
  --loads CxN,…          the loads of cycles: C clients with N cycles in flight each (default: ${DEFAULT_LOADS})
  --in-flight N,…        the same as --loads 1xN,…
  --faults NAME,…        in halfway, some of these (default: all): ${HALFWAY_FAULTS.slice(0, 5).join(', ')},
                         ${HALFWAY_FAULTS.slice(5, 9).join(', ')},
                         ${HALFWAY_FAULTS.slice(9, 16).join(', ')},
                         ${HALFWAY_FAULTS.slice(16).join(', ')}
  --size NAME            full (default); short, for a quick comparison; smoke, which only shows that it works
  --chart FILE           draw cycles and contended into an SVG file

ETCD_BIN names the etcd program (default: etcd on the path); bulk and command need etcdctl and etcdutl beside it.
The peers, go, unary, network and watchers need Go.
The workload jobs needs PostgreSQL: Debian's, or the folder of binaries in FENCEPOST_POSTGRES_BIN.`;

/**
 * @typedef {object} Options
 * @property {boolean} help
 * @property {string[]} workloads in the order in which they run
 * @property {string[]} systems
 * @property {(typeof SETTINGS)[number][]} settings
 * @property {string[]} faults those of the workload `halfway`
 * @property {string | undefined} chart
 * @property {string | undefined} against
 * @property {number | undefined} runs undefined leaves the number to each workload
 * @property {number | undefined} clients undefined leaves the size of a fleet to `size`
 * @property {import('./cores.js').Cores | undefined} cores undefined lets a fleet and its servers share all cores
 * @property {boolean} slowHosts
 * @property {{ clients: number, inFlight: number }[]} loads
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
      settings: { type: 'string' },
      faults: { type: 'string' },
      chart: { type: 'string' },
      runs: { type: 'string' },
      clients: { type: 'string' },
      'separate-cores': { type: 'boolean', default: false },
      'slow-hosts': { type: 'boolean', default: false },
      loads: { type: 'string' },
      'in-flight': { type: 'string' },
      size: { type: 'string', default: 'full' },
      help: { type: 'boolean', short: 'h', default: false },
    },
  });
  const { against, help, 'slow-hosts': slowHosts } = values;
  const named = [...positionals];
  if (named.includes('growth')) named.push('watchers');
  choose('size', [values.size], Object.keys(SIZES));
  const separatesCores = slowHosts || values['separate-cores'];
  if (separatesCores && !help && !named.some((name) => FLEETS.includes(name))) {
    throw new Error(`--separate-cores and --slow-hosts apply only to fleets; name one of ${FLEETS.join(', ')}`);
  }
  return {
    help,
    workloads: named.length === 0 ? DEFAULT_WORKLOADS : choose('workload', named, WORKLOADS),
    systems: chooseSystems(values.systems?.split(',') ?? DEFAULT_SYSTEMS, against),
    settings: choose('setting', values.settings?.split(',') ?? SETTINGS, SETTINGS),
    faults: choose('fault', values.faults?.split(',') ?? HALFWAY_FAULTS, HALFWAY_FAULTS),
    chart: values.chart,
    against,
    runs: values.runs === undefined ? undefined : positiveInteger('--runs', values.runs),
    clients: values.clients === undefined ? undefined : positiveInteger('--clients', values.clients),
    cores: separatesCores && !help ? findCores() : undefined,
    slowHosts,
    loads: parseLoads(values.loads, values['in-flight']),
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
 * @param {readonly string[]} names
 * @param {string | undefined} against
 */
function chooseSystems(names, against) {
  const known = [...TWINS, PEERS, 'kazoo'].flat();
  const namedTwin = [...TWINS.values()].find((twin) => names.includes(twin));
  if (namedTwin !== undefined && against === undefined) throw new Error(`the system ${namedTwin} needs --against`);
  if (namedTwin !== undefined || against === undefined) return choose('system', names, known);
  const twins = names.flatMap((name) => TWINS.get(name) ?? []);
  // A build to compare with is measured even if `--systems` names only peers.
  return choose('system', [...names, ...(twins.length > 0 ? twins : ['against'])], known);
}

/**
 * @param {string | undefined} loads
 * @param {string | undefined} levels the value of `--in-flight`
 */
function parseLoads(loads, levels) {
  const named = loads?.split(',') ?? [];
  for (const level of levels?.split(',') ?? []) named.push(`1x${positiveInteger('--in-flight', level)}`);
  return [...new Set(named.length > 0 ? named : DEFAULT_LOADS.split(','))].map((text) => {
    const match = /^([1-9]\d*)x([1-9]\d*)$/.exec(text);
    if (match === null) throw new Error(`--loads takes loads such as 64x1, not "${text}"`);
    return { clients: Number(match[1]), inFlight: Number(match[2]) };
  });
}

/**
 * Returns the named choices once each, in the order of `known`.
 * @template {string} Name
 * @param {string} kind
 * @param {readonly string[]} names
 * @param {readonly Name[]} known
 */
function choose(kind, names, known) {
  const unknown = names.find((name) => !known.some((each) => each === name));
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
