/** Runs the benchmark on what is installed and built. Tables go to standard output, and progress to standard error. */
import { writeFileSync } from 'node:fs';
import { cpus } from 'node:os';
import { resolve } from 'node:path';
import { aimCells } from './aims.js';
import { chart } from './chart.js';
import { optionsOrExit } from './options.js';
import { cleanUp } from './processes.js';
import { markdown } from './results.js';
import { Session } from './session.js';
import { findSystems } from './systems/index.js';
import { bulk } from './workloads/bulk.js';
import { command } from './workloads/command.js';
import { expiry } from './workloads/expiry.js';
import { fleet, fleetLifelines, fleetWatch } from './workloads/fleet.js';
import { follower } from './workloads/follower.js';
import { outage } from './workloads/outage.js';
import { deadHolder } from './workloads/dead-holder.js';
import { group } from './workloads/group.js';
import { halfway } from './workloads/halfway.js';
import { growth } from './workloads/growth.js';
import { million } from './workloads/million.js';
import { lostDisk } from './workloads/repair.js';
import { reads } from './workloads/reads.js';
import { schedules } from './workloads/schedules.js';
import { steady } from './workloads/steady.js';
import { watchers } from './workloads/watchers.js';

/** @type {object[]} */
let guardRows = [];

/** @type {Readonly<Record<string, (session: Session) => Promise<void>>>} */
const WORKLOADS = {
  jobs: steady,
  cycles: steady,
  quiet: steady,
  'open-loop': steady,
  contended: steady,
  follower,
  outage,
  halfway,
  'lost-disk': lostDisk,
  bulk,
  command,
  reads,
  'dead-holder': deadHolder,
  schedules,
  group,
  expiry,
  million,
  'million-memory': million,
  watchers,
  growth,
  fleet,
  'fleet-watch': fleetWatch,
  'fleet-lifelines': fleetLifelines,
  async guards() {
    guardRows = await (await import('./guards.js')).benchGuards();
    printRows('guards', guardRows);
  },
};

const LEGEND = `Each figure is the median of alternating runs, and each ratio is the median of the ratios within a run.
Expensive workloads have fewer runs unless --runs is given; see the column "runs". Latencies are those of acquires.
A job is a cycle with a transaction that reads and updates one row. etcd and go-column check a token column by hand,
and advisory is PostgreSQL's own lock, from Go.
Columns in µs are the CPU time of all threads per cycle (per lease in expiry).
A load of 64 × 1 is 64 clients with 1 cycle in flight each. The system fencepost is the TypeScript client.
A fleet's connections are all TCP connections that the machine opened or tried in a phase, including its start or fault.
The benchmark's own probes of starting nodes add about a thousand to a start or a rolling restart on slow hosts.
The workloads group, million, growth, lost-disk and reads measure one build only.`;

const options = optionsOrExit();
const systems = await findSystems(options).catch((error) => {
  console.error(error.message);
  return process.exit(2);
});
const session = new Session(options, systems);
const against = options.against === undefined ? '' : `, against ${options.against}`;
const machine = `${cpus().length} × ${cpus()[0]?.model}, Node ${process.version}`;
console.log(`${machine}, size ${options.size.name}${against}`);
console.log(LEGEND);

for (const workload of new Set(options.workloads.map((name) => WORKLOADS[name]))) {
  const printed = session.results.tables().length;
  const names = options.workloads.filter((name) => WORKLOADS[name] === workload);
  await session.attempt(names.join(', '), async () => workload?.(session));
  await cleanUp();
  for (const table of session.results.tables().slice(printed)) printTable(table, session.results.cells(table));
}

for (const failure of session.failures) console.log(`\nFailed: ${failure}`);
const aims = aimCells(session.results, guardRows);
if (aims.length > 1) printTable('aims (they apply to the full size, with etcd 3.7)', aims);
if (options.chart !== undefined) {
  const caption = `A cycle is an acquire and a release. Three servers and the clients share ${machine}.`;
  writeFileSync(resolve(process.env['INIT_CWD'] ?? '.', options.chart), chart(session.results, caption));
}
process.exitCode = session.failures.length === 0 ? 0 : 1;

/**
 * @param {string} title
 * @param {readonly string[][]} cells
 */
function printTable(title, cells) {
  console.log(`\n## ${title}\n\n${markdown(cells)}`);
}

/**
 * @param {string} title
 * @param {readonly Record<string, any>[]} rows
 */
function printRows(title, rows) {
  const titles = [...new Set(rows.flatMap((row) => Object.keys(row)))];
  printTable(title, [titles, ...rows.map((row) => titles.map((column) => String(row[column] ?? '')))]);
}
